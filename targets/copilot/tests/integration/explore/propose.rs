//! How a pilot decides its entries.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::deliver::{Arrived, Message};
use super::event::Event;
use super::steps::{Answer, Steps};
use super::{Place, World, change_vote};
use depfast_copilot::batch::Batch;
use depfast_copilot::core::*;

/// A pilot's attempt at deciding its entry.
#[derive(Clone, Hash)]
pub(super) struct FastRound {
    pub(super) place: Place,
    pub(super) vote: Vote,
    pub(super) dep_view: View,
    /// The dependency for which each replica has voted.
    pub(super) answers: BTreeMap<ReplicaId, Index>,
    pub(super) over: bool,
}

impl Steps<'_> {
    pub(super) fn propose(&self, role: PilotRole, out: &mut Vec<World>) {
        let pilot = ReplicaId(role as u32);
        for arrived in self.before(Event::Propose(role), pilot) {
            let mut world = self.world.with([arrived]);
            // Batches are told apart by their views.
            let Some(proposal) = world.at(pilot).propose(role, Batch::empty()) else {
                continue;
            };
            world.proposed[role as usize] += 1;
            world.fast_rounds.push(Rc::new(FastRound {
                place: (role, proposal.index),
                answers: BTreeMap::from([(pilot, proposal.vote.dep)]),
                vote: proposal.vote,
                dep_view: proposal.dep_view,
                over: false,
            }));
            world.fast_rounds.sort_by_key(|fast_round| fast_round.place);
            out.push(world);
        }
    }

    /// Adds the states in which a pilot decides its entry. The fast path matters only if another replica may decide the
    /// entry or ask about it. Otherwise any majority of the same votes gives the same result.
    pub(super) fn decide(&self, position: usize, out: &mut Vec<World>) {
        let place = self.world.fast_rounds[position].place;
        let may_be_fast =
            self.world.is_contended(place) || self.world.may_be_asked(place, self.scope);
        let quorums = self.world.quorums();
        let (fast, regular) = (quorums.fast() - 1, quorums.majority() - 1);
        let votes = self.others_votes(position, if may_be_fast { fast } else { regular });
        let sets_of = |size| votes.iter().filter(move |set| set.len() == size);
        if may_be_fast {
            sets_of(fast).for_each(|set| self.decide_fast(position, set, out));
        }
        sets_of(regular).for_each(|set| self.decide_regularly(position, set, out));
    }

    fn decide_fast(&self, position: usize, votes: &[Rc<Answer<Index>>], out: &mut Vec<World>) {
        let FastRound { place, vote, .. } = &*self.world.fast_rounds[position];
        if votes.iter().any(|answer| answer.told != vote.proposed) {
            return;
        }
        let pilot = vote.value.origin.pilot;
        for mine in self.before(Event::Commit(*place), pilot) {
            if let Some(mut world) = self.concluded(position, votes, Some(mine)) {
                world.choose_at(pilot, *place, vote.proposal());
                out.push(world);
            }
        }
    }

    /// It is enough to consider majorities. A choice that follows from more votes also follows from a majority of them,
    /// and uncounted votes may as well arrive later.
    fn decide_regularly(&self, position: usize, votes: &[Rc<Answer<Index>>], out: &mut Vec<World>) {
        let FastRound { place, vote, .. } = &*self.world.fast_rounds[position];
        let deps = votes.iter().map(|answer| answer.told).chain([vote.dep]);
        let deps: Vec<Index> = deps.collect();
        let Some(dep) = (self.rules.final_dependency)(self.world.quorums(), &deps) else {
            return;
        };
        let choice = Choice {
            dep,
            ..vote.proposal()
        };
        if let Some(mut world) = self.concluded(position, votes, None) {
            world.begin_to_accept(*place, vote.ballot(), choice);
            out.push(world);
        }
    }

    /// Returns the state after a pilot has acted on these votes, or `None` if it may no longer do so.
    fn concluded(
        &self,
        position: usize,
        votes: &[Rc<Answer<Index>>],
        mine: Option<&Arrived>,
    ) -> Option<World> {
        let votes = votes.iter().map(|vote| &vote.after);
        let mut world = self.world.with(votes.chain(mine));
        let goes_on = world.may_decide(position);
        Rc::make_mut(&mut world.fast_rounds[position]).over = true;
        goes_on.then_some(world)
    }

    /// Returns all sets of up to `most` votes from replicas other than the pilot.
    fn others_votes(&self, position: usize, most: usize) -> Vec<Vec<Rc<Answer<Index>>>> {
        let fast_round = &self.world.fast_rounds[position];
        let FastRound { vote, answers, .. } = &**fast_round;
        self.gather(
            most,
            |id| {
                if id == vote.value.origin.pilot {
                    return Vec::new();
                }
                if let Some(told) = answers.get(&id) {
                    let after = Arrived::nothing(&self.world.replicas[id.0 as usize]);
                    return vec![Answer { after, told: *told }];
                }
                let voted = self.arriving(Message::Proposal(position), id).into_iter();
                let answer = |after: Arrived| {
                    let told = *after.votes.get(&position)?;
                    Some(Answer { after, told })
                };
                voted.filter_map(answer).collect()
            },
            |dep| fast_round.part(*dep, self.scope),
        )
    }
}

impl World {
    /// Returns each possible vote of a replica on a proposal, with the replica's resulting state. It votes for the
    /// dependency that it computes, or for a greater one because of unexplored entries.
    pub(super) fn votes(&self, position: usize, at: &Rc<Acceptor>) -> Vec<(Index, Rc<Acceptor>)> {
        let FastRound {
            place: (role, index),
            vote,
            dep_view,
            ..
        } = &*self.fast_rounds[position];
        let mut voter = Acceptor::clone(at);
        let value = vote.value.clone();
        let Ok(reply) = voter.fast_accept(*role, *index, value, vote.proposed, *dep_view) else {
            return Vec::new();
        };
        let raised = |dep: &Index| {
            let mut voter = voter.clone();
            change_vote(&mut voter, (*role, *index), *dep);
            (*dep, Rc::new(voter))
        };
        let greater = self.raised.iter().filter(|dep| **dep > reply.dep);
        let raised: Vec<_> = greater.map(raised).collect();
        [(reply.dep, Rc::new(voter))]
            .into_iter()
            .chain(raised)
            .collect()
    }

    fn may_decide(&self, position: usize) -> bool {
        let FastRound {
            place: (role, index),
            vote,
            ..
        } = &*self.fast_rounds[position];
        let origin = vote.value.origin;
        self.replicas[origin.pilot.0 as usize].is_uncontested(*role, *index, origin)
    }
}
