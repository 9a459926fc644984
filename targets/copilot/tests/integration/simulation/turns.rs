//! The pilots keep taking turns while they need each other, and stop when one of them is slow.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use depfast::sim::Link;
use depfast::{Stream, ValueEvent};
use depfast_copilot::{Durability, ReplicaId};
use resp::{Reply, parse_reply};
use testkit::reply::command;
use testkit::sim::{ask, client_address};

use super::cluster::{Memory, Setup};
use super::pairs::{CLIENTS, Pair};
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

const SEEDS: u64 = 3;
/// The delays of a fast network, in microseconds.
const NEAR: Range<u64> = 50..150;
/// The simulator's default delays.
const USUAL: Range<u64> = 100..500;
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

/// A client that has one request in flight.
#[derive(Clone, Copy, Debug)]
struct Client {
    writes: Writes,
    /// How many plain `GET`s follow each write.
    reads: u32,
    /// The longest pause before a write.
    think: Duration,
}

#[derive(Clone, Copy, Debug)]
enum Writes {
    Plain,
    /// `DF.DO`, sent to the client's replica.
    ToOne,
    /// `DF.DO`, sent to both pilots. The first reply counts.
    ToBoth,
}

const PLAIN: Client = Client::new(Writes::Plain);
const TO_ONE: Client = Client::new(Writes::ToOne);
const TO_BOTH: Client = Client::new(Writes::ToBoth);

/// The durations of a client's writes and of its reads.
type Latencies = Rc<RefCell<[Vec<Duration>; 2]>>;

impl Client {
    const fn new(writes: Writes) -> Self {
        Self {
            writes,
            reads: 0,
            think: Duration::from_micros(100),
        }
    }

    const fn reading(self, reads: u32) -> Self {
        Self { reads, ..self }
    }

    fn rare(self) -> Self {
        Self {
            think: millis(10),
            ..self
        }
    }

    fn start(self, scene: &Scene, at: ReplicaId, session: usize, latencies: &Latencies) {
        let connect = |id| {
            scene
                .sim
                .connect_from(CLIENTS, &client_address(id))
                .unwrap()
        };
        let writers = match self.writes {
            Writes::ToBoth => vec![connect(PILOT), connect(COPILOT)],
            _ => vec![connect(at)],
        };
        let (reader, latencies) = (connect(at), Rc::clone(latencies));
        let (env, mut rng) = (scene.sim.env(), scene.sim.rng());
        scene.sim.env().spawn(async move {
            let (key, answered) = (session.to_string(), Rc::new(ValueEvent::new(&env, 0)));
            for stream in &writers {
                ask(stream, &["DF.SESSION", &key]).await.unwrap();
                env.spawn(count_replies(stream.clone(), Rc::clone(&answered)));
            }
            for seq in 1.. {
                let pause = rng.duration(&(Duration::ZERO..self.think));
                env.timeout("think", pause).await;
                let (began, number) = (env.now(), seq.to_string());
                let request = match self.writes {
                    Writes::Plain => command(&["SET", &key, "x"]),
                    _ => command(&["DF.DO", &number, &number, "SET", &key, "x"]),
                };
                for stream in &writers {
                    let _may_be_dead = stream.write_all(&request).await;
                }
                answered.wait("reply", |answered| *answered >= seq).await;
                latencies.borrow_mut()[0].push(env.now() - began);
                for _ in 0..self.reads {
                    let began = env.now();
                    assert_eq!(ask(&reader, &["GET", &key]).await.unwrap(), "x");
                    latencies.borrow_mut()[1].push(env.now() - began);
                }
            }
        });
    }
}

/// Raises `answered` to the number of replies on a connection.
async fn count_replies(stream: Stream, answered: Rc<ValueEvent<u64>>) {
    let (mut input, mut replies) = (BytesMut::new(), 0);
    while stream.read(&mut input).await.unwrap_or(0) > 0 {
        while let Some((reply, length)) = parse_reply(&input).unwrap() {
            replies += 1;
            if replies > answered.get() {
                assert!(matches!(reply, Reply::Simple(b"OK")), "{reply:?}");
                answered.set(replies);
            }
            input.advance(length);
        }
    }
}

