//! One life of a group under faults, and its healing.

use std::cell::RefCell;
use std::rc::{Rc, Weak};
use std::time::Duration;

use depfast::Env;
use depfast::sim::Sim;
use depfast_raft::{Raft, Reads, ReplicaId};
use kv::ReplicaRole;
use testkit::sim::{Client, ClientOptions, Counts, History, Life, RandomFaults, pick};

use crate::cluster::{CLIENTS, Cluster, Setup, is_healed};
use crate::faults;
use crate::invariants::Invariants;
use crate::messages::check_messages;

const FAULTY: Duration = Duration::from_millis(2500);
const SLICE: Duration = Duration::from_millis(50);
const HEALING: Duration = Duration::from_secs(10);

pub(crate) fn live(seed: u64, setup: &Setup, disks_lie: bool) -> Result<Life, String> {
    let sim = Sim::new(seed);
    let cluster = Cluster::start(&sim, setup.clone());
    let started = cluster.started();
    let life = live_in(&sim, &cluster, disks_lie)?;
    drop((cluster, sim));
    match &outlived(&started.borrow())[..] {
        [] => Ok(life),
        alive => Err(format!("{alive:?} outlived the system")),
    }
}

/// The replicas that are still there after their system is gone. Long rows of lives need the memory of one.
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

fn live_in(sim: &Sim, cluster: &Cluster, disks_lie: bool) -> Result<Life, String> {
    let history = History::default();
    let mut invariants = Invariants::default();
    // Before anything runs, because a clock that jumps would break a lease.
    faults::skew_clocks(cluster);
    let messages = check_messages(cluster);
    sim.run_for(Duration::from_millis(500));

    // The node that these run on goes away when it is time to heal.
    let world = depfast::NodeId(1000);
    let rng = &mut sim.rng();
    // Some bugs show only in a quiet group, where a slow replica is not behind.
    let think = CLIENTS.think * pick(rng, &[1, 2, 8, 60, 150]);
    let usual = ClientOptions { think, ..CLIENTS };
    let clients = 1..=pick(rng, &[3, 6]);
    let clients = clients.map(|number| Client::new(cluster, number, usual.varied(rng), &history));
    let clients: Vec<_> = clients.collect();
    let options = faults::options(cluster, disks_lie);
    let happened = Rc::<RefCell<Counts>>::default();
    let (group, counts) = (cluster.clone(), Rc::clone(&happened));
    let recorded = History::clone(&history);
    sim.start(world, |env| async move {
        for client in clients {
            let (group, history, reader) = (group.clone(), History::clone(&recorded), env.clone());
            env.spawn(client.run(move |_| read_at_deposed_leaders(&group, &reader, &history)));
        }
        RandomFaults::run(group, env, options, counts).await;
    });
    let mut backlogged = 0;
    let end = sim.now() + FAULTY;
    while sim.now() < end {
        let mut seen = Ok(());
        sim.run_until(SLICE, || {
            if sim.steps().is_multiple_of(16) {
                messages.borrow().check_replicas(cluster);
            }
            if seen.is_ok() {
                seen = invariants.check_step(cluster);
            }
            seen.is_err()
        });
        seen?;
        invariants.check(cluster)?;
        for (_, replica) in cluster.running() {
            backlogged += u64::from(replica.backlog() > cluster.setup.disk_backlog);
        }
    }
    sim.crash(world);
    cluster.heal();
    // Those that run go on without the others for a while, and those whose disk has failed come to their end.
    sim.run_for(Duration::from_secs(1));
    invariants.check(cluster)?;
    cluster.start_missing();
    if !cluster.run_until(HEALING, is_healed) {
        return Err(format!(
            "the healed group does not agree: {:?}",
            cluster.statuses()
        ));
    }
    invariants.check(cluster)?;
    sim.env()
        .spawn(Client::new(cluster, 0, CLIENTS, &history).read_all());
    sim.run_for(Duration::from_secs(2));
    invariants.check_all(cluster)?;

    let mut life = Life::of(sim, &history, CLIENTS.keys)?;
    if cluster.setup.reads == Reads::Quorum {
        messages.borrow().check_reads(&life);
    }
    invariants.check_kept(&life.acknowledged().collect())?;
    life.counts.append(&mut happened.borrow_mut());
    life.count("committed entries", invariants.committed() as u64);
    let changes = invariants.leaders().saturating_sub(1);
    life.count("leader changes", changes as u64);
    life.count("backlogged disks", backlogged);
    life.count("installed snapshots", invariants.installed());
    Ok(life)
}
