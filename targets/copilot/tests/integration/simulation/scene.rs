//! A group in a scripted situation, with the results that its clients observe. Time is virtual, so tests can assert on
//! it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use depfast::Stream;
use depfast::sim::{DiskSpeed, Link, Sim};
use depfast_copilot::core::{Index, PilotRole};
use depfast_copilot::{Copilot, Durability, ReplicaId};
use kv::Replica;
use testkit::sim::ask;

use super::cluster::{Cluster, Memory, Setup};
use super::invariants::Invariants;

pub(crate) const PILOT: ReplicaId = ReplicaId(1);
pub(crate) const COPILOT: ReplicaId = ReplicaId(2);
pub(crate) const FOLLOWER: ReplicaId = ReplicaId(3);

pub(crate) fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Returns a link with the given delay, plus up to a millisecond.
pub(crate) fn delayed(delay: Duration) -> Link {
    Link {
        delay: delay..delay + millis(1),
        ..Link::default()
    }
}

/// Returns a disk speed with the given flush time.
pub(crate) fn flushing_in(flush: Range<Duration>) -> DiskSpeed {
    DiskSpeed {
        flush,
        ..DiskSpeed::default()
    }
}

/// A group and what its clients saw.
pub(crate) struct Scene {
    pub(crate) sim: Sim,
    pub(crate) cluster: Cluster,
    /// How long each write took.
    took: Rc<RefCell<Vec<Duration>>>,
    /// The last acknowledged value of each key; its values count up.
    acknowledged: Rc<RefCell<BTreeMap<String, u64>>>,
}

impl Scene {
    pub(crate) fn new(size: u32) -> Self {
        Self::with(size, Durability::Memory, Memory::Long)
    }

    pub(crate) fn durable(size: u32) -> Self {
        Self::with(size, Durability::Fsync, Memory::Long)
    }

    pub(crate) fn with(size: u32, durability: Durability, memory: Memory) -> Self {
        Self::seeded(42, Setup::new(size, durability, memory))
    }

    /// Creates a scene whose random choices follow from `seed`.
    pub(crate) fn seeded(seed: u64, setup: Setup) -> Self {
        let sim = Sim::new(seed);
        let cluster = Cluster::start(&sim, setup);
        sim.run_for(millis(20));
        Self {
            sim,
            cluster,
            took: Rc::default(),
            acknowledged: Rc::default(),
        }
    }

    /// Starts closed-loop clients at a replica, each writing its own keys.
    pub(crate) fn load(&self, at: ReplicaId, clients: u32) {
        for client in 0..clients {
            let stream = self.cluster.connect(at).unwrap();
            let (env, took) = (self.sim.env(), Rc::clone(&self.took));
            let acknowledged = Rc::clone(&self.acknowledged);
            self.sim.env().spawn(async move {
                for number in 0u64.. {
                    let start = env.now();
                    let (key, value) = (format!("{at}-{client}"), number.to_string());
                    let answer = ask(&stream, &["SET", &key, &value]).await;
                    if answer.as_deref() != Some("OK") {
                        println!("{key} stops at {:?}: {answer:?}", env.now());
                        return;
                    }
                    took.borrow_mut().push(env.now() - start);
                    acknowledged.borrow_mut().insert(key, number);
                    env.timeout("think", Duration::from_micros(700)).await;
                }
            });
        }
    }

    /// How many writes were answered within `time`, and how long the slowest of them took.
    pub(crate) fn run(&self, time: Duration) -> (usize, Duration) {
        self.took.borrow_mut().clear();
        self.sim.run_for(time);
        let took = self.took.borrow();
        (took.len(), took.iter().max().copied().unwrap_or_default())
    }

    /// Checks that within `time` more than `least` writes are answered, each sooner than `limit`.
    pub(crate) fn expect_served(&self, time: Duration, least: usize, limit: Duration, when: &str) {
        let (answered, slowest) = self.run(time);
        assert!(
            answered > least && slowest < limit,
            "{when}: {answered} writes, the slowest took {slowest:?}"
        );
    }

