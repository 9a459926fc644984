use super::ratio::Ratio;
use crate::string_enum::string_enum;

/// What a ratio must not be beyond.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Bound {
    /// This or more.
    AtLeast(f64),
    /// This or less.
    AtMost(f64),
}

string_enum! {
    /// What trials say of a bound, the worst last.
    pub enum BoundVerdict {
        /// All of the interval keeps the bound, or a few values do by far.
        Inside = "inside",
        /// It lies across the bound, there is only one value, some could not be compared, or noise could explain the result.
        Inconclusive = "inconclusive",
        /// None of the interval keeps the bound, or a few values miss it by far.
        Outside = "outside",
    }
}

impl Bound {
    /// Judges by the interval, not by the estimate. Two to five values also decide if all of them are far from the bound, and
    /// nothing is decided that noise on one side of the comparison could have brought about.
    pub fn judge(self, ratio: Option<Ratio>) -> BoundVerdict {
        let Some((ratio, (low, high))) = ratio.and_then(|one| Some((one, one.undecided()?))) else {
            return BoundVerdict::Inconclusive;
        };
        let (least, most) = ratio.unbiased.unwrap_or((low, high));
        match (self.keeps(low.min(least)), self.keeps(high.max(most))) {
            (true, true) if ratio.not_compared == 0 => BoundVerdict::Inside,
            (false, false) => BoundVerdict::Outside,
            _ => BoundVerdict::Inconclusive,
        }
    }

    /// Whether it is undecided only because noise could have brought the result about.
    pub fn is_vetoed(self, ratio: Ratio) -> bool {
        let as_measured = Ratio {
            unbiased: None,
            ..ratio
        };
        self.judge(Some(ratio)) != self.judge(Some(as_measured))
    }

    /// Whether a few values decide it although their interval lies across it.
    pub fn is_clear_case(self, ratio: Ratio) -> bool {
        let is_across = |(low, high)| self.keeps(low) != self.keeps(high);
        ratio.interval.is_some_and(is_across)
            && self.judge(Some(ratio)) != BoundVerdict::Inconclusive
    }

    /// The bound as far from 1 on the other side.
    #[must_use]
    pub fn mirrored(self) -> Bound {
        match self {
            Bound::AtLeast(least) => Bound::AtMost(1.0 / least),
            Bound::AtMost(most) => Bound::AtLeast(1.0 / most),
        }
    }

    fn keeps(self, value: f64) -> bool {
        match self {
            Bound::AtLeast(least) => value >= least,
            Bound::AtMost(most) => value <= most,
        }
    }
}

impl BoundVerdict {
    /// As the verdict of a run or a comparison.
    pub fn outcome(self) -> &'static str {
        match self {
            BoundVerdict::Inside => "pass",
            BoundVerdict::Inconclusive => "inconclusive",
            BoundVerdict::Outside => "fail",
        }
    }

    /// Of several bounds: outside if any is, inside if all are.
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
            not_compared: 0,
            disturbed: 0,
            unbiased: None,
        })
    }

    #[test]
    fn an_interval_across_its_bound_is_inconclusive() {
        let least = |ratio| Bound::AtLeast(0.95).judge(ratio);
        assert_eq!(least(ratio(0.96, 1.02)), BoundVerdict::Inside);
        assert_eq!(least(ratio(0.94, 1.02)), BoundVerdict::Inconclusive);
        assert_eq!(least(ratio(0.80, 0.94)), BoundVerdict::Outside);
        let most = |ratio| Bound::AtMost(1.1).judge(ratio);
        assert_eq!(most(ratio(0.7, 1.09)), BoundVerdict::Inside);
        assert_eq!(most(ratio(1.05, 1.2)), BoundVerdict::Inconclusive);
        assert_eq!(most(ratio(1.2, 3.0)), BoundVerdict::Outside);
        assert_eq!(most(None), BoundVerdict::Inconclusive);
    }

    #[test]
    fn one_bound_that_is_broken_breaks_all() {
        use BoundVerdict::{Inconclusive, Inside, Outside};
        assert_eq!(BoundVerdict::of_all([Inside, Inside]), Inside);
        assert_eq!(BoundVerdict::of_all([Inside, Inconclusive]), Inconclusive);
        let all = [Inconclusive, Outside, Inside];
        assert_eq!(BoundVerdict::of_all(all), Outside);
    }
}
