//! Whatever a random operator does to a Raft group, it keeps its writes and can go on.

use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;

use depfast::sim::Sim;
use depfast::{Env, Rng};
use depfast_raft::config::MESSAGE_BYTES;
use depfast_raft::{Config, Mutation, Reads, Timing, run};
use testkit::sim::operator::{CommandLine, Operated, STEPS, operate};
use testkit::sim::{Life, check_seeds, pick};

/// How many seeds run by default.
const SEEDS: u64 = 400;

#[derive(Clone)]
struct Program {
    message_bytes: usize,
    snapshot_bytes: u64,
    mutation: Option<Mutation>,
}

impl Program {
    fn config(&self, line: CommandLine) -> Config {
        Config {
            joins: line.is_newcomer,
            durability: line.settings.durability,
            timing: Timing::new(line.settings.timeout, Duration::from_millis(25)),
            reads: if line.settings.has_shortcut {
                Reads::Lease
            } else {
                Reads::Quorum
            },
            message_bytes: self.message_bytes,
            snapshot_bytes: self.snapshot_bytes,
            segment_bytes: 16 << 10,
            mutation: self.mutation,
            ..Config::new(line.id, line.members, PathBuf::new())
        }
    }
}

impl Operated for Program {
    const CAN_GROW: bool = true;
    const SIZES: &'static [u32] = &[1, 1, 1, 2, 3, 3, 4, 5];

    async fn serve(self, env: Env, line: CommandLine) -> String {
        let error = run(env, self.config(line)).await.unwrap_err();
        format!("{error}: {}", error.source().unwrap())
    }
}

pub(crate) fn live(seed: u64, mutation: Option<Mutation>) -> Result<Life, String> {
    let rng = &mut Rng::new(!seed);
    let program = Program {
        message_bytes: pick(rng, &[MESSAGE_BYTES, 1, 1]),
        snapshot_bytes: pick(rng, &[256, 1 << 10, 1 << 20]),
        mutation,
    };
    operate(&Sim::new(seed), program)
}

#[test]
fn no_operator_loses_a_write() {
    let total = check_seeds(SEEDS, |seed| live(seed, None));
    if total["seeds"] >= SEEDS {
        for name in STEPS.into_iter().chain(["completed changes"]) {
            assert!(total.get(name) > Some(&10), "{name}: {total:?}");
        }
    }
}
