use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use records::{ErrorKind, Interval, OpKind, Ops};
use vocab::ids::Phase;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::Span;

use super::demand::{DemandWatch, since};
use super::overtime;
use super::reporter::Reporter;
use super::requests::InFlight;
use crate::job::{LoadJob, PhaseSegment, TICK, patience};
use crate::report::LoadReport;

/// Nobody learns how a request ends that outlasts the load. It counts as unserved if it has waited this long, and [`OVERTAKEN_FACTOR`]
/// times as long as any that succeeded in the last phase.
const MIN_FINAL_WAIT: Duration = Duration::from_secs(1);
const OVERTAKEN_FACTOR: f64 = 2.0;

/// The consecutive reporting intervals of a load, for each kind of operation.
///
/// An operation counts in the interval in which it ended. A client that still waits when a phase ends would count in none
/// of its intervals, so the last one is reported only when the driver has said which clients [wait](WaitingClient).
#[derive(Debug)]
pub(super) struct Intervals {
    start: Monotonic,
    planned: std::vec::IntoIter<PlannedInterval>,
    /// The current interval, or `None` when the load is over.
    current: Option<PlannedInterval>,
    end: Monotonic,
    /// The counts of the current interval, for each kind of operation.
    open: Vec<Interval>,
    unreported: Vec<EndedInterval>,
    /// A request that was sent before this time and is still unanswered has already been counted as unserved.
    counted_before: Monotonic,
    /// The highest latency of the current phase so far, in milliseconds.
    slowest_ms: Option<f64>,
    /// What is asked of each kind of operation, by its number. It is empty if another program sends the requests.
    demands: Vec<DemandWatch>,
    /// The number of requests that wait for a free client, when the current interval began and now.
    queued: [f64; 2],
    reporter: Rc<Reporter>,
}

/// An interval that is over and not reported yet.
#[derive(Debug)]
struct EndedInterval {
    interval: Interval,
    /// Clients that began to wait in this range and are still waiting count as unserved in this interval.
    overdue: Option<Range<Monotonic>>,
}

/// A client that waits for an answer or a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WaitingClient {
    /// The kind of request that the client sent, or would send.
    pub(crate) op: OpKind,
    pub(crate) since: Monotonic,
    /// The error to record if the client waits for too long.
    pub(crate) kind: ErrorKind,
}

impl WaitingClient {
    /// The client of `flight`, which waits for the answer.
    pub(crate) fn for_answer(flight: &InFlight) -> WaitingClient {
        WaitingClient {
            op: flight.request.kind,
            since: flight.sent,
            kind: ErrorKind::Timeout,
        }
    }
}

impl Intervals {
    pub(super) fn new(job: &LoadJob, start: Monotonic, reporter: Rc<Reporter>) -> Intervals {
        let mut planned = plan_intervals(&job.segments, job.windows);
        add_overtime(&mut planned, job.overtime.unwrap_or(Span::ZERO));
        let mut planned = planned.into_iter();
        let watch = |kind| {
            let own = job.workload.kind_shares().find(|(other, _)| *other == kind);
            DemandWatch::new(own.map_or(0.0, |(_, share)| share))
        };
        let is_paced = job.driver.capabilities().paces_requests;
        let current = planned.next();
        let kinds = job.workload.kinds().into_iter();
        Intervals {
            start,
            end: start + current.map(|interval| interval.end()).unwrap_or_default(),
            open: kinds.filter_map(|op| Some(current?.begin(op))).collect(),
            planned,
            current,
            unreported: Vec::new(),
            counted_before: start,
            slowest_ms: None,
            demands: Vec::from_iter(OpKind::ALL.into_iter().filter(|_| is_paced).map(watch)),
            queued: [0.0; 2],
            reporter,
        }
    }

    /// Converts a moment to the time since the load started.
    pub(super) fn trial_time(&self, now: Monotonic) -> TrialTime {
        TrialTime::from_nanos(since(self.start, now))
    }

    pub(super) fn demand(&mut self, kind: OpKind) -> Option<&mut DemandWatch> {
        self.demands.get_mut(kind as usize)
    }

    /// Notes how many requests are due and wait for a free client.
    pub(super) fn set_queued(&mut self, count: f64) {
        self.queued[1] = count;
    }

    /// Returns the end of the current interval.
    pub(super) fn interval_end(&self) -> Monotonic {
        self.end
    }

    /// Whether the current interval is after the warm-up.
    pub(super) fn is_measuring(&self) -> bool {
        self.current
            .is_some_and(|interval| interval.phase != Phase::Warmup)
    }

