//! Follows what the clients ask for, so that a time without successes can be told from one without requests.

use std::time::Duration;

use records::{Demand, Stretches};
use vocab::time::{Monotonic, TrialTime};

/// The requests of one kind. Its times count from the start of the load.
#[derive(Debug, Default)]
pub(super) struct DemandWatch {
    /// The share of the load's requests that have this kind.
    share: f64,
    drawn: u64,
    in_flight: u32,
    /// When `in_flight` last changed.
    changed: i64,
    waited_nanos: u64,
    last_ok: i64,
    /// The number of requests in flight that were sent after the last success. An older one may hang at a single member.
    unanswered: u32,
    /// Since when there have been such requests without a break.
    asking_since: i64,
    asked: Stretches,
}

/// Converts a moment to nanoseconds since the start of the load.
pub(super) fn since(start: Monotonic, moment: Monotonic) -> i64 {
    moment.nanos() as i64 - start.nanos() as i64
}

impl DemandWatch {
    pub(super) fn new(share: f64) -> DemandWatch {
        DemandWatch {
            share,
            ..DemandWatch::default()
        }
    }

    /// Notes that a request has left the queue of those that are due, to be sent or dropped.
    pub(super) fn drawn(&mut self) {
        self.drawn += 1;
    }

    pub(super) fn sent(&mut self, now: i64) {
        self.count_wait(now);
        if self.unanswered == 0 {
            self.asking_since = now;
        }
        self.in_flight += 1;
        self.unanswered += 1;
    }

    pub(super) fn succeeded(&mut self, now: i64) {
        self.count_wait(now);
        self.in_flight = self.in_flight.saturating_sub(1);
        let waited = Duration::from_nanos((now - self.asking_since).max(0) as u64);
        if self.unanswered > 0 && waited >= Stretches::MIN_GAP.duration() {
            self.note_asking(now);
        }
        (self.unanswered, self.last_ok) = (0, now);
    }

    /// Notes that a request has ended without a success that counts.
    pub(super) fn failed(&mut self, sent: i64, now: i64) {
        self.count_wait(now);
        self.in_flight = self.in_flight.saturating_sub(1);
        if sent >= self.last_ok && self.unanswered > 0 {
            self.unanswered -= 1;
            self.note_asking(now);
        }
    }

    /// Ends an interval, in which the queue of due requests has grown by `queued`. Those have no kind until they are drawn.
    pub(super) fn take(&mut self, end: i64, queued: f64) -> Demand {
        self.count_wait(end);
        if self.unanswered > 0 {
            self.note_asking(end);
        }
        Demand {
            due: (std::mem::take(&mut self.drawn) as f64 + self.share * queued).round() as u64,
            waited_ms: std::mem::take(&mut self.waited_nanos) as f64 / 1e6,
            asked: std::mem::take(&mut self.asked),
            ..Demand::default()
        }
    }

    fn count_wait(&mut self, now: i64) {
        self.waited_nanos += u64::from(self.in_flight) * (now - self.changed).max(0) as u64;
        self.changed = self.changed.max(now);
    }

    fn note_asking(&mut self, until: i64) {
        if self.asking_since <= until {
            let [start, end] = [self.asking_since, until].map(TrialTime::from_nanos);
            self.asked.add(start, end);
            self.asking_since = until;
        }
    }
}
