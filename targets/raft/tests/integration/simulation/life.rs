//! One simulated run of a group: random faults, followed by recovery.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use std::time::Duration;

use depfast::Env;
use depfast::sim::Sim;
use depfast_raft::rebuild::OldLogs;
use depfast_raft::{Raft, Reads, ReplicaId};
use kv::ReplicaRole;
use kv::store::MAX_SESSIONS;
use testkit::sim::pipelines::pipeline_forever;
use testkit::sim::sessions;
use testkit::sim::{
    Client, ClientOptions, Counts, History, Life, RandomFaults, Rebuilds, Traffic, pick,
};

use super::cluster::{CLIENTS, Cluster, Setup, is_healed};
use super::faults;
use super::observer::Observer;

const FAULT_DURATION: Duration = Duration::from_millis(2500);
/// The share of the slices after which a rebuild is tried.
const REBUILDS: f64 = 0.02;
const SLICE: Duration = Duration::from_millis(50);
const HEALING_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn live(seed: u64, setup: &Setup, disks_lie: bool) -> Result<Life, String> {
    let sim = Sim::new(seed);
    sim.skip_check(setup.skipped_check);
    let cluster = Cluster::start(&sim, setup.clone());
    let started = cluster.started();
    let life = live_in(&sim, &cluster, Traffic::draw(seed), disks_lie)?;
    drop((cluster, sim));
    match &outlived(&started.borrow())[..] {
        [] => Ok(life),
        alive => Err(format!("{alive:?} outlived the system")),
    }
}

/// Returns the replicas that are still allocated after their simulation was dropped. Such leaks would add up over many
/// runs.
pub(crate) fn outlived(started: &[(ReplicaId, Weak<Raft>)]) -> Vec<ReplicaId> {
    let alive = started.iter().filter(|(_, raft)| raft.strong_count() > 0);
    alive.map(|(id, _)| *id).collect()
}

/// Reads every key at each replica that still believes that it leads. Right after a write, a stale answer shows.
fn read_at_deposed_leaders(cluster: &Cluster, env: &Env, history: &History) {
    let mut leaders = cluster.statuses();
    leaders.retain(|status| status.role == ReplicaRole::Leader);
    leaders.sort_by_key(|status| status.term);
    for deposed in leaders.iter().rev().skip(1) {
        env.mark("reads at a deposed leader");
        for key in 0..CLIENTS.keys {
            let client = Client::new(cluster, u32::MAX, CLIENTS, history);
            if let Ok(stream) = cluster.connect(deposed.id) {
                env.spawn(async move {
                    client.ask(&stream, key, None).await;
                });
            }
        }
    }
}

