mod looks;
mod pairs;
pub(crate) mod student;

pub use looks::Looks;
pub use pairs::{Average, Pair};

use super::median_range::quantile;

/// How a phase compares with the baseline of the same trial: the median over the trials, and where the median of
/// more such trials would lie. In paired windows the pairs take the place of the trials.
///
/// The interval is the percentile bootstrap's: trials are drawn with replacement 10,000 times from a fixed
/// seed, and the middle 95 % of the medians are kept. It is given from [`Ratio::ENOUGH`] trials on. Such intervals held
/// the true median in 87 to 95 of 100 simulated cases with 5 to 16 trials, but in 88, 75 and 50 with 4, 3 and 2.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Ratio {
    /// The median of the trials' ratios; infinite if it is that of a latency of requests that were not served.
    pub median: f64,
    /// The 95 % interval; `None` with fewer than [`Ratio::ENOUGH`] trials.
    pub interval: Option<(f64, f64)>,
    /// The smallest and the largest of the trials' ratios.
    pub range: (f64, f64),
    /// How many trials were compared.
    pub count: usize,
    /// How many could not be compared: their baseline served no client, or too few for this latency, or their faults were
    /// not in force.
    pub not_compared: usize,
    /// How many were compared although interference disturbed them.
    pub disturbed: usize,
}

/// How many samples of the trials are drawn.
pub(super) const RESAMPLES: usize = 10_000;
const SEED: u64 = 0x6465_7062_656e_6368;

impl Ratio {
    /// The least number of trials that have an interval.
    pub const ENOUGH: usize = 5;

    /// Of pairs (value, baseline) of the same trial, `None` for a trial that has none, each with whether interference
    /// disturbed it; `None` if nothing can be compared.
    ///
    /// What a disturbed trial would have shown on a quiet machine is unknown: the interval holds for any value of it, and
    /// there is none if that leaves a side open.
    pub fn of(pairs: impl IntoIterator<Item = (Option<(f64, f64)>, bool)>) -> Option<Ratio> {
        let mut ratios = Vec::new();
        let mut quiet = Vec::new();
        let mut not_compared = 0;
        for (pair, disturbed) in pairs {
            match pair {
                Some((value, baseline)) if baseline > 0.0 && baseline.is_finite() => {
                    ratios.push(value / baseline);
                    quiet.extend((!disturbed).then_some(value / baseline));
                }
                _ => not_compared += 1,
            }
        }
        ratios.sort_by(f64::total_cmp);
        quiet.sort_by(f64::total_cmp);
        let disturbed = ratios.len() - quiet.len();
        Some(Ratio {
            median: quantile(&ratios, 0.5)?,
            interval: (ratios.len() >= Ratio::ENOUGH)
                .then(|| interval_among(quiet, disturbed))
                .flatten(),
            range: (*ratios.first()?, *ratios.last()?),
            count: ratios.len(),
            not_compared,
            disturbed,
        })
    }

    /// Whether the ratio of a value to a baseline would be the same for any other baseline, as that of an outage is: then it does
    /// not matter whether the baseline was disturbed.
    pub(crate) fn needs_no_baseline(value: f64) -> bool {
        value == 0.0 || value.is_infinite()
    }

    /// Why there is no interval, if there is none.
    pub fn no_interval(&self) -> Option<&'static str> {
        match self.interval {
            Some(_) => None,
            None if self.disturbed > 0 => Some("no interval, as the machines were not quiet"),
            None if self.count == 1 => Some("a single one has no interval"),
            None => Some("too few for an interval"),
        }
    }

    /// As text with so many decimals: `0.95x [0.93, 0.97]` with its interval, `0.95x (0.90 to 1.01)` with the range of
    /// trials that are too few for one.
    pub fn show(self, decimals: usize) -> String {
        let number = |value: f64| match value.is_finite() {
            true => format!("{value:.decimals$}"),
            false => "∞".to_owned(),
        };
        let spread = match (self.interval, self.range) {
            (Some((low, high)), _) => format!(" [{}, {}]", number(low), number(high)),
            (None, (least, most)) if self.count > 1 => {
                format!(" ({} to {})", number(least), number(most))
            }
            (None, _) => String::new(),
        };
        match self.median.is_finite() {
            true => format!("{}x{spread}", number(self.median)),
            false if self.range.0.is_finite() => format!("not served{spread}"),
            false => "not served".to_owned(),
        }
    }
}

/// The interval of the median if some values are unknown.
fn interval_among(mut known: Vec<f64>, unknown: usize) -> Option<(f64, f64)> {
    if unknown == 0 {
        return interval_of_median(&known);
    }
    let largest = known.last().copied()?;
    known.resize(known.len() + unknown, f64::INFINITY);
    let (_, high) = interval_of_median(&known)?;
    known.rotate_right(unknown);
    known[..unknown].fill(0.0);
    let (low, _) = interval_of_median(&known)?;
    (high.is_finite() || largest.is_infinite()).then_some((low, high))
}

