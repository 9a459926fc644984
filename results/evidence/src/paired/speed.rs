//! Takes the changing speed of the machine out of the baseline, the holds and the rests.
//!
//! A coin decides the order of short windows, so the speed of the machine cannot favour either kind. Nothing protects the longer
//! parts in that way, and a virtual CPU can be a tenth slower for many seconds. Each second is therefore converted to what it
//! would have been at the speed of the short windows.
//!
//! A fault may change the measured speed itself, for example by keeping a hyperthread busy. That must not excuse its harm, so a
//! second with the faults is converted to the speed of the short windows with them, and any other second to the speed of those
//! without. What a fault does to the probe then cancels.

use records::{Ops, RequestSlice};

use super::log::WindowLog;
use super::parts::Part;
use super::pool::{Margin, Pool};
use super::sample::{Sample, by_start};
use crate::metric::Metric;
use crate::ratio::student::moments;

/// A metric counts as depending on the speed if the slope has this many standard errors. A weaker one would add more noise than it removes.
const MIN_STANDARD_ERRORS: f64 = 2.5;

/// The slope of fewer seconds says little, whatever its standard error.
const MIN_DEGREES_OF_FREEDOM: usize = 10;

/// The largest power of the speed with which a metric is assumed to change. Stores that use up their CPU budgets had up to 1.4.
const MAX_EXPONENT: f64 = 1.5;

/// The windows of a trial, converted to an even speed of the machine.
pub(super) struct EvenSpeed {
    pub(super) log: WindowLog,
    /// The standard error that the chance difference in speed between the two kinds of short windows adds to a ratio.
    pub(super) imbalance: f64,
}

/// Returns the margin of a value that was corrected by this factor. It reaches back to the measured value, because a harmed system may
/// not depend on the CPU at all.
pub(super) fn doubt(correction: f64) -> Margin {
    let size = if correction.is_normal() {
        correction.ln()
    } else {
        0.0
    };
    ((-size).max(0.0), size.max(0.0))
}

impl WindowLog {
    /// Corrects one metric of all requests. Returns `None` if the speed is unknown, or if the metric does not depend on it.
    pub(super) fn at_even_speed(&self, metric: &Metric, ops: Ops) -> Option<EvenSpeed> {
        self.slices.iter().find_map(|slice| slice.cpu_speed)?;
        let [free, faulty] = [false, true].map(|faulty| {
            let windows = self.stretches(Part::Paired { faulty }).into_iter();
            Vec::from_iter(windows.map(log_speed))
        });
        let pairs = Vec::from_iter(
            free.into_iter()
                .zip(faulty)
                .filter_map(|(free, faulty)| free.zip(faulty)),
        );
        let (difference, variance) = moments(&Vec::from_iter(
            pairs.iter().map(|(free, faulty)| faulty - free),
        ))?;
        let (usual, _) = moments(&Vec::from_iter(pairs.iter().map(|(free, _)| *free)))?;
        let exponent = self.exponent(metric, ops)?;

        let convert = |slice: &RequestSlice| {
            let window = self
                .windows
                .partition_point(|window| window.end() <= slice.middle());
            let is_faulty = self
                .windows
                .get(window)
                .is_some_and(|window| window.faulty && window.start <= slice.middle());
            let wanted = if is_faulty { usual + difference } else { usual };
            let advantage = slice.cpu_speed.map_or(0.0, |speed| speed.ln() - wanted);
            worsened(slice, metric, (exponent * advantage).exp())
        };
        Some(EvenSpeed {
            log: WindowLog {
                windows: self.windows.clone(),
                slices: self.slices.iter().map(convert).collect(),
                ..*self
            },
            imbalance: exponent * (variance / pairs.len() as f64).sqrt(),
        })
    }

    /// Fits the power of the speed by which a metric improves, from how both vary within each part. The holds are left out, because
    /// harm that begins during a slow spell must not be put down to that spell.
    fn exponent(&self, metric: &Metric, ops: Ops) -> Option<f64> {
        if *metric == Metric::Errors {
            return None;
        }
        let mut deviations = Vec::new();
        let mut freedom = 0;
        for part in [Part::Baseline, Part::Free, Part::Faulty, Part::Rests] {
            let seconds = self.stretches(part).into_iter().flat_map(by_start);
            let (speeds, harms): (Vec<f64>, Vec<f64>) = seconds
                .filter_map(|second| {
                    let value = Pool::new([&Sample::of(second, ops)], metric)?.value;
                    Some((log_speed(second)?, metric.harm(value).ln()))
                        .filter(|(_, harm)| harm.is_finite())
                })
                .unzip();
            if let Some(((speed, _), (harm, _))) = moments(&speeds).zip(moments(&harms)) {
                deviations.extend(
                    speeds
                        .iter()
                        .zip(&harms)
                        .map(|own| (own.0 - speed, harm - own.1)),
                );
                freedom += speeds.len() - 1;
            }
        }
        let sum = |term: &dyn Fn(f64, f64) -> f64| {
            deviations
                .iter()
                .map(|(speed, gain)| term(*speed, *gain))
                .sum::<f64>()
        };
        let spread = sum(&|speed, _| speed * speed);
        let slope = sum(&|speed, gain| speed * gain) / spread;
        let freedom = freedom
            .checked_sub(1)
            .filter(|freedom| *freedom >= MIN_DEGREES_OF_FREEDOM)?;
        let error =
            (sum(&|speed, gain| (gain - slope * speed).powi(2)) / freedom as f64 / spread).sqrt();
        (slope > MIN_STANDARD_ERRORS * error).then_some(slope.min(MAX_EXPONENT))
    }
}

/// Returns the mean logarithm of the speed in these slices.
fn log_speed(slices: &[RequestSlice]) -> Option<f64> {
    let (mut total, mut seconds) = (0.0, 0.0);
    for slice in slices {
        total += slice.cpu_speed?.ln() * slice.length.as_secs_f64();
        seconds += slice.length.as_secs_f64();
    }
    Some(total / seconds).filter(|speed| speed.is_finite())
}

/// Returns a slice in which a metric is worse by this factor.
fn worsened(slice: &RequestSlice, metric: &Metric, factor: f64) -> RequestSlice {
    if metric.more_is_better() {
        RequestSlice {
            ok: (slice.ok as f64 / factor).round() as u64,
            ..slice.clone()
        }
    } else {
        RequestSlice {
            latencies: slice.latencies.scaled(factor),
            mean: slice.mean.map(|mean| mean * factor),
            ..*slice
        }
    }
}
