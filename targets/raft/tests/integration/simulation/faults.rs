//! The random faults that are specific to Raft.

use std::time::Duration;

use depfast::sim::{ClockSkew, DiskFault, DiskSpeed, Link};
use depfast_raft::ReplicaId;
use testkit::sim::{FaultOptions, Moments, OwnFault, RandomFaults, any_magnitude, pick};

use super::cluster::{Cluster, ELECTION_TIMEOUT, Setup, change_members};

/// The moments of the protocol at which faults are aimed.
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
        labels: &["hand over: election", "learner", "new majority"],
    },
];

/// Returns the fault options of a group. With `disks_lie`, disks ignore flushes, which no protocol survives.
pub(crate) fn options(cluster: &Cluster, disks_lie: bool) -> FaultOptions<Setup> {
    let setup = &cluster.setup;
    let mut own: Vec<OwnFault<Setup>> = vec![
        transfer,
        transfer,
        transfer_to_paused,
        transfer_past_slow_log,
        overlap_snapshots,
        transfer_and_back,
        interrupt_install,
    ];
    if setup.spares > 0 {
        // Many attempts are refused.
        own.extend([change as OwnFault<Setup>; 4]);
        own.extend([change_repeatedly as OwnFault<Setup>; 2]);
    } else if cluster.sim.rng().chance(0.5) {
        own.push(start_on_empty_disk);
    } else {
        own.extend([RandomFaults::make_mistake as OwnFault<Setup>; 2]);
    }
    let (usual_disk, disk_faults): (_, &[_]) = if disks_lie {
        (DiskFault::IgnoresFlush, &[])
    } else {
        (
            DiskFault::None,
            &[
                DiskFault::Error,
                DiskFault::Full,
                DiskFault::FlushFails,
                DiskFault::Unreadable,
            ],
        )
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
    start_transfer(&faults.cluster, to);
}

/// The successor is paused, so it may find the request to take over among the messages of a later leader.
fn transfer_to_paused(faults: &RandomFaults<Setup>, to: ReplicaId) {
    let (cluster, sim) = (&faults.cluster, &faults.cluster.sim);
    let Some(leader) = cluster.leader().filter(|leader| *leader != to) else {
        return;
    };
    sim.set_bursts(to, Some(Duration::ZERO));
    sim.pause(
        to,
        sim.rng().duration(&(Duration::ZERO..ELECTION_TIMEOUT * 4)),
    );
    let raft = cluster.replica(leader);
    sim.env().spawn(async move {
        if !raft.transfer_leadership(Some(to)).await {
            raft.transfer_leadership(None).await;
        }
    });
}

/// The leader changes while the victim's log lags behind its snapshots, and the victim then restarts.
fn transfer_past_slow_log(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let (cluster, env) = (faults.cluster.clone(), faults.env.clone());
    let rng = &mut cluster.sim.rng();
    let slow = any_magnitude(rng, ELECTION_TIMEOUT / 4..ELECTION_TIMEOUT);
    let speed = DiskSpeed {
        access: slow..slow,
        ..DiskSpeed::default()
    };
    cluster.sim.set_file_speed(id, ".log", Some(speed));
    let [before, after] =
        [slow..slow * 2, slow / 2..slow * 3 / 2].map(|range| rng.duration(&range));
    faults.env.spawn(async move {
        env.timeout("transfer", before).await;
        start_transfer(&cluster, None);
        env.timeout("restart", after).await;
        cluster.sim.set_file_speed(id, ".log", None);
        cluster.start_replica(id);
    });
}

/// The victim falls behind while its own snapshot is held up, and is then slow to read the one that it receives.
fn overlap_snapshots(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let (sim, env) = (faults.cluster.sim.clone(), faults.env.clone());
    let slow = |most: Duration| {
        Some(DiskSpeed {
            access: most / 2..most,
            ..DiskSpeed::default()
        })
    };
    faults.env.spawn(async move {
        sim.set_file_speed(id, ".unfinished", slow(ELECTION_TIMEOUT * 4));
        env.timeout("own snapshot", ELECTION_TIMEOUT / 2).await;
        sim.set_file_speed(id, "snapshot", slow(ELECTION_TIMEOUT));
        sim.partition(&[id]);
        env.timeout("absence", ELECTION_TIMEOUT).await;
        sim.partition(&[]);
        env.timeout("install", ELECTION_TIMEOUT * 3).await;
        sim.set_file_speed(id, "snapshot", None);
    });
}

/// The leader hands over and soon leads again, while the victim's answers from its earlier term are on their way.
fn transfer_and_back(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let (cluster, env) = (faults.cluster.clone(), faults.env.clone());
    let Some(first) = cluster.leader() else {
        return;
    };
    faults.env.spawn(async move {
        cluster
            .sim
            .set_link(id, first, late_link(ELECTION_TIMEOUT * 2));
        for to in [None, Some(first)] {
            env.timeout("transfer", ELECTION_TIMEOUT / 3).await;
            start_transfer(&cluster, to);
        }
        env.timeout("late answers", ELECTION_TIMEOUT).await;
        cluster.sim.set_link(id, first, Link::default());
    });
}

/// The victim falls behind, and catches up over links that reorder and repeat messages, while the leader changes.
fn interrupt_install(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let (cluster, env) = (faults.cluster.clone(), faults.env.clone());
    faults.env.spawn(async move {
        let set_links = |link: Link| {
            for peer in &cluster.ids {
                cluster.sim.set_link(*peer, id, link.clone());
            }
        };
        cluster.sim.partition(&[id]);
        env.timeout("absence", ELECTION_TIMEOUT * 2).await;
        cluster.sim.partition(&[]);
        set_links(late_link(ELECTION_TIMEOUT / 3));
        env.timeout(
            "transfer",
            env.random_duration(&(Duration::ZERO..ELECTION_TIMEOUT)),
        )
        .await;
        start_transfer(&cluster, None);
        env.timeout("install", ELECTION_TIMEOUT).await;
        set_links(Link::default());
    });
}

const fn late_link(longest: Duration) -> Link {
    Link {
        delay: Duration::ZERO..longest,
        loss: 0.0,
        duplication: 0.3,
    }
}

/// A transfer is the leader's own work, and must not end with the faults.
fn start_transfer(cluster: &Cluster, to: Option<ReplicaId>) {
    if let Some(raft) = cluster.leader().map(|leader| cluster.replica(leader)) {
        cluster.sim.env().spawn(async move {
            raft.transfer_leadership(to).await;
        });
    }
}

/// The victim restarts as if its volume were not mounted, and gets it back later. It must take part in nothing meanwhile.
fn start_on_empty_disk(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let (cluster, env) = (faults.cluster.clone(), faults.cluster.sim.env());
    // Two empty replicas could found a new group, so this happens once in a run.
    if faults.counts().borrow().contains_key("empty disks") {
        return;
    }
    faults.count("empty disks");
    cluster.sim.swap_files(id, shelf(id));
    cluster.start_replica(id);
    env.clone().spawn(async move {
        for _ in 0..cluster.sim.rng().below(1..20) {
            env.timeout("empty disk", ELECTION_TIMEOUT / 5).await;
            let takes_part = cluster
                .statuses()
                .iter()
                .any(|status| status.id == id && status.term > 0);
            assert!(!takes_part, "durability: {id} takes part without its log");
        }
        cluster.sim.swap_files(id, shelf(id));
        cluster.start_replica(id);
    });
}

/// The node that keeps a replica's files while it runs without them.
pub(crate) const fn shelf(id: ReplicaId) -> ReplicaId {
    ReplicaId(2000 + id.0)
}

/// Removes `id` from the group, or adds it. Half of the time, a restart or the isolation of the leader interrupts that.
fn change(faults: &RandomFaults<Setup>, id: ReplicaId) {
    let cluster = faults.cluster.clone();
    let Some(leader) = cluster.leader() else {
        return;
    };
    let (group, rng) = (cluster.clone(), &mut cluster.sim.rng());
    if rng.chance(0.25) {
        group.sim.partition(&[leader]);
        let env = faults.env.clone();
        faults.env.spawn(async move {
            env.timeout("isolation", ELECTION_TIMEOUT * 3).await;
            group.sim.partition(&[]);
        });
    } else if rng.chance(0.25) {
        // The leader still gets the answers that allow the change, but the change itself reaches nobody.
        let (env, delay) = (
            faults.env.clone(),
            rng.duration(&(Duration::from_micros(50)..Duration::from_micros(300))),
        );
        faults.env.spawn(async move {
            env.timeout("question", delay).await;
            group
                .ids
                .iter()
                .for_each(|peer| group.sim.cut(leader, *peer));
            env.timeout("isolation", ELECTION_TIMEOUT * 3).await;
            group.sim.restore();
        });
    } else if rng.chance(0.33) {
        let victim = pick(rng, &cluster.ids);
        let delay = any_magnitude(rng, Duration::from_micros(50)..Duration::from_millis(20));
        let (env, downtime) = (
            faults.env.clone(),
            rng.duration(&(delay..ELECTION_TIMEOUT * 4)),
        );
        faults.env.spawn(async move {
            env.timeout("interruption", delay).await;
            group.crash(victim);
            env.timeout("downtime", downtime).await;
            group.start_replica(victim);
        });
    }
    faults.count("changes of members tried");
    let counts = faults.counts();
    faults.env.spawn(async move {
        if change_members(cluster, leader, id).await {
            *counts.borrow_mut().entry("changes of members").or_default() += 1;
        }
    });
}

/// Asks for changes in quick succession during a transfer, so that they meet each other and a leader that is new.
fn change_repeatedly(faults: &RandomFaults<Setup>, _: ReplicaId) {
    let (cluster, env) = (faults.cluster.clone(), faults.env.clone());
    start_transfer(&cluster, None);
    faults.env.spawn(async move {
        let rng = &mut cluster.sim.rng();
        for _ in 0..6 {
            env.timeout(
                "next change",
                any_magnitude(rng, Duration::from_micros(500)..ELECTION_TIMEOUT / 4),
            )
            .await;
            if let Some(leader) = cluster.leader() {
                let change = change_members(cluster.clone(), leader, pick(rng, &cluster.ids));
                env.spawn(async move {
                    change.await;
                });
            }
        }
    });
}
