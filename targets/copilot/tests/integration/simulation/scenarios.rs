//! Situations that random faults meet too rarely.

use std::time::Duration;

use depfast::sim::Link;
use depfast_copilot::ReplicaId;
use depfast_copilot::core::PilotRole;
use depfast_copilot::machine::StateMachine;
use testkit::sim::ask;

use super::pairs::Pair;
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, delayed, flushing_in, millis};

const SECOND: Duration = Duration::from_secs(1);

/// Ping-pong: proposals take turns, so all agree and one round trip is enough.
#[test]
fn proposals_that_take_turns_use_the_fast_path() {
    for size in [3, 5] {
        let scene = Scene::new(size);
        scene.load(FOLLOWER, 1);
        let (answered, _) = scene.run(millis(60));
        assert!(answered > 10, "{answered} writes");
        let (all, regular) = scene.paths();
        assert!(
            all > 20 && regular == 0,
            "{regular} of {all} on the regular path"
        );
    }
}

#[test]
fn proposals_at_the_same_time_are_ordered_alike_everywhere() {
    for size in [3, 5] {
        let scene = Scene::new(size);
        // Messages between the pilots take longer than the batching time, so they propose without having heard each other.
        scene.sim.set_link(PILOT, COPILOT, delayed(millis(3)));
        scene.sim.set_link(COPILOT, PILOT, delayed(millis(3)));
        scene.load(PILOT, 4);
        scene.load(COPILOT, 4);
        let (answered, _) = scene.run(millis(90));
        assert!(answered > 20, "{answered} writes");
        let (all, regular) = scene.paths();
        assert!(regular > 0, "none of {all} entries in conflict");
        scene.check();
    }
}

/// This is the protocol's purpose: whichever replica is slow, the clients of the others hardly notice.
#[test]
fn one_slow_replica_slows_nobody() {
    for size in [3, 5] {
        for victim in [PILOT, COPILOT, FOLLOWER] {
            let scene = Scene::new(size);
            let client = if victim == FOLLOWER {
                COPILOT
            } else {
                FOLLOWER
            };
            scene.load(client, 8);
            scene.run(millis(200));
            scene.slow(victim, millis(50));
            // Takeovers are needed until the slow pilot's entries are known to hold nothing new.
            scene.run(millis(500));
            let situation = format!("{victim} of {size} slow");
            scene.expect_served(millis(500), 500, millis(30), &situation);
            scene.expect_no_succession(&situation);
            scene.check();
        }
    }
}

#[test]
fn both_pilots_slow_is_slow_but_safe() {
    let scene = Scene::new(5);
    scene.load(FOLLOWER, 8);
    for pilot in [PILOT, COPILOT] {
        scene.slow(pilot, millis(20));
    }
    scene.expect_served(2 * SECOND, 50, Duration::MAX, "both slow");
    scene.expect_no_succession("heartbeats arrive");
    scene.check();
}

#[test]
fn pilots_that_do_not_hear_each_other_go_on() {
    for size in [3, 5] {
        let scene = Scene::new(size);
        scene.sim.cut(PILOT, COPILOT);
        scene.sim.cut(COPILOT, PILOT);
        scene.load(FOLLOWER, 4);
        scene.expect_served(2 * SECOND, 100, Duration::MAX, "pilots apart");
        scene.check();
    }
}

/// Two of five followers are gone and entries conflict: no fast quorum can be reached any more.
#[test]
fn a_bare_majority_is_enough() {
    let scene = Scene::new(5);
    scene.cluster.crash(ReplicaId(4));
    scene.cluster.crash(ReplicaId(5));
    scene.load(PILOT, 4);
    scene.load(COPILOT, 4);
    scene.expect_served(SECOND, 100, Duration::MAX, "two of five dead");
    scene.check();
}

