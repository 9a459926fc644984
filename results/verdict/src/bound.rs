//! Decides whether a measured ratio meets a bound, such as "throughput is at least 0.9 times the baseline".
//!
//! # The problem
//!
//! Measurements are noisy. If the estimate alone were compared with the bound, a system near the bound would pass on one day and
//! fail on the next. A verdict must therefore allow for the uncertainty, and "undecided" must be a possible answer.
//!
//! # The algorithm
//!
//! [`Bound::judge`] works out the range of values that the true ratio could plausibly have, and compares its ends with the bound:
//!
//! 1. It starts with the 95 % confidence interval. A single value has none, and is always undecided.
//! 2. The interval of two to five values is very wide, so it is cut back to the observed values plus a safety margin
//!    (`Ratio::undecided`). This lets a few values decide if all of them are far from the bound, which is called a *clear case*.
//! 3. If other work on the machine disturbed one side of the comparison clearly more than the other, the range is widened to
//!    include what the ratio might have been without that work ([`Ratio::unbiased`]). If the samples may flatter the
//!    system, it is widened to include the harm that they could hide ([`Ratio::reservation`]).
//! 4. The bound holds if both ends of the range meet it, and is violated if neither does. Otherwise the result is undecided.
//!    It is also undecided if the bound would hold but some trials could not be compared, because those may be the worst ones.
//!
//! # Why it is right
//!
//! A bound is one-sided, so if both ends of the range are on the same side of it, so is every value between them. A verdict can
//! therefore be wrong only if the range misses the true ratio. The interval misses it on a given side about 2.5 times in 100.
//! Steps 3 and 4 add no error, because they can only withhold a verdict. Step 2 adds a little, and assumes that trials are roughly
//! repeatable: `ratio/few.rs` explains its margins, and the simulations in `ratio/trials/tests.rs` measure the total error.
//!
//! A measurement that may stop early is judged repeatedly, which would multiply the chances of an error. Its intervals are already
//! widened for that (`ratio/looks.rs`). There is no such correction across different bounds: each has its own chance of error.

use evidence::{Metric, Ratio, Reservation};
use records::string_enum;

/// A one-sided limit on a ratio.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Bound {
    /// The ratio must be at least this value.
    AtLeast(f64),
    /// The ratio must be at most this value.
    AtMost(f64),
}

string_enum! {
    /// Whether the measurements meet a bound. The variants are ordered from best to worst.
    pub enum BoundVerdict {
        /// The whole interval meets the bound, or a few values all meet it by a wide margin.
        Inside = "inside",
        /// The interval straddles the bound, there is only one value, some could not be compared, or noise could explain the result.
        /// Result files have always called it "inconclusive".
        Undecided = "inconclusive",
        /// The whole interval violates the bound, or a few values all miss it by a wide margin.
        Outside = "outside",
    }
}

impl Bound {
    /// Returns the bound on a ratio that may be worse by at most the share `tolerance`. `None` selects the default tolerance.
    pub fn no_worse(metric: &Metric, tolerance: Option<f64>) -> Bound {
        let tolerance = tolerance.unwrap_or_else(|| metric.default_tolerance());
        if metric.more_is_better() {
            Bound::AtLeast(1.0 - tolerance)
        } else {
            Bound::AtMost(1.0 + tolerance)
        }
    }

    /// Judges by the interval, not by the estimate. Two to five values also decide if all of them are far from the bound, and
    /// nothing is decided that noise on one side of the comparison could have brought about.
    pub(crate) fn judge(self, ratio: Option<Ratio>) -> BoundVerdict {
        let Some((ratio, (low, high))) = ratio.and_then(|ratio| Some((ratio, ratio.undecided()?)))
        else {
            return BoundVerdict::Undecided;
        };
        let (low, high) = ratio.reservation.map_or((low, high), |possible| {
            (low.min(possible.ratio), high.max(possible.ratio))
        });
        let (least, most) = ratio.unbiased.unwrap_or((low, high));
        match (self.keeps(low.min(least)), self.keeps(high.max(most))) {
            (true, true) if ratio.not_compared == 0 => BoundVerdict::Inside,
            (false, false) => BoundVerdict::Outside,
            _ => BoundVerdict::Undecided,
        }
    }

