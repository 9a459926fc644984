//! Combines all windows into one result for each metric.

use records::RequestSlice;
use records::{Ops, WindowSeries};
use vocab::units::Span;

use super::agreement::LastingEffect;
use super::parts::{PAIRS, Part, Sides};
use super::pool::ROUNDING;
use super::sample::Sample;
use super::{HELD_PAIRS, Outlasting, WindowLog};
use crate::metric::Metric;
use crate::ratio::{Ratio, Weakness};
use crate::scale::NOTICEABLE_SPEED;

/// A pass must rule out that noise hides a lasting harm which exceeds its bound by this factor. Ruling out every excess would
/// leave nearly all runs on shared machines undecided.
const HIDDEN_EXCESS: f64 = 1.1;

/// Most requests that take this share of a window span one of its ends.
const LONG_REQUEST_SHARE: f64 = 0.5;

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

    /// Whether a hold shows a metric that short windows cannot, because the fault shifts requests into the next window. At a fixed
    /// rate, any delay would look like a loss of throughput. A delay of much of a window distorts the latencies too.
    pub(super) fn shifts(&self, metric: &Metric) -> bool {
        let Some(&hold) = self.stretches(Part::FirstHold).first() else {
            return false;
        };
        let window = self
            .of(self.short_series())
            .next()
            .map_or(0.0, |window| window.length.as_secs_f64());
        let limit = (1e6 * window * LONG_REQUEST_SHARE) as u32;
        let are_mostly_longer = |slices: &[RequestSlice], limit| {
            let up_to = |micros| {
                slices
                    .iter()
                    .map(|slice| slice.latencies.count_up_to(micros))
                    .sum::<u64>()
            };
            2 * up_to(limit) < up_to(u32::MAX)
        };
        (self.fixed_rate && *metric == Metric::Throughput)
            || (*metric != Metric::Errors
                && are_mostly_longer(hold, limit)
                && !are_mostly_longer(self.before_first_fault(), limit / 2))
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
        let median = (*metric == Metric::Mean || metric.is_tail())
            .then(|| self.reading(&Metric::P50, ops))
            .flatten();
        let guide = median
            .as_ref()
            .filter(|median| metric.is_tail() && median.sides != PAIRS);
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
            reading.select(self, median.sides);
        }
        if let Some(ratio) = &mut reading.ratio {
            if is_unmeasured || self.leader_changed || (outlasted.is_some() && lasting.is_none()) {
                ratio.include(metric.worse(0.0, f64::INFINITY));
            }
            *ratio = ratio.based_on(self.served(ops), metric);
        }
        if let Some(lasting) = lasting {
            reading.reserve(lasting, median.and_then(|median| median.held));
        }
        Some(reading)
    }

    /// Counts the successful requests on which a reading rests, with the faults and without them.
    pub(super) fn served(&self, ops: Ops) -> [u64; 2] {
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
}

impl Reading {
    /// The worst lasting effect that the holds and rests so far leave open.
    pub fn worst_case(&self) -> Option<f64> {
        self.held
            .map(|held| held.estimate * self.metric.harm(held.hidden_by_holds))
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

    /// Takes the estimate from other parts of the trial.
    fn select(&mut self, log: &WindowLog, sides: Sides) {
        self.sides = sides;
        let values = log
            .value(self, 0)
            .zip(log.value(self, 1).filter(|value| value.is_normal()));
        if let Some((ratio, (value, reference))) = self.ratio.as_mut().zip(values) {
            ratio.estimate = value / reference;
            ratio.include(ratio.estimate);
        }
    }

    /// Notes the harm that noise could hide. A baseline has too few requests to show a permanent change of the mean or the
    /// tail, so the `median` stands for them.
    fn reserve(&mut self, lasting: LastingEffect, median: Option<LastingEffect>) {
        let (Some(ratio), metric) = (&mut self.ratio, &self.metric) else {
            return;
        };
        let possible = |level: f64, hidden: f64| level * metric.harm(hidden / HIDDEN_EXCESS);
        if self.held.is_some() {
            ratio.reserve(
                possible(lasting.estimate, lasting.hidden_by_holds),
                Weakness::FewHolds,
                metric,
            );
        }
        let median = median.unwrap_or(lasting);
        // A fault that seems to shorten the tail more likely met a reference with a stall in it.
        let is_flattered = metric.harm(ratio.estimate) < NOTICEABLE_SPEED;
        let level = if is_flattered {
            metric.worse(lasting.estimate, median.estimate)
        } else {
            lasting.estimate
        };
        ratio.reserve(
            possible(level, median.hidden_by_baseline),
            Weakness::ShortBaseline,
            metric,
        );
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
        if self.held.is_some() && (is_worse || !self.metric.is_tail()) {
            ratio.include(lasting.estimate);
        }
    }
}
