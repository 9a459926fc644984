//! The expectations of an experiment, and their verdicts.

mod absence;
mod entry;
mod limit;

use std::fmt;
use std::ops::Deref;

use evidence::Comparison;
use evidence::{CellEvidence, Metric};
use records::Ops;
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};

use crate::bound::{Bound, BoundVerdict};
use crate::judge::{Judgement, applied, judge};

pub use absence::{Absence, AbsenceResult};
pub use entry::ExpectEntry;
pub use limit::Limit;

/// Bounds on a metric in a phase: either on its value, or on its ratio to the time without the faults.
///
/// The expectation holds if the whole 95 % interval of the ratio is within the bounds, is broken if the whole interval
/// is outside them, and is otherwise undecided.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// The metric that is compared.
    pub of: Metric,
    /// The lower limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Limit>,
    /// The upper limit.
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
    /// The value without the faults, if the bound is absolute and even that value misses it.
    pub missed_without_faults: Option<f64>,
}

impl Expectation {
    /// Whether the bounds apply to the value itself, and not to its ratio.
    pub fn is_absolute(&self) -> bool {
        self.of.is_always_absolute() || self.at_least.or(self.at_most).is_some_and(Limit::has_unit)
    }

    /// Returns the evidence on which the expectation is judged.
    pub fn comparison<'a>(&self, cell: &'a CellEvidence) -> Comparison<'a> {
        let comparison = cell.comparison(self.during);
        if self.is_absolute() {
            comparison.absolute()
        } else {
            comparison
        }
    }

    /// Returns the bounds as numbers.
    pub fn bounds(&self) -> impl Iterator<Item = Bound> {
        let least = self.at_least.map(|least| Bound::AtLeast(least.value()));
        let most = self.at_most.map(|most| Bound::AtMost(most.value()));
        least.into_iter().chain(most)
    }

    /// Pairs each bound with the operations among `kinds` that must keep it.
    pub(crate) fn applied(&self, kinds: &[Ops]) -> Vec<(Ops, Bound)> {
        applied(
            &self.of,
            self.op,
            &Vec::from_iter(self.bounds()),
            kinds,
            self.is_absolute(),
        )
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
        let bounds = Vec::from_iter(self.bounds());
        let judgement = judge(self.comparison(cell), &self.of, self.op, &bounds);
        let healthy =
            (self.is_absolute() && judgement.verdict != BoundVerdict::Inside).then(|| {
                cell.comparison(Phase::Baseline)
                    .absolute()
                    .ratio(&self.of, judgement.ops)
            });
        let is_missed = |value: &f64| {
            bounds
                .iter()
                .any(|bound| bound.limits_harm(&self.of) && !bound.keeps(*value))
        };
        Some(ExpectationResult {
            expectation: self.clone(),
            valid_trials: cell.valid_trials().count(),
            judgement,
            missed_without_faults: healthy
                .flatten()
                .map(|level| level.estimate)
                .filter(is_missed),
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
        for (field, limit) in [("at_least", self.at_least), ("at_most", self.at_most)] {
            if let Some((limit, example)) =
                limit.and_then(|limit| Some((limit, limit.correction(&self.of)?)))
            {
                problems.add_with_help(
                    at.key(field),
                    format!("{limit} cannot be a limit for `{}`", self.of),
                    format!("write {example}"),
                );
            }
        }
        match (self.at_least, self.at_most) {
            (Some(_), _) if self.of.is_always_absolute() => problems.add(
                at.key("at_least"),
                format!("`{}` takes only an upper limit", self.of),
            ),
            (Some(least), Some(most)) if least.has_unit() != most.has_unit() => problems
                .add_with_help(
                    at.key("at_most"),
                    "one limit is absolute, and the other is a ratio",
                    "write them as two expectations",
                ),
            (None, None) => problems.add_with_help(
                at.clone(),
                "nothing is expected",
                "write `at_least: 0.95x` or `at_most: 1.1x`, as a ratio to the baseline",
            ),
            (Some(least), Some(most)) if least.value() > most.value() => problems.add(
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
        if matches!(self.op, Some(Ops::Only(_))) && !self.of.is_by_kind() {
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
        let base = match (self.at_least, self.at_most) {
            _ if self.of == Metric::Errors => " of the requests",
            _ if self.is_absolute() => "",
            (Some(Limit::Ratio(_)), None) | (None, Some(Limit::Ratio(_))) => " the baseline",
            _ => " of the baseline",
        };
        match (self.at_least, self.at_most) {
            (Some(least), Some(most)) => write!(f, " {least} to {most}{base}"),
            (Some(least), None) => write!(f, " at least {least}{base}"),
            (None, Some(most)) => write!(f, " at most {most}{base}"),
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
                _ => "nothing to compare: the baseline served too few requests, the faults were not active for long enough, \
                      or the load program does not report this metric",
            });
        };
        f.write_str(&if self.expectation.is_absolute() {
            ratio.show_as(&self.expectation.of)
        } else {
            ratio.show(3)
        })?;
        if self.expectation.op.is_none() {
            f.write_str(&self.for_kind())?;
        }
        f.write_str(&ratio.left_out_suffix())?;
        match &self.reason {
            Some(remark) => write!(f, ": {remark}"),
            None => Ok(()),
        }
    }
}
