//! Whatever a random operator does to a Raft group, it keeps its writes and can go on.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use bytes::BytesMut;
use depfast::handshake::{Check, Identity};
use depfast::sim::Sim;
use depfast::{Env, Rng};
use depfast_raft::config::MESSAGE_BYTES;
use depfast_raft::{Config, LogIndex, Mutation, Raft, Reads, Timing, rebuild, run};
use kv::rebuild::Logs;
use kv::{Command, Store};
use testkit::sim::operator::{COPIES, CommandLine, Operated, REBUILDS, STEPS, copy_of, operate};
use testkit::sim::{Life, check_seeds, first_violation, pick};

/// How many seeds run by default.
const SEEDS: u64 = 400;

#[derive(Clone)]
pub(crate) struct Program {
    message_bytes: usize,
    pub(crate) snapshot_bytes: u64,
    pub(crate) mutation: Option<Mutation>,
    keeps_longest_log: bool,
}

impl Program {
    pub(crate) const USUAL: Self = Self {
        message_bytes: MESSAGE_BYTES,
        snapshot_bytes: 1 << 20,
        mutation: None,
        keeps_longest_log: false,
    };

    pub(crate) fn config(&self, line: CommandLine) -> Config {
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

    type Merge = rebuild::OldLogs;

    async fn serve(self, env: Env, line: CommandLine) -> String {
        let error = run(env, self.config(line)).await.unwrap_err();
        format!("{error}: {}", error.source().unwrap())
    }

    /// An acknowledged write is committed, so a rebuild owes it to any log that has its entry.
    async fn inspect(self, env: Env, line: CommandLine) -> Option<(Identity, Store)> {
        let config = Config {
            peer_listen: Some(line.members[&line.id].peer.clone()),
            ..self.config(line)
        };
        let raft = Raft::start(&env, &config).await.ok()?;
        let mut store = raft.inspect_store(copy_of);
        raft.inspect_log(LogIndex::ZERO, |_, _, entry| {
            if let Some(command) = Command::decode(entry.unwrap()) {
                store.perform(&command, &mut BytesMut::new());
            }
        });
        Some((raft.identity(), store))
    }

    fn keeps_longest_log(&self) -> bool {
        self.keeps_longest_log
    }

    async fn found(
        self,
        env: Env,
        line: CommandLine,
        store: &Store,
        logs: &Logs,
    ) -> io::Result<()> {
        rebuild::found(&env, &self.config(line), store, logs).await
    }
}

/// A rule that is left out.
#[derive(Clone, Copy, Debug)]
enum Flaw {
    Protocol(Mutation),
    Handshake(Check),
    LongestLog,
}

fn live(seed: u64, flaw: Option<Flaw>) -> Result<Life, String> {
    let (mutation, check) = match flaw {
        None | Some(Flaw::LongestLog) => (None, None),
        Some(Flaw::Protocol(mutation)) => (Some(mutation), None),
        Some(Flaw::Handshake(check)) => (None, Some(check)),
    };
    let rng = &mut Rng::new(!seed);
    let program = Program {
        message_bytes: pick(rng, &[MESSAGE_BYTES, 1, 1]),
        snapshot_bytes: pick(rng, &[256, 1 << 10, 1 << 20, 1 << 20]),
        mutation,
        keeps_longest_log: matches!(flaw, Some(Flaw::LongestLog)),
    };
    let sim = Sim::new(seed);
    sim.skip_check(check);
    operate(&sim, program)
}

#[test]
fn no_operator_loses_a_write() {
    let total = check_seeds(SEEDS, |seed| live(seed, None));
    if total["seeds"] >= SEEDS {
        for name in STEPS.into_iter().chain(REBUILDS).chain(COPIES).chain([
            "completed changes",
            "refused directories",
            "accepted directories",
        ]) {
            assert!(total.get(name) > Some(&10), "{name}: {total:?}");
        }
    }
}

/// The operator finds each rule's absence without a scenario that was written for it.
mod planted {
    use super::*;

    /// A search starts where it is known to succeed. If a change gives that seed another meaning, the search simply goes on.
    fn expect_found(flaw: Flaw, first: u64) {
        let found = first_violation(first, 50_000, |seed| live(seed, Some(flaw)));
        let (seed, violation) = found.expect("the operator finds the violation");
        println!("{flaw:?} is found by seed {seed}: {violation:.200}");
        live(seed, None).expect("the seed passes without the violation");
    }

    #[test]
    fn replaying_old_members_at_a_learner() {
        expect_found(Flaw::Protocol(Mutation::ReplayOldMembers), 961);
    }

    #[test]
    fn changing_members_without_their_majority() {
        expect_found(Flaw::Protocol(Mutation::UncheckedChange), 0);
    }

    #[test]
    fn a_lease_of_the_leaders_own_timeout() {
        expect_found(Flaw::Protocol(Mutation::OwnLease), 1614);
    }

    #[test]
    fn forgetting_a_promise_in_a_restart() {
        expect_found(Flaw::Protocol(Mutation::ForgetPromise), 1414);
    }

    #[test]
    fn a_lease_of_former_voters() {
        expect_found(Flaw::Protocol(Mutation::LeaseOfFormerVoters), 2193);
    }

    #[test]
    fn ignoring_the_members_in_the_command() {
        expect_found(Flaw::Protocol(Mutation::IgnoreCommand), 0);
    }

    #[test]
    fn rebuilding_from_the_longest_log() {
        expect_found(Flaw::LongestLog, 0);
    }

    #[test]
    fn founders_with_different_lists() {
        expect_found(Flaw::Handshake(Check::Founders), 93);
    }

    #[test]
    fn members_with_different_durability() {
        expect_found(Flaw::Handshake(Check::Settings), 0);
    }
}
