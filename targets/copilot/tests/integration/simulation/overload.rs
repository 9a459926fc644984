//! More load than the links and disks can carry slows the clients down. It multiplies no work, and deposes no pilot.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use bytes::BytesMut;
use depfast::sim::Link;
use depfast::{Rng, Stream};
use depfast_copilot::config::Sizes;
use depfast_copilot::{Durability, ReplicaId};
use testkit::reply::command;
use testkit::sim::pipelines::next_reply;
use testkit::sim::{Life, any_magnitude, check_seeds, pick};

use super::cluster::{Memory, Setup, describe, is_healed};
use super::durable::DurableLog;
use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, flushing_in, millis};

/// The bytes of all values of a test, which is several times what a replica takes in at once.
const TOTAL: usize = 24_000_000;
const MEGABYTE: usize = 1_000_000;
/// A link of 100 Mbit/s. A value of 1 MB takes eight times as long on it as a pilot waits before a takeover.
const NARROW: u64 = 12_500_000;
const WIDE: u64 = 100 * NARROW;
/// A value is written once for each log.
const MAX_WRITTEN: f64 = 2.4;
/// Each pilot gets a value and sends it to two peers, which makes six copies. A replica that lags fetches some more.
const MAX_SENT: f64 = 8.0;

/// A group whose links keep the order of their messages, as TCP does.
struct Overload {
    scene: Scene,
    sent: Rc<Cell<usize>>,
    /// The keys whose writes were acknowledged.
    written: Rc<RefCell<BTreeSet<String>>>,
}

impl Overload {
    fn new(seed: u64, memory: Memory, bandwidth: u64, flush: Duration) -> Self {
        let scene = Scene::seeded(seed, Setup::new(3, Durability::Fsync, memory));
        let delay = Duration::from_micros(200);
        scene.sim.set_default_link(Link {
            delay: delay..delay,
            ..Link::default()
        });
        for from in &scene.cluster.ids {
            scene
                .sim
                .set_disk_speed(*from, flushing_in(flush..flush * 2));
            for to in &scene.cluster.ids {
                scene.sim.set_bandwidth(*from, *to, bandwidth);
            }
        }
        let sent = Rc::<Cell<usize>>::default();
        let counted = Rc::clone(&sent);
        scene
            .sim
            .on_send(move |message| counted.set(counted.get() + message.body.len()));
        Self {
            scene,
            sent,
            written: Rc::default(),
        }
    }

    /// Sets the keys in one pipeline. In a session, a key is also the number of its command.
    fn pipeline(
        &self,
        stream: Stream,
        keys: impl Iterator<Item = usize>,
        bytes: usize,
        has_session: bool,
    ) {
        let keys = Vec::from_iter(keys.map(|key| key.to_string()));
        let (env, writer, sent) = (self.scene.sim.env(), stream.clone(), keys.clone());
        env.spawn(async move {
            let value = "v".repeat(bytes);
            for key in &sent {
                let words = ["DF.DO", key, "SET", key, &value];
                let words = &words[if has_session { 0 } else { 2 }..];
                writer.write_all(&command(words)).await.unwrap();
            }
        });
        let written = Rc::clone(&self.written);
        env.spawn(async move {
            let mut input = BytesMut::new();
            for key in keys {
                assert_eq!(next_reply(&stream, &mut input).await.as_deref(), Some("OK"));
                written.borrow_mut().insert(key);
            }
        });
    }

    /// Shares all keys among plain clients of one replica.
    fn plain(&self, at: ReplicaId, clients: usize, bytes: usize) {
        for client in 0..clients {
            let keys = (client..TOTAL / bytes).step_by(clients);
            self.pipeline(self.scene.cluster.connect(at).unwrap(), keys, bytes, false);
        }
    }

    /// Sends all keys in one session, to each of these replicas.
    fn session(&self, at: &[ReplicaId], bytes: usize) {
        for stream in Vec::from_iter(at.iter().map(|id| self.scene.session(*id))) {
            self.pipeline(stream, 1..=TOTAL / bytes, bytes, true);
        }
    }

    /// Returns how long it takes until all writes are acknowledged.
    fn finish(&self, bytes: usize, case: &str) -> Duration {
        let (cluster, began) = (&self.scene.cluster, self.scene.sim.now());
        let count = || self.written.borrow().len();
        let is_done = cluster.run_until(millis(20_000), |_| count() == TOTAL / bytes);
        let copies = self.sent.get() / TOTAL;
        assert!(
            is_done,
            "{case}: {} writes, but {copies} copies of all values are sent",
            count()
        );
        self.scene.sim.now() - began
    }

