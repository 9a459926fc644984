//! Doubts about entries that were truncated, proposed in earlier views, or rivalled by a lost log.

use depfast_copilot::Mutation;
use depfast_copilot::core::PilotRole::{Copilot, Pilot};
use depfast_copilot::core::{Index, View};
use testkit::sim::outcome;

use super::group::{Group, Place};

const FIRST: Place = (Pilot, Index(1));

/// Sends a proposal to `voters` only, and decides it if they are enough.
fn propose(group: &mut Group, pilot: usize, voters: &[usize]) -> Place {
    let mut round = group.propose(pilot);
    let place = group.rounds[round.unwrap()].place;
    while let Some(current) = round {
        group.deliver(current, voters);
        round = group.conclude(current);
    }
    place
}

/// Recovers the pilot's first entry, and returns the number of the view whose commands it gets.
fn recover_first(group: &mut Group, alive: &[usize]) -> Option<u64> {
    assert!(group.recover(FIRST, alive), "the recovery is blocked");
    Some(group.decisions[&FIRST].choice.value.as_ref()?.origin.number)
}

/// The scenario passes, and breaks an invariant if a rule is left out.
fn expect_needed(mutation: Mutation, invariant: &str, scenario: impl Fn(&mut Group)) {
    scenario(&mut Group::new(None));
    let violation = outcome(|| {
        scenario(&mut Group::new(Some(mutation)));
        Ok(())
    });
    assert!(
        violation
            .as_ref()
            .is_err_and(|message| message.starts_with(invariant)),
        "{violation:?}"
    );
}

/// Leaves the followers with an entry only in checkpoints of the copilot's snapshot.
fn forget(group: &mut Group, (role, index): Place) {
    group.truncate(1, true);
    for follower in [2, 3, 4] {
        group.send_snapshot(1, follower);
        group.restart(follower);
        assert_eq!(group.replicas[follower].log(role).base(), index);
    }
}

#[test]
fn a_truncated_conflict_discards_the_proposal() {
    expect_needed(Mutation::ForgetTruncatedDeps, "conflict", |group| {
        propose(group, 0, &[2]);
        let conflicting = propose(group, 1, &[3, 4]);
        forget(group, conflicting);
        assert_eq!(recover_first(group, &[2, 3, 4]), None);
    });
}

#[test]
fn a_truncated_entry_without_a_conflict_keeps_the_proposal() {
    let group = &mut Group::new(None);
    propose(group, 0, &[1, 2]);
    let dependent = propose(group, 1, &[0, 2]);
    forget(group, dependent);
    assert_eq!(recover_first(group, &[2, 3, 4]), Some(0));
    assert_eq!(group.counts["kept proposals"], 1);
}

/// Replica 2 holds a proposal of the first view, and misses the second view, which begins at the same index.
fn skip_a_view(group: &mut Group) -> View {
    propose(group, 0, &[2]);
    let second = group.change_view(Pilot, &[3, 1, 4]).unwrap();
    assert_eq!(propose(group, 3, &[]), FIRST);
    second
}

#[test]
fn an_entry_that_an_earlier_view_may_fill_is_not_eliminated() {
    expect_needed(Mutation::SeeAcrossGaps, "elimination", |group| {
        skip_a_view(group);
        let after_gap = propose(group, 3, &[1, 4]);
        let waiting = propose(group, 1, &[3, 4]);
        assert_eq!(group.decisions[&waiting].choice.dep, after_gap.1);
        group.change_view(Pilot, &[2, 1, 4]);
        assert_eq!(recover_first(group, &[2, 1, 4]), Some(0));
    });
}

#[test]
fn a_replica_enters_a_view_that_begins_at_a_revived_proposal() {
    let group = &mut Group::new(None);
    let second = skip_a_view(group);
    group.change_view(Pilot, &[2, 1, 4]);
    assert_eq!(recover_first(group, &[2, 1, 4]), Some(0));
    group.learn(0, FIRST);
    group.replicas[0].enter(Pilot, second).unwrap();
    assert!(group.replicas[0].is_decided(Pilot, second.start));
}

#[test]
fn a_deposed_pilot_refuses_the_rivals_of_its_proposal_after_a_restart() {
    expect_needed(Mutation::ForgetOwnProposals, "agreement", |group| {
        propose(group, 1, &[4]);
        let view = group.change_view(Copilot, &[2, 0, 3]).unwrap();
        group.replicas[1].enter(Copilot, view).unwrap();
        group.restart(1);
        propose(group, 0, &[1, 2]);
        assert_eq!(recover_first(group, &[2, 3, 4]), Some(0));
    });
}

#[test]
fn a_replacement_refuses_the_rivals_of_its_predecessors_proposal() {
    expect_needed(Mutation::ForgetPredecessorProposals, "agreement", |group| {
        propose(group, 1, &[4]);
        group.replace(1, [0, 2, 3]);
        propose(group, 0, &[1, 2]);
        assert_eq!(recover_first(group, &[2, 3, 4]), Some(1));
    });
}
