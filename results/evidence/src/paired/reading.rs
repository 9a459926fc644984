//! Combines all windows into one result for each metric.

use records::{Ops, WindowSeries};
use vocab::units::Span;

use super::agreement::LastingEffect;
use super::outlasting::Gap;
use super::parts::{HOLDS, PAIRS, Part, Sides};
use super::pool::ROUNDING;
use super::ratios::failed_share;
use super::sample::Sample;
use super::{HELD_PAIRS, Outlasting, WindowLog};
use crate::metric::Metric;
use crate::ratio::{Looks, Ratio, Weakness};

/// A pass must rule out that noise hides a lasting harm which exceeds its bound by this factor. Ruling out every excess would
/// leave nearly all runs on shared machines undecided.
const HIDDEN_EXCESS: f64 = 1.1;

/// Which windows give an answer, and how far it can be trusted.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowChoice {
    /// The series whose pairs count.
    pub series: WindowSeries,
    /// The length of the series' windows with the faults.
    pub length: Span,
    /// Why shorter windows were given up.
    pub lengthened: Option<Outlasting>,
    /// The reason why the chosen windows may also understate the harm.
    pub outlasted: Option<Outlasting>,
}

/// The effect of the faults on one metric of some operations.
#[derive(Debug, Clone, PartialEq)]
pub struct Reading {
    /// The measured metric.
    pub metric: Metric,
    /// The operations that were measured.
    pub ops: Ops,
    /// The ratio by which bounds are judged. Where the evidence disagrees, its interval spans all of it.
    pub ratio: Option<Ratio>,
    /// The windows from which the ratio comes.
    pub choice: WindowChoice,
    /// The effect during the holds, if there were any.
    pub(super) held: Option<LastingEffect>,
    /// The ratio of the short windows alone, if they can show this metric.
    pub immediate: Option<Ratio>,
    /// The parts of the trial that the estimate of `ratio` compares.
    pub(super) sides: Sides,
}

impl WindowLog {
    /// Reads every metric of all operations together and of each kind. The throughput of all comes first.
    pub(crate) fn readings(&self) -> Vec<Reading> {
        let each = |ops| Metric::OF_WINDOWS.map(|metric| self.reading(&metric, ops));
        self.judged_ops()
            .into_iter()
            .flat_map(each)
            .flatten()
            .collect()
    }

    /// Whether a hold shows a metric that short windows cannot. At a fixed rate, a delay only shifts requests into the next
    /// window, which would look like a loss of throughput.
    pub(super) fn shifts(&self, metric: &Metric) -> bool {
        self.fixed_rate
            && *metric == Metric::Throughput
            && !self.stretches(Part::FirstHold).is_empty()
    }

