//! Each protocol violation is caught by the checks, in a situation where it matters.

use std::time::Duration;

use depfast::sim::{DiskSpeed, Link, Sim};
use depfast_raft::{Mutation, Reads};
use kv::Replica;
use testkit::sim::{Client, History, outcome};

use super::cluster::{CLIENTS, Cluster, Setup, is_healed};
use super::life::{live, outlived};
use super::scene::{MOMENT, Scene};

/// A leader is cut off from its peers but not from clients, which write to its successor and then read from the old
/// leader.
fn a_deposed_leader_is_asked(seed: u64, setup: &Setup) -> Result<(), String> {
    let mut scene = Scene::new(seed, setup);
    let old = scene.wait_for_leader()?;
    let first = scene.ask(old, Some(1));
    scene.until("the first write", |_| first.get() == Some(true))?;
    scene.cluster.sim.partition(&[old]);
    scene.until("a successor", |cluster| {
        cluster.leader().is_some_and(|leader| leader != old)
    })?;
    let new = scene.cluster.leader().unwrap();
    let second = scene.ask(new, Some(2));
    scene.until("the second write", |_| second.get().is_some())?;
    let question = scene.ask(old, None);
    scene.until("an answer", |_| question.get().is_some())?;
    scene.check_history()
}

/// Leaders crash right after they were written to, on slow links (figure 8 of the Raft paper, at random).
fn leaders_come_and_go(seed: u64, setup: &Setup) -> Result<(), String> {
    let mut scene = Scene::new(seed, setup);
    let mut rng = scene.sim.rng();
    scene.sim.set_default_link(Link {
        delay: MOMENT..Duration::from_millis(25),
        ..Link::default()
    });
    let majority = scene.cluster.ids.len() / 2 + 1;
    for value in 1..40 {
        if let Some(leader) = scene.cluster.leader() {
            scene.ask(leader, Some(value));
            scene.run(rng.duration(&(MOMENT..Duration::from_millis(40))))?;
            if rng.chance(0.6) {
                scene.cluster.crash(leader);
            }
        }
        let mut down = scene.cluster.ids.clone();
        down.retain(|id| !scene.sim.is_up(*id));
        if scene.cluster.ids.len() - down.len() < majority || rng.chance(0.2) {
            for id in down.into_iter().filter(|_| rng.chance(0.6)) {
                scene.cluster.start_replica(id);
            }
        }
        scene.run(rng.duration(&(MOMENT..Duration::from_millis(300))))?;
    }
    Ok(())
}

/// Figure 8 of the Raft paper: an entry of an old term reaches a majority under a later leader, which then crashes, while a
/// replica that was elected in between holds something else in its place.
fn an_old_entry_reaches_a_majority(seed: u64, setup: &Setup) -> Result<(), String> {
    let mut scene = Scene::new(seed, setup);
    let first = scene.wait_for_leader()?;
    let few = [first, scene.follower()];
    scene.run(Duration::from_millis(100))?;
    let mut many = scene.cluster.ids.clone();
    many.retain(|id| !few.contains(id));

    // The old entry reaches two replicas.
    scene.cluster.sim.partition(&few);
    scene.ask(first, Some(1));
    scene.run(Duration::from_millis(20))?;
    let old = scene.cluster.replica(first).status().last;

    // The intermediate leader is elected, but its entries reach no other replica.
    let elected = || scene.cluster.leader().filter(|id| many.contains(id));
    scene
        .sim
        .run_until(Duration::from_secs(20), || elected().is_some());
    let between = elected().ok_or("nobody was elected")?;
    let mut rest = many.clone();
    rest.retain(|id| *id != between);
    for id in &rest {
        scene.cluster.crash(*id);
    }
    scene.run(Duration::from_millis(20))?;
    scene.cluster.crash(between);

    // The later leader replicates the old entry; it crashes as soon as it considers that entry committed.
    scene.sim.partition(&[]);
    for id in &rest {
        scene.cluster.start_replica(*id);
    }
    let committed = scene.sim.run_until(Duration::from_secs(20), || {
        let statuses = scene.cluster.statuses();
        statuses.iter().any(|status| status.commit >= old)
    });
    if !committed {
        return Err("the old entry is never committed".into());
    }
    scene.invariants.check(&scene.cluster)?;
    for (id, _) in scene.cluster.running() {
        scene.cluster.crash(id);
    }
    for id in &many {
        scene.cluster.start_replica(*id);
    }
    scene.wait_for_leader()?;
    scene.run(Duration::from_millis(200))?;
    for id in few {
        scene.cluster.start_replica(id);
    }
    scene.until("agreement", is_healed)
}

/// All replicas, with slow disks, crash as soon as a write is answered.
fn all_crash_after_an_answer(seed: u64, setup: &Setup) -> Result<(), String> {
    let mut scene = Scene::new(seed, setup);
    let leader = scene.wait_for_leader()?;
    scene.run(Duration::from_millis(50))?;
    for id in scene.cluster.ids.clone() {
        let flush = Duration::from_millis(20)..Duration::from_millis(60);
        let speed = DiskSpeed {
            flush,
            ..DiskSpeed::default()
        };
        scene.sim.set_disk_speed(id, speed);
    }
    let written = scene.ask(leader, Some(1));
    scene.until("the answer", |_| written.get().is_some())?;
    for id in scene.cluster.ids.clone() {
        scene.cluster.crash(id);
        scene.cluster.start_replica(id);
    }
    scene.until("agreement", is_healed)?;
    let leader = scene.wait_for_leader()?;
    let read = scene.ask(leader, None);
    scene.until("a read", |_| read.get().is_some())?;
    scene.check_history()
}

