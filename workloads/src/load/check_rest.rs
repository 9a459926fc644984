//! Slows health checks down while a server lets them time out.
//!
//! Ten abandoned requests a second would soon use up the memory or the connections of a database that is merely stuck.

use std::time::Duration;

use vocab::time::Monotonic;

use crate::DriverKind;
use crate::job::LoadJob;

/// The rest after the second timeout, which doubles with each further one. The first is free, because a member that stops takes a
/// request with it, and its successor must be found at once.
const FIRST_REST: Duration = Duration::from_secs(1);

const LONGEST_REST: Duration = Duration::from_secs(8);

/// When the health checks of a job may go on.
#[derive(Debug)]
pub(super) struct CheckRest {
    next: Duration,
    until: Monotonic,
}

impl CheckRest {
    /// Returns `None` for a job that never rests.
    pub(super) fn of(job: &LoadJob) -> Option<CheckRest> {
        job.checks_beside?;
        job.driver.keeps_abandoned_requests().then_some(CheckRest {
            next: Duration::ZERO,
            until: Monotonic::from_nanos(0),
        })
    }

    pub(super) fn timed_out(&mut self, now: Monotonic) {
        self.until = now + self.next;
        self.next = (2 * self.next).clamp(FIRST_REST, LONGEST_REST);
    }

    pub(super) fn lasts(&self, now: Monotonic) -> bool {
        now < self.until
    }
}

impl DriverKind {
    /// Whether the servers keep working on a request whose client has left, in a process or a thread of its own.
    pub fn keeps_abandoned_requests(self) -> bool {
        matches!(self, DriverKind::Postgres | DriverKind::Mysql)
    }
}
