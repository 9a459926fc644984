//! What a claim that holds could hide from its reader.

use evidence::{Comparison, Metric, Ratio};
use records::Ops;

use super::ClaimSpec;
use crate::bound::{Bound, BoundVerdict};
use crate::judge::judge;

/// From this share of failed requests on, the p99 is infinite, but other metrics may still look normal.
const NOTABLE_FAILURES: f64 = 0.01;

/// The factor by which the CPU time for each request must grow to be named. Servers with time to spare hide it from the clients.
const NOTABLE_CPU_GROWTH: f64 = 1.25;

/// Describes CPU time that the faults cost a healthy server, and that a busier server would have lacked.
pub(super) fn hidden_work([without, with]: [f64; 2]) -> Option<String> {
    let growth = with / without;
    (growth >= NOTABLE_CPU_GROWTH).then(|| {
        format!(
            "the busiest healthy server needed {growth:.1} times as much CPU time for each request"
        )
    })
}

/// Describes harm that the metric of all operations together does not show.
pub(super) fn hidden_harm(claim: &ClaimSpec, evidence: Comparison<'_>) -> Option<String> {
    if let Some(failed) = evidence.ratio(&Metric::Errors, Ops::All)
        && failed.estimate >= NOTABLE_FAILURES
    {
        let share = Metric::Errors.show(failed.estimate);
        return Some(format!("{share} of the requests failed"));
    }
    let worst = judge(evidence, &claim.of, None, &claim.bounds());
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