    fn expect_caught_up(&self, case: &str) {
        let is_healed = self.scene.cluster.run_until(millis(20_000), is_healed);
        assert!(is_healed, "{case}: {}", describe(&self.scene.cluster));
        self.scene.check();
    }

    fn expect_no_waste(&self, bytes: usize, case: &str) {
        let took = self.finish(bytes, case);
        self.expect_caught_up(case);
        self.scene.expect_no_succession(case);
        let on_disk = |id: &ReplicaId| {
            let mut log = DurableLog::new(*id);
            log.refresh(&self.scene.sim);
            log.length()
        };
        let written = self.scene.cluster.ids.iter().map(on_disk).max().unwrap();
        let [written, sent] =
            [written, self.sent.get() as u64].map(|all| all as f64 / TOTAL as f64);
        let summary = format!(
            "{case}: in {took:?}, a byte is written {written:.2} times and sent {sent:.2} times"
        );
        println!("{summary}");
        assert!(written <= MAX_WRITTEN && sent <= MAX_SENT, "{summary}");
    }
}

#[test]
fn random_overload_multiplies_no_work() {
    check_seeds(12, |seed| {
        let rng = &mut Rng::new(!seed);
        let bandwidth = pick(rng, &[NARROW, 4 * NARROW, WIDE]);
        let flush = any_magnitude(rng, millis(1)..millis(128));
        let bytes = pick(rng, &[16_000, MEGABYTE / 4, MEGABYTE]);
        let at = pick(rng, &[PILOT, COPILOT, FOLLOWER]);
        let group = Overload::new(seed, Memory::Uncompacted, bandwidth, flush);
        let clients = pick(
            rng,
            &[
                "a pipeline",
                "many clients",
                "a session",
                "a session at both pilots",
            ],
        );
        match clients {
            "a pipeline" => group.plain(at, 1, bytes),
            "many clients" => group.plain(at, 48, bytes),
            "a session" => group.session(&[at], bytes),
            _ => group.session(&[PILOT, COPILOT], bytes),
        }
        let case =
            format!("{clients}, {at}, values of {bytes} B, {bandwidth} B/s, flushes of {flush:?}");
        group.expect_no_waste(bytes, &case);
        Ok(Life::default())
    });
}

#[test]
fn a_log_under_overload_stays_within_a_few_times_its_store() {
    check_seeds(2, |seed| {
        let rng = &mut Rng::new(!seed);
        let flush = any_magnitude(rng, millis(2)..millis(32));
        let bytes = pick(rng, &[MEGABYTE / 4, MEGABYTE]);
        let group = Overload::new(seed, Memory::Long, WIDE, flush);
        let mut longest = 0;
        for _ in 0..5 {
            group.written.borrow_mut().clear();
            group.plain(pick(rng, &[PILOT, COPILOT, FOLLOWER]), 12, bytes);
            group.finish(bytes, "overwriting");
            (group.scene.sim).inspect_durable(PILOT, |_, file| longest = longest.max(file.len()));
        }
        group.expect_caught_up("overwriting");
        // A checkpoint has the store and the unexecuted entries, which are up to two windows of each log. A new file has half as many
        // changes besides. It doubles before its compaction begins, and grows by that half again meanwhile.
        let checkpoint = TOTAL + 4 * Sizes::default().window_bytes;
        assert!(longest < 4 * checkpoint, "the log had {longest} bytes");
        Ok(Life::default())
    });
}

#[test]
fn one_replica_on_narrow_links_holds_up_no_large_writes_and_catches_up() {
    let run = |victim: Option<ReplicaId>, at| {
        let group = Overload::new(42, Memory::Uncompacted, WIDE, millis(2));
        for (victim, other) in victim
            .iter()
            .flat_map(|victim| [PILOT, COPILOT, FOLLOWER].map(|other| (*victim, other)))
        {
            group.scene.sim.set_bandwidth(victim, other, NARROW / 2);
            group.scene.sim.set_bandwidth(other, victim, NARROW / 2);
        }
        group.plain(at, 12, MEGABYTE);
        let case = format!("{victim:?} is slow");
        let took = group.finish(MEGABYTE, &case);
        group.expect_caught_up(&case);
        group.scene.expect_no_succession(&case);
        took
    };
    for (victim, at) in [(PILOT, FOLLOWER), (COPILOT, PILOT), (FOLLOWER, COPILOT)] {
        let (usual, slowed) = (run(None, at), run(Some(victim), at));
        assert!(
            slowed < usual * 2,
            "{slowed:?} instead of {usual:?} with a slow {victim}"
        );
    }
}