/// A follower with a slow log applies entries of a new term, and crashes when its snapshot of them is durable, and then again.
fn a_snapshot_overtakes_the_log(seed: u64, setup: &Setup) -> Result<(), String> {
    let mut scene = Scene::new(seed, setup);
    let leader = scene.wait_for_leader()?;
    let slow = scene.follower();
    let speed = DiskSpeed {
        flush: Duration::from_millis(300)..Duration::from_millis(310),
        ..DiskSpeed::default()
    };
    scene.sim.set_file_speed(slow, ".log", Some(speed));
    // The first write begins a flush, at whose end a snapshot is due.
    for value in 1..4 {
        let written = scene.ask(leader, Some(value));
        scene.until("a write", |_| written.get().is_some())?;
    }
    let mut others = scene.cluster.ids.clone();
    others.retain(|id| ![leader, slow].contains(id));
    let raft = scene.cluster.replica(leader);
    scene.sim.env().spawn(async move {
        raft.transfer_leadership(Some(others[0])).await;
    });
    scene.run(Duration::from_millis(350))?;
    scene.sim.partition(&[slow]);
    // The first restart is cut short while its slow log flushes the term, so the second must find the term again.
    for _ in 0..2 {
        scene.cluster.start_replica(slow);
        let is_up = |cluster: &Cluster| cluster.running().iter().any(|(id, _)| *id == slow);
        scene.until("its restart", is_up)?;
    }
    scene.run(Duration::from_millis(100))
}

/// Returns the violation that `scenario` finds with the first failing seed.
fn caught(
    seeds: u64,
    setup: &Setup,
    mutation: Mutation,
    scenario: impl Fn(u64, &Setup) -> Result<(), String>,
) -> String {
    for seed in 0..seeds {
        scenario(seed, setup)
            .unwrap_or_else(|violation| panic!("seed {seed}, unbroken: {violation}"));
        let broken = Setup {
            mutation: Some(mutation),
            ..setup.clone()
        };
        if let Err(violation) = outcome(|| scenario(seed, &broken)) {
            println!("{mutation:?} is caught by seed {seed}: {violation}");
            return violation;
        }
    }
    panic!("{mutation:?} is not caught by {seeds} seeds");
}

#[test]
fn voting_twice_is_caught() {
    let violation = caught(200, &Setup::of(5), Mutation::VoteTwice, leaders_come_and_go);
    assert!(violation.starts_with("election safety"), "{violation}");
}

#[test]
fn committing_an_entry_of_an_older_term_by_counting_is_caught() {
    let setup = Setup {
        message_bytes: 1,
        ..Setup::of(5)
    };
    caught(
        100,
        &setup,
        Mutation::CommitOldTerm,
        an_old_entry_reaches_a_majority,
    );
}

#[test]
fn answering_before_the_flush_is_caught() {
    for size in [3, 5, 7] {
        let setup = Setup::of(size);
        caught(60, &setup, Mutation::SkipFsync, all_crash_after_an_answer);
    }
}

#[test]
fn restarting_in_an_earlier_term_than_the_snapshot_is_caught() {
    let setup = Setup {
        snapshot_bytes: 1,
        ..Setup::of(5)
    };
    let mutation = Mutation::TermBehindSnapshot;
    let violation = caught(60, &setup, mutation, a_snapshot_overtakes_the_log);
    assert!(violation.contains("would follow a leader"), "{violation}");
}

#[test]
fn a_disk_that_does_not_flush_is_caught() {
    let caught = (0..40).find_map(|seed| outcome(|| live(seed, &Setup::of(3), true)).err());
    println!(
        "{}",
        caught.expect("acknowledged writes are lost when nodes crash")
    );
}

#[test]
fn a_stale_lease_is_caught() {
    let setup = Setup {
        reads: Reads::Lease,
        ..Setup::of(3)
    };
    let violation = caught(60, &setup, Mutation::StaleLease, a_deposed_leader_is_asked);
    assert!(violation.starts_with("not linearizable"), "{violation}");
}

#[test]
fn a_read_without_a_quorum_is_caught() {
    for size in [3, 5, 7] {
        let setup = Setup::of(size);
        let violation = caught(
            60,
            &setup,
            Mutation::UncheckedRead,
            a_deposed_leader_is_asked,
        );
        assert!(violation.starts_with("not linearizable"), "{violation}");
    }
}

/// A leak would add up over a long series of seeds.
#[test]
fn replicas_are_freed_with_their_simulation() {
    for seed in 0..8 {
        let sim = Sim::new(seed);
        let setup = Setup {
            max_sessions: kv::store::MAX_SESSIONS,
            ..Setup::varied(seed)
        };
        let cluster = Cluster::start(&sim, setup);
        for number in 1..=3 {
            let client = Client::new(&cluster, number, CLIENTS, &History::default());
            sim.env().spawn(client.run(|_, _| {}));
        }
        sim.run_for(Duration::from_secs(3));
        let started = cluster.started();
        assert!(!started.borrow().is_empty());
        drop((cluster, sim));
        assert_eq!(outlived(&started.borrow()), [], "of seed {seed}");
    }
}
