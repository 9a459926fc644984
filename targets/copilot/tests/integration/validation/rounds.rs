//! The rounds of messages about an entry. A request takes effect when it is delivered, and its answer any time later.

use depfast_copilot::batch::Batch;
use depfast_copilot::core::{
    Ballot, Choice, Commit, Conflicts, Doubt, Index, PrepareReport, Rejection, ReplicaId,
    Resolution, View, Vote, choose, doubt, final_dependency,
};

use super::group::{Group, Place, id};

/// A request and its answers.
#[derive(Clone)]
enum Phase {
    FastAccept(Vote, Vec<Index>),
    Prepare(Vec<(ReplicaId, PrepareReport)>),
    Validate(Doubt, Vec<(ReplicaId, Conflicts)>),
    Accept(Choice),
}

#[derive(Clone)]
pub(crate) struct Round {
    pub(crate) owner: usize,
    pub(crate) place: Place,
    /// Whether the round's owner has stopped listening.
    pub(crate) is_over: bool,
    ballot: Ballot,
    dep_view: View,
    phase: Phase,
    answered: [bool; 5],
    saw_dep: usize,
}

impl Group {
    /// Starts a round and returns its position, unless the owner refuses its own request.
    fn start(&mut self, owner: usize, place: Place, ballot: Ballot, phase: Phase) -> Option<usize> {
        let dep_view = self.replicas[owner].view_state(place.0.other()).current;
        let round = self.rounds.len();
        self.rounds.push(Round {
            owner,
            place,
            is_over: false,
            ballot,
            dep_view,
            phase,
            answered: [false; 5],
            saw_dep: 0,
        });
        self.deliver(round, &[owner]);
        let refused = self.rounds.pop_if(|round| !round.answered[owner]);
        refused.is_none().then_some(round)
    }

    pub(crate) fn propose(&mut self, pilot: usize) -> Option<usize> {
        let role = self.roles[pilot]?;
        let proposal = self.replicas[pilot].propose(role, Batch::empty())?;
        self.start(
            pilot,
            (role, proposal.index),
            proposal.vote.ballot(),
            Phase::FastAccept(proposal.vote, Vec::new()),
        )
    }

    /// Starts a recovery at the ballot that the owner would reach by trying again.
    pub(crate) fn prepare(&mut self, owner: usize, place @ (role, index): Place) -> Option<usize> {
        let ballots = self
            .replicas
            .each_ref()
            .map(|replica| replica.next_ballot(role, index));
        let round = ballots.iter().map(|ballot| ballot.round).max()?;
        self.start(
            owner,
            place,
            Ballot {
                round,
                ..ballots[owner]
            },
            Phase::Prepare(Vec::new()),
        )
    }

    pub(crate) fn deliver(&mut self, round: usize, members: &[usize]) {
        let Round {
            owner,
            place,
            is_over,
            ..
        } = self.rounds[round];
        for member in members {
            match self.answer(round, *member) {
                Err(Rejection::Committed(_)) if !is_over => self.learn(owner, place),
                Err(Rejection::Forgotten(_)) if !is_over => self.send_snapshot(*member, owner),
                _ => {}
            }
        }
    }

    fn answer(&mut self, round: usize, member: usize) -> Result<(), Rejection> {
        let (round, replica) = (&mut self.rounds[round], &mut self.replicas[member]);
        let Round {
            place: (role, index),
            ballot,
            dep_view,
            ..
        } = *round;
        if round.answered[member] {
            return Ok(());
        }
        match &mut round.phase {
            Phase::FastAccept(vote, deps) => {
                let reply = replica.fast_accept(
                    role,
                    index,
                    vote.value.clone(),
                    vote.proposed,
                    dep_view,
                )?;
                deps.push(reply.dep);
                round.saw_dep += usize::from(reply.dep_seen);
            }
            Phase::Prepare(reports) => {
                reports.push((id(member), replica.prepare(role, index, ballot)?));
            }
            Phase::Validate(doubt, answers) => answers.push((
                id(member),
                replica.validate(role, index, ballot, doubt.proposal.dep)?,
            )),
            Phase::Accept(choice) => {
                let reply = replica.accept(role, index, ballot, choice.clone(), dep_view)?;
                round.saw_dep += usize::from(reply.dep_seen);
            }
        }
        round.answered[member] = true;
        Ok(())
    }

    /// Makes the owner act on the answers so far, and returns the round that follows.
    pub(crate) fn conclude(&mut self, position: usize) -> Option<usize> {
        let round = self.rounds[position].clone();
        let Round {
            owner,
            place: place @ (role, index),
            ballot,
            ..
        } = round;
        let replica = &self.replicas[owner];
        let quorums = replica.quorums();
        let has_majority =
            round.answered.iter().filter(|answered| **answered).count() >= quorums.majority();
        let next = match round.phase {
            _ if round.is_over => return None,
            Phase::Validate(doubt, answers) => {
                let Resolution::Chosen(choice) = replica.resolve(role, index, &doubt, &answers)
                else {
                    if has_majority {
                        self.count("waits");
                    }
                    return None;
                };
                self.count(if choice.value.is_some() {
                    "kept proposals"
                } else {
                    "discarded proposals"
                });
                Phase::Accept(choice)
            }
            _ if !has_majority => return None,
            Phase::FastAccept(..) if !replica.is_uncontested(role, index, ballot.view) => {
                return None;
            }
            Phase::FastAccept(vote, deps) => {
                if deps.iter().filter(|dep| **dep == vote.proposed).count() >= quorums.fast() {
                    self.count("fast commits");
                    self.commit(position, vote.proposal());
                    return None;
                }
                Phase::Accept(Choice {
                    dep: final_dependency(quorums, &deps)?,
                    ..vote.proposal()
                })
            }
            Phase::Prepare(reports) => match doubt(quorums, &reports) {
                Some(doubt) => Phase::Validate(doubt, Vec::new()),
                None => Phase::Accept(choose(quorums, &reports)),
            },
            Phase::Accept(choice) => {
                self.commit(position, choice);
                return None;
            }
        };
        self.rounds[position].is_over = true;
        self.start(owner, place, ballot, next)
    }

    fn commit(&mut self, round: usize, choice: Choice) {
        self.rounds[round].is_over = true;
        let Round {
            owner,
            place,
            dep_view,
            saw_dep,
            ..
        } = self.rounds[round];
        self.decide(
            owner,
            place,
            &Commit {
                choice,
                dep_seen: (saw_dep >= 3).then_some(dep_view),
            },
        );
    }
}