fn scene_with_delays(seed: u64, setup: &Setup, micros: &Range<u64>) -> Scene {
    let scene = Scene::seeded(seed, setup.clone());
    scene.sim.set_default_link(Link {
        delay: Duration::from_micros(micros.start)..Duration::from_micros(micros.end),
        ..Link::default()
    });
    scene
}

/// Clients that run together: how many there are of each kind, and their replica.
type Mixture = Vec<(usize, Client, ReplicaId)>;

fn single_clients(at: ReplicaId, _elsewhere: ReplicaId) -> Vec<Mixture> {
    let clients = [
        PLAIN,
        TO_ONE,
        TO_ONE.reading(1),
        TO_ONE.reading(5),
        TO_BOTH,
        TO_BOTH.reading(1),
    ];
    Vec::from(clients.map(|client| vec![(1, client, at)]))
}

fn mixed_clients(at: ReplicaId, elsewhere: ReplicaId) -> Vec<Mixture> {
    vec![
        vec![(8, TO_ONE.reading(1), at)],
        vec![(1, TO_ONE, at), (1, TO_ONE, elsewhere)],
        vec![(1, TO_ONE, at), (1, PLAIN.rare(), elsewhere)],
        vec![(1, TO_ONE.rare(), at), (1, TO_BOTH.rare(), at)],
        vec![(1, TO_ONE, at), (1, PLAIN, at), (6, TO_BOTH, at)],
        vec![(1, PLAIN, at), (12, PLAIN.rare(), elsewhere)],
        vec![(6, TO_ONE, at), (1, TO_ONE.reading(1), elsewhere)],
    ]
}

fn start_all(scene: &Scene, mixture: &Mixture) -> Vec<Latencies> {
    let mut sessions = 1..;
    let start = |&(count, client, at): &(usize, Client, ReplicaId)| {
        let latencies = Latencies::default();
        for session in sessions.by_ref().take(count) {
            client.start(scene, at, session, &latencies);
        }
        latencies
    };
    mixture.iter().map(start).collect()
}

/// The medians of the writes and of the reads of each kind of client, once the group has settled.
fn medians(scene: &Scene, kinds: &[Latencies]) -> Vec<Duration> {
    scene.sim.run_for(millis(10));
    for kind in kinds {
        kind.take();
    }
    // With 25 samples, chance alone moves some ratios from 1.2 to 1.6.
    let has_enough = || kinds.iter().all(|kind| kind.borrow()[0].len() >= 75);
    assert!(scene.sim.run_until(millis(5000), has_enough));
    let median = |mut times: Vec<Duration>| {
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    };
    kinds
        .iter()
        .flat_map(|kind| kind.take())
        .filter_map(median)
        .collect()
}

/// Checks that no median grows by more than half when any replica but the clients' own is slow or dead.
fn expect_fast(
    durability: Durability,
    micros: &Range<u64>,
    mixtures: fn(ReplicaId, ReplicaId) -> Vec<Mixture>,
) {
    let mut misses = Vec::new();
    for size in [3, 5] {
        let setup = Setup::new(size, durability, Memory::Long);
        for victim in [PILOT, COPILOT, FOLLOWER] {
            // The healthy followers are alike, so one stands for all.
            let healthy = (1..=size).map(ReplicaId).filter(|id| *id != victim);
            let places = Vec::from_iter(healthy.take(if victim == FOLLOWER { 3 } else { 2 }));
            for &at in &places {
                for mixture in mixtures(at, places[usize::from(at == places[0])]) {
                    let ratios = [Fault::Slow, Fault::Dead].map(|fault| {
                        slowdown(
                            &scene_with_delays(1, &setup, micros),
                            &mixture,
                            victim,
                            fault,
                        )
                    });
                    if ratios.iter().any(|ratio| *ratio > 1.5) {
                        misses.push(format!("{victim} of {size}, {mixture:?}: {ratios:.2?}"));
                    }
                }
            }
        }
    }
    assert!(misses.is_empty(), "{misses:#?}");
}

#[derive(Clone, Copy)]
enum Fault {
    Slow,
    Dead,
}

