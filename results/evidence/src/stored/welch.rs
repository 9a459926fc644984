//! The ratio of a metric in two runs, whose trials are not paired: Welch's interval of the logarithms.

use vocab::numbers::MedianRange;

use super::samples::MetricSamples;
use crate::ratio::student::{critical_value, difference};
use crate::ratio::{Looks, Ratio, heavier_by, limited, max_noise_harm};

/// Returns the ratio of `after` to `before`, or `None` if either has fewer than two values.
pub(crate) fn ratio(before: &MetricSamples, after: &MetricSamples, looks: Looks) -> Option<Ratio> {
    let estimate = quotient(after.centre()?, before.centre()?);
    let values = [before.values(), after.values()];
    let count = Some(values[0].len().min(values[1].len())).filter(|count| *count > 1)?;
    let [old, new] = values.clone().map(MedianRange::of);
    let (old, new) = old.zip(new)?;
    let range = (quotient(new.min, old.max), quotient(new.max, old.min));
    // An outage has no logarithm. Then the smallest and the largest ratio of any two trials stand for the interval.
    let (low, high) = interval(&values[0], &values[1], looks.error()).unwrap_or(range);
    let (low, high) = limited((low, high), range, count);
    let widening = before.widening().max(after.widening());
    let widened = |end: f64| {
        if estimate.is_normal() && widening > 1.0 {
            estimate * (end / estimate).powf(widening)
        } else {
            end
        }
    };
    let mut ratio = Ratio {
        interval: Some((widened(low), widened(high))),
        values: [after.centre()?, before.centre()?],
        range,
        count,
        ..Ratio::single(estimate)
    };
    ratio.doubts.disturbed = unbiased([before, after], &ratio);
    Some(ratio)
}

/// Divides `after` by `before`. Two zeros or two infinities, which both mean two outages, give 1.
fn quotient(after: f64, before: f64) -> f64 {
    if after == before { 1.0 } else { after / before }
}

fn interval(before: &[f64], after: &[f64], error: f64) -> Option<(f64, f64)> {
    let [before, after] =
        [before, after].map(|values| Vec::from_iter(values.iter().map(|value| value.ln())));
    let (low, high) = difference(&after, &before, error)?;
    low.is_finite().then(|| (low.exp(), high.exp()))
}

/// Returns the range in which the ratio might lie if other work had disturbed both runs equally.
fn unbiased(runs: [&MetricSamples; 2], ratio: &Ratio) -> Option<(f64, f64)> {
    // Earlier versions stored only whether a trial was disturbed, and not for how long or in which phase.
    let is_known = runs
        .iter()
        .all(|run| run.noise.len() == run.disturbed.len());
    let trials = runs.map(|run| {
        let stored = run.noise.iter().copied().filter(|_| is_known);
        let noise = std::iter::repeat_n(0.0, run.quiet.len())
            .chain(stored)
            .chain(std::iter::repeat(1.0));
        Vec::from_iter(noise.zip(run.values()))
    });
    let [old, new] = trials
        .each_ref()
        .map(|trials| mean(trials, |trial| trial.0));
    let heavier = Some(heavier_by(new, old)).filter(|by| *by != 0.0)?;
    let metric = &runs[0].of;
    let shown = steepest_effect(&trials).map(|slope| (slope * heavier.abs()).exp());
    let harm = max_noise_harm(metric, heavier.abs()).min(shown.unwrap_or(f64::INFINITY));
    let (low, high) = ratio.interval?;
    let is_lowered = (heavier > 0.0) == metric.more_is_better();
    Some(match is_lowered {
        _ if !is_known && runs[0].relative => (low / harm, high * harm),
        true => (low, high * harm),
        false => (low / harm, high),
    })
}

fn mean(trials: &[(f64, f64)], of: fn(&(f64, f64)) -> f64) -> f64 {
    trials.iter().map(of).sum::<f64>() / trials.len() as f64
}