fn interval_of_median(values: &[f64]) -> Option<(f64, f64)> {
    let mut random = SplitMix(SEED);
    let mut drawn = vec![0.0; values.len()];
    let mut medians: Vec<f64> = (0..RESAMPLES)
        .filter_map(|_| {
            for one in &mut drawn {
                *one = values[random.below(values.len())];
            }
            drawn.sort_by(f64::total_cmp);
            quantile(&drawn, 0.5)
        })
        .collect();
    medians.sort_by(f64::total_cmp);
    Some((quantile(&medians, 0.025)?, quantile(&medians, 0.975)?))
}

/// SplitMix64: the same numbers in every version of depbench, so that a report drawn again is the same report.
struct SplitMix(u64);

impl SplitMix {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.next()) * bound as u128) >> 64) as usize
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Of trials that nothing disturbed.
    fn of(pairs: &[(f64, f64)]) -> Option<Ratio> {
        Ratio::of(pairs.iter().map(|pair| (Some(*pair), false)))
    }

    #[test]
    fn ratios_are_paired() {
        let pairs = [
            (50.0, 100.0),
            (180.0, 200.0),
            (6.0, 10.0),
            (7.0, 10.0),
            (8.0, 10.0),
        ];
        let ratio = of(&pairs).unwrap();
        assert_eq!(ratio.median, 0.7);
        // Of five draws three or more are the smallest in 5.8 % of all cases, more than 2.5 %.
        assert_eq!(ratio.interval, Some((0.5, 0.9)));
        assert_eq!(ratio.show(2), "0.70x [0.50, 0.90]");
    }

    #[test]
    fn fewer_than_five_trials_have_a_range_and_no_interval() {
        let four = [(50.0, 100.0), (180.0, 200.0), (6.0, 10.0), (7.0, 10.0)];
        for count in 2..=4 {
            let ratio = of(&four[..count]).unwrap();
            assert_eq!((ratio.interval, ratio.range), (None, (0.5, 0.9)));
        }
        assert_eq!(of(&four).unwrap().show(2), "0.65x (0.50 to 0.90)");
        assert_eq!(of(&four[..1]).unwrap().show(2), "0.50x");
    }

    #[test]
    fn what_was_not_served_is_infinitely_slow_and_no_baseline_no_ratio() {
        let never = f64::INFINITY;
        assert_eq!(of(&[(never, 2.0)]).unwrap().show(2), "not served");
        let mostly = of(&[(never, 2.0), (4.0, 2.0), (never, 1.0)]).unwrap();
        assert_eq!(mostly.show(1), "not served (2.0 to ∞)");
        for nothing in [(1.0, 0.0), (1.0, never), (never, never), (0.0, 0.0)] {
            assert_eq!(of(&[nothing]), None);
            assert_eq!(of(&[nothing, (1.0, 2.0)]).unwrap().not_compared, 1);
        }
        let one_without = [(None, false), (Some((1.0, 2.0)), false)];
        assert_eq!(Ratio::of(one_without).unwrap().not_compared, 1);
        assert_eq!(of(&[]), None);
    }

    #[test]
    fn a_disturbed_trial_may_have_shown_anything() {
        let trials = |count: usize, disturbed: usize| {
            // Those in the middle first.
            let pair = |i: usize| {
                (
                    Some((80.0 + i as f64, 100.0)),
                    (i * 7 + 10) % count < disturbed,
                )
            };
            Ratio::of((0..count).map(pair)).unwrap()
        };
        let few = trials(5, 1);
        assert_eq!((few.median, few.interval, few.disturbed), (0.82, None, 1));
        let quiet = trials(20, 0).interval.unwrap();
        let some = trials(20, 2).interval.unwrap();
        assert!(some.0 < quiet.0 && quiet.1 < some.1, "{some:?} {quiet:?}");
        assert_eq!(trials(20, 20).interval, None);
    }

    #[test]
    fn more_trials_narrow_the_interval() {
        let width = |count: usize| {
            let trials = (0..count).map(|i| (90.0 + (i % 10) as f64, 100.0));
            let (low, high) = of(&trials.collect::<Vec<_>>()).unwrap().interval.unwrap();
            high - low
        };
        assert!(width(40) < width(10));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20))]
        #[test]
        fn the_interval_holds_the_median_and_does_not_change(
            values in proptest::collection::vec((1f64..1e6, 1f64..1e6), Ratio::ENOUGH..9)
        ) {
            let ratio = of(&values).unwrap();
            let (low, high) = ratio.interval.unwrap();
            prop_assert!(low <= ratio.median && ratio.median <= high);
            let backwards: Vec<_> = values.into_iter().rev().collect();
            prop_assert_eq!(Some(ratio), of(&backwards));
        }
    }
}
