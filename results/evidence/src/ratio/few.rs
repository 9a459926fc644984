//! Rules for samples of two to five values, whose spread is a poor estimate of the true variation.

use super::Ratio;

/// Two factors for each sample size from two to five. For a clear case, every value must be beyond the bound by the
/// first factor. An interval extends at least by the second factor to either side.
///
/// One trial on a shared machine is accurate to about 25 %. With that much noise, the first factors make a wrong clear
/// case rarer than one in a hundred, even if the truth lies on the bound itself. The second factors shrink as quickly
/// as the chance that all values are nearly equal by accident.
const FACTORS: [(f64, f64); 4] = [(1.4, 1.25), (1.2, 1.04), (1.1, 1.02), (1.05, 1.01)];

/// It is also a clear case if the values are this many times as far from a bound as from each other, as those of a fixed rate
/// are. Two values do so by accident less than once in a hundred, however large the noise.
const CLEAR_CASE_SPREADS: f64 = 20.0;

fn factors(count: usize) -> Option<(f64, f64)> {
    FACTORS.get(count.checked_sub(2)?).copied()
}

/// Returns the factor by which `count` values must all be beyond a bound to decide it without their interval.
pub(crate) fn allowance(count: usize) -> Option<f64> {
    factors(count).map(|(clear, _)| clear)
}

/// Widens the interval of values that may be close to each other by accident.
pub(crate) fn widen_for_small_sample(
    (low, high): (f64, f64),
    estimate: f64,
    count: usize,
) -> (f64, f64) {
    let reach = factors(count).map_or(1.0, |(_, reach)| reach);
    (low.min(estimate / reach), high.max(estimate * reach))
}

impl Ratio {
    /// Returns the range in which a bound stays undecided. It is the interval, narrowed for a few values to their range
    /// plus a margin.
    pub fn undecided(&self) -> Option<(f64, f64)> {
        let (low, high) = self.interval?;
        let Some(clear) = allowance(self.count) else {
            return Some((low, high));
        };
        let (least, most) = self.range;
        let spread = if least == most { 1.0 } else { most / least };
        let margin = clear.min(spread.powf(CLEAR_CASE_SPREADS));
        // An interval that is open although no value is extreme was left open on purpose, because the values may flatter.
        let is_open = (low == 0.0, high.is_infinite() && least > 0.0);
        Some((
            if is_open.0 {
                low
            } else {
                low.max(least / margin)
            },
            if is_open.1 {
                high
            } else {
                high.min(most * margin)
            },
        ))
    }
}
