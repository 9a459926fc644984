//! The rule that all the evidence of a trial must agree.
//!
//! Short windows are precise, but they describe a lasting fault only if its effect begins and ends with it. Then a metric has
//! just two levels, with the faults and without, and five comparisons must show no difference beyond the machine's noise:
//!
//! | if this is worse | than this | then |
//! |---|---|---|
//! | the holds | the short windows with the faults | the harm builds up |
//! | the first hold | the later ones | the harm happens only once |
//! | the first short windows | the baseline and the holds | the harm was over before the first hold |
//! | the short windows without the faults | the baseline and the rests | the harm lingers |
//! | the rests | the baseline | the system does not recover |
//!
//! The effect of a lasting fault is the worst level with the faults over the best level without them, where levels that agree
//! are pooled. The parts are far apart in time, so they are first [corrected for the speed of the machine](super::speed).

use records::{Ops, WindowSeries};
use vocab::numbers::MedianRange;

use super::outlasting::{Gap, Outlasting};
use super::parts::Part::{self, Baseline, Faulty, FirstHold, Free, LateFree, LaterHolds, Rests};
use super::parts::{HOLDS, Sides};
use super::pool::{Margin, Pool};
use super::sample::Sample;
use super::{HELD_PAIRS, WindowLog, speed};
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio};
use crate::scale::NEGLIGIBLE_FACTOR;
use crate::steadiness::FURTHER_RISE;

/// The speed of a machine drifts, so a stretch that is `n` times as long varies less only by `n` to this power, and not by its
/// square root. The recorded traces follow this from half a second to twenty seconds.
pub(super) const DRIFT_EXPONENT: f64 = 1.0 / 3.0;

/// The margin for noise, in standard deviations. It is Student's 95 % point for the ten or so samples of a part.
pub(super) const NOISE_DEVIATIONS: f64 = 2.2;

/// Levels that are this many noise margins apart are not pooled, which can only withhold a pass. They count as
/// disagreeing if they are at least one whole margin apart.
const SUSPECT_MARGINS: f64 = 0.6;

/// The effect of a lasting fault on one metric, estimated from the whole trial.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct LastingEffect {
    /// The ratio of the holds to the time without faults. Until there is a hold, the short windows stand in for it.
    pub(super) estimate: f64,
    /// The range of the estimate, allowing for the machine's noise.
    pub(super) range: (f64, f64),
    /// The parts of the trial that the estimate compares.
    pub(super) sides: Sides,
    /// The factor by which the noise of the holds and rests could hide further harm.
    pub(super) hidden_by_holds: f64,
    /// The factor by which a noisy or flattering baseline could hide permanent harm.
    pub(super) hidden_by_baseline: f64,
    /// The ratio with an interval that can decide a bound, once there are several holds.
    pub(super) replicated: Option<(Ratio, Sides)>,
    /// The disagreement that is hardest to remedy.
    pub(crate) disagreement: Option<Outlasting>,
}

/// The metric over a set of samples, and how far the noise may have moved it.
#[derive(Clone, Copy)]
struct Level {
    parts: &'static [Part],
    value: f64,
    margin: Margin,
}

