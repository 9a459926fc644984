//! The expectations of an experiment, and their verdicts.

mod absence;
mod entry;
mod limit;

use std::fmt;
use std::ops::Deref;

use evidence::{CellEvidence, Metric};
use records::Ops;
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Factor;

use crate::bound::{Bound, BoundVerdict};
use crate::judge::{Judgement, checks, judge};

pub use absence::{Absence, AbsenceResult};
pub use entry::ExpectEntry;
pub use limit::Limit;

/// Bounds on the ratio of a phase to the baseline of the same trial, or of paired windows with the faults to those without.
///
/// The expectation holds if the whole 95 % interval of the ratio is within the bounds, is broken if the whole interval
/// is outside them, and is otherwise undecided. Two to five trials also decide it if all of them are far from the
/// bound.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// The metric that is compared.
    pub of: Metric,
    /// The minimum ratio to the baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Factor>,
    /// The maximum ratio to the baseline, or the maximum share of failed requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<Limit>,
    /// Restricts the expectation to these operations. By default, both the total and each kind are judged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub op: Option<Ops>,
    /// The phase that is compared: `fault` or `recovery`.
    #[serde(default = "fault")]
    pub during: Phase,
    /// The target to which the expectation applies, or `None` for all targets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
}

fn fault() -> Phase {
    Phase::Fault
}

/// The result of an expectation in one cell.
#[derive(Debug, Clone, PartialEq)]
pub struct ExpectationResult {
    /// The expectation that was judged.
    pub expectation: Expectation,
    /// The number of valid trials.
    pub valid_trials: usize,
    /// The verdict with its grounds, to which the result dereferences.
    pub judgement: Judgement,
}

impl Expectation {
    /// Returns the bounds on the ratio.
    pub fn bounds(&self) -> impl Iterator<Item = Bound> {
        let least = self.at_least.map(|least| Bound::AtLeast(least.ratio()));
        let most = self.at_most.map(|most| Bound::AtMost(most.value()));
        least.into_iter().chain(most)
    }

    /// Pairs each bound with the operations among `kinds` that must keep it.
    pub(crate) fn checks(&self, kinds: &[Ops]) -> Vec<(Ops, Bound)> {
        checks(&self.of, self.op, &Vec::from_iter(self.bounds()), kinds)
    }

    /// Judges the expectation in `cell`. Returns `None` if it applies to another target.
    pub fn judge(&self, cell: &CellEvidence) -> Option<ExpectationResult> {
        if self
            .target
            .as_ref()
            .is_some_and(|name| *name != cell.target)
        {
            return None;
        }
        Some(ExpectationResult {
            expectation: self.clone(),
            valid_trials: cell.valid_trials().count(),
            judgement: judge(
                cell.comparison(self.during),
                &self.of,
                self.op,
                &Vec::from_iter(self.bounds()),
            ),
        })
    }
}

impl Deref for ExpectationResult {
    type Target = Judgement;

    fn deref(&self) -> &Judgement {
        &self.judgement
    }
}

impl Validate for Expectation {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        match (self.at_least, self.at_most) {
            (None, Some(Limit::Share(_))) if self.of == Metric::Errors => {}
            _ if self.of == Metric::Errors => problems.add_with_help(
                at.clone(),
                "`errors` takes only an upper limit, as a share of the requests",
                "write `{of: errors, at_most: 1%}`",
            ),
            (_, Some(Limit::Share(_))) => problems.add_with_help(
                at.key("at_most"),
                format!(
                    "`{}` is bounded by a ratio to the baseline, not by a share",
                    self.of
                ),
                "write `at_most: 1.1x` to allow 10 % more",
            ),
            (None, None) => problems.add_with_help(
                at.clone(),
                "nothing is expected",
                "write `at_least: 0.95x` or `at_most: 1.1x`, as a ratio to the baseline",
            ),
            (Some(least), Some(most)) if least.ratio() > most.value() => problems.add(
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
        if matches!(self.op, Some(Ops::Only(_))) && !Metric::OF_WINDOWS.contains(&self.of) {
            problems.add_with_help(
                at.key("op"),
                format!("`{}` is measured only for all operations together", self.of),
                "write `of: p99`, or leave out `op`",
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
        let op = self
            .op
            .map(|op| format!(" of {op} requests"))
            .unwrap_or_default();
        write!(f, "{}{op} during {}", self.of, self.during)?;
        match (self.at_least, self.at_most) {
            (Some(least), Some(most)) => write!(f, " {least} to {most} of the baseline"),
            (Some(least), None) => write!(f, " at least {least} the baseline"),
            (None, Some(Limit::Share(most))) => write!(f, " at most {most} of the requests"),
            (None, Some(most)) => write!(f, " at most {most} the baseline"),
            (None, None) => Ok(()),
        }
    }
}

fn word(verdict: BoundVerdict) -> &'static str {
    match verdict {
        BoundVerdict::Inside => "holds",
        BoundVerdict::Outside => "BROKEN",
        BoundVerdict::Undecided => "undecided",
    }
}

impl fmt::Display for ExpectationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: ", word(self.verdict), self.expectation)?;
        if let Some(crashes) = self.crashes() {
            return write!(f, "{crashes}");
        }
        let Some(ratio) = self.ratio else {
            return f.write_str(match self.valid_trials {
                0 => "no valid trial",
                _ => "nothing to compare: the baseline served too few requests, the faults were not active for long enough \
                      (try longer windows), or the load program does not report this metric",
            });
        };
        match self.expectation.of {
            Metric::Errors => f.write_str(&ratio.show_share())?,
            _ => f.write_str(&ratio.show(3))?,
        }
        if self.expectation.op.is_none() {
            f.write_str(&self.for_kind())?;
        }
        if let Some(remark) = &self.reason {
            write!(f, ": {remark}")?;
        }
        match ratio.not_compared {
            0 => Ok(()),
            others => write!(f, "; {others} more could not be compared"),
        }
    }
}
