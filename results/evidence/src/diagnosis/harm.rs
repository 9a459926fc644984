//! Distinguishes harm from noise within a single trial.
//!
//! A shared machine changes its speed by a factor of two, and keeps the new speed for many seconds. The seconds of a trial are
//! therefore not independent, and more of them do not make a small difference certain. A period counts as harmed only if the harm
//! lasts to its end, and is large beside the variation of single seconds. A simulation measures how often noise passes this test.

use vocab::numbers::MedianRange;

use super::period::Period;
use super::scene::Scene;
use crate::metric::Metric;
use crate::ratio::student::moments;
use crate::scale::{
    MIN_DUE_REQUESTS, NOTICEABLE_SPEED, SEVERE_LATENCY, SEVERE_THROUGHPUT, SLOW_THROUGHPUT,
};
use crate::timeline::TimeSlot;
use crate::timeline::{Series, seconds};

/// By how many standard deviations of single seconds a period must be worse than the baseline. This is about the usual 95 %
/// range of a normal distribution.
const MIN_DEVIATIONS: f64 = 2.0;

/// Harm is sustained if this share of the seconds shows it. A brief stall then does not count, and a few good seconds hide
/// nothing.
const SUSTAINED_SHARE: f64 = 0.75;

/// Harm is over if this many seconds at the end are free of it. A single good second may lie between two stalls.
const FINAL_SECONDS: usize = 2;

/// A harm has let up only if the speed rises by this factor. A shared machine explains a smaller rise.
const MIN_REBOUND: f64 = 2.0;

/// How a period compares with the baseline. The variants are ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    WithinNoise,
    /// The harm stands out from the variation in this trial, but other work on the machine could cause as much.
    Clear,
    /// The harm is greater than other work on a machine causes.
    Severe,
}

/// One metric in each second of a period, relative to the baseline. Latencies are inverted, so that less is always worse.
pub(super) struct Speeds {
    baseline: Vec<f64>,
    values: Vec<f64>,
    severe: f64,
}

impl Speeds {
    /// Measures speed by throughput. Returns `None` if too few requests were due.
    pub(super) fn throughput(
        scene: &Scene<'_>,
        series: &Series,
        period: &Period<'_>,
    ) -> Option<Speeds> {
        let rows = [&scene.normal, period].map(|period| period.rows(series));
        if series.normal.rps * seconds(&rows[1]) < MIN_DUE_REQUESTS {
            return None;
        }
        Speeds::new(
            rows.map(|rows| rows.into_iter().map(TimeSlot::rps).collect()),
            series.normal.rps,
            SEVERE_THROUGHPUT,
        )
    }

    /// Measures speed by the median latency, or by the mean if a load program reports only that.
    pub(super) fn latency(
        scene: &Scene<'_>,
        series: &Series,
        period: &Period<'_>,
    ) -> Option<Speeds> {
        let speeds = [&scene.normal, period].map(|period| {
            let rows = period.rows(series).into_iter();
            rows.filter_map(|row| row.value(&Metric::P50))
                .map(f64::recip)
                .collect()
        });
        Speeds::new(
            speeds,
            series.normal.p50_ms?.recip(),
            SEVERE_LATENCY.recip(),
        )
    }

    /// Measures speed by the p99 of all requests, with failed requests counting as the slowest.
    fn tail(scene: &Scene<'_>, period: &Period<'_>) -> Option<Speeds> {
        let speeds = [&scene.normal, period].map(|period| {
            let slots = scene
                .trial
                .slots()
                .iter()
                .filter(|slot| period.includes(slot.start, slot.length));
            let speeds = slots.filter_map(|slot| {
                if 99 * slot.failed() > slot.ok {
                    Some(0.0)
                } else {
                    slot.p99_ms.map(f64::recip)
                }
            });
            speeds.collect()
        });
        let normal = scene.trial.timeline.total.normal.p99_ms?.recip();
        Speeds::new(speeds, normal, SEVERE_LATENCY.recip())
    }

