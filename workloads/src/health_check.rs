//! A few impatient clients beside the load, which time an outage.
//!
//! The load's clients can all be waiting for a stopped member, and then find its successor only when they give up. That wait is
//! depbench's, and must not pass for the system's outage. The checks have the load's keys and operations, so that they fail where
//! it does.

use std::num::NonZeroU32;

use records::OpKind;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::report::HealthCheck;
use crate::{Arrivals, LoadJob, Mode, WorkerIndex, Workload};

/// This times an outage to a tenth of a second, and is small beside most loads.
const RATE: &str = "10/s";

/// An outage can seem longer by about this much. If the system takes longer to answer, only the load shows that it works.
const TIMEOUT: Span = Span::millis(400);

/// This many clients keep up the rate even if every request times out.
const CLIENTS: NonZeroU32 = NonZeroU32::new(5).expect("5 is not zero");

/// A success counts only as one of this many in a row. A system that serves only its cached keys stops every client of
/// the load, although some checks succeed.
const STREAK: usize = 11;

/// The checks insert the keys of this worker, which lie far beyond those of the load.
const WORKER: WorkerIndex = WorkerIndex {
    index: 4_000_000_000,
    count: 1,
};

/// Returns the job that checks the system beside this load.
pub fn job(load: &LoadJob) -> LoadJob {
    let clients = if load.driver.keeps_abandoned_requests() {
        NonZeroU32::MIN
    } else {
        CLIENTS
    };
    LoadJob {
        workload: Workload {
            clients,
            connections: clients,
            mode: Mode::Open {
                rate: RATE.parse().expect("it is a rate"),
                arrivals: Arrivals::Constant,
            },
            timeout: TIMEOUT,
            sample_keys: 0,
            preload: None,
            retries: None,
            sticky: false,
            think: None,
            reconnect_every: None,
            rate_changes: Vec::new(),
            ..load.workload.clone()
        },
        checks_beside: Some(load.workload.sample_keys),
        worker: WORKER,
        seed: !load.seed,
        hold: false,
        ..load.clone()
    }
}

/// Returns the successes in a row that one member kept up for one kind of operation, in the order of time. The last row may be short.
pub fn in_streaks(mut checks: Vec<HealthCheck>) -> Vec<(TrialTime, OpKind)> {
    checks.sort_by_key(|check| (check.kind, check.server, check.sent));
    let mut served = Vec::new();
    for own in checks.chunk_by(|a, b| (a.kind, a.server) == (b.kind, b.server)) {
        let rows = own.rsplit(|check| check.served.is_none()).enumerate();
        let streaks = rows.filter(|(place, row)| *place == 0 || row.len() >= STREAK);
        let checks = streaks.flat_map(|(_, row)| row);
        served.extend(checks.filter_map(|check| Some((check.served?, check.kind))));
    }
    served.sort_unstable();
    served
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the numbers of the checks that count. In `outcomes`, a letter is a success at that member, and a dot is a failure at
    /// the member `a`.
    fn counted(outcomes: &str) -> Vec<i64> {
        let checks = (0..).zip(outcomes.bytes()).map(|(number, outcome)| {
            let at = TrialTime::from_nanos(number);
            HealthCheck {
                kind: OpKind::Read,
                server: Some(([127, 0, 0, 1], outcome.max(b'a').into()).into()),
                sent: at,
                served: (outcome != b'.').then_some(at),
            }
        });
        Vec::from_iter(
            in_streaks(checks.collect())
                .iter()
                .map(|(at, _)| at.nanos()),
        )
    }

    #[test]
    fn only_successes_that_the_same_member_keeps_up_count() {
        assert_eq!(counted("..aa.aaa.aaaaaaaaaa."), [0; 0]);
        // A later outage does not reach back.
        assert_eq!(counted("..aaaaaaaaaaa."), Vec::from_iter(2..13));
        assert_eq!(counted("..a.aa"), [4, 5]);
        assert_eq!(counted("..b.b."), [2, 4]);
    }
}
