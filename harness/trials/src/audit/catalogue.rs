//! The scenarios of an audit, as a file that users can read and replace.

use std::collections::BTreeSet;

use results::Parameters;
use results::stats::Symptom;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use vocab::ids::{FaultName, Role};
use vocab::terminal::not_one_of;

use super::profile::Profile;
use super::subject::Subject;

/// The text of the catalogue that is used by default.
pub const DEFAULT_CATALOGUE: &str = include_str!("catalogue.yaml");

/// At about 20 s for each role, this many already take hours.
const MAX_SCENARIOS: usize = 300;

/// The load and the scenarios of an audit.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Catalogue {
    pub(super) workload: Parameters,
    pub(super) scenarios: Vec<Template>,
}

/// A scenario with placeholders, for one or both roles.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Template {
    pub(super) name: FaultName,
    pub(super) roles: Vec<Role>,
    pub(super) faults: Vec<Parameters>,
    /// Overrides for the default lengths of the phases.
    #[serde(default)]
    pub(super) phases: Parameters,
    /// Replaces the catalogue's load.
    #[serde(default)]
    pub(super) workload: Option<Parameters>,
    #[serde(default = "default_checks")]
    pub(super) never: Vec<Symptom>,
    /// The mildest severity of the first fault that is worth trying.
    #[serde(default)]
    pub(super) mildest: Option<Value>,
}

fn default_checks() -> Vec<Symptom> {
    vec![Symptom::WorseThanDead]
}

impl Template {
    /// Returns whether any field of the template contains this placeholder.
    pub(super) fn uses(&self, placeholder: &str) -> bool {
        json!(self)
            .to_string()
            .contains(&format!("{placeholder}}}\""))
    }

    pub(super) fn id(&self, role: Role) -> String {
        format!("{role}-{}", self.name)
    }
}

impl Catalogue {
    /// Checks every scenario on a stock system, so that a mistake is not later taken for a limit of the user's system.
    ///
    /// # Errors
    /// Returns a description of the first mistake.
    pub fn validate(&self) -> Result<(), String> {
        if !(1..=MAX_SCENARIOS).contains(&self.scenarios.len()) {
            return Err(format!("expected 1 to {MAX_SCENARIOS} scenarios"));
        }
        let subject = Subject::stock(&self.workload)?;
        let profile = Profile::new(&subject);
        let mut ids = BTreeSet::new();
        for template in &self.scenarios {
            let problem = |problem: &str| format!("scenario `{}`: {problem}", template.name);
            if template.faults.is_empty() || template.roles.is_empty() {
                return Err(problem("it needs at least one fault and one role"));
            }
            for &role in &template.roles {
                if !matches!(role, Role::Leader | Role::Follower) {
                    return Err(problem("its roles can only be `leader` and `follower`"));
                } else if !ids.insert(template.id(role)) {
                    return Err(problem(&format!("it is listed twice for the {role}")));
                }
                template
                    .instantiate(&subject, &profile, role, "*")
                    .map_err(|reason| problem(&reason))?;
            }
        }
        Ok(())
    }

    /// Keeps only the scenarios that these words name, by their name, their role or both.
    ///
    /// # Errors
    /// Fails if a word matches no scenario.
    pub fn select(&mut self, words: &[String]) -> Result<(), String> {
        let names = |template: &Template, role: Role| {
            [
                role.to_string(),
                template.name.to_string(),
                template.id(role),
            ]
        };
        let all = self.scenarios.iter().flat_map(|template| {
            template
                .roles
                .iter()
                .flat_map(|role| names(template, *role))
        });
        let known = BTreeSet::from_iter(all);
        if let Some(word) = words.iter().find(|word| !known.contains(*word)) {
            return Err(format!(
                "`{word}` is no scenario; {}",
                not_one_of(word, known.iter().map(String::as_str))
            ));
        }
        for template in &mut self.scenarios {
            let roles = template.roles.iter().copied();
            template.roles = roles
                .filter(|role| {
                    names(template, *role)
                        .iter()
                        .any(|name| words.contains(name))
                })
                .collect();
        }
        self.scenarios.retain(|template| !template.roles.is_empty());
        Ok(())
    }
}
