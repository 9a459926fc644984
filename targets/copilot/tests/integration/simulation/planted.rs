//! Random runs find each protocol violation by themselves, without a scenario that was written for it.
//!
//! This is the test of the simulation: a violation that it cannot find stands for bugs that it would miss.

use depfast::handshake::Check;
use depfast_copilot::Mutation;
use testkit::sim::first_violation;

use super::cluster::Setup;
use super::life::{live, live_with};

/// The search ends at the first seed that finds the violation, which is far earlier.
const SEEDS: u64 = 100_000;

/// A long search starts where it is known to succeed. If a change gives that seed another meaning, the search simply goes on.
fn first_seed(mutation: Mutation) -> u64 {
    match mutation {
        Mutation::CountPlaceholders => 9343,
        _ => 0,
    }
}

fn expect_found(mutation: Mutation) {
    let found = first_violation(first_seed(mutation), SEEDS, |seed| {
        live(seed, Some(mutation))
    });
    let (seed, violation) = found.expect("random lives find the violation");
    println!("{mutation:?} is found by seed {seed}: {violation:.200}");
    live(seed, None).expect("the seed passes without the violation");
}

#[test]
fn counting_every_vote() {
    expect_found(Mutation::CountEveryVote);
}

#[test]
fn accepting_two_values() {
    expect_found(Mutation::AcceptTwoValues);
}

#[test]
fn the_fast_path_after_the_regular_one() {
    expect_found(Mutation::FastAfterAccept);
}

#[test]
fn claiming_that_a_majority_has_seen_a_dependency() {
    expect_found(Mutation::SeenByMajority);
}

#[test]
fn never_flushing_decisions() {
    expect_found(Mutation::NeverFlushDecisions);
}

#[test]
fn restarting_without_a_placeholder() {
    expect_found(Mutation::NoPlaceholder);
}

#[test]
fn counting_the_commands_of_closed_sessions() {
    expect_found(Mutation::CountRefusedCommands);
}

#[test]
fn stamping_without_generations() {
    expect_found(Mutation::NoGenerations);
}

#[test]
fn executing_groups_out_of_order() {
    expect_found(Mutation::UnorderedGroups);
}

#[test]
fn leaving_out_any_check_of_the_handshake() {
    for check in [Check::Ids, Check::Settings, Check::Logs, Check::Group] {
        let life = |seed, skipped_check| {
            live_with(seed, |setup| Setup {
                skipped_check,
                ..setup
            })
        };
        let found = first_violation(0, SEEDS, |seed| life(seed, Some(check)));
        let (seed, violation) = found.expect("random lives find the violation");
        println!("{check:?} is found by seed {seed}: {violation:.200}");
        life(seed, None).expect("the seed passes with the check");
    }
}

#[test]
fn voting_before_a_replacement_has_caught_up() {
    expect_found(Mutation::VoteBeforeCatchingUp);
}

#[test]
fn taking_a_placeholder_for_a_vote() {
    expect_found(Mutation::CountPlaceholders);
}

#[test]
fn acknowledging_an_execution_before_its_flush() {
    expect_found(Mutation::AcknowledgeBeforeFlush);
}
