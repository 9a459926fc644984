//! Settles and orders the entries that no old replica has executed.
//!
//! # With a majority
//!
//! The logs of a majority are the reports of a recovery whose promises can never be broken, because their replicas have stopped. So
//! [`choose`] repeats every choice that was committed, and its choices do not conflict. An acknowledged write was executed after a
//! committed beginning of both logs, which therefore comes first here too, in the same order.
//!
//! A choice [in doubt](doubt) needs no validation. If it was committed, it conflicts with no other choice, by the arguments in
//! `core/validate.rs`. If it was not, it was never executed, so it may as well be executed after all entries that it conflicts with.
//!
//! # Without one
//!
//! Every decision that any log holds is kept. Decisions are logged late, so the last acknowledged writes are often only votes. The
//! latest vote or acceptance is therefore taken for the decision, and gives way in a conflict like a choice in doubt. An entry of
//! which no log knows is passed over. The order is certain only up to the first such guess or gap.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::batch::Batch;
use crate::core::{
    Acceptor, Choice, Entry, Index, PerPilot, PilotRole, PrepareReport, ReplicaId, choose, doubt,
};

/// What is known about the decision on an entry.
enum Outcome {
    Certain(Choice),
    Likely(Choice),
    Unknown,
}

impl Outcome {
    /// The dependency and the commands, unless the entry has none.
    fn content(&self) -> Option<(Index, &Batch)> {
        let (Self::Certain(choice) | Self::Likely(choice)) = self else {
            return None;
        };
        Some((choice.dep, &choice.value.as_ref()?.batch))
    }
}

/// The end of both logs.
pub(super) struct Rest {
    executed: PerPilot<Index>,
    greatest_dep: Index,
    /// The entries after the executed ones, up to the last one with commands.
    outcomes: PerPilot<Vec<Outcome>>,
    has_majority: bool,
}

