//! The findings that a user knows of, so that continuous integration fails only on new ones.

use std::collections::BTreeMap;

use results::audit::{Audit, Coverage, Harm};
use serde::{Deserialize, Serialize};
use vocab::terminal::not_one_of;

const UNDECIDED: &str = "undecided";
/// A loss near the border is a slowdown in one audit and an outage in the next. It is only new below this share of the throughput.
const STILL_SERVING: f64 = 0.02;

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
    /// Marks the accepted outcomes, and notes entries that match nothing. A scenario that never ran cannot be accepted.
    pub(super) fn apply(&self, audit: &mut Audit) {
        let listed = self
            .0
            .get(&audit.system)
            .into_iter()
            .flat_map(BTreeMap::keys)
            .map(String::as_str);
        let unknown = Vec::from_iter(
            listed.filter(|id| audit.scenarios.iter().all(|scenario| scenario.id != *id)),
        );
        if !unknown.is_empty() {
            audit.limits.push(format!(
                "These accepted scenarios are not part of this audit: {}.",
                unknown.join(", ")
            ));
        } else if !self.0.is_empty() && !self.0.contains_key(&audit.system) {
            audit.limits.push(format!(
                "The file of accepted findings has no entry for {}.",
                audit.system
            ));
        }
        let mut gone = Vec::new();
        for scenario in &mut audit.scenarios {
            let outcomes = self
                .0
                .get(&audit.system)
                .and_then(|all| all.get(&scenario.id));
            let accepts = |harm| outcomes.is_some_and(|all| all.contains(&Outcome(harm)));
            scenario.gap_is_accepted = accepts(None) && scenario.coverage != Coverage::NotReached;
            for finding in &mut scenario.findings {
                let similar = match finding.harm {
                    Harm::Slowdown => Harm::Outage,
                    Harm::Outage if scenario.kept >= Some(STILL_SERVING) => Harm::Slowdown,
                    other => other,
                };
                finding.is_accepted = accepts(Some(finding.harm)) || accepts(Some(similar));
            }
            let occurs = |harm: Harm| {
                let mut found = scenario.findings.iter().map(|finding| finding.harm);
                found.any(|found| {
                    found == harm || (found.is_loss_of_service() && harm.is_loss_of_service())
                })
            };
            for outcome in outcomes.into_iter().flatten() {
                if !scenario.has_gap() && !outcome.0.is_some_and(occurs) {
                    gone.push(format!("`{}` in {}", String::from(*outcome), scenario.id));
                }
            }
        }
        if !gone.is_empty() {
            audit.limits.push(format!(
                "These accepted outcomes no longer occur, and would hide a relapse unless you remove them: {}.",
                gone.join(", ")
            ));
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
