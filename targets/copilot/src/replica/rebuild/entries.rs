//! Orders the entries that no old replica has executed.
//!
//! Decisions are logged late, so the last acknowledged writes are often only votes. And a backup looks like a replica that has
//! stopped, so the absence of a vote proves nothing. An entry without a known decision therefore gets the choice with the latest
//! ballot that any log holds. An entry of which no log knows is a gap, and is passed over.
//!
//! # The order, if the last directories of a majority are among the logs
//!
//! One of those logs has voted for or accepted each committed choice, and no later ballot has another one. So each committed entry
//! gets its own choice. The other entries do no harm, unless one goes before an entry that was executed before it was proposed.
//! That entry cannot depend on it, so either it depends on that entry, or the two conflict.
//!
//! In a conflict, the entry with the greater [`Support`] goes first, and that is the committed one:
//!
//! - An accepted choice never conflicts with a committed one.
//! - No replica agrees to both proposals. With the default fast quorum, the logs have `f` voters for the committed one besides its
//!   pilot, or else the pilot's decision (`pilot.rs`). That leaves fewer than `f` for the other.
//! - With three of five, each may have one voter. The logs then include the pilot of the other one, which would have logged a decision.
//!
//! With fewer logs, nothing may tell which of two entries came first, or whether a command was also in a gap.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::batch::Batch;
use crate::core::{Acceptor, Choice, Entry, Index, PerPilot, PilotRole, View, Vote};

/// How much speaks for a choice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Support {
    Proposed {
        /// The members besides its pilot that have agreed to it.
        voters: usize,
        /// Whether a log of its pilot holds it without a decision, or `None` if there is no such log.
        is_open_at_pilot: Reverse<Option<bool>>,
    },
    Accepted,
    Decided,
}

/// The likeliest choice for an entry, or `None` for a gap.
type Outcome = Option<(Choice, Support)>;

/// The dependency, the support and the commands, unless the entry has none.
fn content(outcome: &Outcome) -> Option<(Index, Support, &Batch)> {
    let (choice, support) = outcome.as_ref()?;
    Some((choice.dep, *support, &choice.value.as_ref()?.batch))
}

/// The end of both logs.
pub(super) struct Rest {
    executed: PerPilot<Index>,
    greatest_dep: Index,
    /// The entries after the executed ones, up to the last one with commands.
    outcomes: PerPilot<Vec<Outcome>>,
}

impl Rest {
    pub(super) fn new(logs: &[Acceptor]) -> Self {
        let greatest =
            |of: &dyn Fn(&Acceptor) -> Index| logs.iter().map(of).max().unwrap_or_default();
        let executed = PerPilot::new(|role| greatest(&|core| core.log(role).executed()));
        let outcomes = PerPilot::new(|role| {
            let indexes = executed[role].until(greatest(&|core| core.log(role).last()));
            let mut outcomes = Vec::from_iter(indexes.map(|index| likeliest(logs, role, index)));
            while outcomes.pop_if(|last| content(last).is_none()).is_some() {}
            outcomes
        });
        Self {
            executed,
            greatest_dep: greatest(&Acceptor::greatest_dep),
            outcomes,
        }
    }

    /// How many entries both logs have, counted from their beginning.
    pub(super) fn entries(&self) -> u64 {
        let length = |role| self.executed[role].0 + self.outcomes[role].len() as u64;
        PilotRole::BOTH.map(length).iter().sum()
    }

    /// How many of those are unknown.
    pub(super) fn gaps(&self) -> u64 {
        let all = PilotRole::BOTH
            .into_iter()
            .flat_map(|role| &self.outcomes[role]);
        all.filter(|outcome| outcome.is_none()).count() as u64
    }

    /// Returns the batches in the order of `core/order.rs`.
    pub(super) fn in_order(&self) -> Vec<&Batch> {
        let (mut batches, mut done) = (Vec::new(), self.executed.clone());
        let mut rest = PerPilot::new(|role| self.outcomes[role].iter().map(content).peekable());
        loop {
            let role = match PilotRole::BOTH.map(|role| rest[role].peek().copied()) {
                [None, None] => return batches,
                [Some(None), _] | [_, None] => PilotRole::Pilot,
                [None, _] | [_, Some(None)] => PilotRole::Copilot,
                [
                    Some(Some((dep, support, _))),
                    Some(Some((other_dep, other_support, _))),
                ] => {
                    let is_awaited = done[PilotRole::Pilot] < self.greatest_dep.max(other_dep);
                    if is_awaited || (dep <= done[PilotRole::Copilot] && support > other_support) {
                        PilotRole::Pilot
                    } else {
                        PilotRole::Copilot
                    }
                }
            };
            batches.extend(rest[role].next().flatten().map(|(.., batch)| batch));
            done[role] = done[role].next();
        }
    }
}