    /// Delays all messages from and to a replica.
    pub(crate) fn slow(&self, victim: ReplicaId, delay: Duration) {
        for other in &self.cluster.ids {
            self.sim.set_link(victim, *other, delayed(delay));
            self.sim.set_link(*other, victim, delayed(delay));
        }
    }

    pub(crate) fn ask(&self, at: ReplicaId, words: &[&str]) -> Option<String> {
        let stream = self.cluster.connect(at).ok()?;
        self.ask_on(&stream, words)
    }

    pub(crate) fn ask_on(&self, stream: &Stream, words: &[&str]) -> Option<String> {
        self.ask_within(Duration::from_secs(10), stream, words)
    }

    pub(crate) fn ask_within(
        &self,
        patience: Duration,
        stream: &Stream,
        words: &[&str],
    ) -> Option<String> {
        let answer = Rc::new(RefCell::new(None));
        let (stream, answered) = (stream.clone(), Rc::clone(&answer));
        let words: Vec<String> = words.iter().map(ToString::to_string).collect();
        self.sim.env().spawn(async move {
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            *answered.borrow_mut() = Some(ask(&stream, &words).await);
        });
        self.sim.run_until(patience, || answer.borrow().is_some());
        answer.take().flatten()
    }

    /// Connects to a replica, with a session.
    pub(crate) fn session(&self, at: ReplicaId) -> Stream {
        let stream = self.cluster.connect(at).unwrap();
        assert!(self.ask_on(&stream, &["DF.SESSION", "77"]).is_some());
        stream
    }

    /// Checks that no pilot has lost its role or is about to.
    pub(crate) fn expect_no_succession(&self, when: &str) {
        for (id, copilot) in self.cluster.running() {
            for role in PilotRole::BOTH {
                let known = copilot.inspect(|core, _| *core.view_state(role));
                let latest = known.current.number.max(known.promised.0);
                assert_eq!(latest, 0, "{when}: {id} knows {role} in {known:?}");
            }
        }
    }

    /// Returns a running replica.
    pub(crate) fn replica(&self, id: ReplicaId) -> Rc<Copilot> {
        self.cluster.replica(id)
    }

    /// Checks that every replica returns all acknowledged writes, and that the invariants hold.
    pub(crate) fn check_kept(&self) {
        self.check_acknowledged();
        self.check();
    }

    pub(crate) fn check_acknowledged(&self) {
        let acknowledged = self.acknowledged.borrow().clone();
        assert!(!acknowledged.is_empty(), "somebody wrote");
        for (id, _) in self.cluster.running() {
            for (key, least) in &acknowledged {
                let value = self.ask(id, &["GET", key]);
                let value = value.and_then(|value| value.parse::<u64>().ok());
                assert!(
                    value >= Some(*least),
                    "{key} is {value:?} at {id}, not {least}"
                );
            }
        }
    }

    pub(crate) fn role(&self, id: ReplicaId) -> kv::ReplicaRole {
        self.replica(id).status().role
    }

    /// Checks the invariants and the order of execution.
    pub(crate) fn check(&self) {
        let mut invariants = Invariants::default();
        invariants.check_all(&self.cluster).unwrap();
        invariants.check_order().unwrap();
    }

    /// How many entries were decided, and how many of them not on the fast path.
    pub(crate) fn paths(&self) -> (usize, usize) {
        let running = self.cluster.running();
        let (_, copilot) = &running[0];
        copilot.inspect(|core, _| {
            let mut all = 0;
            let mut regular = 0;
            for role in PilotRole::BOTH {
                let log = core.log(role);
                for index in Index::ZERO.until(log.committed()) {
                    all += 1;
                    let entry = log.get(index).unwrap();
                    regular += usize::from(entry.accepted.is_some());
                }
            }
            (all, regular)
        })
    }
}
