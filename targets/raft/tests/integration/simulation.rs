//! Simulation tests of DepFast-Raft under random and scripted faults.
//!
//! A few hundred seeds run by default, and 2,000 before a release. This command runs any number of them on all cores:
//!
//! ```text
//! DEPFAST_SEEDS=2000 cargo test --profile simulation -p depfast-raft --test integration simulation::random -- --nocapture
//! ```
//!
//! It prints a summary, and fails with a list of the seeds that violated an invariant, if any. `DEPFAST_SEED=17`
//! replays one seed exactly, and `DEPFAST_FROM=100000` sets the first seed.

mod alerts;
mod cluster;
mod confirmations;
mod conversion;
mod directories;
mod durable;
mod faults;
mod groups;
mod invariants;
mod leases;
mod life;
mod load;
mod lost_log;
mod members;
mod memory;
mod messages;
mod mitigation;
mod mutations;
mod observer;
mod operator;
mod overload;
mod planted;
mod rebuild;
mod scenarios;
mod scene;
mod stall;
mod steps;
mod window;

use std::path::Path;

use testkit::sim::{Life, MISTAKES, check_seeds, marks_in, outcome};

use cluster::Setup;
use life::live;

/// How many seeds run by default.
const SEEDS: u64 = 400;

#[test]
fn random_faults_break_no_promise() {
    let total = check_seeds(SEEDS, |seed| live(seed, &Setup::varied(seed), false));
    if total["seeds"] >= SEEDS {
        let rare = [
            "changes of members",
            "installed snapshots",
            "crash loops",
            "backlogged disks",
            "pauses",
            "stalled disks",
            "bursts",
            "successions",
            "stragglers",
            "superseded calls",
            "closed sessions",
            "copies of answers",
            "pipelined replies",
            "reads at a deposed leader",
        ];
        let aimed = faults::MOMENTS.iter().map(|moments| moments.name);
        for name in aimed.chain(rare).chain(MISTAKES) {
            assert!(total.get(name) > Some(&1), "{name}: {total:?}");
        }
        let mut marks = marks_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
        assert!(!marks.is_empty());
        let mut reached = total;
        // Any change of the code reshuffles the runs, so the rarest situations get further seeds if they need them.
        for seed in SEEDS..SEEDS * 10 {
            marks.retain(|mark| !reached.contains_key(mark.as_str()));
            if marks.is_empty() {
                return;
            }
            let life = outcome(|| live(seed, &Setup::varied(seed), false));
            reached = life
                .unwrap_or_else(|why| panic!("DEPFAST_SEED={seed}: {why}"))
                .counts;
        }
        panic!("no seed reaches {marks:?}");
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let life = |seed| live(seed, &Setup::varied(seed), false).unwrap();
    let lives = || Vec::from_iter((0..12).map(life));
    let first = lives();
    assert_eq!(first, lives());
    assert_ne!(first[0], first[1]);
    let acknowledged = first.iter().flat_map(Life::acknowledged);
    assert!(acknowledged.count() > 50, "{first:?}");
}
