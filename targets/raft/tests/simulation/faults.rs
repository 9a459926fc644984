//! What goes wrong at random, besides the faults that every protocol gets.

use std::time::Duration;

use depfast::sim::{ClockSkew, DiskFault};
use depfast_raft::ReplicaId;
use kv::Replica;
use testkit::sim::{FaultOptions, Moments, OwnFault, RandomFaults};

use crate::cluster::{Cluster, ELECTION_TIMEOUT, Setup, change_members, is_member};

/// What faults are aimed at.
pub(crate) const MOMENTS: &[Moments] = &[
    Moments {
        name: "faults in elections",
        labels: &["pre-vote", "own vote", "leadership"],
    },
    Moments {
        name: "faults between an election and its first entry",
        labels: &["vote"],
    },
    Moments {
        name: "faults in replication",
        labels: &["replication", "committed entries", "log read"],
    },
    Moments {
        name: "faults in flushes",
        labels: &["log flush", "durable log"],
    },
    Moments {
        name: "faults between two segments",
        labels: &["seal segment", "name segment"],
    },
    Moments {
        name: "faults in recovery",
        labels: &["open log", "read log", "read snapshot"],
    },
    Moments {
        name: "faults in snapshots",
        labels: &["write snapshot", "switch snapshot", "snapshot chunk"],
    },
    Moments {
        name: "faults as a snapshot takes the place of the log",
        labels: &["log to compact"],
    },
    Moments {
        name: "faults in transfers and changes of members",
        labels: &["hand over: election", "learner"],
    },
];

/// The faults of a group. Disks that lie forget what they were told to flush, which no protocol survives.
pub(crate) fn options(setup: &Setup, disks_lie: bool) -> FaultOptions<Setup> {
    let mut own: Vec<OwnFault<Setup>> = vec![transfer, transfer];
    if setup.spares > 0 {
        // Many attempts are refused.
        own.extend([change as OwnFault<Setup>; 4]);
    }
    let (usual_disk, disk_faults): (_, &[_]) = match disks_lie {
        true => (DiskFault::IgnoresFlush, &[]),
        false => (
            DiskFault::None,
            &[
                DiskFault::Error,
                DiskFault::Full,
                DiskFault::FlushFails,
                DiskFault::Unreadable,
            ],
        ),
    };
    FaultOptions {
        failover: ELECTION_TIMEOUT * 3 / 2,
        restarts: true,
        usual_disk,
        disk_faults,
        moments: MOMENTS,
        own,
    }
}

/// Clocks are wrong all the time, but their rates differ by less than the tenth that a lease rests on.
pub(crate) fn skew_clocks(cluster: &Cluster) {
    let mut rng = cluster.sim.rng();
    for id in &cluster.ids {
        let ahead = rng.duration(&(Duration::ZERO..Duration::from_secs(10)));
        let rate = 0.955 + rng.below(0..90) as f64 / 1000.0;
        cluster.sim.set_clock(*id, ClockSkew { ahead, rate });
    }
}

fn transfer(faults: &RandomFaults<Setup>, to: ReplicaId) {
    let Some(leader) = faults.cluster.leader() else {
        return;
    };
    // Otherwise the leader chooses, so that the victim sees the change from outside.
    let to = Some(to).filter(|to| *to != leader && faults.cluster.sim.rng().chance(0.5));
    faults.count("transfers");
    let raft = faults.cluster.replica(leader);
    // It is the leader's own work, and must not end with the faults.
    faults.cluster.sim.env().spawn(async move {
        raft.transfer_leadership(to).await;
    });
}

/// Removes `id` from the group, or adds it, but never leaves fewer than three members.
fn change(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let cluster = faults.cluster.clone();
    let Some(leader) = cluster.leader() else {
        return;
    };
    let members = cluster.replica(leader).members().len();
    if members <= 3 && is_member(&cluster, leader, id) {
        return;
    }
    faults.count("changes of members tried");
    let counts = faults.counts();
    faults.env.spawn(async move {
        if change_members(cluster, leader, id).await {
            *counts.borrow_mut().entry("changes of members").or_default() += 1;
        }
    });
}
