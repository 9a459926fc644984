//! Predicts the worse end of a later run's confidence interval. A bound must lie beyond that end, and not only beyond the ratio.
//!
//! All calculations use the logarithm of the harm, which is the factor by which a fault makes a metric worse.

use std::f64::consts::TAU;

use crate::metric::Metric;
use crate::regression::MetricSamples;
use crate::stats::Looks;
use crate::stats::ratio::student::{critical_value, moments, satterthwaite_freedom};
use crate::stats::ratio::{allowance, rank};

/// With fewer values, the standard deviation is too uncertain for a useful bound.
const MIN_VALUES: usize = 5;

/// The minimum factor between a bound and the predicted value, which matters if the values hardly vary.
const MIN_MARGIN: f64 = 1.02;

/// With this many degrees of freedom, Student's t is close enough to the normal distribution for a prediction.
const NORMAL_DEGREES_OF_FREEDOM: f64 = 200.0;

/// Returns the harm that a later run exceeds only with probability `error`, if it has as many trials or windows as the
/// last of `runs`.
pub(super) fn tolerated_harm(
    metric: &Metric,
    runs: &[&MetricSamples],
    error: f64,
) -> Result<f64, String> {
    let count: usize = runs.iter().map(|run| run.count()).sum();
    let is_paired = runs.iter().all(|run| run.windows.is_some());
    if count < MIN_VALUES {
        let what = if is_paired {
            "pairs of windows"
        } else {
            "trials"
        };
        return Err(format!(
            "has {count} of the {MIN_VALUES} {what} that are needed"
        ));
    }
    // The limits are those of a factor in the experiment file.
    let (sign, limit) = if metric.more_is_better() {
        (-1.0, 100.0)
    } else {
        (1.0, 1000.0)
    };
    let log = if is_paired {
        of_windows(runs, sign, error)
    } else {
        of_trials(runs, sign, error)
    };
    log.map(f64::exp)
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
    (one_sided(error, freedom) / one_sided(error, NORMAL_DEGREES_OF_FREEDOM))
        .max(1.0)
        .powi(2)
}

fn of_trials(runs: &[&MetricSamples], sign: f64, error: f64) -> Option<f64> {
    let values = runs.iter().flat_map(|run| run.values());
    let logs: Vec<f64> = values.map(|value| sign * value.ln()).collect();
    let (mean, variance) = moments(&logs).filter(|(mean, _)| mean.is_finite())?;
    let later = runs.last()?.count().max(2);
    let (past, freedom) = (logs.len() as f64, logs.len() as f64 - 1.0);
    let deviations = match rank(later, Looks::Once.error(later)) {
        // The worst trial decides, so each gets its part of the error.
        0 | 1 => one_sided(error / later as f64, freedom) * (1.0 + 1.0 / past).sqrt(),
        // The trial of this rank is a quantile, whose place and variance follow from the normal distribution.
        rank => {
            let beyond = rank as f64 / (later + 1) as f64;
            let place = one_sided(beyond, NORMAL_DEGREES_OF_FREEDOM);
            let density = (-place * place / 2.0).exp() / TAU.sqrt();
            let of_rank = beyond * (1.0 - beyond) / later as f64 / density.powi(2);
            let of_past = 1.0 / past + place * place / (2.0 * freedom);
            place * inflation(error, freedom)
                + one_sided(error, freedom) * (of_rank + of_past).sqrt()
        }
    };
    // The interval of fewer than five trials is wide, so they must pass as a clear case.
    let margin = allowance(later)
        .filter(|_| later < MIN_VALUES)
        .unwrap_or(MIN_MARGIN);
    Some(mean + deviations * variance.sqrt() + margin.ln())
}

fn of_windows(runs: &[&MetricSamples], sign: f64, error: f64) -> Option<f64> {
    let count = runs.len() as f64;
    let (mut logs, mut reach, mut within, mut freedom) = (Vec::new(), 0.0, 0.0, 0.0);
    for windows in runs.iter().filter_map(|run| run.windows) {
        let [low, ratio, high] = windows.numbers().map(f64::ln);
        let (half, own) = ((high - low) / 2.0, windows.pairs as f64 - 1.0);
        logs.push(sign * ratio);
        reach += half / count;
        within += (half / critical_value(Looks::Once.error(windows.pairs), own)).powi(2) / count;
        freedom += own;
    }
    let mean = logs.iter().sum::<f64>() / count;
    // The variance between runs that their own sampling errors do not explain.
    let between = moments(&logs).map_or(0.0, |(_, variance)| (variance - within).max(0.0));
    let of_reach = reach * reach / (2.0 * freedom / count);
    let parts = [
        (between, (count - 1.0).max(1.0)),
        (within + of_reach, freedom),
    ];
    let deviation = ((between + within + of_reach) * (1.0 + 1.0 / count)).sqrt();
    let beyond = one_sided(error, satterthwaite_freedom(parts)) * deviation;
    let reach = reach * inflation(error, freedom);
    Some(mean + (reach + beyond).max(MIN_MARGIN.ln())).filter(|_| (mean + reach).is_finite())
}
