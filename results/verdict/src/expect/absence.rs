//! The expectation that a fault does not cause a given symptom.

use std::fmt;

use evidence::{CellEvidence, Sighting, Symptom};
use serde::Serialize;

use crate::bound::BoundVerdict;
use crate::check::Check;
use crate::sightings::symptom;

/// A `never` expectation. It holds if every trial could have shown the symptom and none did, and is broken if most
/// trials show it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Absence {
    /// The symptom that must not occur.
    pub never: Symptom,
    /// The target to which the expectation applies, or `None` for all targets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
}

/// The result of an [`Absence`] in one cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AbsenceResult {
    /// The expectation that was judged.
    #[serde(flatten)]
    pub expectation: Absence,
    /// In how many trials the symptom was seen, or why that is not known.
    pub found: String,
    /// Whether the expectation holds.
    #[serde(rename = "judgement")]
    pub verdict: BoundVerdict,
}

impl Absence {
    /// Judges the expectation in `cell`. Returns `None` if it applies to another target.
    pub fn judge(&self, cell: &CellEvidence) -> Option<AbsenceResult> {
        if self
            .target
            .as_ref()
            .is_some_and(|name| *name != cell.target)
        {
            return None;
        }
        let all = Vec::from_iter(
            cell.trials
                .iter()
                .filter(|trial| trial.is_valid())
                .map(|trial| trial.diagnosis.symptoms.get(&self.never)),
        );
        let seen = all
            .iter()
            .filter(|sighting| matches!(sighting, Some(Sighting::Seen(_))))
            .count();
        let unknown = all.iter().find_map(|sighting| match sighting {
            None => Some("no member was observed under a fault"),
            Some(Sighting::Undecided(reason)) => Some(reason.as_str()),
            Some(Sighting::Seen(_) | Sighting::Absent) => None,
        });
        let tally = match (seen, all.len()) {
            (0, _) => "it was not seen".to_owned(),
            (_, 1) => "it was seen in the only trial".to_owned(),
            (_, trials) => format!("it was seen in {seen} of {trials} trials"),
        };
        // Quote the evidence, because no table compares the slow and the killed cell at the end of the fault.
        let tally = match symptom(cell, self.never).filter(|_| self.never == Symptom::WorseThanDead)
        {
            Some(symptom) => format!("{tally}. {}", symptom.evidence.trim_end_matches('.')),
            None => tally,
        };
        let (verdict, found) = match (cell.crashes(), unknown) {
            (Some(crashes), _) => (BoundVerdict::Outside, crashes.to_string()),
            _ if all.is_empty() => (BoundVerdict::Undecided, "no trial is valid".to_owned()),
            _ if 2 * seen > all.len() => (BoundVerdict::Outside, tally),
            _ if seen > 0 => (BoundVerdict::Undecided, tally),
            (None, Some(reason)) => (BoundVerdict::Undecided, reason.to_owned()),
            _ if cell.negligible_loss().is_some() => {
                (BoundVerdict::Undecided, Check::FeltFault.to_string())
            }
            (None, None) => (BoundVerdict::Inside, tally),
        };
        Some(AbsenceResult {
            expectation: self.clone(),
            found,
            verdict,
        })
    }

    /// Describes the expectation in words that can follow "that" or "whether".
    pub fn in_words(&self) -> &'static str {
        match self.never {
            Symptom::MemoryGrowth => "the memory of the healthy members levels off",
            Symptom::StaysBehind => "the slow member catches up after the fault",
            Symptom::StaysSlow => "the system regains its speed after the fault",
            Symptom::StaysDown => "the system serves every kind of request at the end of the fault",
            Symptom::WorseThanDead => {
                "the system copes with a slow member as well as with a dead one"
            }
            Symptom::NeedlessElection => "a healthy leader keeps its leadership",
        }
    }
}

impl fmt::Display for Absence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "never {}", self.never)
    }
}

impl fmt::Display for AbsenceResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}: {}: {}",
            super::word(self.verdict),
            self.expectation,
            self.found
        )
    }
}
