//! Joins the pairs and the hold into one result for each metric.
//!
//! Short windows are precise, but they describe a lasting fault only if its effect begins and ends with it. So their ratio counts
//! if the hold agrees with it, and otherwise that of the hold does.

use records::{Ops, RequestSlice, WindowSeries};

use super::lasting::Lasting;
use super::parts::{PAIRS, Part, Sides};
use super::{Outlasting, WindowLog};
use crate::metric::Metric;
use crate::ratio::Ratio;
use crate::scale::NEGLIGIBLE_FACTOR;

/// Most requests that take this share of a window span one of its ends.
const LONG_REQUEST_SHARE: f64 = 0.5;

/// The effect of the faults on one metric of some operations.
#[derive(Debug, Clone, PartialEq)]
pub struct Reading {
    /// The measured metric.
    pub metric: Metric,
    /// The operations that were measured.
    pub ops: Ops,
    /// The ratio by which bounds are judged.
    pub ratio: Option<Ratio>,
    /// Why the short windows may not show what a lasting fault does.
    pub doubt: Option<Outlasting>,
    /// The effect during the hold.
    pub(super) held: Option<f64>,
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
        let Some(&hold) = self.stretches(Part::Hold).first() else {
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
        let lasting = match metric {
            Metric::Errors => self.lasting_level(metric, ops),
            _ => self.lasting_ratio(metric, ops),
        };
        self.joined(metric, ops, self.paired_ratio(metric, ops), lasting)
    }

    /// Like [`WindowLog::reading`], but with the value under the faults in place of the ratio.
    pub fn absolute_reading(&self, metric: &Metric, ops: Ops) -> Option<Reading> {
        let short = self.level(Part::Faulty, metric, ops);
        let mut reading = self.joined(metric, ops, short, self.lasting_level(metric, ops))?;
        // Nothing cancels the drift of the machine here, so all the noise of the hold counts.
        let held = self
            .level(Part::Hold, metric, ops)
            .and_then(|held| held.worse_end(metric));
        if let Some((ratio, end)) = reading.ratio.as_mut().zip(held) {
            ratio.include(end);
        }
        Some(reading)
    }

    fn joined(
        &self,
        metric: &Metric,
        ops: Ops,
        short: Option<Ratio>,
        lasting: Option<Lasting>,
    ) -> Option<Reading> {
        self.windows.iter().find(|window| window.faulty)?;
        let short = short.filter(|_| !self.shifts(metric));
        let differs = short
            .zip(lasting)
            .is_some_and(|(short, lasting)| !fits(short, lasting));
        let is_unmeasured =
            self.stretches(Part::Hold).is_empty() && self.of(WindowSeries::Held).next().is_some();
        let (mut ratio, sides) = match (short.filter(|_| !differs), lasting) {
            (Some(short), Some(lasting)) if lasting.sides[0] == Part::Hold => {
                (Some(allowing_for(short, lasting, metric)), PAIRS)
            }
            (None, Some(lasting)) => {
                let mut ratio = lasting.ratio;
                ratio.count = short.map_or(ratio.count, |short| short.count);
                ratio.not_compared = short.map_or(0, |short| short.not_compared);
                // The hold is compared with the best of several references, which chance alone makes a little too good.
                ratio.include(
                    lasting
                        .at_best
                        .map_or(ratio.estimate, |end| end / metric.harm(NEGLIGIBLE_FACTOR)),
                );
                // A hold that happened to be mild cannot excuse the short windows.
                let ends = [
                    short.and_then(|short| short.worse_end(metric)),
                    lasting.briefly.map(|briefly| briefly.estimate),
                ];
                for end in ends.into_iter().flatten() {
                    ratio.include(metric.worse(end, ratio.estimate));
                }
                (Some(ratio), lasting.sides)
            }
            (short, _) => (short, PAIRS),
        };
        if let Some(ratio) = &mut ratio {
            if is_unmeasured || self.leader_changed {
                ratio.include(metric.worse(0.0, f64::INFINITY));
            }
            *ratio = ratio.based_on(self.served(ops), metric);
        }
        let doubts = [
            (self.leader_changed, Outlasting::Election),
            (is_unmeasured, Outlasting::SlowSwitch),
            (differs, Outlasting::HoldDiffers),
        ];
        Some(Reading {
            metric: metric.clone(),
            ops,
            ratio,
            doubt: doubts
                .into_iter()
                .find_map(|(applies, doubt)| applies.then_some(doubt)),
            held: lasting.map(|lasting| lasting.ratio.estimate),
            sides,
        })
    }

    /// Counts the successful requests on which a reading rests, with the faults and without them.
    fn served(&self, ops: Ops) -> [u64; 2] {
        [[Part::Faulty, Part::Hold], [Part::Baseline, Part::Free]].map(|parts| {
            let samples = parts.into_iter().flat_map(|part| self.samples(part, ops));
            samples.map(|sample| sample.ok).sum()
        })
    }
}

/// Whether noise can explain the difference between the short windows and the hold.
fn fits(short: Ratio, lasting: Lasting) -> bool {
    let mut others = [lasting.ratio]
        .into_iter()
        .chain(lasting.briefly)
        .filter_map(|other| other.interval);
    others.all(|(low, high)| {
        (low / NEGLIGIBLE_FACTOR..=high * NEGLIGIBLE_FACTOR).contains(&short.estimate)
    })
}

/// Extends the interval of the short windows to the effect of the hold, and to all but a negligible part of the harm that
/// its noise could hide.
fn allowing_for(mut short: Ratio, lasting: Lasting, metric: &Metric) -> Ratio {
    let hidden = lasting
        .ratio
        .worse_end(metric)
        .map(|end| end / metric.harm(NEGLIGIBLE_FACTOR));
    // A hold may just have met none of the rare events that make up the tail, so it cannot excuse a bad p99.
    let held = lasting.ratio.estimate;
    short.include(if metric.is_tail() {
        held.max(short.estimate)
    } else {
        held
    });
    short.include(metric.worse(hidden.unwrap_or(held), short.estimate));
    short
}

impl Reading {
    pub(crate) fn find<'a>(
        readings: &'a [Reading],
        metric: &Metric,
        ops: Ops,
    ) -> Option<&'a Reading> {
        readings
            .iter()
            .find(|reading| (&reading.metric, reading.ops) == (metric, ops))
    }
}
