//! Enumerates the messages that may reach a replica before an event that depends on them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use super::deliver::{Arrived, Message};
use super::{Rules, Scope, World};
use depfast_copilot::core::*;

/// A cache of the possible deliveries to a replica, keyed by its state and the messages in flight. The same key recurs
/// in many states.
#[derive(Default)]
pub(super) struct Arrivals(BTreeMap<u64, Rc<[Arrived]>>);

impl Arrivals {
    /// The maximum size of the cache, which bounds the memory of a search.
    const MAX_ENTRIES: usize = 20_000;

    pub(super) fn at(
        &mut self,
        world: &World,
        at: &Rc<Acceptor>,
        scope: &Scope,
        rules: &Rules,
    ) -> Rc<[Arrived]> {
        if self.0.len() > Self::MAX_ENTRIES {
            self.0.clear();
        }
        let messages = world.messages(at, scope);
        let known = self.0.entry(world.hash_of_messages(at, &messages));
        let arrivals = known.or_insert_with(|| world.arrivals(at, &messages, rules).into());
        Rc::clone(arrivals)
    }
}

impl World {
    /// Returns the messages whose effect on a replica may still matter.
    fn messages(&self, at: &Acceptor, scope: &Scope) -> Vec<Message> {
        let votes = self.pending_votes(at, scope);
        let is_to_vote = |position: &usize| {
            let place = self.fast_rounds[*position].place;
            votes.iter().any(|vote| vote.place == place)
        };
        let makes_a_difference = |position: &usize| {
            let place = self.accept_rounds[*position].place;
            self.may_be_asked(place, scope)
                || self.is_contended(place)
                || votes.iter().any(|vote| vote.looks_at(place))
        };
        let proposals = (0..self.fast_rounds.len()).filter(is_to_vote);
        let choices = (0..self.accept_rounds.len()).filter(makes_a_difference);
        let questions = (0..self.prepare_rounds.len()).map(Message::Question);
        let choices = choices.map(Message::Choice).chain(questions);
        proposals.map(Message::Proposal).chain(choices).collect()
    }

    /// Hashes a replica's state together with the messages that it may receive.
    fn hash_of_messages(&self, at: &Acceptor, messages: &[Message]) -> u64 {
        let mut hasher = DefaultHasher::new();
        let counts = (self.fast_rounds.len(), self.accept_rounds.len());
        (at, messages, counts).hash(&mut hasher);
        for fast_round in &self.fast_rounds {
            let answer = fast_round.answers.get(&at.me());
            (fast_round.place, fast_round.vote.proposed, answer).hash(&mut hasher);
        }
        for attempt in &self.accept_rounds {
            let has_accepted = attempt.accepted.contains(&at.me());
            (attempt.place, attempt.ballot, &attempt.choice, has_accepted).hash(&mut hasher);
        }
        for recovery in &self.prepare_rounds {
            let place = recovery.place;
            let has_reported = recovery.reports.contains_key(&at.me());
            (place, recovery.ballot, has_reported).hash(&mut hasher);
            (
                recovery.doubt.is_some(),
                recovery.conflicts.contains_key(&at.me()),
            )
                .hash(&mut hasher);
        }
        hasher.finish()
    }

    /// Returns all possible deliveries to a replica, in every order that makes a difference.
    fn arrivals(&self, at: &Rc<Acceptor>, messages: &[Message], rules: &Rules) -> Vec<Arrived> {
        let mut seen = BTreeSet::new();
        let mut found = vec![Arrived::nothing(at)];
        let mut position = 0;
        while position < found.len() {
            for message in messages {
                for next in self.deliver(*message, &found[position], rules) {
                    if seen.insert((next.answers(), next.idle.clone())) {
                        found.push(next);
                    }
                }
            }
            position += 1;
        }
        found
    }
}
