//! The scopes that are explored, and tests that planted flaws are found.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use testkit::number;

use super::sample::sample;
use super::*;

const fn scope(members: u32, entries: [u64; 2], takeovers: usize) -> Scope {
    Scope {
        members,
        fast_quorum: FastQuorum::AllButOne,
        mutation: None,
        entries,
        takeovers,
        restarts: 0,
        learners: 0,
        among_others: false,
        limit: 3_000_000,
    }
}

/// One entry of a pilot, or one of each, among any number of others.
const fn among_others(members: u32, entries: [u64; 2], takeovers: usize) -> Scope {
    Scope {
        among_others: true,
        ..scope(members, entries, takeovers)
    }
}

const fn learning(learners: usize, scope: Scope) -> Scope {
    Scope { learners, ..scope }
}

const fn restarting(scope: Scope) -> Scope {
    Scope {
        restarts: 1,
        ..scope
    }
}

const fn three_of_five(scope: Scope) -> Scope {
    Scope {
        fast_quorum: FastQuorum::Majority,
        ..scope
    }
}

fn expect_sound(scope: Scope) {
    match explore(scope, Rules::CORRECT) {
        Ok(states) => println!("{scope:?}: {states} states"),
        Err(violation) => panic!("{scope:?}: {violation}"),
    }
}

fn expect_caught(scope: Scope, rules: Rules) {
    let violation = explore(scope, rules).expect_err("the flaw is found");
    assert!(!violation.starts_with("more than"), "{violation}");
    println!("{violation}");
}

#[test]
fn an_entry_of_three_replicas_is_decided_once_among_other_entries() {
    expect_sound(among_others(3, [1, 0], 2));
}

#[test]
fn an_entry_of_five_replicas_is_decided_once_among_other_entries() {
    expect_sound(among_others(5, [1, 0], 2));
}

#[test]
fn a_pair_of_entries_of_three_replicas_is_ordered_among_other_entries() {
    expect_sound(among_others(3, [1, 1], 2));
}

#[test]
fn a_pair_of_entries_of_five_replicas_is_ordered_among_other_entries() {
    expect_sound(among_others(5, [1, 1], 2));
}

#[test]
fn three_replicas_that_learn_among_other_entries() {
    expect_sound(learning(1, among_others(3, [1, 0], 1)));
    expect_sound(learning(1, among_others(3, [1, 1], 1)));
}

#[test]
#[ignore = "takes longer than all others"]
fn three_replicas_that_learn_during_two_takeovers_among_other_entries() {
    expect_sound(learning(1, among_others(3, [1, 0], 2)));
}

#[test]
fn three_replicas_of_which_one_restarts_among_other_entries() {
    expect_sound(restarting(among_others(3, [1, 0], 2)));
    expect_sound(restarting(among_others(3, [1, 1], 2)));
}

#[test]
fn three_replicas_with_three_entries_and_a_takeover() {
    expect_sound(scope(3, [2, 1], 1));
}

#[test]
fn three_replicas_with_four_entries() {
    expect_sound(scope(3, [2, 2], 0));
}

#[test]
fn five_replicas_with_three_entries() {
    expect_sound(scope(5, [2, 1], 0));
}

#[test]
fn five_replicas_with_one_entry_each_and_a_takeover() {
    expect_sound(scope(5, [1, 1], 1));
}

#[test]
fn three_replicas_that_learn() {
    expect_sound(learning(2, scope(3, [1, 1], 0)));
}

#[test]
fn three_replicas_with_one_entry_each_and_two_takeovers() {
    expect_sound(scope(3, [1, 1], 2));
}

#[test]
fn three_replicas_of_which_one_restarts() {
    expect_sound(restarting(scope(3, [1, 1], 1)));
}

#[test]
fn three_replicas_with_two_restarts() {
    expect_sound(Scope {
        restarts: 2,
        ..scope(3, [1, 1], 1)
    });
}

#[test]
fn five_replicas_of_which_one_restarts() {
    expect_sound(restarting(scope(5, [1, 1], 1)));
}

#[test]
fn three_replicas_with_four_entries_and_two_takeovers_sampled() {
    expect_no_violation(scope(3, [2, 2], 2), 1_000);
}

#[test]
fn five_replicas_with_four_entries_and_two_takeovers_sampled() {
    expect_no_violation(scope(5, [2, 2], 2), 400);
}

/// Checks a number of random paths, which `COPILOT_WAYS` can override.
fn expect_no_violation(scope: Scope, ways: u64) {
    let ways = number("COPILOT_WAYS").unwrap_or(ways);
    match sample(scope, Rules::CORRECT, 0..ways) {
        Ok(states) => println!("{scope:?}: {ways} ways, {states} states"),
        Err(violation) => panic!("{scope:?}: {violation}"),
    }
}

