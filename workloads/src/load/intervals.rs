use std::rc::Rc;
use std::time::Duration;

use results::{ErrorKind, Interval, OpKind, Ops};
use vocab::ids::Phase;
use vocab::time::{Monotonic, TrialTime};
use vocab::units::Span;

use super::reporter::Reporter;
use super::requests::InFlight;
use crate::job::{LoadJob, PhaseSegment};
use crate::report::LoadReport;

/// The intervals of a load, one after the other for each kind of operation.
///
/// An operation counts in the interval in which it ended. A client that still waits when a phase ends would count in none
/// of its intervals, so the last one is reported only when the driver has said which clients [wait](WaitingClient).
#[derive(Debug)]
pub(super) struct Intervals {
    start: Monotonic,
    planned: std::vec::IntoIter<PlannedInterval>,
    /// The present one; `None` when the load is over.
    current: Option<PlannedInterval>,
    end: Monotonic,
    /// The counts of the present one, for each kind of operation.
    open: Vec<Interval>,
    unreported: Vec<EndedInterval>,
    /// What was sent before this and not answered by the end of its phase was counted there.
    counted_before: Monotonic,
    reporter: Rc<Reporter>,
}

/// An interval that is over and not reported yet.
#[derive(Debug)]
struct EndedInterval {
    interval: Interval,
    /// When its phase was half over, if it was the last of it.
    middle: Option<Monotonic>,
}

/// A client that waits for an answer or a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WaitingClient {
    /// What it asked, or would ask.
    pub(crate) op: OpKind,
    pub(crate) since: Monotonic,
    /// What it counts as when it has waited for too long.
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
        let mut planned = plan_intervals(&job.segments).into_iter();
        let current = planned.next();
        let kinds = job.workload.kinds().into_iter();
        Intervals {
            start,
            end: start + current.map(|one| one.end()).unwrap_or_default(),
            open: kinds.filter_map(|op| Some(current?.begin(op))).collect(),
            planned,
            current,
            unreported: Vec::new(),
            counted_before: start,
            reporter,
        }
    }

    /// When the present one ends.
    pub(super) fn interval_end(&self) -> Monotonic {
        self.end
    }

    /// Whether the load is over.
    pub(super) fn are_over(&self) -> bool {
        self.current.is_none()
    }

    /// Whether a phase has ended and is not [closed](Intervals::close).
    pub(super) fn phase_has_ended(&self) -> bool {
        !self.unreported.is_empty()
    }

    /// Ends those that were over before `now`.
    pub(super) fn advance(&mut self, now: Monotonic) {
        while now >= self.end
            && let Some(over) = self.current
        {
            self.current = self.planned.next();
            if let Some(next) = self.current {
                self.end = self.start + next.end();
            }
            let middle = over.middle_of_phase.map(|after| self.start + after);
            for interval in std::mem::take(&mut self.open) {
                self.open
                    .extend(self.current.map(|next| next.begin(interval.op)));
                // They are reported in their order.
                self.unreported.push(EndedInterval { interval, middle });
            }
            if self.unreported.iter().all(|one| one.middle.is_none()) {
                self.report();
            }
        }
    }

    /// The present interval of an operation; the last one when the load is over.
    pub(super) fn interval(&mut self, op: OpKind) -> Option<&mut Interval> {
        let ended = self.unreported.iter_mut().rev();
        let ended = ended.map(|one| &mut one.interval);
        let mut latest_first = self.open.iter_mut().chain(ended);
        latest_first.find(|interval| interval.op == Ops::Only(op))
    }

    /// Whether a request that was sent then and ends now was counted as one that waits.
    pub(super) fn was_counted_as_waiting(&self, sent: Monotonic) -> bool {
        sent < self.counted_before
    }

    /// Counts the clients that have waited since before the middle of a phase that is over, and reports its last interval.
    /// Gives the errors they were counted as.
    pub(super) fn close(&mut self, waiting: &[WaitingClient]) -> Vec<ErrorKind> {
        let mut counted = Vec::new();
        for EndedInterval { interval, middle } in &mut self.unreported {
            let Some(middle) = *middle else { continue };
            self.counted_before = middle;
            let too_long =
                |one: &&WaitingClient| interval.op == Ops::Only(one.op) && one.since < middle;
            for one in waiting.iter().filter(too_long) {
                *interval.errors.entry(one.kind).or_default() += 1;
                counted.push(one.kind);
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

/// When one interval of the load starts, and how long it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PlannedInterval {
    pub(crate) phase: Phase,
    start: TrialTime,
    length: Span,
    /// Of the last one of a phase: when the phase was half over, since the start of the load.
    middle_of_phase: Option<Duration>,
}

impl PlannedInterval {
    /// When it starts, since the start of the load.
    pub(crate) fn offset(&self) -> Duration {
        Duration::from_nanos(self.start.nanos() as u64)
    }

    /// When it ends, since the start of the load.
    pub(crate) fn end(&self) -> Duration {
        self.offset() + self.length.duration()
    }

    fn begin(&self, op: impl Into<Ops>) -> Interval {
        Interval::new(self.phase, self.start, self.length, op)
    }
}

/// Cuts the phases into intervals: at every whole second of a phase, and at its end.
pub(crate) fn plan_intervals(segments: &[PhaseSegment]) -> Vec<PlannedInterval> {
    const SECOND: Duration = Duration::from_secs(1);
    let mut at = Duration::ZERO;
    let mut intervals = Vec::new();
    for segment in segments {
        let mut rest = segment.length.duration();
        let middle = at + rest / 2;
        while !rest.is_zero() {
            let length = rest.min(SECOND);
            rest -= length;
            intervals.push(PlannedInterval {
                phase: segment.phase,
                start: TrialTime::from_nanos(at.as_nanos() as i64),
                length: length.into(),
                middle_of_phase: rest.is_zero().then_some(middle),
            });
            at += length;
        }
    }
    intervals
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
        let found: Vec<_> = plan_intervals(&segments)
            .iter()
            .map(|one| {
                let middle = one.middle_of_phase.map(|middle| middle.as_secs_f64());
                let length = one.length.as_secs_f64();
                (one.phase, one.start.seconds(), length, middle)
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
}
