//! Random runs find each protocol violation by themselves, without a scenario that was written for it.
//!
//! This is the test of the simulation: a violation that it cannot find stands for bugs that it would miss.

use depfast::handshake::Check;
use depfast_raft::Mutation;
use testkit::sim::{Life, first_violation};

use super::cluster::Setup;
use super::life::live;

/// The search ends at the first seed that finds the violation, which is far earlier.
const SEEDS: u64 = 20_000;

/// A long search starts where it is known to succeed. If a change gives that seed another meaning, the search simply goes on.
fn first_seed(mutation: Mutation) -> u64 {
    match mutation {
        Mutation::RepeatVote => 3455,
        Mutation::TermBehindSnapshot => 1975,
        Mutation::CompactBeforeInstall => 525,
        Mutation::LeaveEarly => 1804,
        _ => 0,
    }
}

fn expect_found(mutation: Mutation) {
    expect_found_among(mutation, |_| true);
}

/// Saves time by leaving out the seeds whose limits make the violation unlikely.
fn expect_found_among(mutation: Mutation, is_tried: fn(&Setup) -> bool) {
    let found = first_violation(first_seed(mutation), SEEDS, |seed| {
        let mutation = Some(mutation);
        let setup = Setup {
            mutation,
            ..Setup::varied(seed)
        };
        if is_tried(&setup) {
            live(seed, &setup, false)
        } else {
            Ok(Life::default())
        }
    });
    let (seed, violation) = found.expect("random lives find the violation");
    println!("{mutation:?} is found by seed {seed}: {violation:.200}");
    live(seed, &Setup::varied(seed), false).expect("the seed passes without the violation");
}

#[test]
fn voting_twice() {
    expect_found(Mutation::VoteTwice);
}

#[test]
fn committing_an_entry_of_an_older_term() {
    expect_found(Mutation::CommitOldTerm);
}

#[test]
fn answering_before_the_flush() {
    expect_found(Mutation::SkipFsync);
}

#[test]
fn a_stale_lease() {
    expect_found(Mutation::StaleLease);
}

#[test]
fn reading_without_a_quorum() {
    expect_found(Mutation::UncheckedRead);
}

#[test]
fn restarting_in_an_earlier_term_than_the_snapshot() {
    expect_found_among(Mutation::TermBehindSnapshot, |setup| {
        setup.snapshot_bytes == 1
    });
}

#[test]
fn applying_entries_that_were_replaced_during_a_read() {
    expect_found_among(Mutation::ApplyReplaced, |setup| {
        setup.log_memory == 0 && setup.message_bytes == 1 && setup.snapshot_bytes > 1
    });
}

#[test]
fn campaigning_a_step_after_the_check() {
    expect_found(Mutation::LateCampaign);
}

#[test]
fn compacting_up_to_a_snapshot_that_is_not_installed() {
    expect_found(Mutation::CompactBeforeInstall);
}

#[test]
fn voting_again_for_a_restarted_candidate() {
    expect_found(Mutation::RepeatVote);
}

#[test]
fn leaving_out_any_check_of_the_handshake() {
    for check in [Check::Ids, Check::Settings, Check::Logs, Check::Group] {
        let life = |seed, skipped_check| {
            live(
                seed,
                &Setup {
                    skipped_check,
                    ..Setup::varied(seed)
                },
                false,
            )
        };
        let found = first_violation(0, SEEDS, |seed| life(seed, Some(check)));
        let (seed, violation) = found.expect("random lives find the violation");
        println!("{check:?} is found by seed {seed}: {violation:.200}");
        life(seed, None).expect("the seed passes with the check");
    }
}

#[test]
fn leaving_before_the_removal_is_committed() {
    expect_found(Mutation::LeaveEarly);
}

#[test]
fn stamping_without_generations() {
    expect_found_among(Mutation::NoGenerations, |setup| {
        setup.max_sessions < kv::store::MAX_SESSIONS
    });
}

#[test]
fn taking_a_default_timeout_for_a_majority() {
    expect_found_among(Mutation::TimeoutAsMajority, |setup| {
        setup.default_timeout.is_some()
    });
}