    fn new(both: [Vec<f64>; 2], normal: f64, severe: f64) -> Option<Speeds> {
        let [baseline, values] =
            both.map(|all| Vec::from_iter(all.iter().map(|speed| speed / normal)));
        (normal.is_normal() && !values.is_empty()).then_some(Speeds {
            baseline,
            values,
            severe,
        })
    }

    /// Returns the upper quartile of the speeds, or the worse of the last two seconds if that is higher.
    pub(super) fn sustained(&self) -> f64 {
        let mut sorted = self.values.clone();
        sorted.sort_by(f64::total_cmp);
        let at_end = self
            .values
            .iter()
            .rev()
            .take(FINAL_SECONDS)
            .copied()
            .fold(f64::INFINITY, f64::min);
        sorted[(SUSTAINED_SHARE * sorted.len() as f64).ceil() as usize - 1].max(at_end)
    }

    /// Whether any second was as good as the worst second of the baseline. The first second is skipped, because queues
    /// drain in it.
    pub(super) fn reaches_baseline(&self) -> bool {
        let worst = self.baseline.iter().copied().fold(f64::INFINITY, f64::min);
        self.values[1..]
            .iter()
            .any(|speed| *speed >= worst && *speed > self.severe)
    }

    /// Whether a second as slow as those of `late` was followed by a normal one. The stalls of a machine come and go like that, whereas
    /// the harm of a steady fault stays once it has begun.
    fn recovers_from(&self, late: &Speeds) -> bool {
        let harmed = MedianRange::of(late.values.iter().copied()).map_or(0.0, |all| all.median);
        let mut since = self.values.iter().skip_while(|speed| **speed > harmed);
        since.any(|speed| *speed >= SLOW_THROUGHPUT.max(MIN_REBOUND * harmed))
    }

    pub(super) fn harm(&self) -> Harm {
        let speed = self.sustained();
        let stands_out = |seconds: &[f64]| {
            moments(seconds)
                .is_some_and(|(_, variance)| 1.0 - speed > MIN_DEVIATIONS * variance.sqrt())
        };
        if speed <= self.severe {
            Harm::Severe
        } else if speed < NOTICEABLE_SPEED && stands_out(&self.baseline) && stands_out(&self.values)
        {
            Harm::Clear
        } else {
            Harm::WithinNoise
        }
    }
}

/// The metrics that the fault made worse by more than the noise of this trial, for some kind of operation.
pub(super) fn beyond_noise(scene: &Scene<'_>) -> Vec<Metric> {
    let kinds = || scene.operations.iter();
    let whole = Period::within(scene.trial, scene.faults.clone());
    let episode = Period::within(scene.trial, scene.episode.clone());
    let is_harmed = |measure: &dyn Fn(&Period<'_>) -> Option<Speeds>| {
        measure(&scene.faulty).is_some_and(|late| {
            late.harm() > Harm::WithinNoise
                && !measure(&episode).is_some_and(|all| all.recovers_from(&late))
        })
    };
    // Elections and periodic pauses do harm that does not last, but they are seen directly.
    let is_interrupted = scene.elections().next().is_some()
        || kinds().any(|series| Series::outages(&whole.rows(series)).count() > 1);
    let rate = kinds().any(|series| is_harmed(&|period| Speeds::throughput(scene, series, period)));
    let median = kinds().any(|series| is_harmed(&|period| Speeds::latency(scene, series, period)));
    // A single stall sets the p99 of its second, so even a tenfold rise is noise if the baseline had stalls as long.
    let exceeds_stalls =
        |tail: &Speeds| tail.baseline.iter().all(|speed| tail.sustained() <= *speed);
    let tail = Speeds::tail(scene, &scene.faulty).is_some_and(|tail| exceeds_stalls(&tail))
        && is_harmed(&|period| Speeds::tail(scene, period));
    let all = [
        (Metric::Throughput, rate),
        (Metric::Mean, rate || median || tail),
        (Metric::P50, median),
        (Metric::P99, tail),
    ];
    all.into_iter()
        .filter_map(|(metric, harmed)| (harmed || is_interrupted).then_some(metric))
        .collect()
}
