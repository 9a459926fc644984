//! Whole replicas with a fast quorum of three of five. `tests/integration/validation` tries far more orders of events on their core.

use std::time::Duration;

use depfast::Rng;
use depfast::sim::{Link, Sim};
use depfast_copilot::core::{Index, PilotRole};
use depfast_copilot::roster::QuorumMismatch;
use depfast_copilot::{Durability, FastQuorum, ReplicaId};
use testkit::sim::{Life, check_seeds, pick};

use super::cluster::{Cluster, Memory, Setup, describe, is_healed, is_healed_up_to_gap};
use super::invariants::Invariants;
use super::life::live_with;
use super::messages::check_messages;
use super::replacement::{Stage, lose};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

const LAST: ReplicaId = ReplicaId(5);
const MISMATCHES: [(FastQuorum, FastQuorum); 2] = [
    (FastQuorum::AllButOne, FastQuorum::Majority),
    (FastQuorum::Majority, FastQuorum::AllButOne),
];

#[test]
fn survives_random_faults() {
    let total = check_seeds(60, |seed| live_with(seed, Setup::three_of_five));
    assert!(
        total["seeds"] < 60 || total.contains_key("validations that wait"),
        "{total:?}"
    );
}

/// A pilot and another replica crash for good while the network loses messages, so that no fourth report can end a doubt.
fn lose_two(seed: u64) -> Result<Life, String> {
    let rng = &mut Rng::new(!seed);
    let durability = pick(rng, &[Durability::Memory, Durability::Fsync]);
    let mut setup = Setup::new(5, durability, Memory::Short).three_of_five();
    setup.timing.heartbeat = millis(10);
    setup.timing.suspicion = millis(50);
    setup.log_memory = pick(rng, &[0, setup.log_memory]);
    let scene = Scene::seeded(seed, setup);
    let (cluster, mut invariants) = (&scene.cluster, Invariants::default());
    let messages = check_messages(cluster);
    let victims = pick(
        rng,
        &[
            [PILOT, COPILOT],
            [COPILOT, PILOT],
            [PILOT, FOLLOWER],
            [FOLLOWER, COPILOT],
        ],
    );
    for victim in victims {
        scene.load(victim, 2);
    }
    while scene.run(millis(1)).0 == 0 {}
    for victim in victims {
        for to in &cluster.ids {
            let delay = Duration::from_micros(100)..millis(rng.below(1..6));
            let loss = pick(rng, &[0.0, 0.5, 1.0]);
            scene.sim.set_link(
                victim,
                *to,
                Link {
                    delay,
                    loss,
                    duplication: 0.1,
                },
            );
        }
    }
    for victim in victims {
        scene.run(millis(rng.below(0..25)));
        invariants.check(cluster)?;
        cluster.crash(victim);
    }
    if durability == Durability::Fsync && rng.chance(0.5) {
        scene.run(millis(rng.below(0..100)));
        cluster.crash(ReplicaId(4));
        cluster.start_replica(ReplicaId(4));
    }
    if scene.ask(LAST, &["GET", "k"]).is_none()
        || !cluster.run_until(millis(5000), is_healed_up_to_gap)
    {
        return Err(format!("the survivors are blocked:\n{}", describe(cluster)));
    }
    scene.check_acknowledged();
    messages.borrow_mut().check_replicas(cluster);
    invariants.add_decisions(&messages.borrow().decisions)?;
    invariants.check_all(cluster)?;
    Ok(Life {
        counts: scene.sim.marks(),
        ..Life::default()
    })
}

#[test]
fn survives_the_loss_of_two_replicas() {
    let total = check_seeds(300, lose_two);
    assert!(
        total["seeds"] < 300 || total["validations"] > 50,
        "{total:?}"
    );
}

fn durable(size: u32, fast_quorum: FastQuorum) -> Setup {
    Setup {
        fast_quorum,
        ..Setup::new(size, Durability::Fsync, Memory::Short)
    }
}

fn restart_with(cluster: &Cluster, id: ReplicaId, fast_quorum: FastQuorum) {
    let mut cluster = cluster.clone();
    cluster.setup.fast_quorum = fast_quorum;
    cluster.crash(id);
    cluster.start_replica(id);
}

#[test]
fn a_log_refuses_the_other_quorum() {
    for (first, other) in MISMATCHES {
        let scene = Scene::seeded(1, durable(5, first));
        scene.load(PILOT, 1);
        for is_compacted in [false, true] {
            assert!(!is_compacted || scene.replica(LAST).compactions() > 0);
            restart_with(&scene.cluster, LAST, other);
            scene.run(millis(50));
            assert_eq!(
                scene.cluster.errors()[&LAST],
                QuorumMismatch::Log(first).to_string()
            );
            restart_with(&scene.cluster, LAST, first);
            scene.run(millis(300));
        }
        scene.check_acknowledged();
    }
}

#[test]
fn a_minority_with_the_other_quorum_stops() {
    for (most, other) in MISMATCHES {
        let sim = Sim::new(1);
        let cluster = Cluster::start(&sim, durable(5, most));
        for id in [PILOT, LAST] {
            restart_with(&cluster, id, other);
        }
        sim.run_for(millis(300));
        let errors = [PILOT, LAST].map(|id| (id, QuorumMismatch::Group(most).to_string()));
        assert_eq!(cluster.errors(), errors.into());
        assert_eq!(cluster.replica(COPILOT).roster().of(PILOT), None);
        assert!(cluster.run_until(millis(5000), is_healed));
    }
}

#[test]
fn both_settings_are_the_same_with_three_replicas() {
    let scene = Scene::seeded(1, durable(3, FastQuorum::AllButOne));
    restart_with(&scene.cluster, FOLLOWER, FastQuorum::Majority);
    scene.run(millis(50));
    assert_eq!(scene.ask(FOLLOWER, &["INCR", "n"]).unwrap(), "1");
}

#[test]
fn a_replacement_keeps_what_validations_need_across_a_restart() {
    let scene = Scene::seeded(1, durable(5, FastQuorum::Majority));
    for _ in 0..50 {
        scene.ask(PILOT, &["INCR", "n"]).unwrap();
    }
    scene.run(millis(500));
    let state = || {
        scene.replica(PILOT).inspect(|core, _| {
            let conflicts = |role| {
                core.conflicts(role, core.first_free(role), Index::ZERO)
                    .committed
            };
            (
                core.last_own_proposal(PilotRole::Pilot),
                PilotRole::BOTH.map(conflicts),
            )
        })
    };
    let before = state();
    assert!(before.0.0 > 0 && before.1 == [true; 2], "{before:?}");
    lose(&scene.cluster, PILOT, Stage::Noticed);
    for _start in 0..2 {
        restart_with(&scene.cluster, PILOT, FastQuorum::Majority);
        scene.run(millis(6000));
        assert!(is_healed(&scene.cluster));
        let after = state();
        assert!(after.0 >= before.0 && after.1 == before.1, "{after:?}");
    }
}
