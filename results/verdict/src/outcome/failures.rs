//! Whether a candidate fails a larger share of its requests than its reference.
//!
//! Requests that fail quickly cost a closed loop almost no throughput, so no metric shows them reliably. The reference usually
//! fails none, so shares are compared by their difference instead of their ratio.

use evidence::{Comparison, FailureCount, Failures, Metric, qualified_name};
use records::Ops;
use serde::Serialize;
use sheet::thousands;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::ComparisonOutcome;
use crate::bound::BoundVerdict;

/// The candidate is worse if its share of failed requests is shown to exceed the reference's by more than this. A lower
/// value would fail builds for occasional errors.
const MIN_HARMFUL_EXCESS: f64 = 0.001;

/// A candidate that is not worse passes once this excess is ruled out. The gap between the two thresholds lets equal
/// builds pass despite occasional errors.
const MAX_UNNOTICED_EXCESS: f64 = 0.01;

/// No interval is needed if there are at least this many trials, and each fails [`CLEAR_FACTOR`] times as often as
/// every trial of the reference. Equal builds whose failures come in bursts do that at most once in 64 comparisons.
const MIN_CLEAR_TRIALS: usize = 3;

/// The factor of a clear case. A lower one would more often take a burst of failures for a regression.
const CLEAR_FACTOR: f64 = 10.0;

/// A candidate passes if no trial fails more than this share of its requests. The distance from the limit takes the place
/// of an interval.
const CLEARLY_FINE_SHARE: f64 = MAX_UNNOTICED_EXCESS / 2.0;

/// The failed requests of both sides in one phase.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FailureComparison {
    /// The phase in which they are counted.
    pub during: Phase,
    /// The kinds of operation that are included.
    pub op: Ops,
    /// The total over the trials of the reference.
    pub reference: FailureCount,
    /// The total over the trials of the candidate.
    pub candidate: FailureCount,
    /// Whether the candidate is worse.
    pub result: ComparisonOutcome,
}

impl FailureComparison {
    /// Judges the failures in a comparison of the phase `during`; `None` if a side has no counts.
    pub(crate) fn of(
        comparison: Comparison<'_>,
        during: Phase,
        op: Ops,
        tolerance: Option<f64>,
    ) -> Option<FailureComparison> {
        let failures = comparison.failures(op);
        let [candidate, reference] = failures
            .trials
            .each_ref()
            .map(|trials| FailureCount::total(trials));
        let result = judge(
            &failures,
            tolerance.unwrap_or(Metric::Errors.default_tolerance()),
        )?
        .into();
        Some(FailureComparison {
            during,
            op,
            reference,
            candidate,
            result,
        })
    }

    /// The name in assertions, such as `baseline.errors`.
    pub(crate) fn name(&self) -> String {
        qualified_name(self.during, self.op, "errors")
    }

    /// Describes the candidate's failures, with `when` as the words for the phase.
    pub(crate) fn clause(&self, when: &str) -> String {
        let kind = match self.op {
            Ops::All => String::new(),
            Ops::Only(kind) => format!("{kind} "),
        };
        format!(
            "{} of its {kind}requests failed{when} ({} of {}), against {} for the reference",
            self.candidate.percent(),
            thousands(self.candidate.failed as f64),
            thousands(self.candidate.requests as f64),
            self.reference.percent()
        )
    }
}

fn judge(failures: &Failures, tolerance: f64) -> Option<BoundVerdict> {
    let [new, old] = failures.shares(tolerance).map(MedianRange::of);
    let (new, old) = new.zip(old)?;
    if new.max == 0.0 {
        return Some(BoundVerdict::Inside);
    }
    let count = old.count.min(new.count);
    let (low, high) = failures.excess(tolerance).unwrap_or((-1.0, 1.0));
    let is_clearly_worse =
        count >= MIN_CLEAR_TRIALS && new.min > MIN_HARMFUL_EXCESS + CLEAR_FACTOR * old.max;
    // Shares that are all far below the limit need no interval, whatever the reference does.
    let is_clearly_fine = new.max <= CLEARLY_FINE_SHARE;
    Some(if low > MIN_HARMFUL_EXCESS || is_clearly_worse {
        BoundVerdict::Outside
    } else if high <= MAX_UNNOTICED_EXCESS || is_clearly_fine {
        BoundVerdict::Inside
    } else {
        BoundVerdict::Undecided
    })
}

#[cfg(test)]
mod tests {
    use evidence::Looks;

    use super::*;

    use crate::outcome::ComparisonOutcome::{NoWorse, Undecided, Worse};

    #[test]
    fn repeated_failures_are_worse_and_stray_ones_are_not() {
        for (requests, reference, candidate, expected) in [
            (350, [0, 0, 0], [50, 51, 49], Worse),
            (350, [0, 0, 0], [10, 90, 300], Worse),
            (50_000, [0, 1, 0], [150, 160, 140], Worse),
            (350, [50, 51, 49], [99, 101, 100], Worse),
            (40, [0, 0, 0], [1, 0, 1], NoWorse),
            (50_000, [0, 0, 0], [0, 64, 0], NoWorse),
            (350, [0, 200, 0], [0, 2, 0], NoWorse),
            (350, [50, 51, 49], [51, 50, 52], NoWorse),
            (350, [0, 0, 0], [0, 200, 0], Undecided),
        ] {
            let [old, new] = [reference, candidate]
                .map(|side| side.map(|failed| FailureCount { failed, requests }));
            let failures = Failures {
                trials: [new.into(), old.into()],
                looks: Looks::Three,
            };
            assert_eq!(
                ComparisonOutcome::from(judge(&failures, 0.1).unwrap()),
                expected,
                "{reference:?} {candidate:?}"
            );
        }
    }
}
