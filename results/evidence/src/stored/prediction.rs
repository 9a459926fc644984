//! Predicts the worse end of a later run's confidence interval. A bound must lie beyond that end, and not only beyond the ratio.
//!
//! All calculations use the logarithm of the harm, which is the factor by which a fault makes a metric worse.

use super::samples::MetricSamples;
use crate::metric::Metric;
use crate::ratio::student::{critical_value, moments};
use crate::ratio::{Looks, reach};

/// With fewer values, the standard deviation is too uncertain for a useful bound.
const MIN_VALUES: usize = 5;

/// The minimum factor between a bound and the predicted value, which matters if the values hardly vary.
const MIN_MARGIN: f64 = 1.02;

/// Returns the harm that a later run exceeds only with probability `error`, if it has as many trials as the
/// last of `runs`.
///
/// # Errors
/// Fails with the reason if the runs allow no prediction.
pub fn tolerated_harm(metric: &Metric, runs: &[&MetricSamples], error: f64) -> Result<f64, String> {
    let count: usize = runs.iter().map(|run| run.count()).sum();
    if count < MIN_VALUES {
        return Err(format!(
            "has {count} of the {MIN_VALUES} trials that are needed"
        ));
    }
    // The limits are those of a factor in the experiment file.
    let (sign, limit) = if metric.more_is_better() {
        (-1.0, 100.0)
    } else {
        (1.0, 1000.0)
    };
    let log = of_trials(runs, sign, error);
    let reservation = runs
        .iter()
        .filter_map(|run| run.reservation)
        .fold(1.0, f64::max);
    log.map(|log| log.exp() * reservation)
        .filter(|harm| *harm <= limit)
        .ok_or_else(|| "had an outage, or varies too much".to_owned())
}

/// The value that t exceeds with the probability `error`.
fn one_sided(error: f64, freedom: f64) -> f64 {
    critical_value(2.0 * error, freedom)
}

/// Returns the factor by which to widen a distance that is based on an estimated standard deviation. It keeps the
/// predictions conservative, and within a few per cent of the quantile of the noncentral t distribution.
fn inflation(error: f64, freedom: f64) -> f64 {
    (one_sided(error, freedom) / one_sided(error, f64::INFINITY))
        .max(1.0)
        .powi(2)
}

fn of_trials(runs: &[&MetricSamples], sign: f64, error: f64) -> Option<f64> {
    let values = runs.iter().flat_map(|run| run.values());
    let logs: Vec<f64> = values.map(|value| sign * value.ln()).collect();
    let (mean, variance) = moments(&logs).filter(|(mean, _)| mean.is_finite())?;
    let later = runs.last()?.count().max(2);
    let (past, freedom) = (logs.len() as f64, logs.len() as f64 - 1.0);
    let (count, deviation) = (later as f64, runs.last()?.widening() * variance.sqrt());
    // The end of Student's interval moves with the later run's standard deviation, and with its mean.
    let half = critical_value(Looks::Once.error(), count - 1.0) / count.sqrt();
    let spread = (1.0 / count + 1.0 / past + half * half / (2.0 * (count - 1.0))).sqrt();
    let students =
        (half * inflation(error, freedom) + one_sided(error, freedom) * spread) * deviation;
    // No interval extends further than its reach beyond the worst trial, and each trial gets its part of the error.
    let worst = one_sided(error / count, freedom) * (1.0 + 1.0 / past).sqrt() * deviation;
    Some(mean + students.min(worst + reach(later).ln()).max(MIN_MARGIN.ln()))
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;
    use rand_distr::StandardNormal;
    use vocab::ids::Phase;

    use super::*;
    use crate::bound::{Bound, BoundVerdict};
    use crate::ratio::Ratio;

    /// Simulates a run of one cell with six independent ratios, and returns its metrics and the ratios to judge.
    fn run(random: &mut StdRng, count: usize) -> (Vec<MetricSamples>, Vec<Option<Ratio>>) {
        let (mut metrics, mut ratios) = (Vec::new(), Vec::new());
        for phase in [Phase::Fault, Phase::Recovery] {
            for of in Metric::COMPARED {
                let value = |_| (0.125 * random.sample::<f64, _>(StandardNormal)).exp();
                let values: Vec<f64> = (0..count).map(value).collect();
                let samples = MetricSamples {
                    phase,
                    of,
                    ..MetricSamples::example(&values, &[])
                };
                let pairs = Vec::from_iter(values.iter().map(|value| [*value, 1.0]));
                ratios.push(Ratio::of_pairs(&pairs, &samples.of, Looks::Once));
                metrics.push(samples);
            }
        }
        (metrics, ratios)
    }

    #[test]
    fn a_later_run_keeps_all_bounds_together_about_95_times_in_100() {
        let mut random = StdRng::seed_from_u64(3);
        let mut found = Vec::new();
        for (count, runs) in [
            (2, 3),
            (3, 2),
            (4, 5),
            (5, 1),
            (5, 4),
            (7, 3),
            (12, 1),
            (20, 2),
        ] {
            let passes = |_: &u32| {
                let past = Vec::from_iter((0..runs).map(|_| run(&mut random, count).0));
                let bounds = (0..6).map(|index| {
                    let runs = Vec::from_iter(past.iter().map(|run| &run[index]));
                    let metric = &runs[0].of;
                    let limit = metric.harm(tolerated_harm(metric, &runs, 0.05 / 6.0).unwrap());
                    if metric.more_is_better() {
                        Bound::AtLeast((100.0 * limit).floor() / 100.0)
                    } else {
                        Bound::AtMost((100.0 * limit).ceil() / 100.0)
                    }
                });
                let mut judged = bounds.zip(run(&mut random, count).1);
                judged.all(|(bound, ratio)| bound.judge(ratio) == BoundVerdict::Inside)
            };
            found.push((count, runs, (0..500).filter(passes).count() / 5));
        }
        println!("values a run, past runs, passes in 100: {found:?}");
        assert!(
            found.iter().all(|row| (93..=99).contains(&row.2)),
            "{found:?}"
        );
    }
}