/// Returns every batch that a log holds and has not executed, whatever has become of its entry.
pub(super) fn unexecuted(core: &Acceptor) -> impl Iterator<Item = &Batch> {
    let entries = PilotRole::BOTH.into_iter().flat_map(|role| {
        let log = core.log(role);
        log.executed()
            .until(log.last())
            .filter_map(|index| log.get(index))
    });
    entries.flat_map(|entry| {
        let accepted = entry.accepted.iter().map(|(_, choice)| choice);
        let choices = accepted.chain(entry.commit.iter().map(|commit| &commit.choice));
        let chosen = choices.filter_map(|choice| choice.value.as_ref());
        let values = real_vote(entry)
            .map(|vote| &vote.value)
            .into_iter()
            .chain(chosen);
        values.map(|value| &value.batch)
    })
}

fn real_vote(entry: &Entry) -> Option<&Vote> {
    entry.vote.as_ref().filter(|vote| !vote.is_placeholder())
}

fn likeliest(logs: &[Acceptor], role: PilotRole, index: Index) -> Outcome {
    if let Some(commit) = logs.iter().find_map(|core| core.decision(role, index)) {
        return Some((commit.choice.clone(), Support::Decided));
    }
    // A later view that begins at or before this index shows that nothing of an earlier one was committed here.
    let is_dropped = |view: View| {
        let mut known = logs.iter().map(|core| core.view_state(role).current);
        known.any(|later| later.number > 0 && later > view && later.start <= index)
    };
    let entries = || logs.iter().filter_map(|core| core.log(role).get(index));
    let votes = entries().filter_map(real_vote);
    let voted = votes.map(|vote| (vote.ballot(), false, vote.proposal()));
    let accepted = entries().filter_map(|entry| entry.accepted.clone());
    let (ballot, is_accepted, choice) = voted
        .chain(accepted.map(|(ballot, choice)| (ballot, true, choice)))
        .max_by_key(|(ballot, is_accepted, _)| (*ballot, *is_accepted))
        .filter(|(ballot, ..)| !is_dropped(ballot.view))?;
    if is_accepted {
        return Some((choice, Support::Accepted));
    }
    let agrees = |core: &Acceptor| {
        let vote = core.log(role).get(index).and_then(real_vote);
        vote.is_some_and(|vote| vote.ballot() == ballot && vote.is_ok())
    };
    let (at_pilot, others): (Vec<_>, _) =
        logs.iter().partition(|core| core.me() == ballot.view.pilot);
    let voters = others.into_iter().filter(|core| agrees(core));
    let support = Support::Proposed {
        voters: BTreeSet::from_iter(voters.map(Acceptor::me)).len(),
        is_open_at_pilot: Reverse(at_pilot.into_iter().map(agrees).max()),
    };
    Some((choice, support))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::{BatchBuilder, BatchCommand, ClientId};
    use crate::core::{ReplicaId, Value, ViewState};

    /// Both pilots propose at once, and these members agree to them. Returns the pilots in the order of their entries.
    fn order(size: u32, agreeing: &[(u32, PilotRole)]) -> Vec<u64> {
        let members = Vec::from_iter((1..=size).map(ReplicaId));
        let log = |(id, role): &(u32, PilotRole)| {
            let (pilot, mut batch) = (members[*role as usize], BatchBuilder::default());
            batch.push(BatchCommand {
                client: ClientId(pilot.0.into()),
                seq: 0,
                acked: 0,
                op: &[],
            });
            let (origin, batch) = (ViewState::first(pilot).current, batch.take(usize::MAX));
            let mut core = Acceptor::new(ReplicaId(*id), &members, false);
            core.fast_accept(
                *role,
                Index(1),
                Value { origin, batch },
                Index::ZERO,
                origin,
            )
            .unwrap();
            core
        };
        let rest = Rest::new(&Vec::from_iter(agreeing.iter().map(log)));
        let commands = rest.in_order().into_iter().flat_map(Batch::commands);
        commands.map(|command| command.client.0).collect()
    }

    #[test]
    fn of_two_conflicting_proposals_the_one_that_may_be_committed_comes_first() {
        use PilotRole::{Copilot, Pilot};
        assert_eq!(order(3, &[(2, Copilot), (3, Pilot)]), [1, 2]);
        assert_eq!(order(3, &[(1, Pilot), (3, Copilot)]), [2, 1]);
        assert_eq!(order(5, &[(2, Copilot), (3, Copilot), (4, Pilot)]), [1, 2]);
        assert_eq!(order(5, &[(1, Pilot), (3, Pilot), (4, Copilot)]), [2, 1]);
        // Copies of a directory are one voter.
        let copies = [
            (3, Copilot),
            (3, Copilot),
            (3, Copilot),
            (4, Pilot),
            (5, Pilot),
        ];
        assert_eq!(order(5, &copies), [1, 2]);
    }
}