/// Estimates the largest change in the logarithm of a value that noise throughout a phase can cause, from the more and
/// less disturbed trials within each run. It is the far end of the 95 % interval of the slope in an analysis of
/// covariance. Trials are `(noise, value)`.
fn steepest_effect(runs: &[Vec<(f64, f64)>; 2]) -> Option<f64> {
    let centred = runs.iter().flat_map(|trials| {
        let (noise, log) = (
            mean(trials, |trial| trial.0),
            mean(trials, |trial| trial.1.ln()),
        );
        trials
            .iter()
            .map(move |trial| (trial.0 - noise, trial.1.ln() - log))
    });
    let centred: Vec<(f64, f64)> = centred.collect();
    let sum = |of: &dyn Fn(&(f64, f64)) -> f64| centred.iter().map(of).sum::<f64>();
    let spread = Some(sum(&|(noise, _)| noise * noise)).filter(|spread| *spread > 1e-6)?;
    let slope = sum(&|(noise, log)| noise * log) / spread;
    let freedom = centred.len() as f64 - 3.0;
    let variance = sum(&|(noise, log)| (log - slope * noise).powi(2)) / freedom;
    let half = critical_value(Looks::Once.error(), freedom) * (variance / spread).sqrt();
    Some(slope.abs() + half).filter(|steepest| steepest.is_finite())
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;
    use rand_distr::StandardNormal;

    use super::*;
    use crate::bound::Bound;
    use crate::bound::BoundVerdict::{self, Inside, Outside, Undecided};

    fn quiet(values: &[f64]) -> MetricSamples {
        MetricSamples::example(values, &[])
    }

    fn verdict(before: &MetricSamples, after: &MetricSamples) -> BoundVerdict {
        let no_worse = Bound::no_worse(&before.of, None);
        no_worse.judge(ratio(before, after, Looks::Once))
    }

    #[test]
    fn matches_students_interval_of_the_logarithms() {
        // A difference of 3, with a standard error of √(2/3) and four degrees of freedom.
        let [before, after] = [[1.0, 2.0, 3.0], [4.0, 5.0, 6.0]].map(|logs| logs.map(f64::exp));
        let (low, high) = interval(&before, &after, 0.05).unwrap();
        assert!((low.ln() - 0.733).abs() < 1e-3 && (high.ln() - 5.267).abs() < 1e-3);
        assert_eq!(interval(&[2.0; 2], &[2.0; 2], 0.05), Some((1.0, 1.0)));
        for none in [&[1.0][..], &[1.0, 0.0], &[1.0, f64::INFINITY]] {
            assert_eq!(interval(&[1.0, 2.0], none, 0.05), None);
        }
    }

    #[test]
    fn clear_cases_are_decided_by_two_trials_of_each() {
        let before = quiet(&[1.0, 1.1]);
        assert_eq!(verdict(&before, &quiet(&[0.0, 0.0])), Outside);
        assert_eq!(verdict(&before, &quiet(&[0.3, 0.6])), Outside);
        assert_eq!(verdict(&before, &quiet(&[0.85, 0.86])), Undecided);
        assert_eq!(verdict(&quiet(&[1.0, 1.0005]), &quiet(&[1.0; 2])), Inside);
        assert_eq!(verdict(&quiet(&[0.0; 2]), &quiet(&[0.0; 2])), Inside);
    }

    #[test]
    fn noise_withholds_only_verdicts_that_it_could_explain() {
        let run = |level: f64, noise: [f64; 5]| {
            let values = [0.99, 1.0, 1.01, 1.0, 0.995].map(|value| value * level);
            MetricSamples::example(&[], &Vec::from_iter(values.into_iter().zip(noise)))
        };
        let (calm, busy, mostly) = ([0.0; 5], [1.0; 5], [1.0, 1.0, 1.0, 0.0, 1.0]);
        for (before, after, level, expected) in [
            (busy, busy, 1.0, Inside),
            (busy, busy, 0.42, Outside),
            (calm, busy, 1.0, Inside),
            (calm, busy, 0.42, Undecided),
            (calm, busy, 0.0, Outside),
            (busy, calm, 0.42, Outside),
            (busy, calm, 1.0, Undecided),
            // The undisturbed trial shows that this noise has no effect.
            (calm, mostly, 0.42, Outside),
        ] {
            let found = verdict(&run(1.0, before), &run(level, after));
            assert_eq!(found, expected, "{before:?} {after:?} {level}");
        }
    }

    /// Simulates trials. With probability `often`, a background job halves the throughput for a part of the phase.
    fn beside_a_job(random: &mut StdRng, level: f64, often: f64, count: usize) -> MetricSamples {
        let mut trial = |_| {
            let share = if random.random_bool(often) {
                random.random_range(0.1..1.0)
            } else {
                0.0
            };
            let swing = (0.125 * random.sample::<f64, _>(StandardNormal)).exp();
            (level * swing * (1.0 - share / 2.0), share)
        };
        MetricSamples::example(&[], &Vec::from_iter((0..count).map(&mut trial)))
    }

    #[test]
    fn on_a_busy_machine_a_large_loss_is_found_and_no_change_is_not_called_worse() {
        let mut random = StdRng::seed_from_u64(1);
        let mut worse = |level, often: [f64; 2]| {
            let is_worse = |_: &u32| {
                let before = beside_a_job(&mut random, 1.0, often[0], 5);
                verdict(&before, &beside_a_job(&mut random, level, often[1], 5)) == Outside
            };
            (0..1000).filter(is_worse).count()
        };
        let found = [
            worse(0.42, [0.5; 2]),
            worse(1.0, [0.5; 2]),
            worse(1.0, [0.0, 1.0]),
        ];
        println!("worse in 1000, with a loss of 58 %, unchanged, unchanged but busier: {found:?}");
        assert!(
            found[0] >= 850 && found[1] <= 25 && found[2] <= 25,
            "{found:?}"
        );
    }

    #[test]
    fn the_interval_covers_the_true_ratio_for_any_trial_count() {
        let mut random = StdRng::seed_from_u64(2);
        for count in 2..=20 {
            let covers = |_: &u32| {
                let [before, after] = [(); 2].map(|()| beside_a_job(&mut random, 1.0, 0.3, count));
                let found = ratio(&before, &after, Looks::Once).unwrap();
                found
                    .interval
                    .is_some_and(|(low, high)| low <= 1.0 && 1.0 <= high)
            };
            let covered = (0..2000).filter(covers).count();
            assert!(covered >= 1870, "{count} trials: {covered} of 2000");
        }
    }
}