/// The greatest factor by which a fault raises a median.
fn slowdown(scene: &Scene, mixture: &Mixture, victim: ReplicaId, fault: Fault) -> f64 {
    let kinds = start_all(scene, mixture);
    let healthy = medians(scene, &kinds);
    match fault {
        Fault::Slow => {
            scene.slow(victim, millis(40));
            // Its first late messages arrive before the measurement begins.
            scene.sim.run_for(millis(40));
        }
        Fault::Dead => scene.cluster.crash(victim),
    }
    let pairs = medians(scene, &kinds).into_iter().zip(healthy);
    pairs
        .map(|(after, before)| after.div_duration_f64(before))
        .fold(0.0, f64::max)
}

#[test]
fn no_slow_replica_delays_any_kind_of_client() {
    expect_fast(Durability::Fsync, &USUAL, single_clients);
}

#[test]
fn no_slow_replica_delays_a_mixture_of_clients() {
    expect_fast(Durability::Fsync, &USUAL, mixed_clients);
}

#[test]
fn no_slow_replica_delays_requests_that_take_less_than_the_batching_time() {
    expect_fast(Durability::Memory, &NEAR, single_clients);
}

#[test]
fn a_slow_follower_of_five_does_not_delay_a_single_client() {
    let five = Setup { size: 5, ..three() };
    expect_unharmed(&effects(&five, DISTANT, Load::OneSession, &[FOLLOWER]));
}

/// What forty clients got from a group, which is the load of figure 6 in the DepFast paper.
#[derive(Debug)]
struct Work {
    writes: f64,
    entries: f64,
    second_rounds: f64,
}

/// Measures forty clients, before and while a minority of followers is distant.
fn work(seed: u64, setup: &Setup, micros: &Range<u64>) -> [Work; 2] {
    let scene = scene_with_delays(seed, setup, micros);
    let kinds = start_all(&scene, &vec![(40, TO_BOTH, PILOT)]);
    let measure = || {
        scene.sim.run_for(millis(100));
        let counters =
            || ["proposed_entries", "second_round_entries"].map(|name| counter(&scene, name));
        let before = counters();
        kinds[0].take();
        scene.sim.run_for(millis(500));
        let (writes, after) = (kinds[0].take()[0].len() as f64, counters());
        Work {
            writes,
            entries: after[0] - before[0],
            second_rounds: after[1] - before[1],
        }
    };
    let healthy = measure();
    for follower in 0..setup.size / 2 {
        scene.slow(ReplicaId(FOLLOWER.0 + follower), millis(40));
    }
    let slow = measure();
    scene.check();
    [healthy, slow]
}

/// On slow links, a follower's vote can arrive just before the other pilot's proposal, and must not end the wait for it.
#[test]
fn forty_clients_are_served_alike_with_and_without_slow_followers() {
    let mut misses = Vec::new();
    for setup in [three(), three().three_of_five()] {
        for micros in [BUSY, 1000..1300, 2000..2300] {
            for seed in 0..SEEDS {
                let [healthy, slow] = work(seed, &setup, &micros);
                let seen = format!(
                    "{} replicas, {micros:?} µs: {healthy:?}, then {slow:?}",
                    setup.size
                );
                println!("{seen}");
                let takes_turns = |work: &Work| work.second_rounds < 0.02 * work.entries;
                // A quorum without a choice of members waits for the slower of them, which costs more the more the delays vary.
                let least = if micros == BUSY { 0.88 } else { 0.95 };
                let is_alike = (least..=1.05).contains(&(slow.writes / healthy.writes));
                if !(is_alike && takes_turns(&healthy) && takes_turns(&slow)) {
                    misses.push(seen);
                }
            }
        }
    }
    assert!(misses.is_empty(), "{misses:#?}");
}

/// A view change would take more than a second.
#[test]
fn a_follower_does_not_wait_for_entries_that_the_remaining_pilot_has_skipped() {
    for seed in 0..60 {
        let scene = scene_with_delays(seed, &Setup { size: 5, ..three() }, &NEAR);
        let kinds = start_all(&scene, &vec![(1, TO_BOTH.reading(1), FOLLOWER)]);
        scene.sim.run_for(millis(20));
        scene.slow(PILOT, millis(40));
        scene.sim.run_for(millis(100));
        scene.cluster.crash(PILOT);
        scene.sim.run_for(millis(300));
        kinds[0].take();
        scene.sim.run_for(millis(20));
        assert!(!kinds[0].take()[1].is_empty(), "seed {seed}");
    }
}
