//! A distant or unreachable follower costs its leader only a few messages, and still catches up.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::{Link, Sim};
use kv::Replica;
use testkit::sim::{Life, check_seeds, pick};

use super::cluster::{Setup, is_healed, start_with};
use super::load::Load;
use super::scene::Scene;

const WINDOW: u64 = 4;
const HEARTBEATS_PER_SECOND: u64 = 50;
const SECOND: Duration = Duration::from_secs(1);

/// With a constant delay, messages arrive in order as they do over TCP.
fn ordered_link(delay: Duration) -> Link {
    Link {
        delay: delay..delay + Duration::from_nanos(1),
        ..Link::default()
    }
}

#[test]
fn heartbeats_do_not_widen_the_window_of_a_distant_follower() {
    check_seeds(8, |seed| {
        let mut scene = Scene::new(seed, &Setup::of(3 + 2 * (seed % 2) as u32));
        let (sim, near) = (scene.sim.clone(), Duration::from_micros(100));
        sim.set_default_link(ordered_link(near));
        let (leader, follower) = (scene.wait_for_leader()?, scene.follower());
        let delay_ms = sim.rng().below(30..100);
        let far = ordered_link(Duration::from_millis(delay_ms));
        sim.set_link(follower, leader, far);
        let _load = Load::start(&scene, pick(&mut sim.rng(), &[2, 4, 8]), near);
        scene.run(SECOND)?;

        let sent = Rc::new(Cell::new(0));
        let count = Rc::clone(&sent);
        sim.on_send(move |message| count.set(count.get() + u64::from(message.to == follower)));
        scene.run(SECOND)?;
        let (sent, round_trips) = (sent.get(), 1000_u64.div_ceil(delay_ms));
        let most = WINDOW * round_trips + HEARTBEATS_PER_SECOND;
        assert!((1..=most).contains(&sent), "{sent} messages, not {most}");

        let last = scene.cluster.replica(leader).status().last;
        scene.run(Duration::from_millis(2 * delay_ms))?;
        assert!(scene.cluster.replica(follower).status().last >= last);
        Ok(Life::default())
    });
}

#[test]
fn an_unreachable_follower_is_offered_only_heartbeats() {
    check_seeds(8, |seed| {
        // The entries that it misses are in memory, on disk, or only in a snapshot.
        let setup = Setup {
            log_memory: [1 << 20, 0][seed as usize % 2],
            snapshot_bytes: [1 << 20, 4 << 10][seed as usize / 2 % 2],
            ..Setup::of(3)
        };
        let (sim, near) = (Sim::new(seed), Duration::from_micros(100));
        sim.route_by_address();
        let mut scene = Scene::in_simulation(sim.clone(), &setup);
        sim.set_default_link(ordered_link(near));
        scene.write(1)?;
        let follower = scene.follower();
        let load = Load::start(&scene, pick(&mut sim.rng(), &[2, 4, 8]), near);
        // The simulation accepts messages for a dead node. Those for a refused one fail at once, as they really do for both.
        start_with(&scene.cluster, follower, |setup| setup.max_sessions += 1);
        scene.run(SECOND)?;

        let chunks = Rc::new(Cell::new(0));
        let count = Rc::clone(&chunks);
        sim.on_wait(move |_, label| count.set(count.get() + u64::from(label == "snapshot pause")));
        let counts = || [sim.marks()["refused sends"] + chunks.get(), load.written()];
        let before = counts();
        scene.run(SECOND)?;
        let [refused, written] = [0, 1].map(|index| counts()[index] - before[index]);
        assert!(written > 4 * HEARTBEATS_PER_SECOND, "{written} writes");
        assert!(refused <= HEARTBEATS_PER_SECOND + 1, "{refused} messages");

        drop(load);
        scene.cluster.start_replica(follower);
        scene.until("agreement", is_healed)?;
        Ok(Life::default())
    });
}
