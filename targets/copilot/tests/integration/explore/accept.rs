//! How a choice is accepted, by a pilot or by a recovery.

use std::collections::BTreeSet;
use std::rc::Rc;

use super::deliver::Message;
use super::steps::{Answer, Steps};
use super::{Place, Rules, World, change_vote};
use depfast_copilot::core::*;

/// A round of Accept requests for one choice.
#[derive(Clone, Hash)]
pub(super) struct AcceptRound {
    pub(super) place: Place,
    pub(super) ballot: Ballot,
    pub(super) choice: Choice,
    pub(super) accepted: BTreeSet<ReplicaId>,
}

impl Steps<'_> {
    /// Adds the states in which a choice has received its missing acceptances.
    pub(super) fn run_accept_round(&self, position: usize, out: &mut Vec<World>) {
        let round = &self.world.accept_rounds[position];
        let lacking = self.world.quorums().majority();
        let lacking = lacking.saturating_sub(round.accepted.len());
        if lacking == 0 {
            return;
        }
        let found = self.gather(
            lacking,
            |id| {
                if round.accepted.contains(&id) {
                    return Vec::new();
                }
                let accepted = self.arriving(Message::Choice(position), id).into_iter();
                accepted.map(|after| Answer { after, told: () }).collect()
            },
            |()| (),
        );
        let complete = found.iter().filter(|those| those.len() == lacking);
        out.extend(complete.map(|those| self.world.with(those.iter().map(|answer| &answer.after))));
    }
}

impl World {
    /// Returns the Accept rounds of an entry.
    pub(super) fn attempts(&self, place: Place) -> impl Iterator<Item = &AcceptRound> {
        let attempts = self.accept_rounds.iter().map(|attempt| &**attempt);
        attempts.filter(move |attempt| attempt.place == place)
    }

    /// Returns the choices that are decided for an entry, or would be if the messages already sent arrived. All of them
    /// can be decided, because no replica that accepts a round had refused the earlier ones.
    pub(super) fn decisions(&self, place: Place) -> impl Iterator<Item = &Choice> {
        let decided = self.chosen.iter().filter(move |(of, _)| *of == place);
        let majority = self.quorums().majority();
        let may_succeed =
            move |attempt: &&AcceptRound| self.may_be_accepted_by(attempt) >= majority;
        let attempts = self.attempts(place).filter(may_succeed);
        let decided = decided.map(|(_, choice)| choice);
        decided.chain(attempts.map(|attempt| &attempt.choice))
    }

    /// How many replicas have accepted an attempt or still may.
    pub(super) fn may_be_accepted_by(&self, attempt: &AcceptRound) -> usize {
        let open = self.replicas.iter().filter(|at| attempt.is_open_at(at));
        attempt.accepted.len() + open.count()
    }

    /// Starts an Accept round. The replica that made the choice accepts it like the others, at any later moment.
    pub(super) fn begin_to_accept(&mut self, place: Place, ballot: Ballot, choice: Choice) {
        self.accept_rounds.push(Rc::new(AcceptRound {
            place,
            ballot,
            choice,
            accepted: BTreeSet::new(),
        }));
        self.accept_rounds
            .sort_by_key(|round| (round.place, round.ballot));
    }

    /// Makes a replica accept a choice. Returns `None` if it refuses.
    pub(super) fn accept(
        &self,
        position: usize,
        at: &mut Rc<Acceptor>,
        rules: &Rules,
    ) -> Option<()> {
        let AcceptRound {
            place: (role, index),
            ballot,
            choice,
            ..
        } = &*self.accept_rounds[position];
        let view = at.view_state(role.other()).current;
        let acceptor = Rc::make_mut(at);
        let reply = acceptor.accept(*role, *index, *ballot, choice.clone(), view);
        reply.ok()?;
        if rules.overwrites_vote {
            change_vote(acceptor, (*role, *index), choice.dep);
        }
        Some(())
    }

    /// Notes an acceptance, which may be the last that was needed.
    pub(super) fn has_accepted(&mut self, position: usize, at: ReplicaId) {
        let majority = self.quorums().majority();
        let round = Rc::make_mut(&mut self.accept_rounds[position]);
        round.accepted.insert(at);
        if round.accepted.len() >= majority {
            let (place, choice) = (round.place, round.choice.clone());
            self.chosen(place, choice);
        }
    }

    pub(super) fn choose_at(&mut self, me: ReplicaId, (role, index): Place, choice: Choice) {
        self.chosen((role, index), choice.clone());
        let commit = Commit {
            choice,
            dep_seen: None,
        };
        self.at(me).commit(role, index, commit);
    }

    fn chosen(&mut self, place: Place, choice: Choice) {
        let is_it = |(known, same): &(Place, Choice)| *known == place && same.is_same(&choice);
        if !self.chosen.iter().any(is_it) {
            self.chosen.push((place, choice));
            let by_place = |(place, choice): &(Place, Choice)| (*place, choice.dep);
            self.chosen.sort_by_key(by_place);
        }
    }
}