#[test]
#[ignore = "minutes: COPILOT_SCOPE=members,entries,entries,takeovers,restarts,learners, COPILOT_OTHERS=1 for any number more"]
fn a_larger_scope() {
    expect_sound(asked_for());
}

#[test]
#[ignore = "minutes: COPILOT_SCOPE as above, COPILOT_WAYS=how many"]
fn a_larger_scope_sampled() {
    expect_no_violation(asked_for(), 100_000);
}

fn asked_for() -> Scope {
    let text = std::env::var("COPILOT_SCOPE").unwrap_or("3,2,1,1,0,0".into());
    let numbers: Vec<u64> = text.split(',').map(|n| n.parse().unwrap()).collect();
    let [members, pilot, copilot, takeovers, restarts, learners] = numbers[..] else {
        panic!("expected six numbers")
    };
    Scope {
        members: members as u32,
        fast_quorum: std::env::var("COPILOT_FAST_QUORUM")
            .map_or(FastQuorum::AllButOne, |text| text.parse().unwrap()),
        mutation: None,
        entries: [pilot, copilot],
        takeovers: takeovers as usize,
        restarts: restarts as usize,
        learners: learners as usize,
        among_others: std::env::var_os("COPILOT_OTHERS").is_some(),
        limit: 50_000_000,
    }
}

/// A flawed rule that follows the common summary: a fixed number of votes suffices, counting the pilot's own.
fn count_the_proposer(quorums: Quorums, reports: &[(ReplicaId, PrepareReport)]) -> Choice {
    let vote = |(_, report): &(ReplicaId, PrepareReport)| report.vote.clone().filter(Vote::is_ok);
    let agreeing: Vec<_> = reports.iter().filter_map(vote).collect();
    let accepted = reports.iter().any(|(_, report)| report.accepted.is_some());
    if !accepted && agreeing.len() >= quorums.faults() {
        return agreeing[0].proposal();
    }
    choose(quorums, reports)
}

fn one_vote_too_low(quorums: Quorums, answered: &[Index]) -> Option<Index> {
    let mut answered = answered.to_vec();
    answered.sort_unstable();
    answered.get(quorums.faults() - 1).copied()
}

#[test]
fn forgetting_a_fast_decision_is_caught() {
    let rules = Rules {
        forgets_mark: true,
        ..Rules::CORRECT
    };
    expect_caught(restarting(scope(3, [1, 1], 1)), rules);
    expect_caught(restarting(among_others(3, [1, 0], 1)), rules);
}

#[test]
fn losing_a_proposal_without_a_placeholder_is_caught() {
    let rules = Rules {
        has_no_placeholder: true,
        ..Rules::CORRECT
    };
    expect_caught(restarting(scope(3, [1, 1], 1)), rules);
    expect_caught(restarting(among_others(3, [1, 1], 1)), rules);
}

#[test]
fn taking_the_placeholder_of_a_successor_for_a_vote_is_caught() {
    let rules = Rules {
        choose: choose_counting_placeholders,
        ..Rules::CORRECT
    };
    expect_caught(restarting(scope(3, [1, 1], 1)), rules);
    expect_caught(restarting(among_others(3, [1, 0], 1)), rules);
}

/// A flawed rule that prefers the earliest acceptance to the latest.
fn the_first_accepted(quorums: Quorums, reports: &[(ReplicaId, PrepareReport)]) -> Choice {
    let accepted = reports
        .iter()
        .filter_map(|(_, report)| report.accepted.as_ref());
    let first = accepted.min_by_key(|(ballot, _)| *ballot);
    first.map_or_else(|| choose(quorums, reports), |(_, choice)| choice.clone())
}

fn flaws() -> [Rules; 3] {
    [
        Rules {
            choose: count_the_proposer,
            ..Rules::CORRECT
        },
        Rules {
            final_dependency: one_vote_too_low,
            ..Rules::CORRECT
        },
        Rules {
            overwrites_vote: true,
            ..Rules::CORRECT
        },
    ]
}

#[test]
fn each_flaw_is_caught() {
    for rules in flaws() {
        expect_caught(scope(3, [1, 1], 1), rules);
    }
}

#[test]
fn each_flaw_is_caught_among_others() {
    for members in [3, 5] {
        for rules in flaws() {
            expect_caught(among_others(members, [1, 1], 1), rules);
        }
        let rules = Rules {
            choose: the_first_accepted,
            ..Rules::CORRECT
        };
        expect_caught(among_others(members, [1, 0], 2), rules);
    }
}

