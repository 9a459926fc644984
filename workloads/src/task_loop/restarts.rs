//! Finds the times in which the load lacked clients because depbench was restarting them.

use std::time::Duration;

use vocab::time::Monotonic;

use crate::spec::{Mode, Workload};

/// A closed loop may lack one client in this many. Each missing client lowers the load, but a stricter limit would discard more
/// time.
const CLOSED_LOOP_MISSING_ONE_IN: u32 = 10;

/// An open loop can lack more of its clients, because the others take over their requests.
const OPEN_LOOP_MISSING_ONE_IN: u32 = 2;

/// A shorter gap is like the pause that any client makes after a failure.
const MIN_GAP: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Restarts {
    missing: u32,
    max_missing: u32,
    gap_start: Option<Monotonic>,
}

impl Restarts {
    pub(super) fn new(workload: &Workload) -> Restarts {
        let clients = workload.clients.get();
        Restarts {
            missing: 0,
            max_missing: match workload.mode {
                Mode::Closed {} => clients / CLOSED_LOOP_MISSING_ONE_IN,
                Mode::Open { .. } => clients / OPEN_LOOP_MISSING_ONE_IN,
            },
            gap_start: None,
        }
    }

    pub(super) fn begin(&mut self, now: Monotonic) {
        self.missing += 1;
        if self.missing > self.max_missing {
            self.gap_start.get_or_insert(now);
        }
    }

    /// Notes that a client is back. If that ends a gap, returns its start.
    pub(super) fn end(&mut self, now: Monotonic) -> Option<Monotonic> {
        self.missing -= 1;
        let start = self.gap_start.take_if(|_| self.missing <= self.max_missing);
        start.filter(|start| now.since(*start) >= MIN_GAP)
    }

    /// Marks all clients as back at the end of a load. If that ends a gap, returns its start.
    pub(super) fn end_all(&mut self, now: Monotonic) -> Option<Monotonic> {
        (0..self.missing).filter_map(|_| self.end(now)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_needs_enough_clients_and_time() {
        let at = |millis: u64| Monotonic::from_nanos(millis * 1_000_000);
        let mut restarts = Restarts::new(&serde_json::from_str(r#"{"clients": 10}"#).unwrap());
        restarts.begin(at(0));
        restarts.begin(at(1000));
        assert_eq!(restarts.end(at(1100)), None);
        restarts.begin(at(2000));
        restarts.begin(at(2100));
        assert_eq!(restarts.end(at(3000)), None);
        assert_eq!(restarts.end_all(at(4000)), Some(at(2000)));
        restarts.begin(at(5000));
        assert_eq!(restarts.end(at(9000)), None);
    }
}
