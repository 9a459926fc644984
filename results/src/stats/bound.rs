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
        /// All of the interval keeps the bound, or every one of a few trials.
        Inside = "inside",
        /// It lies across the bound, they differ, there is only one, or some could not be compared with their baseline.
        Inconclusive = "inconclusive",
        /// None of the interval keeps the bound, or none of the trials.
        Outside = "outside",
    }
}

impl Bound {
    /// Judges by the interval, not by the median: what a few trials happened to show decides nothing. Trials also decide if
    /// they all agree and two of them were quiet: others that were disturbed and show the same take nothing from those two.
    pub fn judge(self, ratio: Option<Ratio>) -> BoundVerdict {
        let Some(ratio) = ratio else {
            return BoundVerdict::Inconclusive;
        };
        let keeps = |value: f64| match self {
            Bound::AtLeast(least) => value >= least,
            Bound::AtMost(most) => value <= most,
        };
        let decide = |(low, high)| match (keeps(low), keeps(high)) {
            (true, true) if ratio.not_compared == 0 => Some(BoundVerdict::Inside),
            (false, false) => Some(BoundVerdict::Outside),
            _ => None,
        };
        let range = (ratio.count - ratio.disturbed > 1).then_some(ratio.range);
        let mut spreads = ratio.interval.into_iter().chain(range);
        spreads
            .find_map(decide)
            .unwrap_or(BoundVerdict::Inconclusive)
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
            median: f64::midpoint(low, high),
            interval: Some((low, high)),
            range: (0.0, f64::INFINITY),
            count: 10,
            not_compared: 0,
            disturbed: 0,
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
    fn a_few_trials_decide_if_they_agree() {
        let judge = |bound: Bound, trials: &[(f64, f64)]| {
            let trials = trials.iter().map(|trial| (Some(*trial), false));
            bound.judge(Ratio::of(trials))
        };
        let most = |trials: &[f64]| {
            let trials: Vec<_> = trials.iter().map(|value| (*value, 1.0)).collect();
            judge(Bound::AtMost(2.0), &trials)
        };
        assert_eq!(most(&[1.0, 1.1, 1.9]), BoundVerdict::Inside);
        assert_eq!(most(&[1.0, 1.1, 2.1]), BoundVerdict::Inconclusive);
        assert_eq!(most(&[2.2, 3.0, f64::INFINITY]), BoundVerdict::Outside);
        assert_eq!(most(&[f64::INFINITY; 3]), BoundVerdict::Outside);
        assert_eq!(most(&[1.0]), BoundVerdict::Inconclusive);
        let disturbed = [(Some((3.0, 1.0)), false), (Some((3.0, 1.0)), true)];
        let disturbed = Bound::AtMost(2.0).judge(Ratio::of(disturbed));
        assert_eq!(disturbed, BoundVerdict::Inconclusive);
        // What has no baseline never passes, and does not save what is broken.
        let least = Bound::AtLeast(0.9);
        let dead = (0.0, 0.0);
        assert_eq!(judge(least, &[dead; 3]), BoundVerdict::Inconclusive);
        let with_dead = |value| judge(least, &[(value, 1.0), (value, 1.0), dead]);
        assert_eq!(with_dead(1.0), BoundVerdict::Inconclusive);
        assert_eq!(with_dead(0.1), BoundVerdict::Outside);
    }

    #[test]
    fn disturbed_trials_that_agree_do_not_hide_an_outage() {
        let judge = |quiet: usize, disturbed: &[f64]| {
            let quiet = std::iter::repeat_n((f64::INFINITY, false), quiet);
            let trials = quiet.chain(disturbed.iter().map(|value| (*value, true)));
            let trials = trials.map(|(value, disturbed)| (Some((value, 1.0)), disturbed));
            Bound::AtMost(2.0).judge(Ratio::of(trials))
        };
        for quiet in 2..=6 {
            assert_eq!(judge(quiet, &[f64::INFINITY]), BoundVerdict::Outside);
        }
        assert_eq!(judge(2, &[1.0]), BoundVerdict::Inconclusive);
        assert_eq!(judge(1, &[f64::INFINITY; 4]), BoundVerdict::Inconclusive);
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
