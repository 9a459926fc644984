//! A distant follower costs its leader only a few messages for each round trip, and still keeps up.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::Link;
use kv::Replica;
use testkit::sim::{Life, check_seeds, pick};

use super::cluster::Setup;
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
