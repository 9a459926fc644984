//! The options of Copilot's random faults.

use depfast::Rng;
use depfast::sim::DiskFault;
use depfast_copilot::Durability;
use testkit::sim::{FaultOptions, Moments, RandomFaults};

use super::cluster::Setup;

/// The moments of the protocol at which faults are aimed.
pub(crate) const MOMENTS: &[Moments] = &[
    Moments {
        name: "faults in view changes",
        labels: &["own view promise", "majority for a view", "next attempt"],
    },
    Moments {
        name: "faults in flushes",
        labels: &["own vote", "own acceptance", "durable log"],
    },
    Moments {
        name: "faults between a decision and its message",
        labels: &["decision"],
    },
    Moments {
        name: "faults at the beginning of a view or a takeover",
        labels: &["own promise"],
    },
    Moments {
        name: "faults in recovery",
        labels: &["read log", "lesson", "majority of promises"],
    },
    Moments {
        name: "faults in snapshots",
        labels: &["snapshot", "write state", "new log"],
    },
];

/// Returns the fault options of a group. In-memory replicas are not restarted.
pub(crate) fn options(setup: &Setup, rng: &mut Rng) -> FaultOptions<Setup> {
    let restarts = setup.durability == Durability::Fsync;
    FaultOptions {
        failover: setup.timing.suspicion + setup.timing.heartbeat,
        restarts,
        usual_disk: DiskFault::None,
        disk_faults: if restarts {
            &[DiskFault::Error, DiskFault::FlushFails, DiskFault::Full]
        } else {
            &[]
        },
        moments: MOMENTS,
        own: if restarts && rng.chance(0.3) {
            vec![RandomFaults::make_mistake; 3]
        } else if restarts {
            vec![super::replacement::lose_disk]
        } else {
            Vec::new()
        },
    }
}