/// When either pilot dies, no acknowledged write is lost, and another replica takes its role.
#[test]
fn a_dead_pilot_is_replaced_and_nothing_is_lost() {
    for victim in [PILOT, COPILOT] {
        let scene = Scene::new(3);
        scene.load(FOLLOWER, 4);
        scene.run(millis(300));
        let written = scene.ask(victim, &["SET", "kept", "1"]);
        assert_eq!(written.as_deref(), Some("OK"));
        scene.cluster.crash(victim);
        scene.run(3 * SECOND);
        let role = scene.role(FOLLOWER);
        assert_ne!(role, kv::ReplicaRole::Follower, "it has the free role");
        scene.expect_served(millis(500), 500, millis(30), "succeeded");
        assert_eq!(scene.ask(FOLLOWER, &["GET", "kept"]).as_deref(), Some("1"));
        scene.check();
    }
}

/// A follower whose messages all arrive late suspects the pilots, but the other replicas reject its view changes.
#[test]
fn a_starved_follower_deposes_nobody() {
    let scene = Scene::new(3);
    scene.load(PILOT, 4);
    let late = Link {
        delay: 4 * SECOND..5 * SECOND,
        ..Link::default()
    };
    scene.sim.set_link(PILOT, FOLLOWER, late.clone());
    scene.sim.set_link(COPILOT, FOLLOWER, late);
    scene.expect_served(6 * SECOND, 2000, Duration::MAX, "starved");
    scene.expect_no_succession("starved");
    scene.sim.reset_links();
    scene.run(6 * SECOND);
    scene.check();
}

/// A pilot that was cut off for long and comes back finds another one in its place and goes on as a follower.
#[test]
fn a_replaced_pilot_returns_as_a_follower() {
    let scene = Scene::new(3);
    scene.load(FOLLOWER, 4);
    scene.run(millis(100));
    scene.sim.partition(&[PILOT]);
    scene.run(8 * SECOND);
    assert_eq!(scene.role(FOLLOWER), kv::ReplicaRole::Pilot);
    scene.sim.partition(&[]);
    scene.run(2 * SECOND);
    assert_eq!(scene.role(PILOT), kv::ReplicaRole::Follower);
    let written = scene.ask(PILOT, &["SET", "back", "1"]);
    assert_eq!(written.as_deref(), Some("OK"));
    scene.expect_served(millis(500), 500, Duration::MAX, "back");
    scene.check();
}

/// A session's command that is sent to both pilots, and again, takes effect once and has one answer.
#[test]
fn a_repeated_command_gets_its_first_answer() {
    let scene = Scene::new(3);
    let [one, other, third] = [PILOT, COPILOT, FOLLOWER].map(|id| scene.session(id));
    let increment = |stream, number| scene.ask_on(stream, &["DF.DO", number, "INCR", "n"]);
    for stream in [&one, &other, &one, &third, &other] {
        assert_eq!(increment(stream, "1").as_deref(), Some("1"));
    }
    assert_eq!(increment(&third, "2").as_deref(), Some("2"));
    assert_eq!(scene.ask(COPILOT, &["GET", "n"]).as_deref(), Some("2"));
    scene.check();
}

/// A duplicate reaches a pilot that has executed the command through the other pilot's log, but has not flushed that
/// yet.
#[test]
fn a_command_that_is_executed_and_not_yet_durable_is_answered() {
    let scene = Scene::durable(3);
    let [to_pilot, to_copilot] = [PILOT, COPILOT].map(|id| scene.session(id));
    scene.run(millis(100));
    let slow = flushing_in(millis(200)..millis(201));
    scene.sim.set_disk_speed(PILOT, slow);
    let applied = || scene.replica(PILOT).inspect(|_, machine| machine.applied);
    let before = applied();
    let increment = ["DF.DO", "1", "INCR", "n"];
    assert!(scene.ask_on(&to_copilot, &increment).is_some());
    let executed = scene.sim.run_until(2 * SECOND, || applied() > before);
    assert!(executed && !scene.replica(PILOT).is_durable());
    let again = scene.ask_on(&to_pilot, &increment);
    assert_eq!(again.as_deref(), Some("1"));
    scene.check();
}

