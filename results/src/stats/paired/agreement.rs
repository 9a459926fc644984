//! The rule that all the evidence of a trial must agree.
//!
//! Short windows are precise, but they describe a lasting fault only if its effect begins and ends with it. Then a metric has
//! just two levels, with the faults and without, and four comparisons must show no difference beyond the machine's noise:
//!
//! | if this is worse | than this | then |
//! |---|---|---|
//! | the holds | the short windows with the faults | the harm builds up |
//! | the first hold | the later ones | the harm happens only once |
//! | the short windows without the faults | the baseline and the rests | the harm lingers |
//! | the rests | the baseline | the system does not recover |
//!
//! The effect of a lasting fault is the worst level with the faults over the best level without them, where levels that agree
//! are pooled.

use super::outlasting::{Gap, Outlasting};
use super::pool::{Margin, Pool};
use super::ratios::of_values;
use super::sample::Sample;
use super::{HELD_PAIRS, WindowLog};
use crate::metric::Metric;
use crate::record::{Ops, WindowSeries};
use crate::stats::{Looks, Ratio};

/// The speed of a machine drifts, so a stretch that is `n` times as long varies less only by `n` to this power, and not by its
/// square root. The recorded traces follow this from half a second to twenty seconds.
const DRIFT_EXPONENT: f64 = 1.0 / 3.0;

/// The margin for noise, in standard deviations. It is Student's 95 % point for the ten or so samples of a part.
const NOISE_DEVIATIONS: f64 = 2.2;

/// Levels that are this many noise margins apart are not pooled, which can only withhold a pass. They count as
/// disagreeing if they are at least one whole margin apart.
const SUSPECT_MARGINS: f64 = 0.6;

/// Levels within this factor agree, however quiet the machine is. Stores drift by about as much while their data grows.
const NEGLIGIBLE_FACTOR: f64 = 1.05;

/// The effect of a lasting fault on one metric, estimated from the whole trial.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct LastingEffect {
    /// The ratio of the holds to the time without faults. Until there is a hold, the short windows stand in for it.
    pub estimate: f64,
    /// The range of the estimate, allowing for the machine's noise.
    pub range: (f64, f64),
    /// The worst ratio that fits the data if the short windows without the faults are not trusted.
    pub(crate) worst_case: f64,
    /// The ratio with an interval that can decide a bound, once there are several holds.
    pub(super) replicated: Option<Ratio>,
    /// The disagreement that is hardest to remedy.
    pub(crate) disagreement: Option<Outlasting>,
}

/// The metric over a set of samples, and how far the noise may have moved it.
#[derive(Clone, Copy)]
struct Level {
    value: f64,
    margin: Margin,
}

impl Level {
    /// Returns the ratio to `reference` and its range. The ratio of two outages is 1.
    fn over(self, reference: Level) -> (f64, (f64, f64)) {
        let ratio = if self.value == reference.value {
            1.0
        } else {
            self.value / reference.value
        };
        // A measurement that came out too high means that the truth is lower.
        let factor = |own: f64, other: f64| own.hypot(other).exp().min(f64::MAX);
        let down = factor(self.margin.1, reference.margin.0);
        (
            ratio,
            (
                ratio / down,
                ratio * factor(self.margin.0, reference.margin.1),
            ),
        )
    }

    /// The gap, if this level is worse than the reference by more than noise is likely to cause.
    fn worse_than(self, reference: Level, metric: &Metric) -> Option<Gap> {
        let (ratio, (low, high)) = self.over(reference);
        let (harm, least_harm) = if metric.more_is_better() {
            (1.0 / ratio, 1.0 / high)
        } else {
            (ratio, low)
        };
        let margins = if harm.is_finite() {
            harm.ln() / (harm / least_harm).ln().abs()
        } else {
            f64::INFINITY
        };
        (harm > NEGLIGIBLE_FACTOR && margins > SUSPECT_MARGINS)
            .then(|| Gap::new(metric, ratio, margins))
    }
}

