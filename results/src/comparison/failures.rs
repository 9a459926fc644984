//! Whether a candidate fails a larger share of its requests than its reference.
//!
//! Requests that fail quickly cost a closed loop almost no throughput, so no metric shows them reliably. The reference usually
//! fails none, so shares are compared by their difference instead of their ratio. Failures come in bursts, so the unit of
//! evidence is the trial and not the request.

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;

use super::{ComparisonOutcome, qualified_name};
use crate::record::Ops;
use crate::stats::ratio::student::{critical_value, moments, satterthwaite_freedom};
use crate::stats::{BoundVerdict, Looks, MedianRange, PhaseSummary};
use crate::table::{significant, thousands};

/// The candidate is worse if its share of failed requests is shown to exceed the reference's by more than this. A lower
/// value would fail builds for occasional errors.
const MIN_HARMFUL_EXCESS: f64 = 0.001;

/// A candidate that is not worse passes once this excess is ruled out. The gap between the two thresholds lets equal
/// builds pass despite occasional errors.
const MAX_UNNOTICED_EXCESS: f64 = 0.01;

/// The number of failures per trial that are not held against the candidate, because they would be a large share of a
/// short trial.
const STRAY_FAILURES: u64 = 1;

/// No interval is needed if there are at least this many trials, and each fails [`CLEAR_FACTOR`] times as often as
/// every trial of the reference. Equal builds whose failures come in bursts do that at most once in 64 comparisons.
const MIN_CLEAR_TRIALS: usize = 3;

/// The factor of a clear case. A lower one would more often take a burst of failures for a regression.
const CLEAR_FACTOR: f64 = 10.0;

/// A candidate passes if no trial fails more than this share of its requests. The distance from the limit takes the place
/// of an interval.
const CLEARLY_FINE_SHARE: f64 = MAX_UNNOTICED_EXCESS / 2.0;

/// The numbers of failed and total requests in a phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureCount {
    /// The number of requests that ended with an error, timed out or were dropped.
    pub failed: u64,
    /// The total number of requests.
    pub requests: u64,
}

impl FailureCount {
    /// `None` if there was no request, or the load program does not report failures.
    pub(crate) fn of(phase: &PhaseSummary) -> Option<FailureCount> {
        let failed = phase.errors?.saturating_add(phase.dropped.unwrap_or(0));
        let requests = failed.saturating_add(phase.n);
        (requests > 0).then_some(FailureCount { failed, requests })
    }

    fn total(trials: &[FailureCount]) -> FailureCount {
        let sum =
            |field: fn(&FailureCount) -> u64| trials.iter().map(field).fold(0, u64::saturating_add);
        FailureCount {
            failed: sum(|trial| trial.failed),
            requests: sum(|trial| trial.requests),
        }
    }

    fn share_without(self, ignored: u64) -> f64 {
        self.failed.saturating_sub(ignored) as f64 / self.requests.max(1) as f64
    }

    /// The share of failures, such as `14.3 %`.
    pub(crate) fn percent(self) -> String {
        match self.failed {
            0 => "0 %".to_owned(),
            _ => format!("{} %", significant(100.0 * self.share_without(0))),
        }
    }
}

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
    /// Compares the trials of the reference and of the candidate; `None` if a side has none.
    pub(crate) fn of(
        during: Phase,
        op: Ops,
        [reference, candidate]: [&[FailureCount]; 2],
        tolerance: f64,
        looks: Looks,
    ) -> Option<FailureComparison> {
        let tolerated = Vec::from_iter(
            reference
                .iter()
                .map(|trial| trial.share_without(0) * (1.0 + tolerance)),
        );
        let found = Vec::from_iter(
            candidate
                .iter()
                .map(|trial| trial.share_without(STRAY_FAILURES)),
        );
        Some(FailureComparison {
            during,
            op,
            result: judge(&tolerated, &found, looks)?.into(),
            reference: FailureCount::total(reference),
            candidate: FailureCount::total(candidate),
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

/// Judges the shares that were `found` in the candidate's trials against those that the reference's trials allow.
fn judge(tolerated: &[f64], found: &[f64], looks: Looks) -> Option<BoundVerdict> {
    let old = MedianRange::of(tolerated.iter().copied())?;
    let new = MedianRange::of(found.iter().copied())?;
    if new.max == 0.0 {
        return Some(BoundVerdict::Inside);
    }
    let count = tolerated.len().min(found.len());
    let (low, high) = excess_interval(tolerated, found, looks.error(count)).unwrap_or((-1.0, 1.0));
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

/// Welch's interval of the difference between the means.
fn excess_interval(tolerated: &[f64], found: &[f64], error: f64) -> Option<(f64, f64)> {
    let part = |shares: &[f64]| {
        let ((mean, variance), count) = (moments(shares)?, shares.len() as f64);
        Some((mean, (variance / count, count - 1.0)))
    };
    let ((old, of_old), (new, of_new)) = (part(tolerated)?, part(found)?);
    let half = critical_value(error, satterthwaite_freedom([of_old, of_new]))
        * (of_old.0 + of_new.0).sqrt();
    Some((new - old - half, new - old + half))
}

#[cfg(test)]
mod tests {
    use super::ComparisonOutcome::{NoWorse, Undecided, Worse};
    use super::*;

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
            let found = FailureComparison::of(
                Phase::Baseline,
                Ops::All,
                [&old, &new],
                0.1,
                Looks::of_trials(true),
            );
            assert_eq!(
                found.unwrap().result,
                expected,
                "{reference:?} {candidate:?}"
            );
        }
    }
}
