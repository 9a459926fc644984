//! The findings that a user knows of, so that continuous integration fails only on new ones.

use std::collections::BTreeMap;

use results::audit::{Audit, Coverage, Harm};
use serde::{Deserialize, Serialize};

use crate::terminal::not_one_of;

const UNDECIDED: &str = "undecided";

/// The accepted outcomes, by system and scenario.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Accepted(BTreeMap<String, BTreeMap<String, Vec<Outcome>>>);

/// A harm, or `None` for a scenario that cannot be fully checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
struct Outcome(Option<Harm>);

impl TryFrom<String> for Outcome {
    type Error = String;

    fn try_from(word: String) -> Result<Outcome, String> {
        match word.parse().ok() {
            None if word != UNDECIDED => Err(not_one_of(
                &word,
                Harm::ALL.map(Harm::as_str).into_iter().chain([UNDECIDED]),
            )),
            harm => Ok(Outcome(harm)),
        }
    }
}

impl From<Outcome> for String {
    fn from(outcome: Outcome) -> String {
        outcome.0.map_or(UNDECIDED, Harm::as_str).to_owned()
    }
}

impl Accepted {
    /// Marks what is accepted. A scenario that never ran is not.
    pub(super) fn apply(&self, audit: &mut Audit) {
        for scenario in &mut audit.scenarios {
            let outcomes = self
                .0
                .get(&audit.system)
                .and_then(|all| all.get(&scenario.id));
            let accepts = |harm| outcomes.is_some_and(|all| all.contains(&Outcome(harm)));
            scenario.gap_is_accepted = accepts(None) && scenario.coverage != Coverage::NotReached;
            for finding in &mut scenario.findings {
                finding.is_accepted = accepts(Some(finding.harm))
                    || (finding.harm == Harm::Slowdown && accepts(Some(Harm::Outage)));
            }
        }
    }

    /// The text of a file that accepts everything in this audit.
    pub(super) fn file_of(audit: &Audit) -> String {
        let lines = audit.scenarios.iter().filter_map(|scenario| {
            let mut words = Vec::from_iter(
                scenario
                    .findings
                    .iter()
                    .map(|finding| finding.harm.as_str()),
            );
            words.extend(
                (scenario.has_gap() && scenario.coverage != Coverage::NotReached)
                    .then_some(UNDECIDED),
            );
            words.dedup();
            (!words.is_empty()).then(|| format!("\n  {}: [{}]", scenario.id, words.join(", ")))
        });
        let lines = lines
            .reduce(|all, line| all + &line)
            .unwrap_or_else(|| " {}".to_owned());
        format!(
            "# With `depbench audit --accept THIS_FILE`, only other outcomes fail the audit.\n{}:{lines}\n",
            audit.system
        )
    }
}
