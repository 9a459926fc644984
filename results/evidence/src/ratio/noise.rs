//! How far other work on the machines may have moved a ratio.

use crate::metric::Metric;

/// Interference counts if it lasted for this share of a phase. A lower share would withhold verdicts for brief background
/// jobs.
pub(crate) const MIN_REPORTED_SHARE: f64 = 0.1;

/// Two disturbed shares must differ by the larger one divided by this. Otherwise a machine that is always busy would
/// withhold verdicts for differences that are due to chance.
const CLEAR_DIFFERENCE_DIVISOR: f64 = 3.0;

/// The factor by which noise throughout a phase is assumed to lower throughput at most. A larger one would withhold more
/// verdicts on real harm, and a smaller one would blame more noise on the fault.
const MAX_THROUGHPUT_HARM: f64 = 10.0;

/// The factor by which noise is assumed to raise a latency at most. A stall of the disk turns milliseconds into tenths of a second.
const MAX_LATENCY_HARM: f64 = 100.0;

/// How much larger one disturbed share is than another, or 0 if they are not clearly different.
pub(crate) fn heavier_by(a: f64, b: f64) -> f64 {
    let least = MIN_REPORTED_SHARE.max(a.abs().max(b.abs()) / CLEAR_DIFFERENCE_DIVISOR);
    if (a - b).abs() >= least { a - b } else { 0.0 }
}

/// Returns the largest factor by which noise during `share` of the time is assumed to worsen a metric, if the trials
/// give no estimate. A short disturbance costs little throughput, but is enough to set a latency.
pub(crate) fn max_noise_harm(metric: &Metric, share: f64) -> f64 {
    if metric.more_is_better() {
        MAX_THROUGHPUT_HARM.powf(share)
    } else {
        MAX_LATENCY_HARM
    }
}