impl Level {
    /// Allows for a further error that is independent of the noise.
    fn widened(self, error: Margin) -> Level {
        let margin = (self.margin.0.hypot(error.0), self.margin.1.hypot(error.1));
        Level { margin, ..self }
    }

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

/// The factor by which some seconds together are worse than their median.
fn dip(seconds: &[Sample<'_>], metric: &Metric) -> Option<f64> {
    let each = seconds
        .iter()
        .filter_map(|second| Some(Pool::new([second], metric)?.value));
    Some(metric.harm(Pool::new(seconds, metric)?.value / MedianRange::of(each)?.median))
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
    let each = Ratio::of_values(values, metric, looks).filter(|_| reference.value.is_normal())?;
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
    /// The disagreement with the ratio of the short windows. A worse effect only has to lie outside their interval, whereas a
    /// milder one must do so with its whole range.
    pub(super) fn contradicts(&self, short: Ratio, metric: &Metric) -> Option<Outlasting> {
        let (low, high) = short.interval?;
        let ratio = self.estimate / short.estimate;
        let overlaps =
            self.range.0 <= high * NEGLIGIBLE_FACTOR && low <= self.range.1 * NEGLIGIBLE_FACTOR;
        // One stall of the machine can set the p99 of a hold.
        let is_outside = !metric.is_tail() && !(low..=high).contains(&self.estimate);
        if metric.harm(ratio) > NEGLIGIBLE_FACTOR && (is_outside || !overlaps) {
            return Some(Outlasting::BuildsUp(Gap::new(metric, ratio, 1.0)));
        } else if overlaps {
            return None;
        }
        // A hold may just have met none of the rare events that make up the tail.
        (!metric.is_tail()).then(|| Outlasting::Fades(Gap::new(metric, ratio.recip(), 1.0)))
    }

    pub(super) fn of(measured: &WindowLog, metric: &Metric, ops: Ops) -> Option<LastingEffect> {
        let (shifts, even) = (measured.shifts(metric), measured.at_even_speed(metric, ops));
        let log = even.as_ref().map_or(measured, |even| &even.log);
        let is_used =
            |part: &Part| !(shifts && [Free, LateFree, Faulty, Part::Early].contains(part));
        let seconds = [&[Baseline][..], &[Free], &[Faulty], HOLDS, &[Rests]].map(|parts| {
            let stretches = parts
                .iter()
                .copied()
                .filter(is_used)
                .flat_map(|part| log.stretches(part));
            Vec::from_iter(stretches.flat_map(|slices| Sample::each(slices, ops)))
        });
        let groups = seconds
            .iter()
            .filter_map(|samples| Pool::new(samples, metric));
        let groups =
            Vec::from_iter(groups.filter(|group| group.count() > 1.0 && group.value.is_normal()));
        let level = |parts: &'static [Part]| {
            let samples = parts.iter().all(is_used).then(|| log.samples(parts, ops))?;
            let pool = Pool::new(&samples, metric)?;
            let level = Level {
                parts,
                value: pool.value,
                margin: noise(&groups, pool.seconds),
            };
            let uncorrected = even
                .as_ref()
                .and_then(|_| measured.pooled(parts, metric, ops));
            Some(level.widened(speed::doubt(pool.value / uncorrected.unwrap_or(pool.value))))
        };
        let imbalance = even
            .as_ref()
            .map_or(0.0, |even| NOISE_DEVIATIONS * even.imbalance);
        let gap =
            |level: Option<Level>, reference: Option<Level>| level?.worse_than(reference?, metric);
        let is_worse = |value: f64, reference: f64| metric.worse(value, reference) != reference;

        let (all_holds, first_hold, briefly) =
            (level(HOLDS), level(&[FirstHold]), level(&[Faulty]));
        let (untouched, free, rests) = (level(&[Baseline]), level(&[Free]), level(&[Rests]));
        let rested = level(&[Baseline, Rests]);
        let builds_up = gap(all_holds, briefly);
        let only_once = gap(first_hold, level(&[LaterHolds]));
        let lingers = gap(free, rested);
        // A hold may just have met none of the rare events that make up the tail.
        let early = level(&[Part::Early]).filter(|early| {
            !metric.is_tail() && gap(Some(*early), untouched).is_some_and(|gap| gap.exceeds_noise())
        });
        let was_over = gap(early, all_holds).filter(Gap::exceeds_noise);
        // A disturbance of the machine can spoil one rest, but hardly all of them and the short windows as well.
        let each_rest = log.samples(&[Rests], ops);
        let all_rests_are_worse = each_rest.iter().all(|rest| {
            Pool::new([rest], metric)
                .zip(untouched)
                .is_some_and(|(rest, untouched)| is_worse(rest.value, untouched.value))
        });
        let is_repeated = each_rest.len() > 1 || gap(free, untouched).is_some();
        let stays = gap(rests, untouched).filter(|_| is_repeated && all_rests_are_worse);

        let with_faults = only_once
            .and(first_hold)
            .or(all_holds)
            .or(briefly)?
            .widened((imbalance, imbalance));
        // A system that was still warming up has its best level at the end.
        let latest = rests.or_else(|| level(&[LateFree]));
        let was_cold = gap(untouched, latest);
        let warmed_up = was_cold.filter(Gap::exceeds_noise).and(latest);
        let rested = was_cold.and(latest).or(rested);
        let without = stays.and(untouched).or(warmed_up).or(lingers.and(rested));
        // A small lingering harm hides in the noise, so with enough rests the short windows may only improve the reference.
        let without = without.or_else(|| {
            let all = level(&[Baseline, Rests, Free]).or(rested)?;
            let better = rested.filter(|rested| {
                each_rest.len() >= HELD_PAIRS && is_worse(all.value, rested.value)
            });
            Some(better.unwrap_or(all))
        })?;
        let (estimate, range) = with_faults.over(without);
        let hidden = |reference: Option<Level>| {
            let (_, (low, high)) = with_faults.over(reference.unwrap_or(without));
            metric.harm(metric.worse(low, high) / estimate).max(1.0)
        };

        let [first_third, last_third] = [
            level(&[Part::BaselineThird { last: false }]),
            level(&[Part::BaselineThird { last: true }]),
        ];
        let rise = gap(first_third, last_third)
            .filter(Gap::exceeds_noise)
            .and(first_third.zip(last_third));
        let rise = rise.map_or(1.0, |(early, late)| metric.harm(early.value / late.value));
        // Dips that the holds have too come from the machine, and flatter nothing.
        let dip = dip(&seconds[0], metric)
            .map(|own| own / dip(&seconds[3], metric).unwrap_or(1.0).max(1.0));
        // A single baseline shows only roughly how good a healthy one would have been, so a dip gets the same room as a rise.
        let flattery = rise
            .max(dip.filter(|dip| *dip > NEGLIGIBLE_FACTOR).unwrap_or(1.0))
            .powi(FURTHER_RISE);
        // A stall in the baseline can set the tail of any reference that includes it.
        let of_baseline =
            level(&[Rests, Free]).map_or(1.0, |later| metric.harm(without.value / later.value));
        // A p99 that rests on a few stalls is no more certain than their number, however quiet the machine is.
        let of_stalls = Pool::new(&seconds[3], metric)
            .filter(|held| metric.is_tail() && held.value.is_normal())
            .map_or(1.0, |held| {
                held.margin(NOISE_DEVIATIONS / held.count().sqrt()).1.exp()
            });
        // Only fresh servers can tell such a harm from a slow spell of the machine, so it withholds a pass but breaks no bound.
        let of_start = was_over.and(early).map_or(1.0, |early| {
            let (_, (low, high)) = early.over(without);
            metric.harm(metric.worse(low, high) / estimate)
        });

        let [stays, only_once, builds_up, lingers] =
            [stays, only_once, builds_up, lingers].map(|gap| gap.filter(Gap::exceeds_noise));
        // The baseline and the first hold are single observations, so they can withhold a pass but cannot break a bound.
        let repeated = all_holds.zip(if stays.is_some() {
            rested
        } else {
            Some(without)
        });
        let replicated = repeated.and_then(|(holds, reference)| {
            let looks = Looks::of_series(WindowSeries::Held, log.sequential);
            let ratio = replicated(
                &log.samples(HOLDS, ops),
                [holds, reference.widened((imbalance, imbalance))],
                metric,
                looks,
            )?;
            Some((ratio, [HOLDS, reference.parts]))
        });
        let [stays, only_once] = [stays, only_once].map(|gap| Some(gap?.as_part_of(estimate)));
        let disagreements = [
            stays.map(Outlasting::NoRecovery),
            only_once.map(Outlasting::FirstHoldOnly),
            was_over.map(Outlasting::Fades),
            builds_up.map(Outlasting::BuildsUp),
            lingers.map(Outlasting::Lingers),
        ];
        Some(LastingEffect {
            estimate,
            range,
            sides: [with_faults.parts, without.parts],
            hidden_by_holds: hidden(rested).max(of_stalls).max(of_baseline).max(of_start),
            hidden_by_baseline: hidden(untouched.map(|level| Level {
                value: level.value / metric.harm(flattery),
                ..level
            })),
            replicated,
            disagreement: disagreements.into_iter().flatten().next(),
        })
    }
}
