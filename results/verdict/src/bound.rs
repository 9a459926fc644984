//! Decides whether a measured ratio meets a bound, such as "throughput is at least 0.9 times the baseline".
//!
//! Measurements are noisy, so a system near the bound would pass on one day and fail on the next if its estimate decided. The
//! confidence interval decides instead. A bound holds if both ends of the interval meet it, and is violated if neither does.
//! Otherwise it is undecided, as it also is if a check objects. A verdict can therefore be wrong only if the interval misses
//! the true ratio.

use evidence::Metric;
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
        /// The whole interval meets the bound.
        Inside = "inside",
        /// The interval straddles the bound, there is only one value, or a check objects.
        /// Result files have always called it "inconclusive".
        Undecided = "inconclusive",
        /// The whole interval violates the bound.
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

    pub(crate) fn of_range(self, (low, high): (f64, f64)) -> BoundVerdict {
        match (self.keeps(low), self.keeps(high)) {
            (true, true) => BoundVerdict::Inside,
            (false, false) => BoundVerdict::Outside,
            _ => BoundVerdict::Undecided,
        }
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
    use evidence::Ratio;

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