fn live_in(
    sim: &Sim,
    cluster: &Cluster,
    traffic: Traffic,
    disks_lie: bool,
) -> Result<Life, String> {
    let history = History::default();
    // The clocks are set before anything runs, because a clock that jumps would break a lease.
    faults::skew_clocks(cluster);
    let mut observer = Observer::new(cluster);
    observer.run_for(Duration::from_millis(500))?;

    traffic.limit_links(cluster);
    // The clients and the faults run on this node, which is crashed when it is time to heal.
    let world = depfast::NodeId(1000);
    let rng = &mut sim.rng();
    // Some bugs show only in a quiet group, where a slow replica is not behind.
    let think = CLIENTS.think * pick(rng, &[1, 2, 8, 60, 150]);
    let keeps_sessions = cluster.setup.max_sessions == MAX_SESSIONS;
    let usual = ClientOptions {
        think,
        sessions: keeps_sessions,
        value_bytes: traffic.value_bytes,
        ..CLIENTS
    };
    let sessions = sessions::sessions(pick(rng, &[0, 0, 0, 1, 2]));
    let connections = sessions::connections(&sessions, cluster, think * 2);
    let pipelined = Rc::<Cell<u64>>::default();
    let pipeline = rng.chance(0.2).then(|| Rc::clone(&pipelined));
    let clients = 1..=pick(rng, &[3, 6]);
    let clients = clients.map(|number| Client::new(cluster, number, usual.varied(rng), &history));
    let clients: Vec<_> = clients.collect();
    let options = faults::options(cluster, disks_lie);
    let happened = Rc::<RefCell<Counts>>::default();
    let (group, counts) = (cluster.clone(), Rc::clone(&happened));
    let recorded = History::clone(&history);
    sim.start(world, |env| async move {
        if let Some(checked) = pipeline {
            env.spawn(pipeline_forever(group.clone(), env.clone(), think, checked));
        }
        if !connections.is_empty() && !keeps_sessions {
            env.spawn(sessions::open_sessions_forever(group.clone(), env.clone()));
        }
        for connection in connections {
            env.spawn(connection.run());
        }
        for client in clients {
            let (group, history, reader) = (group.clone(), History::clone(&recorded), env.clone());
            env.spawn(client.run(move |_, _| read_at_deposed_leaders(&group, &reader, &history)));
        }
        RandomFaults::run(group, env, options, counts).await;
    });
    let (mut backlogged, mut rebuilds) = (0, Rebuilds::default());
    let end = sim.now() + FAULT_DURATION;
    while sim.now() < end {
        observer.run_for(SLICE)?;
        if !disks_lie && rng.chance(REBUILDS) {
            // With a spare, the members change.
            let is_fixed = cluster.setup.spares == 0;
            let dispensable = if is_fixed {
                (cluster.ids.len() - 1) / 2
            } else {
                0
            };
            let nodes = (&cluster.ids[..], dispensable);
            rebuilds.check::<OldLogs>(sim, nodes, &history, CLIENTS.keys, rng)?;
        }
        for (_, replica) in cluster.running() {
            backlogged += u64::from(replica.backlog() > cluster.setup.disk_backlog);
        }
    }
    sim.crash(world);
    heal(cluster, &mut observer)?;
    let counter = read_everything(cluster, &mut observer, &history)?;

    let mut life = Life::of(sim, &history, CLIENTS.keys)?;
    traffic.count(&mut life);
    if cluster.setup.reads == Reads::Quorum {
        observer.check_reads(&life);
    }
    let counted = sessions::check(&sessions, counter)?;
    life.count("closed sessions", counted.closures);
    life.count("increments", counted.increments);
    life.count("copies of answers", counted.copies);
    life.count("pipelined replies", pipelined.get());
    let invariants = &mut observer.invariants;
    invariants.check_all(cluster)?;
    invariants.check_refusals(&life.written().collect())?;
    invariants.check_kept(&life.acknowledged().collect())?;
    life.counts.append(&mut happened.borrow_mut());
    life.count("committed entries", invariants.committed() as u64);
    let changes = invariants.leaders().saturating_sub(1);
    life.count("leader changes", changes as u64);
    life.count("rebuilds from a majority", rebuilds.count);
    life.count("backlogged disks", backlogged);
    life.count("installed snapshots", invariants.installed());
    Ok(life)
}

fn heal(cluster: &Cluster, observer: &mut Observer<'_>) -> Result<(), String> {
    cluster.heal();
    // The running replicas continue without the others for a while, and those whose disks have failed exit.
    observer.run_for(Duration::from_secs(1))?;
    cluster.start_missing();
    let end = cluster.sim.now() + HEALING_TIMEOUT;
    while !is_healed(cluster) {
        if cluster.sim.now() >= end {
            return Err(format!(
                "the healed group does not agree: {:?}; ended: {:?}",
                cluster.statuses(),
                cluster.errors()
            ));
        }
        observer.run_for(SLICE)?;
    }
    Ok(())
}

/// Reads all keys into the history, and returns the counter of the sessions.
fn read_everything(
    cluster: &Cluster,
    observer: &mut Observer<'_>,
    history: &History,
) -> Result<i64, String> {
    let (env, counter) = (cluster.sim.env(), Rc::<Cell<Option<i64>>>::default());
    let keys = Client::new(cluster, 0, CLIENTS, history).read_all();
    let (count, read) = (
        sessions::read_counter(cluster.clone(), env.clone()),
        Rc::clone(&counter),
    );
    env.spawn(async move {
        keys.await;
        read.set(Some(count.await));
    });
    let end = cluster.sim.now() + HEALING_TIMEOUT;
    while counter.get().is_none() && cluster.sim.now() < end {
        observer.run_for(SLICE)?;
    }
    counter
        .get()
        .ok_or_else(|| "the healed group serves no reads".to_owned())
}
