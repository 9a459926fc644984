//! The scenarios that `--only` names.

use std::collections::BTreeSet;

use results::audit::ScenarioResult;
use serde::{Deserialize, Serialize};
use vocab::ids::Role;
use vocab::terminal::not_one_of;

use super::catalogue::{Catalogue, Template};

/// Roles, entries of the catalogue, scenarios, or a role followed by either. Without any, everything is selected.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Selection(Vec<String>);

impl Selection {
    pub(super) fn includes(&self, scenario: &ScenarioResult) -> bool {
        self.0.is_empty() || self.0.iter().any(|word| names(word, scenario))
    }

    /// The words that name none of these scenarios. Files, followers and roles are only known once the system has run.
    pub(super) fn unmatched(&self, scenarios: &[ScenarioResult]) -> Vec<&String> {
        Vec::from_iter(
            self.0
                .iter()
                .filter(|word| !scenarios.iter().any(|scenario| names(word, scenario))),
        )
    }
}

fn names(word: &str, scenario: &ScenarioResult) -> bool {
    let ScenarioResult {
        id,
        entry,
        name,
        role,
        ..
    } = scenario;
    [id, entry, name, role, &format!("{role}-{entry}")]
        .iter()
        .any(|known| *known == word)
}

/// Whether a word could name a scenario of this entry and role. `has_role` tells the roles that the systems may have.
fn may_name(word: &str, template: &Template, role: Role, has_role: &impl Fn(Role) -> bool) -> bool {
    let is_role = |text: &str| match text.parse() {
        Ok(named @ (Role::Leader | Role::Follower)) => named == role,
        Ok(own) => has_role(own),
        Err(_) => false,
    };
    let Some((before, after)) = word.split_once(template.name.as_str()) else {
        return is_role(word);
    };
    let is_position = after
        .strip_prefix("-no")
        .is_some_and(|number| number.parse::<u8>().is_ok());
    (before.is_empty() || before.strip_suffix('-').is_some_and(is_role))
        && (after.is_empty() || is_position || (after.starts_with('-') && template.uses("file")))
}

impl Catalogue {
    /// Keeps only the entries that these words could name, so that nothing else has to be learned.
    pub(super) fn select(
        &mut self,
        words: &[String],
        has_role: impl Fn(Role) -> bool,
    ) -> Result<(), String> {
        let all = || {
            let templates = self.scenarios.iter();
            templates.flat_map(|template| template.roles.iter().map(move |role| (template, *role)))
        };
        let is_unknown = |word: &&String| {
            !all().any(|(template, role)| may_name(word, template, role, &has_role))
        };
        if let Some(word) = words.iter().find(is_unknown) {
            let known = BTreeSet::from_iter(all().flat_map(|(template, role)| {
                [
                    role.to_string(),
                    template.name.to_string(),
                    template.id(role),
                ]
            }));
            return Err(format!(
                "`{word}` is no scenario; {}",
                not_one_of(word, known.iter().map(String::as_str))
            ));
        }
        for template in &mut self.scenarios {
            let roles = template.roles.iter().copied();
            template.roles = roles
                .filter(|role| {
                    words
                        .iter()
                        .any(|word| may_name(word, template, *role, &has_role))
                })
                .collect();
        }
        self.scenarios.retain(|template| !template.roles.is_empty());
        self.only = Selection(words.to_vec());
        Ok(())
    }
}
