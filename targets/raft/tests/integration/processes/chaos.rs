//! kill -9 at random under load, with every client's history checked.
//!
//! `DEPFAST_CHAOS_SECONDS=300 cargo test -p depfast-raft --test integration processes::chaos -- --nocapture` goes on for minutes.

use std::thread;
use std::time::{Duration, Instant};

use depfast::Rng;
use testkit::number;
use testkit::process::{TestLoad, under_load};

use super::QUICK;
use super::group::start_with;

const LOAD: TestLoad = TestLoad {
    pause: Duration::ZERO,
    refusals: &["MOVED", "CLUSTERDOWN", "TRYAGAIN"],
};

#[test]
fn chaos_breaks_no_promise() {
    let length = Duration::from_secs(number("DEPFAST_CHAOS_SECONDS").unwrap_or(5));
    let mut group = start_with(3, QUICK);
    group.leader();
    let (mut rng, mut kills) = (Rng::new(u64::from(std::process::id())), 0);
    under_load(&mut group, LOAD, |group| {
        let start = Instant::now();
        while start.elapsed() < length {
            thread::sleep(rng.duration(&(Duration::from_millis(100)..Duration::from_millis(900))));
            // The victim is the leader half of the time, and occasionally all replicas are killed.
            let victims = match rng.below(0..8) {
                0 => group.ids(),
                1..=4 => vec![group.leader()],
                _ => vec![usize::try_from(rng.below(0..3)).unwrap()],
            };
            for id in &victims {
                group.kill(*id);
                kills += 1;
            }
            thread::sleep(rng.duration(&(Duration::from_millis(1)..Duration::from_millis(400))));
            for id in victims {
                group.start_replica(id);
            }
        }
    });
    println!("{kills} kills");
}
