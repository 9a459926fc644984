//! The code shared by comparisons of two builds and of two runs: their outcome, and the judgement of failed requests.

mod failures;

use std::fmt::Display;

use vocab::ids::Phase;

pub use failures::{FailureComparison, FailureCount};

use crate::record::string_enum;
use crate::record::{OpKind, Ops};
use crate::stats::{Bound, BoundVerdict, PhaseSummary, Ratio, TrialAnalysis};

string_enum! {
    /// What the candidate is against the reference. Of several metrics, the one that is last here speaks for all.
    pub enum ComparisonOutcome {
        /// All of the interval is inside the tolerance, on both sides.
        Within = "within the tolerance",
        /// None of it is beyond the tolerance on the bad side, and a part is on the good side.
        NoWorse = "no worse",
        /// All of it is beyond the tolerance on the good side.
        Better = "better",
        /// A part of it is beyond the tolerance on the bad side, or there is no interval.
        Undecided = "undecided",
        /// All of it is beyond the tolerance on the bad side.
        Worse = "worse",
    }
}

impl ComparisonOutcome {
    pub(crate) fn of(no_worse: Bound, ratio: Option<Ratio>) -> ComparisonOutcome {
        match (no_worse.judge(ratio), no_worse.mirrored().judge(ratio)) {
            (BoundVerdict::Outside, _) => ComparisonOutcome::Worse,
            (BoundVerdict::Undecided, _) => ComparisonOutcome::Undecided,
            (BoundVerdict::Inside, BoundVerdict::Inside) => ComparisonOutcome::Within,
            (BoundVerdict::Inside, BoundVerdict::Undecided) => ComparisonOutcome::NoWorse,
            (BoundVerdict::Inside, BoundVerdict::Outside) => ComparisonOutcome::Better,
        }
    }

    /// Judges an informational metric by its interval alone. A few pairs may decide a verdict without their interval,
    /// but a mere remark must not contradict the interval that is printed beside it.
    pub(crate) fn by_interval(no_worse: Bound, ratio: Option<Ratio>) -> ComparisonOutcome {
        let bounds = [no_worse, no_worse.mirrored()];
        if ratio.is_some_and(|ratio| bounds.iter().any(|bound| bound.is_clear_case(ratio))) {
            ComparisonOutcome::Undecided
        } else {
            ComparisonOutcome::of(no_worse, ratio)
        }
    }

    /// The verdict on the assertion that the candidate is no worse.
    pub fn verdict(self) -> BoundVerdict {
        match self {
            ComparisonOutcome::Worse => BoundVerdict::Outside,
            ComparisonOutcome::Undecided => BoundVerdict::Undecided,
            _ => BoundVerdict::Inside,
        }
    }
}

impl From<BoundVerdict> for ComparisonOutcome {
    fn from(no_worse: BoundVerdict) -> ComparisonOutcome {
        match no_worse {
            BoundVerdict::Inside => ComparisonOutcome::NoWorse,
            BoundVerdict::Undecided => ComparisonOutcome::Undecided,
            BoundVerdict::Outside => ComparisonOutcome::Worse,
        }
    }
}

/// Names a number for people and for `--metric`: `fault.p99`, or `fault.read.p99` for one kind of operation.
pub(crate) fn qualified_name(phase: Phase, ops: Ops, name: impl Display) -> String {
    match ops {
        Ops::All => format!("{phase}.{name}"),
        Ops::Only(kind) => format!("{phase}.{kind}.{name}"),
    }
}

/// All operations together, and then each kind by itself.
pub(crate) fn all_and_each_kind() -> impl Iterator<Item = Ops> {
    [Ops::All].into_iter().chain(OpKind::ALL.map(Ops::Only))
}

/// The numbers of a phase, if they can be compared. A rare kind of operation may have had no request in it.
pub(crate) fn compared_phase(
    trial: &TrialAnalysis,
    phase: Phase,
    ops: Ops,
) -> Option<&PhaseSummary> {
    let summary = trial
        .phase(phase, ops)
        .filter(|summary| summary.comparable)?;
    (ops == Ops::All || summary.n > 0 || FailureCount::of(summary).is_some()).then_some(summary)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stats::{Average, Looks, Pair};

    #[test]
    fn informational_metrics_are_judged_by_their_interval_alone() {
        let outcomes = |values: [f64; 3]| {
            let pairs = (0..).zip(values).map(|(group, value)| Pair {
                value,
                reference: 1.0,
                group,
            });
            let ratio = Ratio::of_pairs(
                &Vec::from_iter(pairs),
                0,
                Average::Geometric,
                Looks::of_trials(true),
            );
            [ComparisonOutcome::of, ComparisonOutcome::by_interval]
                .map(|judge| judge(Bound::AtMost(1.1), ratio))
        };
        assert_eq!(
            outcomes([0.3, 0.42, 0.6]),
            [ComparisonOutcome::Better, ComparisonOutcome::Undecided]
        );
        assert_eq!(outcomes([0.41, 0.42, 0.43]), [ComparisonOutcome::Better; 2]);
    }
}
