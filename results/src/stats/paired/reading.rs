//! Combines all windows into one result for each metric.

use vocab::units::Span;

use super::outlasting::Gap;
use super::ratios::{failed_share, of_values};
use super::sample::Sample;
use super::{HELD_PAIRS, LastingEffect, Outlasting, WindowLog};
use crate::metric::Metric;
use crate::record::{Ops, WindowSeries};
use crate::stats::{Bound, Looks, Ratio};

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
    pub held: Option<LastingEffect>,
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

    /// Reads one metric; `None` if no window had the faults.
    pub fn reading(&self, metric: &Metric, ops: Ops) -> Option<Reading> {
        let short = self.short_series();
        let of_short = self.paired_ratio(short, metric, ops);
        let lasting = match metric {
            Metric::Errors => self.lasting_failures(ops, of_short),
            _ => LastingEffect::of(self, metric, ops),
        };
        let is_held = self
            .after_first_fault(WindowSeries::Held, true)
            .next()
            .is_some();
        let doubt = self
            .leader_changed
            .then_some(Outlasting::Election)
            .or(lasting.and_then(|lasting| lasting.disagreement))
            .or_else(|| lasting.filter(|_| is_held)?.contradicts(of_short?, metric))
            .or_else(|| self.too_short(short));
        let has_holds = self.pairs(WindowSeries::Held).len() >= HELD_PAIRS;
        let of_holds = lasting
            .and_then(|lasting| lasting.replicated)
            .filter(|_| !matches!(doubt, Some(Outlasting::Fades(_))));
        let (series, lengthened, outlasted, ratio) =
            if has_holds && of_holds.is_some() && (doubt.is_some() || of_short.is_none()) {
                let remaining = doubt.filter(|doubt| doubt.needs_trials());
                (
                    WindowSeries::Held,
                    doubt.xor(remaining),
                    remaining,
                    of_holds,
                )
            } else {
                let lengthened =
                    (short == WindowSeries::Longer).then(|| self.too_short(WindowSeries::Given));
                (short, lengthened.flatten(), doubt, of_short)
            };
        let is_unmeasured = !is_held && self.of(WindowSeries::Held).next().is_some();
        let worst = if metric.more_is_better() {
            0.0
        } else {
            f64::INFINITY
        };
        let reconcile = |mut ratio: Ratio| {
            match (outlasted, lasting) {
                (None, _) => {}
                (Some(Outlasting::Election), _) | (Some(_), None) => ratio.widen(worst, metric),
                (Some(Outlasting::Fades(_)), Some(lasting)) => {
                    for (low, high) in ratio.interval.iter_mut().chain([&mut ratio.range]) {
                        (*low, *high) = (low.min(lasting.estimate), high.max(lasting.estimate));
                    }
                }
                (Some(_), Some(lasting)) => {
                    ratio.estimate = metric.worse(ratio.estimate, lasting.estimate);
                    ratio.widen(metric.worse(lasting.range.0, lasting.range.1), metric);
                }
            }
            let held = lasting.filter(|_| is_held).map(|lasting| lasting.estimate);
            ratio.held = held
                .or(is_unmeasured.then_some(worst))
                // A hold may just have met none of the rare events that make up the tail, so it cannot excuse a bad p99.
                .map(|held| {
                    if *metric == Metric::P99 {
                        held.max(ratio.estimate)
                    } else {
                        held
                    }
                });
            ratio.based_on(self.served(ops), metric)
        };
        Some(Reading {
            metric: metric.clone(),
            ops,
            ratio: ratio.map(reconcile),
            choice: WindowChoice {
                series,
                length: self.of(series).find(|window| window.faulty)?.length,
                lengthened,
                outlasted,
            },
            held: lasting.filter(|_| is_held),
        })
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
            worst_case: range.1,
            replicated: self.paired_ratio(WindowSeries::Held, &Metric::Errors, ops),
            disagreement: only_once.or(gap(held, of_short).map(Outlasting::BuildsUp)),
        })
    }
}

impl Reading {
    /// Whether the holds are too noisy to rule out that a lasting fault breaks a bound.
    pub(crate) fn leaves_open(&self, bound: Bound) -> bool {
        bound.limits_harm(&self.metric)
            && self.held.is_some_and(|held| !bound.keeps(held.worst_case))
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
        let average = |value: fn(&Ratio) -> f64| {
            of_values(
                ratios.iter().map(|ratio| (value(ratio), 1.0)),
                &all.metric,
                Looks::Once,
            )
        };
        all.held = None;
        all.ratio = average(|ratio| ratio.estimate).map(|mut ratio| {
            ratio.held =
                average(|ratio| ratio.held.unwrap_or(ratio.estimate)).map(|held| held.estimate);
            ratio.not_compared = trials
                .iter()
                .map(|trial| trial.ratio.map_or(1, |ratio| ratio.not_compared))
                .sum();
            let doubted = trials
                .iter()
                .filter(|trial| trial.choice.outlasted.is_some());
            for (low, high) in doubted.filter_map(|trial| trial.ratio?.interval) {
                ratio.widen(all.metric.worse(low, high), &all.metric);
            }
            let counts = || ratios.iter().filter_map(|ratio| ratio.tail_requests);
            let requests = [0, 1].map(|side| counts().map(|sides| sides[side]).sum());
            ratio.based_on(requests, &all.metric)
        });
        Some(all)
    }
}

impl Ratio {
    /// Extends the harmful end of the interval to `value`, so that no stricter bound can hold.
    fn widen(&mut self, value: f64, metric: &Metric) {
        for (low, high) in self.interval.iter_mut().chain([&mut self.range]) {
            let end = if metric.more_is_better() { low } else { high };
            *end = metric.worse(*end, value);
        }
    }
}