impl Rest {
    /// Combines all logs. `majority` has those whose votes count, if they are enough.
    pub(super) fn new(all: &[&Acceptor], majority: Option<&[&Acceptor]>) -> Self {
        let greatest = |of: &dyn Fn(&Acceptor) -> Index| {
            all.iter().map(|core| of(core)).max().unwrap_or_default()
        };
        let executed = PerPilot::new(|role| greatest(&|core| core.log(role).executed()));
        let outcomes = PerPilot::new(|role| {
            let settle = |index| match (
                all.iter().find_map(|core| core.decision(role, index)),
                majority,
            ) {
                (Some(commit), _) => Outcome::Certain(commit.choice.clone()),
                (None, Some(majority)) => recover(majority, role, index),
                (None, None) => guess(all, role, index),
            };
            let last = greatest(&|core| core.log(role).last());
            let mut outcomes = Vec::from_iter(executed[role].until(last).map(settle));
            while outcomes.pop_if(|last| last.content().is_none()).is_some() {}
            outcomes
        });
        Self {
            executed,
            greatest_dep: greatest(&Acceptor::greatest_dep),
            outcomes,
            has_majority: majority.is_some(),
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
        all.filter(|outcome| matches!(outcome, Outcome::Unknown))
            .count() as u64
    }

    /// Returns the batches whose order is certain, and those that follow. This is the closed form of `core/order.rs`.
    pub(super) fn in_order(&self) -> (Vec<&Batch>, Vec<&Batch>) {
        let (mut certain, mut uncertain, mut is_certain) = (Vec::new(), Vec::new(), true);
        let (mut done, mut greatest_dep) = (self.executed.clone(), self.greatest_dep);
        let mut rest = PerPilot::new(|role| self.outcomes[role].iter().peekable());
        loop {
            let [pilots, copilots] = PilotRole::BOTH.map(|role| rest[role].peek().copied());
            let pilot_is_first =
                match (pilots.map(Outcome::content), copilots.map(Outcome::content)) {
                    (None, None) => return (certain, uncertain),
                    (Some(None), _) | (_, None) => true,
                    (None, _) | (_, Some(None)) => false,
                    (Some(Some((pilots_dep, _))), Some(Some((copilots_dep, _)))) => {
                        let gives_way = pilots_dep <= done[PilotRole::Copilot]
                            && matches!(copilots, Some(Outcome::Likely(_)));
                        done[PilotRole::Pilot] < greatest_dep.max(copilots_dep) || gives_way
                    }
                };
            let role = if pilot_is_first {
                PilotRole::Pilot
            } else {
                PilotRole::Copilot
            };
            let outcome = rest[role].next().expect("it was looked at");
            done[role] = done[role].next();
            is_certain &= self.has_majority || matches!(outcome, Outcome::Certain(_));
            let Some((dep, batch)) = outcome.content() else {
                continue;
            };
            // An entry may also depend on one that lies beyond the end of the other log.
            is_certain &= self.has_majority
                || dep <= done[role.other()]
                || rest[role.other()].peek().is_some();
            if role == PilotRole::Copilot {
                greatest_dep = greatest_dep.max(dep);
            }
            if is_certain {
                &mut certain
            } else {
                &mut uncertain
            }
            .push(batch);
        }
    }
}

fn recover(majority: &[&Acceptor], role: PilotRole, index: Index) -> Outcome {
    // Two copies of one directory make one report, with whatever is later in either.
    let mut reports = BTreeMap::<ReplicaId, PrepareReport>::new();
    for core in majority {
        let report = reports.entry(core.me()).or_default();
        let Entry { vote, accepted, .. } = core.log(role).get(index).cloned().unwrap_or_default();
        let votes = report.vote.take().into_iter().chain(vote);
        report.vote = votes
            .filter(|vote| !vote.is_placeholder())
            .max_by_key(|vote| vote.value.origin);
        report.accepted = report
            .accepted
            .take()
            .into_iter()
            .chain(accepted)
            .max_by_key(|(ballot, _)| *ballot);
    }
    let (quorums, reports) = (majority[0].quorums(), Vec::from_iter(reports));
    match doubt(quorums, &reports) {
        Some(doubt) => Outcome::Likely(doubt.proposal),
        None => Outcome::Certain(choose(quorums, &reports)),
    }
}

fn guess(all: &[&Acceptor], role: PilotRole, index: Index) -> Outcome {
    let entries = || all.iter().filter_map(|core| core.log(role).get(index));
    let votes = entries()
        .filter_map(|entry| entry.vote.as_ref())
        .filter(|vote| !vote.is_placeholder());
    // The dependency that a replica has answered covers the conflicts that it knew.
    let voted = votes.map(|vote| {
        (
            vote.ballot(),
            false,
            Choice {
                dep: vote.dep,
                ..vote.proposal()
            },
        )
    });
    let accepted = entries().filter_map(|entry| entry.accepted.clone());
    let choices = voted.chain(accepted.map(|(ballot, choice)| (ballot, true, choice)));
    let latest = choices
        .max_by_key(|(ballot, is_accepted, choice)| (*ballot, *is_accepted, Reverse(choice.dep)));
    latest.map_or(Outcome::Unknown, |(.., choice)| Outcome::Likely(choice))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::{BatchBuilder, BatchCommand, ClientId};
    use crate::core::{Value, ViewState};

    /// A choice with one command of this sender, and no dependency.
    fn choice(sender: u64) -> Choice {
        let mut builder = BatchBuilder::default();
        builder.push(BatchCommand {
            client: ClientId(sender),
            seq: 0,
            acked: 0,
            op: &[],
        });
        let (origin, batch) = (
            ViewState::first(ReplicaId(1)).current,
            builder.take(usize::MAX),
        );
        Choice {
            value: Some(Value { origin, batch }),
            dep: Index::ZERO,
        }
    }

    #[test]
    fn a_choice_in_doubt_comes_after_a_certain_one_that_conflicts_with_it() {
        for doubtful in PilotRole::BOTH {
            let outcome = |role| {
                if role == doubtful {
                    Outcome::Likely(choice(2))
                } else {
                    Outcome::Certain(choice(1))
                }
            };
            let rest = Rest {
                executed: PerPilot::default(),
                greatest_dep: Index::ZERO,
                outcomes: PerPilot::new(|role| vec![outcome(role)]),
                has_majority: true,
            };
            let commands = rest.in_order().0.into_iter().flat_map(Batch::commands);
            assert_eq!(
                Vec::from_iter(commands.map(|command| command.client.0)),
                [1, 2]
            );
        }
    }
}