    /// Reads one metric; `None` if no window had the faults.
    pub fn reading(&self, metric: &Metric, ops: Ops) -> Option<Reading> {
        let short = self.short_series();
        let of_short = self.paired_ratio(short, metric, ops);
        let lasting = match metric {
            Metric::Errors => self.lasting_failures(ops, of_short),
            _ => LastingEffect::of(self, metric, ops),
        };
        let is_held = !self.stretches(Part::FirstHold).is_empty();
        let is_unmeasured = !is_held && self.of(WindowSeries::Held).next().is_some();
        let held = lasting.filter(|_| is_held);
        let immediate = of_short.filter(|_| !self.shifts(metric));
        // Both percentiles describe one distribution, and the median is the better guide to which.
        let median = matches!(metric, Metric::Mean | Metric::P99)
            .then(|| self.reading(&Metric::P50, ops))
            .flatten();
        let guide = median
            .as_ref()
            .filter(|median| *metric == Metric::P99 && median.sides != PAIRS);
        let of_median =
            guide.and_then(|median| median.choice.outlasted.or(median.choice.lengthened));
        let doubt = self
            .leader_changed
            .then_some(Outlasting::Election)
            .or(lasting.and_then(|lasting| lasting.disagreement))
            .or(is_unmeasured.then_some(Outlasting::SlowSwitch))
            .or_else(|| held?.contradicts(immediate?, metric))
            .or(of_median)
            .or_else(|| self.too_short(short).filter(|_| !self.shifts(metric)));
        let replaces_pairs = self.pairs(WindowSeries::Held).len() >= HELD_PAIRS
            && doubt.map_or(immediate.is_none(), |doubt| {
                !matches!(doubt, Outlasting::Fades(_))
            });
        let (series, lengthened, outlasted, found) = match held
            .and_then(|held| held.replicated)
            .filter(|_| replaces_pairs)
        {
            Some(of_holds) => {
                let remaining = doubt.filter(|doubt| doubt.needs_trials());
                (
                    WindowSeries::Held,
                    doubt.xor(remaining),
                    remaining,
                    Some(of_holds),
                )
            }
            None => {
                let lengthened = self
                    .too_short(WindowSeries::Given)
                    .filter(|_| short == WindowSeries::Longer);
                (
                    short,
                    lengthened,
                    doubt,
                    of_short.map(|ratio| (ratio, PAIRS)),
                )
            }
        };
        let mut reading = Reading {
            metric: metric.clone(),
            ops,
            ratio: found.map(|(ratio, _)| ratio),
            choice: WindowChoice {
                series,
                length: self.of(series).find(|window| window.faulty)?.length,
                lengthened,
                outlasted,
            },
            held,
            immediate: immediate.map(|ratio| ratio.based_on(self.served(ops), metric)),
            sides: found.map_or(PAIRS, |(_, sides)| sides),
        };
        if let Some(lasting) = lasting {
            reading.adopt(lasting);
        }
        if let Some(median) = guide {
            reading.sides = median.sides;
            let values = self
                .value(&reading, 0)
                .zip(self.value(&reading, 1).filter(|value| value.is_normal()));
            if let Some((ratio, (value, reference))) = reading.ratio.as_mut().zip(values) {
                ratio.estimate = value / reference;
                ratio.include(ratio.estimate);
            }
        }
        if let Some(ratio) = &mut reading.ratio {
            if is_unmeasured || self.leader_changed || (outlasted.is_some() && lasting.is_none()) {
                ratio.include(metric.worse(0.0, f64::INFINITY));
            }
            *ratio = ratio.based_on(self.served(ops), metric);
            if let Some(mut lasting) = lasting {
                // A baseline has too few requests to show a permanent change of the mean or the tail, so the median stands for them.
                if let Some(median) = median.and_then(|median| median.held) {
                    lasting.hidden[1] = median.hidden[1];
                }

                let possible = |index: usize| {
                    lasting.estimate * metric.harm(lasting.hidden[index] / HIDDEN_EXCESS)
                };
                if is_held {
                    ratio.reserve(possible(0), Weakness::FewHolds, metric);
                }
                ratio.reserve(possible(1), Weakness::ShortBaseline, metric);
            }
        }
        Some(reading)
    }

    /// Counts the successful requests on which a reading rests, with the faults and without them.
    fn served(&self, ops: Ops) -> [u64; 2] {
        let count = |slices| Sample::of(slices, ops).ok;
        let [with, without] = [true, false].map(|faulty| {
            [self.short_series(), WindowSeries::Held]
                .into_iter()
                .flat_map(|series| self.after_first_fault(series, faulty))
                .map(count)
                .sum::<u64>()
        });
        [with, without + count(self.before_first_fault())]
    }

    /// The share of failures has no reference, so only the holds and the short windows with the faults must agree.
    fn lasting_failures(&self, ops: Ops, of_short: Option<Ratio>) -> Option<LastingEffect> {
        let holds = || self.after_first_fault(WindowSeries::Held, true);
        let share = |skipped, taken| {
            let seconds = holds()
                .skip(skipped)
                .take(taken)
                .flat_map(|slices| Sample::each(slices, ops));
            failed_share(Vec::from_iter(seconds).iter(), Looks::Once)
        };
        let gap = |share: Ratio, reference: Option<Ratio>| {
            let is_higher = share.interval?.0 > reference?.interval?.1;
            is_higher.then_some(Gap::new(
                &Metric::Errors,
                share.estimate / reference?.estimate,
                1.0,
            ))
        };
        let first = share(0, 1)?;
        let only_once = gap(first, share(1, usize::MAX)).map(Outlasting::FirstHoldOnly);
        let held = only_once.map_or_else(|| share(0, usize::MAX), |_| Some(first))?;
        // Only a hold as a whole shows the requests that an outage at its end left unanswered.
        let whole = failed_share(
            Vec::from_iter(holds().map(|slices| Sample::of(slices, ops))).iter(),
            Looks::Once,
        )?;
        let (low, high) = held.interval?;
        let unanswered = (whole.estimate - held.estimate).max(0.0);
        let range = (low + unanswered, high + unanswered);
        let held = Ratio {
            estimate: held.estimate + unanswered,
            interval: Some(range),
            ..held
        };
        Some(LastingEffect {
            estimate: held.estimate,
            range,
            sides: [HOLDS, &[]],
            hidden: [(range.1 / held.estimate).max(1.0), 1.0],
            replicated: self
                .paired_ratio(WindowSeries::Held, &Metric::Errors, ops)
                .map(|ratio| (ratio, [HOLDS, &[]])),
            disagreement: only_once.or(gap(held, of_short).map(Outlasting::BuildsUp)),
        })
    }
}

