//! The code shared by comparisons of two builds and of two runs: their outcome, and the judgement of failed requests.

mod failures;

use evidence::{Comparison, Metric, Ratio};

use crate::bound::{Bound, BoundVerdict};
use crate::judge::{Judgement, judge};

pub use failures::FailureComparison;

use records::{OpKind, Ops, string_enum};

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
    fn of(no_worse: Bound, ratio: Option<Ratio>) -> ComparisonOutcome {
        match (no_worse.judge(ratio), no_worse.mirrored().judge(ratio)) {
            (BoundVerdict::Outside, _) => ComparisonOutcome::Worse,
            (BoundVerdict::Undecided, _) => ComparisonOutcome::Undecided,
            (BoundVerdict::Inside, BoundVerdict::Inside) => ComparisonOutcome::Within,
            (BoundVerdict::Inside, BoundVerdict::Undecided) => ComparisonOutcome::NoWorse,
            (BoundVerdict::Inside, BoundVerdict::Outside) => ComparisonOutcome::Better,
        }
    }

    /// Judges whether the subject of a comparison is worse than its reference by more than the share `tolerance`.
    pub(crate) fn judge(
        comparison: Comparison<'_>,
        metric: &Metric,
        ops: Ops,
        tolerance: Option<f64>,
    ) -> (ComparisonOutcome, Judgement) {
        let no_worse = Bound::no_worse(metric, tolerance);
        let judgement = judge(comparison, metric, Some(ops), &[no_worse]);
        match judgement.verdict {
            BoundVerdict::Inside => (ComparisonOutcome::of(no_worse, judgement.ratio), judgement),
            verdict => (verdict.into(), judgement),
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

/// All operations together, and then each kind by itself.
pub(crate) fn all_and_each_kind() -> impl Iterator<Item = Ops> {
    [Ops::All].into_iter().chain(OpKind::ALL.map(Ops::Only))
}