    /// Whether the bound is undecided only because interference could explain the result.
    pub(crate) fn is_vetoed(self, ratio: Ratio) -> bool {
        let as_measured = Ratio {
            unbiased: None,
            ..ratio
        };
        self.judge(Some(ratio)) != self.judge(Some(as_measured))
    }

    /// Returns the ratio's reservation if the bound is undecided only because of it.
    pub(crate) fn withheld_by(self, mut ratio: Ratio) -> Option<Reservation> {
        let verdict = self.judge(Some(ratio));
        ratio
            .reservation
            .take()
            .filter(|_| self.judge(Some(ratio)) != verdict)
    }

    /// Whether a few values decide the bound although their interval straddles it.
    pub(crate) fn is_clear_case(self, ratio: Ratio) -> bool {
        let is_across = |(low, high)| self.keeps(low) != self.keeps(high);
        ratio.interval.is_some_and(is_across) && self.judge(Some(ratio)) != BoundVerdict::Undecided
    }

    /// Returns the reciprocal bound, which is equally far from 1 on the other side.
    #[must_use]
    pub fn mirrored(self) -> Bound {
        match self {
            Bound::AtLeast(least) => Bound::AtMost(1.0 / least),
            Bound::AtMost(most) => Bound::AtLeast(1.0 / most),
        }
    }

    /// Whether the bound limits how bad a metric may get, as opposed to demanding some harm.
    pub(crate) fn limits_harm(self, metric: &Metric) -> bool {
        matches!(self, Bound::AtLeast(_)) == metric.more_is_better()
    }

    pub(crate) fn keeps(self, value: f64) -> bool {
        match self {
            Bound::AtLeast(least) => value >= least,
            Bound::AtMost(most) => value <= most,
        }
    }
}

impl BoundVerdict {
    /// The word for this verdict in the output of a run or a comparison.
    pub fn outcome(self) -> &'static str {
        match self {
            BoundVerdict::Inside => "pass",
            BoundVerdict::Undecided => "undecided",
            BoundVerdict::Outside => "fail",
        }
    }

    /// Combines the verdicts of several bounds by taking the worst.
    pub fn of_all(judgements: impl IntoIterator<Item = BoundVerdict>) -> BoundVerdict {
        let worst = judgements.into_iter().max();
        worst.unwrap_or(BoundVerdict::Inside)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ratio(low: f64, high: f64) -> Option<Ratio> {
        Some(Ratio {
            estimate: f64::midpoint(low, high),
            interval: Some((low, high)),
            range: (0.0, f64::INFINITY),
            count: 10,
            ..Ratio::single(1.0)
        })
    }

    #[test]
    fn an_interval_across_its_bound_is_undecided() {
        let least = |ratio| Bound::AtLeast(0.95).judge(ratio);
        assert_eq!(least(ratio(0.96, 1.02)), BoundVerdict::Inside);
        assert_eq!(least(ratio(0.94, 1.02)), BoundVerdict::Undecided);
        assert_eq!(least(ratio(0.80, 0.94)), BoundVerdict::Outside);
        let most = |ratio| Bound::AtMost(1.1).judge(ratio);
        assert_eq!(most(ratio(0.7, 1.09)), BoundVerdict::Inside);
        assert_eq!(most(ratio(1.05, 1.2)), BoundVerdict::Undecided);
        assert_eq!(most(ratio(1.2, 3.0)), BoundVerdict::Outside);
        assert_eq!(most(None), BoundVerdict::Undecided);
    }

    #[test]
    fn the_combined_verdict_is_the_worst_one() {
        use BoundVerdict::Inside;
        use BoundVerdict::Outside;
        use BoundVerdict::Undecided;
        assert_eq!(BoundVerdict::of_all([Inside, Inside]), Inside);
        assert_eq!(BoundVerdict::of_all([Inside, Undecided]), Undecided);
        let all = [Undecided, Outside, Inside];
        assert_eq!(BoundVerdict::of_all(all), Outside);
    }
}