#[test]
fn each_flaw_is_caught_in_a_sample() {
    for rules in flaws() {
        let violation = sample(scope(3, [2, 2], 2), rules, 0..100_000);
        println!("{}", violation.expect_err("the flaw is found"));
    }
}

/// Returns the successors of a state by fingerprint, except those that can no longer reach a conflict.
fn successors(world: &World, scope: &Scope, known: &mut Arrivals) -> BTreeMap<u64, World> {
    let mut next = Vec::new();
    world.steps(scope, &Rules::CORRECT, known, &mut next);
    next.iter_mut().for_each(World::close_lost_rounds);
    next.retain(|world| world.can_still_conflict(scope, &Rules::CORRECT));
    let with_fingerprint = next
        .into_iter()
        .map(|world| (world.fingerprint(scope), world));
    with_fingerprint.collect()
}

/// Checks that equivalent states have equivalent successors. Otherwise a search would miss the successors of a state
/// that it skips as a duplicate.
fn expect_equivalent_successors(scope: Scope) {
    let (mut again, mut known) = (0, Arrivals::default());
    for search in scope.searches() {
        let (mut seen, mut walked) = (BTreeMap::new(), BTreeSet::new());
        let mut stack = vec![World::start(&search)];
        while let Some(world) = stack.pop() {
            // Identical states trivially have the same successors.
            if !walked.insert(hash_of(&world)) {
                continue;
            }
            let next = successors(&world, &scope, &mut known);
            let fingerprints: Vec<u64> = next.keys().copied().collect();
            match seen.entry(world.fingerprint(&scope)) {
                Entry::Occupied(earlier) => {
                    assert_eq!(*earlier.get(), fingerprints, "{search:?}");
                    again += 1;
                }
                Entry::Vacant(first) => {
                    first.insert(fingerprints);
                    stack.extend(next.into_values());
                }
            }
        }
    }
    println!("{scope:?}: {again} states are taken for another");
    assert!(again > 0, "no two states are the same");
}

#[test]
fn equivalent_states_of_three_replicas_have_the_same_successors() {
    expect_equivalent_successors(scope(3, [2, 1], 1));
}

#[test]
fn equivalent_states_of_five_replicas_have_the_same_successors() {
    expect_equivalent_successors(scope(5, [1, 1], 1));
}

#[test]
fn equivalent_states_with_restarts_and_decisions_have_the_same_successors() {
    expect_equivalent_successors(restarting(scope(3, [1, 1], 1)));
    expect_equivalent_successors(learning(1, scope(3, [1, 1], 1)));
    expect_equivalent_successors(restarting(learning(1, among_others(3, [1, 1], 1))));
}

#[test]
fn equivalent_states_among_others_have_the_same_successors() {
    expect_equivalent_successors(among_others(3, [1, 0], 2));
    expect_equivalent_successors(among_others(3, [1, 1], 2));
    expect_equivalent_successors(among_others(5, [1, 1], 1));
}

#[test]
#[ignore = "minutes: COPILOT_SCOPE and COPILOT_OTHERS as above"]
fn equivalent_states_of_a_larger_scope_have_the_same_successors() {
    expect_equivalent_successors(asked_for());
}

#[test]
#[ignore = "takes up to a minute"]
fn three_of_five_decide_an_entry_once() {
    expect_sound(three_of_five(among_others(5, [1, 0], 2)));
}

#[test]
fn three_of_five_with_one_entry_each_and_a_takeover() {
    expect_sound(three_of_five(scope(5, [1, 1], 1)));
}

#[test]
#[ignore = "takes up to a minute"]
fn equivalent_states_of_three_of_five_have_the_same_successors() {
    expect_equivalent_successors(three_of_five(scope(5, [1, 1], 1)));
}

fn with_violation(mutation: Mutation) -> Scope {
    Scope {
        mutation: Some(mutation),
        ..three_of_five(scope(5, [1, 1], 1))
    }
}

#[test]
fn three_of_five_without_a_rule_of_validation_are_caught() {
    for mutation in [
        Mutation::NoFence,
        Mutation::IgnoreCommittedConflicts,
        Mutation::AnyProposerIsRival,
        Mutation::IgnoreUndecidedConflicts,
    ] {
        expect_caught(with_violation(mutation), Rules::CORRECT);
    }
}

#[test]
#[ignore = "takes up to a minute"]
fn three_of_five_that_forget_their_own_proposals_are_caught() {
    expect_caught(
        learning(1, with_violation(Mutation::ForgetOwnProposals)),
        Rules::CORRECT,
    );
}
