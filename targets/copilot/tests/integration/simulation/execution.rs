//! The rules for executing an entry before its dependency. Breaking one seldom changes the order of any commands.

use depfast_copilot::core::{Acceptor, Index, PilotRole};
use depfast_copilot::machine::StateMachine;

use super::order::Decisions;
use super::quorums::Evidence;

/// A replica passes over an entry only on a cycle, or if that entry can hold nothing but executed commands.
pub(crate) fn check(
    core: &Acceptor,
    machine: &StateMachine,
    decisions: &Decisions,
    evidence: &Evidence,
) {
    let (id, copilots) = (core.me(), core.log(PilotRole::Copilot).executed());
    // Dependencies mostly grow, so the last few entries stand for all.
    let mut latest = decisions[PilotRole::Copilot]
        .range(..=copilots)
        .rev()
        .take(8);
    assert!(
        latest.all(|(_, choice)| choice.dep <= core.greatest_dep()),
        "order: {id} has forgotten a dependency of the copilot's entries"
    );
    let next = core.decision(PilotRole::Copilot, copilots.next());
    let reach = next
        .map_or(Index::ZERO, |commit| commit.choice.dep)
        .max(core.greatest_dep());
    for role in PilotRole::BOTH {
        let (last, other) = (core.log(role).executed(), role.other());
        let is_on_cycle = role == PilotRole::Pilot && last <= reach;
        let Some(commit) = core.decision(role, last).filter(|_| !is_on_cycle) else {
            continue;
        };
        for index in core.log(other).executed().until(commit.choice.dep) {
            let vote = core
                .log(other)
                .get(index)
                .and_then(|entry| entry.vote.as_ref());
            let is_inert = vote.is_some_and(|vote| {
                machine.is_batch_executed(&vote.value.batch)
                    && evidence.is_seen((other, index), vote.value.origin, true)
            });
            assert!(
                is_inert,
                "order: {id} has executed {role} {last} without waiting for {other} {index}"
            );
        }
    }
}
