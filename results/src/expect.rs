//! What an experiment expects of its outcome.

mod absence;
mod entry;

use std::fmt;

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Factor;

pub use absence::{Absence, AbsenceResult};
pub use entry::ExpectEntry;

use crate::metric::Metric;
use crate::stats::{Bound, BoundVerdict, CellAnalysis, Crashes, Ratio};

/// How a phase must compare with the baseline of the same trial; in paired windows, how those with the faults must
/// compare with those without.
///
/// It holds if the whole 95 % interval of the ratio keeps the bounds, it is broken if none of the interval does, and
/// otherwise it is inconclusive. Two to five trials also decide if all of them are far from the bound.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// What is compared.
    pub of: Metric,
    /// The least ratio to the baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Factor>,
    /// The greatest ratio to the baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<Factor>,
    /// The phase that is compared: `fault` or `recovery`.
    #[serde(default = "fault")]
    pub during: Phase,
    /// Of which target it is expected; of every one otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
}

fn fault() -> Phase {
    Phase::Fault
}

/// What came of an expectation in one cell.
#[derive(Debug, Clone, PartialEq)]
pub struct ExpectationResult {
    /// What was expected.
    pub expectation: Expectation,
    /// What was found; `None` if nothing could be compared.
    pub ratio: Option<Ratio>,
    /// How many trials count.
    pub valid_trials: usize,
    /// The crashes of the cell. They break the expectation, whatever the other trials show.
    pub crashes: Option<Crashes>,
    /// Whether that is inside the bounds.
    pub verdict: BoundVerdict,
}

impl Expectation {
    /// What the ratio must keep.
    pub fn bounds(&self) -> impl Iterator<Item = Bound> {
        let least = self.at_least.map(|least| Bound::AtLeast(least.ratio()));
        let most = self.at_most.map(|most| Bound::AtMost(most.ratio()));
        least.into_iter().chain(most)
    }

    /// Judges it in a cell; `None` if it is about another target.
    pub fn judge(&self, cell: &CellAnalysis) -> Option<ExpectationResult> {
        if self
            .target
            .as_ref()
            .is_some_and(|name| *name != cell.target)
        {
            return None;
        }
        let ratio = cell.ratio(&self.of, self.during);
        let crashes = cell.crashes();
        let judgements = self.bounds().map(|bound| bound.judge(ratio));
        Some(ExpectationResult {
            expectation: self.clone(),
            ratio,
            valid_trials: cell.valid_trials().count(),
            verdict: match crashes {
                Some(_) => BoundVerdict::Outside,
                None => BoundVerdict::of_all(judgements),
            },
            crashes,
        })
    }
}

impl ExpectationResult {
    /// Why the verdict is not what the interval suggests, or why there is no interval.
    pub fn remark(&self) -> Option<String> {
        let ratio = self.ratio.filter(|_| self.crashes.is_none())?;
        let mut bounds = self.expectation.bounds();
        match self.verdict {
            _ if ratio.interval.is_none() => Some("a single value has no interval".to_owned()),
            BoundVerdict::Inconclusive => bounds.any(|bound| bound.is_vetoed(ratio)).then(|| {
                "the machines were not quiet, and disturbed one phase so much more than the other that this could be the cause".to_owned()
            }),
            _ => bounds.any(|bound| bound.is_clear_case(ratio)).then(|| {
                format!("this is decided because all {} values are far from the bound", ratio.count)
            }),
        }
    }
}

impl Validate for Expectation {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        match (self.at_least, self.at_most) {
            (None, None) => problems.add_with_help(
                at.clone(),
                "nothing is expected",
                "write `at_least: 0.95x` or `at_most: 1.1x`, as a ratio to the baseline",
            ),
            (Some(least), Some(most)) if least > most => problems.add(
                at.key("at_most"),
                format!("{most} is less than `at_least: {least}`"),
            ),
            _ => {}
        }
        if matches!(self.of, Metric::Trace(_)) {
            problems.add_with_help(
                at.key("of"),
                format!(
                    "`{}` is measured over a whole trial, so it has no baseline",
                    self.of
                ),
                "write `of: mean`, or show it in a figure",
            );
        }
        if self.during <= Phase::Baseline {
            problems.add_with_help(
                at.key("during"),
                format!("`{}` cannot be compared with the baseline", self.during),
                "write `during: fault` or `during: recovery`",
            );
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} during {}", self.of, self.during)?;
        match (self.at_least, self.at_most) {
            (Some(least), Some(most)) => write!(f, " {least} to {most} of the baseline"),
            (Some(least), None) => write!(f, " at least {least} the baseline"),
            (None, Some(most)) => write!(f, " at most {most} the baseline"),
            (None, None) => Ok(()),
        }
    }
}

fn word(verdict: BoundVerdict) -> &'static str {
    match verdict {
        BoundVerdict::Inside => "holds",
        BoundVerdict::Outside => "BROKEN",
        BoundVerdict::Inconclusive => "inconclusive",
    }
}

impl fmt::Display for ExpectationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: ", word(self.verdict), self.expectation)?;
        if let Some(crashes) = &self.crashes {
            return write!(f, "{crashes}");
        }
        let Some(ratio) = self.ratio else {
            return f.write_str(match self.valid_trials {
                0 => "no valid trial",
                _ => "nothing to compare: the baseline served too few, the faults were not in force, or the program that made \
                      the load does not tell",
            });
        };
        f.write_str(&ratio.show(3))?;
        if let Some(remark) = self.remark() {
            write!(f, ": {remark}")?;
        }
        match ratio.not_compared {
            0 => Ok(()),
            others => write!(f, "; {others} more could not be compared"),
        }
    }
}
