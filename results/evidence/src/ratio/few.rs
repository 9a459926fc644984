//! Limits the interval of a few values. Student's t allows for any amount of noise, so two trials could decide almost nothing.

use crate::rule::Rule;
use crate::scale::ROUNDING;

/// The share by which the truth may lie beyond both of two values. One trial on a shared machine is accurate to about 25 %, and
/// with that much noise the truth lies further out less than once in a hundred.
const REACH_OF_TWO: f64 = 0.55;

/// The least share by which the interval of two values extends to each side, because they may agree by chance.
const LEAST_OF_TWO: f64 = 0.045;

/// Returns the factor by which an interval may extend beyond all of `count` values. The margin shrinks with each further value.
pub(crate) fn reach(count: usize) -> f64 {
    1.0 + REACH_OF_TWO * 0.6_f64.powf(count as f64 - 2.0)
}

/// Cuts an interval back to the [`reach`] of `count` values that lie in this range. It keeps a least width.
pub(crate) fn limited(
    (low, high): (f64, f64),
    (least, most): (f64, f64),
    count: usize,
) -> (f64, f64) {
    if !Rule::FewTrials.applies() {
        return (low, high);
    }
    let (low, high) = (low.max(least / reach(count)), high.min(most * reach(count)));
    let least = 1.0 + (ROUNDING / 2.0).max(LEAST_OF_TWO * 0.5_f64.powf(count as f64 - 2.0));
    let missing = (least / (high / low).sqrt()).max(1.0);
    (low / missing, high * missing)
}
