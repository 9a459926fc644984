//! The scenarios of an audit, as a file that users can read and replace.

use std::collections::BTreeSet;

use results::Parameters;
use results::stats::Symptom;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use vocab::ids::{FaultName, Role};

use super::profile::Profile;
use super::selection::Selection;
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
    #[serde(skip)]
    pub(super) only: Selection,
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
    /// Whether its own load is light enough to run beside other scenarios.
    #[serde(default)]
    pub(super) light: bool,
    /// The number of writes that must succeed during the fault before the scenario counts as fine.
    #[serde(default)]
    pub(super) writes: u64,
    /// The range of factors by which variations stretch the times of the faults.
    #[serde(default)]
    pub(super) vary: Option<[f64; 2]>,
    /// The symptoms that must be ruled out. Any other is a suspect too if a trial shows it.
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
        let mut profile = Profile::new(&subject);
        let mut ids = BTreeSet::new();
        for template in &self.scenarios {
            let problem = |problem: &str| format!("scenario `{}`: {problem}", template.name);
            if template.faults.is_empty() || template.roles.is_empty() {
                return Err(problem("it needs at least one fault and one role"));
            } else if template
                .vary
                .is_some_and(|[from, to]| !(0.0 < from && from < to))
            {
                return Err(problem(
                    "`vary` needs two positive factors, the smaller one first",
                ));
            }
            for &role in &template.roles {
                if !matches!(role, Role::Leader | Role::Follower) {
                    return Err(problem("its roles can only be `leader` and `follower`"));
                } else if !ids.insert(template.id(role)) {
                    return Err(problem(&format!("it is listed twice for the {role}")));
                }
                for stretch in [1.0].into_iter().chain(template.vary.into_iter().flatten()) {
                    profile.stretch = stretch;
                    template
                        .instantiate(&subject, &profile, role, "*")
                        .map_err(|reason| problem(&reason))?;
                }
            }
        }
        Ok(())
    }
}