/// The margin of a stretch of `seconds`, from the variation within each part of the trial. The harm itself makes some parts
/// vary, such as a hold with an outage, and must not pass for noise. So the median part counts.
fn noise(parts: &[Pool<'_>], seconds: f64) -> Margin {
    let (mut down, mut up): (Vec<f64>, Vec<f64>) = parts
        .iter()
        .map(|part| {
            part.margin(
                NOISE_DEVIATIONS * (part.seconds / part.count() / seconds).powf(DRIFT_EXPONENT),
            )
        })
        .unzip();
    let median = |margins: &mut [f64]| {
        margins.sort_by(f64::total_cmp);
        margins.get(margins.len() / 2).copied().unwrap_or(0.0)
    };
    (median(&mut down), median(&mut up))
}

/// The ratio of several holds to the fault-free level. Its interval allows for the noise, and for how much the holds differ.
fn replicated(
    holds: &[Sample<'_>],
    [pooled, reference]: [Level; 2],
    metric: &Metric,
    looks: Looks,
) -> Option<Ratio> {
    let values = holds
        .iter()
        .filter_map(|hold| Some((Pool::new([hold], metric)?.value, reference.value)));
    let each = of_values(values, metric, looks).filter(|_| reference.value.is_normal())?;
    let ((low, high), estimate) = (each.undecided()?, pooled.value / reference.value);
    let interval = if estimate.is_normal() {
        let margin = (
            pooled.margin.0.max((high / estimate).ln()),
            pooled.margin.1.max((estimate / low).ln()),
        );
        Level { margin, ..pooled }.over(reference).1
    } else {
        (low.min(estimate), high.max(estimate))
    };
    Some(Ratio {
        estimate,
        interval: Some(interval),
        // The holds share their reference, so their agreement must not narrow the interval further.
        range: interval,
        ..each
    })
}

impl LastingEffect {
    /// The disagreement with the ratio of the short windows, if the two ranges lie apart.
    pub(super) fn contradicts(&self, short: Ratio, metric: &Metric) -> Option<Outlasting> {
        let (low, high) = short.interval?;
        if self.range.0 <= high * NEGLIGIBLE_FACTOR && low <= self.range.1 * NEGLIGIBLE_FACTOR {
            return None;
        }
        let ratio = self.estimate / short.estimate;
        if metric.worse(self.estimate, short.estimate) == self.estimate {
            return Some(Outlasting::BuildsUp(Gap::new(metric, ratio, 1.0)));
        }
        // A hold may just have met none of the rare events that make up the tail.
        (*metric != Metric::P99).then(|| Outlasting::Fades(Gap::new(metric, ratio.recip(), 1.0)))
    }

    pub(super) fn of(log: &WindowLog, metric: &Metric, ops: Ops) -> Option<LastingEffect> {
        let (short, held) = (log.short_series(), WindowSeries::Held);
        let seconds = |series, faulty| {
            Vec::from_iter(
                log.after_first_fault(series, faulty)
                    .flat_map(|slices| Sample::each(slices, ops)),
            )
        };
        let (free, faulty, rests) = (
            seconds(short, false),
            seconds(short, true),
            seconds(held, false),
        );
        let baseline = Vec::from_iter(Sample::each(log.before_first_fault(), ops));
        let holds = Vec::from_iter(
            log.after_first_fault(held, true)
                .map(|slices| Sample::of(slices, ops)),
        );

        let held_seconds = seconds(held, true);
        let groups = [&baseline, &free, &faulty, &held_seconds, &rests]
            .map(|samples| Pool::new(samples, metric));
        let groups = groups.into_iter().flatten();
        let groups =
            Vec::from_iter(groups.filter(|group| group.count() > 1.0 && group.value.is_normal()));
        let level = |parts: &[&[Sample<'_>]]| {
            let pool = Pool::new(parts.iter().copied().flatten(), metric)?;
            Some(Level {
                value: pool.value,
                margin: noise(&groups, pool.seconds),
            })
        };
        let gap =
            |level: Option<Level>, reference: Option<Level>| level?.worse_than(reference?, metric);

        let (first, later) = holds.split_at(holds.len().min(1));
        let (all_holds, first_hold, briefly) =
            (level(&[&holds]), level(&[first]), level(&[&faulty]));
        let (untouched, rested) = (level(&[&baseline]), level(&[&baseline, &rests]));
        let builds_up = gap(all_holds, briefly);
        let only_once = gap(first_hold, level(&[later]));
        let lingers = gap(level(&[&free]), rested);
        // A disturbance of the machine can spoil one rest, but hardly all of them and the short windows as well.
        let each_rest = log
            .after_first_fault(held, false)
            .map(|slices| level(&[&[Sample::of(slices, ops)]]));
        let is_worse = |rest: Option<Level>| {
            rest.zip(untouched).is_some_and(|(rest, untouched)| {
                metric.worse(rest.value, untouched.value) != untouched.value
            })
        };
        let worse_rests = Vec::from_iter(each_rest.map(is_worse));
        let is_repeated = worse_rests.len() > 1 || gap(level(&[&free]), untouched).is_some();
        let stays = gap(level(&[&rests]), untouched)
            .filter(|_| is_repeated && !worse_rests.contains(&false));

        let with_faults = only_once.and(first_hold).or(all_holds).or(briefly)?;
        // A system that was still warming up has its best level at the end.
        let latest = level(&[if rests.is_empty() {
            &free[2 * free.len() / 3..]
        } else {
            &rests
        }]);
        let was_cold = gap(untouched, latest);
        let warmed_up = was_cold.filter(Gap::exceeds_noise).and(latest);
        let rested = was_cold.and(latest).or(rested);
        let without = stays.and(untouched).or(warmed_up).or(lingers.and(rested));
        // A small lingering harm hides in the noise, so with enough rests the short windows may only improve the reference.
        let without = without.or_else(|| {
            let (all, rested) = (
                level(&[&baseline, &rests, &free])?,
                rested.filter(|_| worse_rests.len() >= HELD_PAIRS),
            );
            Some(
                rested
                    .filter(|rested| metric.worse(rested.value, all.value) == all.value)
                    .unwrap_or(all),
            )
        })?;
        let (estimate, range) = with_faults.over(without);
        let (_, (low, high)) = with_faults.over(rested.unwrap_or(without));
        let [stays, only_once, builds_up, lingers] =
            [stays, only_once, builds_up, lingers].map(|gap| gap.filter(Gap::exceeds_noise));
        // The baseline and the first hold are single observations, so they can withhold a pass but cannot break a bound.
        let repeated = all_holds.zip(if stays.is_some() {
            rested
        } else {
            Some(without)
        });
        let replicated = repeated.and_then(|levels| {
            replicated(
                &holds,
                levels.into(),
                metric,
                Looks::of_series(held, log.sequential),
            )
        });
        let [stays, only_once] = [stays, only_once].map(|gap| Some(gap?.as_part_of(estimate)));
        let disagreements = [
            stays.map(Outlasting::NoRecovery),
            only_once.map(Outlasting::FirstHoldOnly),
            builds_up.map(Outlasting::BuildsUp),
            lingers.map(Outlasting::Lingers),
        ];
        Some(LastingEffect {
            estimate,
            range,
            worst_case: if metric.more_is_better() { low } else { high },
            replicated,
            disagreement: disagreements.into_iter().flatten().next(),
        })
    }
}