impl Reading {
    /// The worst lasting effect that the holds and rests so far leave open.
    pub fn worst_case(&self) -> Option<f64> {
        self.held
            .map(|held| held.estimate * self.metric.harm(held.hidden[0]))
    }

    pub(crate) fn find<'a>(
        readings: &'a [Reading],
        metric: &Metric,
        ops: Ops,
    ) -> Option<&'a Reading> {
        readings
            .iter()
            .find(|reading| (&reading.metric, reading.ops) == (metric, ops))
    }

    /// Where the lasting effect differs from what the pairs show, it becomes the estimate, with its own range. The interval keeps
    /// the better end of the pairs, because a single hold cannot break a bound.
    fn adopt(&mut self, lasting: LastingEffect) {
        let Some(ratio) = &mut self.ratio else { return };
        let is_worse = self.metric.worse(lasting.estimate, ratio.estimate) == lasting.estimate;
        let (low, high) = lasting.range;
        if self.sides == PAIRS && self.immediate.is_none() {
            ratio.range = (
                low * (1.0 - ROUNDING),
                (high * (1.0 + ROUNDING))
                    .max(ratio.interval.map_or(1.0, |(_, high)| high.min(1.0))),
            );
            (ratio.estimate, ratio.interval, self.sides) =
                (lasting.estimate, Some(ratio.range), lasting.sides);
        } else if let Some(doubt) = self
            .choice
            .outlasted
            .filter(|doubt| *doubt != Outlasting::Election)
        {
            ratio.include(
                self.metric
                    .worse(self.metric.worse(low, high), ratio.estimate),
            );
            if is_worse || matches!(doubt, Outlasting::Fades(_)) {
                (ratio.estimate, self.sides) = (lasting.estimate, lasting.sides);
                ratio.include(low);
                ratio.include(high);
            }
        }
        // A hold may just have met none of the rare events that make up the tail, so it cannot excuse a bad p99.
        if self.held.is_some() && (is_worse || self.metric != Metric::P99) {
            ratio.include(lasting.estimate);
        }
    }

    /// Combines the readings of one metric in several trials. The windows of a trial share its servers, so each trial counts as
    /// a single measurement.
    pub(crate) fn over_trials(trials: &[&Reading]) -> Option<Reading> {
        let least_trusted = trials.iter().max_by_key(|trial| {
            let WindowChoice {
                outlasted, series, ..
            } = trial.choice;
            (outlasted.map(Outlasting::needs_trials), series)
        });
        let mut all = Reading::clone(least_trusted?);
        if trials.len() == 1 {
            return Some(all);
        }
        let ratios = Vec::from_iter(trials.iter().filter_map(|trial| trial.ratio));
        let average = |value: &dyn Fn(&Reading, Ratio) -> f64| {
            let values = trials
                .iter()
                .filter_map(|trial| Some((value(trial, trial.ratio?), 1.0)));
            Ratio::of_values(values, &all.metric, Looks::Once)
        };
        let held = average(&|trial, ratio| trial.held.map_or(ratio.estimate, |held| held.estimate));
        let possible = average(&|_, ratio| {
            ratio
                .reservation
                .map_or(ratio.estimate, |possible| possible.ratio)
        });
        let weakness = ratios
            .iter()
            .find_map(|ratio| Some(ratio.reservation?.weakness));
        all.held = None;
        all.ratio = average(&|_, ratio| ratio.estimate).map(|mut ratio| {
            if let Some(held) =
                held.filter(|held| all.metric != Metric::P99 || held.estimate > ratio.estimate)
            {
                ratio.include(held.estimate);
            }
            ratio.not_compared = trials
                .iter()
                .map(|trial| trial.ratio.map_or(1, |ratio| ratio.not_compared))
                .sum();
            let doubted = trials
                .iter()
                .filter(|trial| trial.choice.outlasted.is_some());
            for (low, high) in doubted.filter_map(|trial| trial.ratio?.interval) {
                ratio.include(
                    all.metric
                        .worse(all.metric.worse(low, high), ratio.estimate),
                );
            }
            if let Some((possible, weakness)) = possible.zip(weakness) {
                ratio.reserve(possible.estimate, weakness, &all.metric);
            }
            let counts = || ratios.iter().filter_map(|ratio| ratio.tail_requests);
            let requests = [0, 1].map(|side| counts().map(|sides| sides[side]).sum());
            ratio.based_on(requests, &all.metric)
        });
        Some(all)
    }
}
