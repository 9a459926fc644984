//! The pilots keep taking turns while they need each other, and stop when one of them is slow.

use std::ops::Range;
use std::time::Duration;

use depfast::sim::Link;
use depfast_copilot::{Durability, ReplicaId};

use crate::cluster::{Memory, Setup};
use crate::pairs::{CLIENTS, Pair};
use crate::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

const SEEDS: u64 = 3;
/// The delays of a fast network, in microseconds.
const NEAR: Range<u64> = 50..150;
/// Delays with which a turn often takes longer than the batching time, as on busy servers.
const BUSY: Range<u64> = 200..900;
/// Delays with which a turn always takes longer than the batching time.
const DISTANT: Range<u64> = 2000..2100;

#[derive(Clone, Copy, Debug)]
enum Load {
    /// One command at a time, sent to the pilot.
    PlainClient,
    /// One command at a time, sent to both pilots from as far away as they are from each other.
    OneSession,
    /// Many commands at a time, sent to both pilots.
    Sessions,
}

/// The measurements during a fault.
#[derive(Debug)]
struct Effect {
    /// The throughput, as a share of that before the fault.
    throughput: f64,
    /// The share of the entries that took a second round.
    second_rounds: f64,
}

/// The sum of a counter in the `INFO` of both pilots.
fn counter(scene: &Scene, name: &str) -> f64 {
    let read = |id| {
        let info = scene.ask(id, &["INFO"]).unwrap();
        let value = info.lines().find_map(|line| line.strip_prefix(name));
        value.unwrap()[1..].parse::<f64>().unwrap()
    };
    read(PILOT) + read(COPILOT)
}

/// Delays the messages of `victims` by 40 ms, once for each seed.
fn effects(setup: &Setup, micros: Range<u64>, load: Load, victims: &[ReplicaId]) -> Vec<Effect> {
    let link = Link {
        delay: Duration::from_micros(micros.start)..Duration::from_micros(micros.end),
        ..Link::default()
    };
    let effect = |seed| {
        let scene = Scene::seeded(seed, setup.clone());
        for from in &scene.cluster.ids {
            for to in &scene.cluster.ids {
                scene.sim.set_link(*from, *to, link.clone());
            }
        }
        let mut pairs = Vec::new();
        match load {
            Load::PlainClient => scene.load(PILOT, 1),
            Load::OneSession => {
                for pilot in [PILOT, COPILOT] {
                    scene.sim.set_link(CLIENTS, pilot, link.clone());
                    scene.sim.set_link(pilot, CLIENTS, link.clone());
                }
                pairs.push(Pair::with_window(&scene, 1, 1));
            }
            Load::Sessions => pairs.extend((1..=2).map(|session| Pair::start(&scene, session))),
        }
        let answered = || pairs.iter().map(Pair::answered).sum::<u64>();
        let throughput = || {
            let before = answered();
            (scene.run(millis(500)).0 as u64 + answered() - before) as f64
        };
        let counters =
            || ["proposed_entries", "second_round_entries"].map(|name| counter(&scene, name));
        scene.run(millis(50));
        let baseline = throughput();
        for victim in victims {
            scene.slow(*victim, millis(40));
        }
        scene.run(millis(200));
        let (before, slow, after) = (counters(), throughput(), counters());
        scene.check();
        let effect = Effect {
            throughput: slow / baseline,
            second_rounds: (after[1] - before[1]) / (after[0] - before[0]),
        };
        println!("{load:?}, {micros:?} µs, {victims:?} slow: {slow} of {baseline}, {effect:.3?}");
        effect
    };
    (0..SEEDS).map(effect).collect()
}

fn three() -> Setup {
    Setup::new(3, Durability::Memory, Memory::Long)
}

fn expect_unharmed(effects: &[Effect]) {
    let is_unharmed = |effect: &Effect| effect.throughput >= 0.88 && effect.second_rounds < 0.01;
    assert!(effects.iter().all(is_unharmed), "{effects:?}");
}

#[test]
fn a_slow_follower_causes_no_second_rounds() {
    expect_unharmed(&effects(&three(), BUSY, Load::Sessions, &[FOLLOWER]));
}

#[test]
fn a_slow_follower_does_not_delay_a_single_client() {
    expect_unharmed(&effects(&three(), DISTANT, Load::OneSession, &[FOLLOWER]));
}

#[test]
fn distant_pilots_take_turns_when_the_follower_is_slow() {
    expect_unharmed(&effects(&three(), DISTANT, Load::Sessions, &[FOLLOWER]));
}

#[test]
fn a_slow_pilot_is_not_waited_for() {
    for victim in [PILOT, COPILOT] {
        for micros in [NEAR, BUSY, DISTANT] {
            let effects = effects(&three(), micros, Load::Sessions, &[victim]);
            assert!(
                effects.iter().all(|effect| effect.throughput >= 0.75),
                "{effects:?}"
            );
        }
    }
}

#[test]
fn stale_proposals_do_not_delay_a_single_client() {
    let effects = effects(&three(), NEAR, Load::PlainClient, &[COPILOT]);
    assert!(
        effects.iter().all(|effect| effect.throughput >= 0.9),
        "{effects:?}"
    );
}

#[test]
fn three_of_five_need_no_second_rounds_with_two_slow_followers() {
    let victims = [FOLLOWER, ReplicaId(4)];
    expect_unharmed(&effects(
        &three().three_of_five(),
        DISTANT,
        Load::Sessions,
        &victims,
    ));
    let four_of_five = Setup { size: 5, ..three() };
    let effects = effects(&four_of_five, DISTANT, Load::Sessions, &victims);
    assert!(
        effects.iter().all(|effect| effect.second_rounds > 0.9),
        "{effects:?}"
    );
}

#[test]
fn three_of_five_tolerate_a_slow_pilot_and_follower() {
    for pilot in [PILOT, COPILOT] {
        let effects = effects(
            &three().three_of_five(),
            BUSY,
            Load::Sessions,
            &[pilot, FOLLOWER],
        );
        assert!(
            effects.iter().all(|effect| effect.throughput >= 0.74),
            "{effects:?}"
        );
    }
}