/// A lagging pilot reads a command long after the other pilot has answered it.
#[test]
fn a_command_whose_answer_is_acknowledged_holds_up_nobody() {
    let scene = Scene::new(3);
    let [to_pilot, to_copilot] = [PILOT, COPILOT].map(|id| scene.session(id));
    for number in ["1", "2", "3"] {
        let command = ["DF.DO", number, number, "INCR", "n"];
        assert!(scene.ask_on(&to_copilot, &command).is_some());
    }
    scene.run(millis(200));
    let late = scene.ask_on(&to_pilot, &["DF.DO", "1", "1", "INCR", "n"]);
    let late = late.expect("an answer");
    assert!(late.starts_with("-STALE"), "{late}");
    scene.check();
}

/// Idle replicas send only heartbeats, so they cost almost nothing.
#[test]
fn idle_replicas_send_only_heartbeats() {
    let scene = Scene::new(3);
    let before = scene.sim.steps();
    scene.sim.run_for(10 * SECOND);
    let steps = scene.sim.steps() - before;
    assert!(steps < 10 * 3 * 100, "{steps} steps of three in 10 s");
}

/// The size of a message between replicas is bounded, however much clients write at once.
#[test]
fn large_values_are_spread_over_bounded_batches() {
    let scene = Scene::new(3);
    let value = "v".repeat(300 << 10);
    for client in 0..30 {
        let (stream, value) = (scene.cluster.connect(FOLLOWER).unwrap(), value.clone());
        scene.sim.env().spawn(async move {
            ask(&stream, &["SET", &format!("large-{client}"), &value]).await;
        });
    }
    let mut longest = 0;
    for _ in 0..500 {
        scene.run(millis(1));
        scene.replica(FOLLOWER).inspect(|core, _| {
            for role in PilotRole::BOTH {
                let log = core.log(role);
                let entries = log.base().until(log.committed());
                let decisions = entries.filter_map(|index| core.decision(role, index));
                let values = decisions.filter_map(|commit| commit.choice.value.as_ref());
                let lengths = values.map(|value| value.batch.bytes().len());
                longest = lengths.fold(longest, usize::max);
            }
        });
    }
    let keys = |_: &_, machine: &StateMachine| machine.store.len();
    assert_eq!(scene.replica(FOLLOWER).inspect(keys), 30);
    assert!(longest > 600 << 10 && longest <= 1 << 20, "{longest} bytes");
    scene.check();
}

#[test]
fn pilots_take_turns_again_after_their_proposals_have_crossed() {
    let scene = Scene::new(3);
    let _clients = Vec::from_iter((1..=8).map(|session| Pair::start(&scene, session)));
    // With the first delay, the other pilot's proposal arrives too late to pass the turn.
    for micros in [2000, 400] {
        let delay = Duration::from_micros(micros)..Duration::from_micros(micros + 5);
        for (from, to) in [(PILOT, COPILOT), (COPILOT, PILOT)] {
            scene.sim.set_link(
                from,
                to,
                Link {
                    delay: delay.clone(),
                    ..Link::default()
                },
            );
        }
        scene.run(millis(20));
    }
    let (all_before, regular_before) = scene.paths();
    scene.run(millis(30));
    let (all, regular) = scene.paths();
    assert!(
        regular_before > 0 && all > all_before + 40,
        "{regular_before}, {all_before}, {all}"
    );
    assert_eq!(regular, regular_before);
}

#[test]
fn a_plain_command_is_not_proposed_ahead_of_an_earlier_one_of_a_session() {
    let scene = Scene::new(3);
    // Without the copilot, one log alone decides the order.
    scene.cluster.crash(COPILOT);
    let session = scene.session(PILOT);
    session
        .try_write(b"DF.DO 1 SET k first\r\nSET k second\r\n")
        .unwrap();
    scene.run(millis(50));
    assert_eq!(scene.ask(PILOT, &["GET", "k"]).as_deref(), Some("second"));
}
