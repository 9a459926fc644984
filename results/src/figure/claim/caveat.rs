//! What a claim that holds could hide from its reader.
//!
//! A claim is judged as it is written, so a caveat does not change its verdict.

use vocab::ids::Phase;

use super::ClaimSpec;
use crate::expect::Expectation;
use crate::metric::Metric;
use crate::stats::{Bound, BoundVerdict, CellAnalysis, Ratio};

/// From this share of failed requests on, the p99 is infinite, but other metrics may still look normal.
const NOTABLE_FAILURES: f64 = 0.01;

/// Describes harm by the faults that the metric of all operations together does not show.
pub(super) fn hidden_harm(claim: &ClaimSpec, cell: &CellAnalysis) -> Option<String> {
    if claim.is_about_harm() {
        return None;
    }
    if let Some(failed) = cell.ratio(&Metric::Errors, Phase::Fault)
        && failed.estimate >= NOTABLE_FAILURES
    {
        let share = Metric::Errors.show(failed.estimate);
        return Some(format!("{share} of the requests failed"));
    }
    let each_kind = Expectation {
        op: None,
        ..claim.judged()
    };
    let worst = each_kind.judge(cell)?;
    let ratio = worst.ratio?.show(2);
    (worst.verdict == BoundVerdict::Outside).then(|| format!("it is {ratio}{}", worst.for_kind()))
}

/// Describes a curve that leaves the straight line on the side that the claim does not bound.
pub(super) fn unbounded_bend(claim: &ClaimSpec, ratio: Option<Ratio>) -> Option<String> {
    let (mirrored, direction) = match claim.bounds()[..] {
        [Bound::AtMost(most)] => (Bound::AtLeast(most.recip().min(1.0)), "upwards"),
        [Bound::AtLeast(least)] => (Bound::AtMost(least.recip().max(1.0)), "downwards"),
        _ => return None,
    };
    (mirrored.judge(ratio) == BoundVerdict::Outside)
        .then(|| format!("the curve is not linear but bends {direction}"))
}