    /// Whether the load is over.
    pub(super) fn are_over(&self) -> bool {
        self.current.is_none()
    }

    /// Whether a phase has ended and is not [closed](Intervals::close).
    pub(super) fn phase_has_ended(&self) -> bool {
        !self.unreported.is_empty()
    }

    /// Ends the intervals that are over at `now`.
    pub(super) fn advance(&mut self, now: Monotonic) {
        if overtime::has_ended() {
            // The controller has all the intervals that it wants.
            (self.current, self.open) = (None, Vec::new());
        }
        while now >= self.end
            && let Some(over) = self.current
        {
            self.current = self.planned.next();
            if let Some(next) = self.current {
                self.end = self.start + next.end();
            }
            let served = self.open.iter().filter_map(|open| open.latency.max_ms());
            let slowest = served.chain(self.slowest_ms).reduce(f64::max);
            self.slowest_ms =
                slowest.filter(|_| self.current.is_some_and(|next| next.phase == over.phase));
            let overtaken = slowest.filter(|_| over.may_be_last).map(|ms| {
                let wait = Duration::from_secs_f64(OVERTAKEN_FACTOR * ms / 1e3);
                over.end().saturating_sub(wait.max(MIN_FINAL_WAIT))
            });
            let overdue = over.overdue.map(|(from, to)| {
                let to = to.max(overtaken.filter(|_| from.is_none()).unwrap_or_default());
                // A client may have waited for its connection since before the start.
                let from = from.map_or(Monotonic::from_nanos(0), |from| self.start + from);
                let from = if over.is_overtime {
                    self.counted_before
                } else {
                    from
                };
                from..self.start + to
            });
            let queued = self.queued[1] - self.queued[0];
            self.queued[0] = self.queued[1];
            for mut interval in std::mem::take(&mut self.open) {
                if let Ops::Only(kind) = interval.op {
                    let end = over.end().as_nanos() as i64;
                    interval.demand = self.demand(kind).map(|watch| watch.take(end, queued));
                }
                self.open
                    .extend(self.current.map(|next| next.begin(interval.op)));
                // Queue every interval, so that they are reported in order.
                self.unreported.push(EndedInterval {
                    interval,
                    overdue: overdue.clone(),
                });
            }
            if self.unreported.iter().all(|ended| ended.overdue.is_none()) {
                self.report();
            }
        }
    }

    /// Returns the current interval for `op`, or the last one if the load is over.
    pub(super) fn interval(&mut self, op: OpKind) -> Option<&mut Interval> {
        let ended = self.unreported.iter_mut().rev();
        let ended = ended.map(|ended| &mut ended.interval);
        let mut latest_first = self.open.iter_mut().chain(ended);
        latest_first.find(|interval| interval.op == Ops::Only(op))
    }

    /// Returns whether a request that was sent at `sent` has already been counted as unserved.
    pub(super) fn was_counted_as_waiting(&self, sent: Monotonic) -> bool {
        sent < self.counted_before
    }

    /// Counts the clients that have waited since before the middle of a phase that is over, and reports its last interval.
    /// Returns the errors that were recorded for them.
    pub(super) fn close(&mut self, waiting: &[WaitingClient]) -> Vec<ErrorKind> {
        let mut counted = Vec::new();
        for EndedInterval { interval, overdue } in &mut self.unreported {
            let Some(overdue) = overdue else { continue };
            self.counted_before = self.counted_before.max(overdue.end);
            let too_long = |client: &&WaitingClient| {
                interval.op == Ops::Only(client.op) && overdue.contains(&client.since)
            };
            for client in waiting.iter().filter(too_long) {
                *interval.errors.entry(client.kind).or_default() += 1;
                counted.push(client.kind);
                if let Some(demand) = &mut interval.demand {
                    let end = interval.start.plus(interval.length).nanos();
                    let waited = end - since(self.start, client.since).max(0);
                    demand.unanswered += 1;
                    demand.unanswered_ms = demand.unanswered_ms.max(waited as f64 / 1e6);
                }
            }
        }
        self.report();
        counted
    }

    fn report(&mut self) {
        for EndedInterval { interval, .. } in self.unreported.drain(..) {
            self.reporter.send(LoadReport::Interval(interval));
        }
    }
}

/// The start and the length of one interval of the load.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PlannedInterval {
    pub(crate) phase: Phase,
    start: TrialTime,
    length: Span,
    /// A client is unserved if it began to wait between these offsets from the start of the load, and is still waiting when the
    /// interval ends.
    overdue: Option<(Option<Duration>, Duration)>,
    /// Whether the results may end with this interval.
    may_be_last: bool,
    is_overtime: bool,
}

