//! The fast quorum of three of five, under random and directed orders of events.
//!
//! The tests drive the protocol's core without coroutines, clocks or clients. A run is therefore cheap, and nearly all its
//! steps are the partial deliveries, view changes, restarts, truncations and replacements that make recoveries doubtful.
//!
//! ```text
//! DEPFAST_FROM=0 DEPFAST_SEEDS=100000 cargo test -p depfast-copilot --test integration random_runs -- --nocapture
//! ```

mod directed;
mod group;
mod random;
mod rounds;

use depfast_copilot::Mutation;
use testkit::sim::{check_seeds, first_violation};

const SEEDS: u64 = 2000;

#[test]
fn random_runs_are_safe_and_never_block() {
    let total = check_seeds(SEEDS, |seed| Ok(random::run(seed, None)));
    for name in [
        "fast commits",
        "kept proposals",
        "discarded proposals",
        "waits",
        "views",
        "lost proposals",
        "snapshots",
        "replacements",
    ] {
        assert!(
            total["seeds"] < SEEDS || total[name] > 100,
            "{name}: {total:?}"
        );
    }
}

#[test]
fn leaving_out_any_rule_is_detected() {
    for mutation in [
        Mutation::NoFence,
        Mutation::IgnoreCommittedConflicts,
        Mutation::IgnoreRivals,
        Mutation::AnyProposerIsRival,
        Mutation::IgnoreUndecidedConflicts,
        Mutation::ForgetOwnProposals,
        Mutation::ForgetTruncatedDeps,
        Mutation::SeeAcrossGaps,
        Mutation::ForgetPredecessorProposals,
    ] {
        let found = first_violation(0, 100_000, |seed| Ok(random::run(seed, Some(mutation))));
        let (seed, violation) = found.unwrap_or_else(|| panic!("{mutation:?} is not found"));
        println!("{mutation:?} is found by seed {seed}: {violation:.100}");
        random::run(seed, None);
    }
}
