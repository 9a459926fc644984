//! DepFast-Raft in a simulated world where everything goes wrong.
//!
//! A few hundred random lives by default. Any number, on all cores, 2,000 before a release:
//!
//! ```text
//! DEPFAST_SEEDS=2000 cargo test --profile simulation -p depfast-raft --test simulation random -- --nocapture
//! ```
//!
//! ends with a line that says what happened, and fails, naming the seeds that broke a promise, if any did. `DEPFAST_SEED=17` instead runs
//! that one again, step by step the same; `DEPFAST_FROM=100000` begins there.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod cluster;
mod faults;
mod invariants;
mod life;
mod mitigation;
mod mutations;
mod scenarios;
mod scene;

use testkit::sim::check_seeds;

use cluster::Setup;
use life::live;

/// Lives are short and allocate all the time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[test]
fn random_faults_break_no_promise() {
    check_seeds(400, |seed| live(seed, &Setup::varied(seed), false));
}

#[test]
fn a_seed_is_a_run() {
    let again = |seed| live(seed, &Setup::varied(seed), false).unwrap();
    let (one, same) = (again(7), again(7));
    assert_eq!(one, same);
    assert!(one.acknowledged().count() > 50, "{one:?}");
    assert_ne!(one, again(13));
}