impl PlannedInterval {
    /// Returns the interval's start, relative to the start of the load.
    pub(crate) fn offset(&self) -> Duration {
        Duration::from_nanos(self.start.nanos() as u64)
    }

    /// Returns the interval's end, relative to the start of the load.
    pub(crate) fn end(&self) -> Duration {
        self.offset() + self.length.duration()
    }

    fn begin(&self, op: impl Into<Ops>) -> Interval {
        Interval::new(self.phase, self.start, self.length, op)
    }
}

/// Splits each phase into intervals at every whole second and at its end. A client that has been waiting for half of a phase when
/// it ends counts as unserved.
///
/// A fault phase with `windows` is cut at every [`TICK`], because only the controller knows where its windows end. In such a
/// phase, a client counts as unserved as soon as its [`patience`] has run out.
pub(crate) fn plan_intervals(
    segments: &[PhaseSegment],
    windows: Option<Span>,
) -> Vec<PlannedInterval> {
    const SECOND: Duration = Duration::from_secs(1);
    let mut at = Duration::ZERO;
    let mut intervals = Vec::new();
    for segment in segments {
        let mut rest = segment.length.duration();
        let middle = at + rest / 2;
        let windows = windows.filter(|_| segment.phase == Phase::Fault);
        let patience = windows.map(patience);
        while !rest.is_zero() {
            let length = rest.min(windows.map_or(SECOND, |_| TICK.duration()));
            rest -= length;
            let overdue = match patience {
                Some(patience) => (at + length)
                    .checked_sub(patience)
                    .map(|to| (to.checked_sub(length), to)),
                None => rest.is_zero().then_some((None, middle)),
            };
            intervals.push(PlannedInterval {
                phase: segment.phase,
                start: TrialTime::from_nanos(at.as_nanos() as i64),
                length: length.into(),
                overdue,
                may_be_last: false,
                is_overtime: false,
            });
            at += length;
        }
    }
    intervals
}

/// Appends the seconds for which the load may go on.
fn add_overtime(intervals: &mut Vec<PlannedInterval>, overtime: Span) {
    let Some(last) = intervals.last_mut() else {
        return;
    };
    last.may_be_last = true;
    let end = last.start.plus(last.length);
    intervals.extend(
        (0..overtime.duration().as_secs()).map(|second| PlannedInterval {
            phase: Phase::Recovery,
            start: end.plus(Span::seconds(second)),
            length: Span::seconds(1),
            overdue: Some((None, Duration::ZERO)),
            may_be_last: true,
            is_overtime: true,
        }),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phases_are_cut_at_whole_seconds_and_ends() {
        let segment = |phase, millis| PhaseSegment {
            phase,
            length: Span::millis(millis),
        };
        let segments = [
            segment(Phase::Warmup, 500),
            segment(Phase::Baseline, 2500),
            segment(Phase::Fault, 1000),
        ];
        let found: Vec<_> = plan_intervals(&segments, None)
            .iter()
            .map(|interval| {
                let middle = interval.overdue.map(|(_, middle)| middle.as_secs_f64());
                let length = interval.length.as_secs_f64();
                (interval.phase, interval.start.seconds(), length, middle)
            })
            .collect();
        assert_eq!(
            found,
            [
                (Phase::Warmup, 0.0, 0.5, Some(0.25)),
                (Phase::Baseline, 0.5, 1.0, None),
                (Phase::Baseline, 1.5, 1.0, None),
                (Phase::Baseline, 2.5, 0.5, Some(1.75)),
                (Phase::Fault, 3.0, 1.0, Some(3.5)),
            ]
        );
    }

    #[test]
    fn an_overdue_client_is_counted_once_in_windows() {
        let fault = PhaseSegment {
            phase: Phase::Fault,
            length: Span::seconds(8),
        };
        for (window, patience) in [(500, 5000), (4000, 2000)] {
            let ticks = plan_intervals(&[fault], Some(Span::millis(window)));
            assert_eq!(ticks.len(), 80);
            let mut counted_until = None;
            for (tick, (from, to)) in ticks.iter().filter_map(|tick| Some((tick, tick.overdue?))) {
                assert_eq!(
                    (from, to + Duration::from_millis(patience)),
                    (counted_until, tick.end())
                );
                counted_until = Some(to);
            }
            assert_eq!(counted_until, Some(Duration::from_millis(8000 - patience)));
        }
    }
}
