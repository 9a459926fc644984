//! The expectations of an experiment, and their verdicts.

mod absence;
mod entry;
mod limit;

use std::fmt;

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Factor;

pub use absence::{Absence, AbsenceResult};
pub use entry::ExpectEntry;
pub use limit::Limit;

use crate::metric::Metric;
use crate::stats::{Bound, BoundVerdict, CellAnalysis, Crashes, Ops, Outlasting, Ratio};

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
    /// The measured ratio, or `None` if nothing could be compared.
    pub ratio: Option<Ratio>,
    /// The operations that the ratio covers. This is the total, unless one kind has a worse verdict.
    pub ops: Ops,
    /// The reason why the windows may understate the harm.
    pub doubt: Option<Outlasting>,
    /// Whether the holds are too noisy to rule out that a lasting fault breaks the expectation.
    pub is_unconfirmed: bool,
    /// The number of valid trials.
    pub valid_trials: usize,
    /// The crashes of the cell. They break the expectation, whatever the other trials show.
    pub crashes: Option<Crashes>,
    /// Whether the ratio is within the bounds.
    pub verdict: BoundVerdict,
}

impl Expectation {
    /// Returns the bounds on the ratio.
    pub fn bounds(&self) -> impl Iterator<Item = Bound> {
        let least = self.at_least.map(|least| Bound::AtLeast(least.ratio()));
        let most = self.at_most.map(|most| Bound::AtMost(most.value()));
        least.into_iter().chain(most)
    }

    /// Pairs each bound with the operations among `judged` that must satisfy it. A bound that limits harm applies to
    /// every kind of operation, whereas a bound that demands harm applies only to the total.
    pub(crate) fn checks(&self, judged: &[Ops]) -> Vec<(Ops, Bound)> {
        let of_bound = |bound: Bound| {
            let each_kind = bound.limits_harm(&self.of) && Metric::OF_WINDOWS.contains(&self.of);
            let ops = match self.op {
                None if each_kind => judged.to_vec(),
                op => vec![op.unwrap_or(Ops::All)],
            };
            ops.into_iter().map(move |ops| (ops, bound))
        };
        self.bounds().flat_map(of_bound).collect()
    }

    /// Returns each check with the ratio that was measured in `cell`.
    pub(crate) fn findings(&self, cell: &CellAnalysis) -> Vec<(Ops, Bound, Option<Ratio>)> {
        let checks = self.checks(&cell.judged_ops(self.during)).into_iter();
        checks
            .map(|(ops, bound)| (ops, bound, cell.ratio_of(&self.of, self.during, ops)))
            .collect()
    }

    /// Judges the expectation in `cell`. Returns `None` if it applies to another target.
    pub fn judge(&self, cell: &CellAnalysis) -> Option<ExpectationResult> {
        if self
            .target
            .as_ref()
            .is_some_and(|name| *name != cell.target)
        {
            return None;
        }
        let findings = self.findings(cell).into_iter();
        let (ops, bound, ratio) = findings
            .rev()
            .max_by_key(|(_, bound, ratio)| bound.judge(*ratio))?;
        let reading = cell
            .windows_in(self.during)
            .and_then(|windows| windows.reading(&self.of, ops));
        let crashes = cell.crashes();
        Some(ExpectationResult {
            expectation: self.clone(),
            ratio,
            ops,
            is_unconfirmed: reading.is_some_and(|reading| reading.leaves_open(bound)),
            doubt: reading.and_then(|reading| reading.choice.outlasted),
            valid_trials: cell.valid_trials().count(),
            verdict: match crashes {
                Some(_) => BoundVerdict::Outside,
                None => bound.judge(ratio),
            },
            crashes,
        })
    }

    /// Describes the hold if it lies on the other side of a bound than the short windows do.
    pub(crate) fn contrary_hold(&self, ratio: Ratio) -> Option<String> {
        let differs = |held: &f64| {
            self.bounds()
                .any(|bound| bound.keeps(*held) != bound.keeps(ratio.estimate))
        };
        Some(match ratio.held.filter(differs)? {
            held if held == self.of.worse(0.0, f64::INFINITY) => {
                "the hold was not measured, or served too few requests".to_owned()
            }
            held if self.of == Metric::Errors => format!(
                "it was {} while the fault was held",
                Metric::Errors.show(held)
            ),
            held => format!("it was {held:.2} while the fault was held"),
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
            BoundVerdict::Undecided => bounds.any(|bound| bound.is_vetoed(ratio)).then(|| {
                "the machines were not quiet, and disturbed one phase so much more than the other that this could be the cause".to_owned()
            }).or_else(|| ratio.advice_on_requests()).or_else(|| self.disagreement(ratio)),
            BoundVerdict::Inside if self.is_unconfirmed => Some("the holds agree, but were too noisy to prove it for a lasting fault".to_owned()),
            _ => bounds.any(|bound| bound.is_clear_case(ratio)).then(|| {
                format!("this is decided because all {} values are far from the bound", ratio.count)
            }),
        }
    }

    /// Describes the evidence from the windows that leaves the expectation undecided.
    fn disagreement(&self, ratio: Ratio) -> Option<String> {
        if let Some(doubt) = self.doubt {
            let remedy = if doubt.needs_trials() {
                "whole trials, which `measure` adds while it has time"
            } else {
                "more holds"
            };
            return Some(format!("{doubt}, so deciding it takes {remedy}"));
        }
        self.expectation.contrary_hold(ratio)
    }

    /// Returns a suffix such as ` for read requests` if one kind of operation decided the verdict, and otherwise an empty string.
    pub(crate) fn for_kind(&self) -> String {
        match self.ops {
            Ops::All => String::new(),
            kind => format!(" for {kind} requests"),
        }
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
        if let Some(crashes) = &self.crashes {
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
        if let Some(remark) = self.remark() {
            write!(f, ": {remark}")?;
        }
        match ratio.not_compared {
            0 => Ok(()),
            others => write!(f, "; {others} more could not be compared"),
        }
    }
}
