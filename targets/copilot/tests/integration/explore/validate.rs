//! How a takeover resolves a doubt, with a fast quorum of three of five.

use super::deliver::{Arrived, Message};
use super::steps::{Answer, Steps};
use super::{Place, World};
use depfast_copilot::core::*;

impl Steps<'_> {
    /// Makes a choice from the answers of up to a majority, with or without knowing the decisions so far. What follows
    /// from more answers follows from a majority of them too.
    pub(super) fn resolve(&self, position: usize, doubt: &Doubt, out: &mut Vec<World>) {
        let round = &self.world.prepare_rounds[position];
        let (role, index) = round.place;
        let mut recoverers = vec![self.scope.replica(round.ballot.proposer)];
        for ((of, at), choice) in self
            .world
            .chosen
            .iter()
            .filter(|decision| decision.0.0 != role)
        {
            for mut informed in recoverers.clone() {
                informed.commit(
                    *of,
                    *at,
                    Commit {
                        choice: choice.clone(),
                        dep_seen: None,
                    },
                );
                recoverers.push(informed);
            }
        }
        let majority = self.world.quorums().majority();
        for answers in self.gather(majority, |id| self.conflicts(position, id), Clone::clone) {
            let told = Vec::from_iter(
                answers
                    .iter()
                    .map(|answer| (answer.after.at(), answer.told.clone())),
            );
            for recoverer in &recoverers {
                if let Resolution::Chosen(choice) = recoverer.resolve(role, index, doubt, &told) {
                    let mut world = self.world.with(answers.iter().map(|answer| &answer.after));
                    world.prepare_rounds.remove(position);
                    world.begin_to_accept(round.place, round.ballot, choice);
                    out.push(world);
                }
            }
        }
    }

    /// Returns the answer that a replica has given to a validation, or those that it may give.
    fn conflicts(&self, position: usize, of: ReplicaId) -> Vec<Answer<Conflicts>> {
        if let Some(told) = self.world.prepare_rounds[position].conflicts.get(&of) {
            let after = Arrived::nothing(&self.world.replicas[of.0 as usize]);
            return vec![Answer {
                after,
                told: told.clone(),
            }];
        }
        let answer = |after: Arrived| {
            let told = after.conflicts.get(&position)?.clone();
            Some(Answer { after, told })
        };
        self.arriving(Message::Question(position), of)
            .into_iter()
            .filter_map(answer)
            .collect()
    }
}

impl World {
    /// Whether a takeover may yet ask for conflicts, and so for any entry.
    pub(super) fn may_validate(&self) -> bool {
        self.quorums().needs_validation() && !self.prepare_rounds.is_empty()
    }

    /// Whether a validation may be waiting for the decision on an entry.
    pub(super) fn is_awaited(&self, (role, _): Place) -> bool {
        self.prepare_rounds
            .iter()
            .any(|round| round.doubt.is_some() && round.place.0 != role)
    }
}
