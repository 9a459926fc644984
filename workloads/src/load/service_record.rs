use std::fmt::Display;
use std::net::SocketAddr;

use vocab::time::Monotonic;

/// Tracks whether the clients of a connection were ever served, and their first error.
#[derive(Debug, Default)]
pub(crate) struct ServiceRecord {
    last_success: Option<Monotonic>,
    first_problem: Option<String>,
}

impl ServiceRecord {
    /// Notes that a request succeeded.
    pub(crate) fn succeeded(&mut self, now: Monotonic) {
        self.last_success = Some(now);
    }

    /// Records an error and its server, unless an earlier error is recorded.
    pub(crate) fn failed(&mut self, server: SocketAddr, problem: &impl Display) {
        self.first_problem
            .get_or_insert_with(|| format!("{server}: {problem}"));
    }

    /// When a request last succeeded.
    pub(crate) fn last_success(&self) -> Option<Monotonic> {
        self.last_success
    }

    /// Returns the first error if no request ever succeeded.
    pub(crate) fn unserved_reason(&self) -> Option<&str> {
        self.first_problem
            .as_deref()
            .filter(|_| self.last_success.is_none())
    }
}
