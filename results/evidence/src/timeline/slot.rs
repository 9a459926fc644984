//! One second of a timeline.

use records::{AnswerTimes, ErrorKind, Interval, SparseLatency};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::metric::Metric;
use crate::rule::Rule;

/// A stretch of load, usually a second, for one kind of operation or for all together.
#[derive(Debug, Clone, PartialEq)]
pub struct TimeSlot {
    /// The phase that contains the slot.
    pub phase: Phase,
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the slot.
    pub length: Span,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that failed, or `None` if they are not reported.
    pub errors: Option<u64>,
    /// Operations of an open loop that were never sent, or `None` if they are not reported.
    pub dropped: Option<u64>,
    /// The median latency in milliseconds, or `None` if nothing succeeded or it is not reported.
    pub p50_ms: Option<f64>,
    /// The p99 latency in milliseconds, or `None` if nothing succeeded or it is not reported.
    pub p99_ms: Option<f64>,
    /// The mean latency in milliseconds, if a load program reported it.
    pub mean_ms: Option<f64>,
    /// Whether the slot belongs to an outage.
    pub is_down: bool,
    /// The rule by which the slot does not count for its phase, if there is one.
    pub left_out: Option<Rule>,
    /// The failed operations that the system did not merely shed or redirect.
    pub(crate) unserved: u64,
    /// The successes of other kinds of operation.
    pub(super) others: u64,
    /// When the successes came.
    pub(super) answered: Option<AnswerTimes>,
    pub(super) max_ms: Option<f64>,
    /// The shortest time from sending a request to its success, in milliseconds.
    pub(crate) fastest_ms: Option<f64>,
    pub(crate) p90_ms: Option<f64>,
    /// The number of operations that were due, if that is known.
    pub(super) due: Option<u64>,
    /// For how long all clients together waited for answers, if that is known.
    pub(super) waited_ms: Option<f64>,
    /// How many of the errors of one kind of operation were only waiting, and the longest of those waits in milliseconds.
    pub(super) unanswered: (u64, f64),
    /// The operations of one kind that were given up, after they had waited for an answer or a client.
    pub(super) given_up: u64,
    /// The successes of one kind of operation that were not overdue.
    pub(crate) on_time: u64,
    /// The sums of the latencies of the successes that came in time, and of the others.
    pub(super) on_time_ms: f64,
    pub(crate) overdue_ms: f64,
}

impl TimeSlot {
    /// Creates a slot from one kind of operation. Percentiles that come from a distribution are set later.
    pub fn of<L>(interval: &Interval<L>) -> TimeSlot {
        let errors = interval.errors.iter();
        let unserved =
            errors.filter(|(kind, _)| !matches!(kind, ErrorKind::Overload | ErrorKind::Redirect));
        TimeSlot {
            phase: interval.phase,
            start: interval.start,
            length: interval.length,
            ok: interval.ok,
            errors: interval.known_errors(),
            dropped: interval.known_dropped(),
            p50_ms: interval.figures.p50,
            p99_ms: interval.figures.p99,
            mean_ms: interval.figures.mean,
            is_down: false,
            left_out: None,
            unserved: unserved.map(|(_, count)| count).sum(),
            others: 0,
            answered: interval.answered.clone(),
            max_ms: interval.figures.max,
            fastest_ms: interval.fastest_ms,
            p90_ms: None,
            due: interval.demand.as_ref().map(|demand| demand.due),
            waited_ms: interval.demand.as_ref().map(|demand| demand.waited_ms),
            unanswered: (interval.demand.as_ref())
                .map_or((0, 0.0), |demand| (demand.unanswered, demand.unanswered_ms)),
            given_up: interval.errors.get(&ErrorKind::Timeout).unwrap_or(&0) + interval.dropped,
            on_time: interval.ok,
            on_time_ms: 0.0,
            overdue_ms: 0.0,
        }
    }

    /// Without a distribution, the typical latency stands for all.
    pub(super) fn count_on_time(&mut self, limit_ms: f64, latency: Option<&SparseLatency>) {
        let Some(latency) = latency.filter(|latency| latency.count() > 0) else {
            self.on_time *= u64::from(self.value(&Metric::P50) <= Some(limit_ms));
            return;
        };
        let overdue = latency.clone().split_off((1e3 * limit_ms) as u32);
        self.on_time = self.ok.saturating_sub(overdue.count());
        self.overdue_ms = overdue.total_ms();
        self.on_time_ms = latency.total_ms() - self.overdue_ms;
    }

    /// Adds another kind of operation.
    pub fn add<L>(&mut self, interval: &Interval<L>) {
        let total = |mean: Option<f64>, ok: u64| {
            if ok == 0 {
                Some(0.0)
            } else {
                Some(mean? * ok as f64)
            }
        };
        let total: Option<f64> = [
            total(self.mean_ms, self.ok),
            total(interval.figures.mean, interval.ok),
        ]
        .into_iter()
        .sum();
        self.ok += interval.ok;
        self.mean_ms = total
            .filter(|_| self.ok > 0)
            .map(|total| total / self.ok as f64);
        self.errors = [self.errors, interval.known_errors()].into_iter().sum();
        self.dropped = [self.dropped, interval.known_dropped()].into_iter().sum();
        self.fastest_ms = self
            .fastest_ms
            .into_iter()
            .chain(interval.fastest_ms)
            .reduce(f64::min);
        let other = TimeSlot::of(interval);
        self.due = [self.due, other.due].into_iter().sum();
        self.waited_ms = [self.waited_ms, other.waited_ms].into_iter().sum();
        // The percentiles of different kinds cannot be merged.
        (self.p50_ms, self.p99_ms) = (None, None);
    }

    /// Whether the slot counts for its phase. A disturbed one does, because only some ratios leave it out.
    pub fn is_counted(&self) -> bool {
        matches!(self.left_out, None | Some(Rule::QuietSeconds))
    }

    /// Successful operations per second.
    pub fn rps(&self) -> f64 {
        self.ok as f64 / self.length.as_secs_f64().max(1e-9)
    }

    /// The operations that failed or were never sent, as far as that is known.
    pub(crate) fn failed(&self) -> u64 {
        let [errors, dropped] = [self.errors, self.dropped].map(Option::unwrap_or_default);
        errors.saturating_add(dropped)
    }

    /// Returns what stands for a metric in a single slot. That is the median for the mean, and the p99 for any tail.
    pub(crate) fn value(&self, metric: &Metric) -> Option<f64> {
        match metric {
            Metric::Throughput => Some(self.rps()),
            Metric::P99Median | Metric::P99P95 | Metric::P99TimeWeighted => self.p99_ms,
            _ if metric.is_tail() => self.p99_ms,
            _ => self.p50_ms.or(self.mean_ms),
        }
    }

    /// Returns the end time.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }
}

/// Returns a metric of the median slot.
pub(crate) fn typical(slots: &[&TimeSlot], metric: &Metric) -> Option<f64> {
    let values = slots.iter().filter_map(|slot| slot.value(metric));
    Some(MedianRange::of(values)?.median)
}

pub(crate) fn served(slots: &[&TimeSlot]) -> f64 {
    slots.iter().map(|slot| slot.ok).sum::<u64>() as f64
}

pub(crate) fn seconds(slots: &[&TimeSlot]) -> f64 {
    slots.iter().map(|slot| slot.length.as_secs_f64()).sum()
}
