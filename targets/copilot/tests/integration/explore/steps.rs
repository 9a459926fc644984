//! Messages are delivered as late as possible: before a step that needs them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;
use std::slice::from_ref;

use super::arrivals::Arrivals;
use super::deliver::{Arrived, Message};
use super::event::Event;
use super::{Rules, Scope, World, hash_of};
use depfast_copilot::core::*;

/// A replica's answer, with the deliveries that led to it.
#[derive(Clone)]
pub(super) struct Answer<T> {
    pub(super) after: Arrived,
    pub(super) told: T,
}

/// A state from which steps are taken, with all that may arrive before them.
pub(super) struct Steps<'a> {
    pub(super) world: &'a World,
    pub(super) rules: &'a Rules,
    pub(super) scope: &'a Scope,
    arrivals: Vec<Rc<[Arrived]>>,
    /// The relevant state of each replica, from [`World::state`].
    states: Vec<(u32, u64)>,
}

impl<'a> Steps<'a> {
    pub(super) fn from(
        world: &'a World,
        scope: &'a Scope,
        rules: &'a Rules,
        known: &mut Arrivals,
    ) -> Self {
        let arrivals = |at: &Rc<Acceptor>| known.at(world, at, scope, rules);
        Self {
            world,
            rules,
            scope,
            arrivals: world.replicas.iter().map(arrivals).collect(),
            states: world.ids().map(|id| world.state(id, scope)).collect(),
        }
    }

    /// Returns the deliveries that may precede an event at a replica.
    pub(super) fn before(&self, event: Event, at: ReplicaId) -> impl Iterator<Item = &Arrived> {
        let arrivals = self.arrivals[at.0 as usize].iter();
        arrivals.filter(move |arrived| arrived.idle.iter().all(|idle| idle.conflicts(event)))
    }

    /// Returns the possible deliveries of a message to a replica, each with the deliveries that precede it.
    pub(super) fn arriving(&self, message: Message, at: ReplicaId) -> Vec<Arrived> {
        let mut seen = BTreeSet::new();
        self.before(self.world.event(message), at)
            .flat_map(|arrived| self.world.deliver(message, arrived, self.rules))
            .filter(|next| seen.insert(next.answers()))
            .collect()
    }

    /// Returns all sets of answers from up to `most` replicas. Sets that differ only in replica IDs or in irrelevant
    /// state are returned once.
    pub(super) fn gather<T, P: Hash>(
        &self,
        most: usize,
        answers: impl Fn(ReplicaId) -> Vec<Answer<T>>,
        part: impl Fn(&T) -> P,
    ) -> Vec<Vec<Rc<Answer<T>>>> {
        let name = |answer: &Answer<T>| {
            let before = self.states[answer.after.at().0 as usize];
            let after = self.world.outcome(&answer.after, self.scope);
            hash_of(&(before, after, part(&answer.told)))
        };
        let mut found = vec![(Vec::new(), Vec::new())];
        let mut seen = BTreeSet::new();
        for id in self.world.ids() {
            let answers = answers(id).into_iter();
            let answers: BTreeMap<u64, _> = answers
                .map(|answer| (name(&answer), Rc::new(answer)))
                .collect();
            let mut more = Vec::new();
            for (those, names) in found.iter().filter(|(those, _)| those.len() < most) {
                for (name, answer) in &answers {
                    let mut names: Vec<u64> = [&names[..], from_ref(name)].concat();
                    names.sort_unstable();
                    if seen.insert(names.clone()) {
                        more.push(([&those[..], from_ref(answer)].concat(), names));
                    }
                }
            }
            found.extend(more);
        }
        found.into_iter().map(|(those, _)| those).collect()
    }
}

impl World {
    /// Hashes the result of the deliveries to a replica, ignoring the ID of a follower.
    fn outcome(&self, after: &Arrived, scope: &Scope) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.with([after])
            .state(after.at(), scope)
            .hash(&mut hasher);
        for (position, dep) in &after.votes {
            let fast_round = &self.fast_rounds[*position];
            if !fast_round.over {
                (position, fast_round.part(*dep, scope)).hash(&mut hasher);
            }
        }
        for (position, report) in &after.reports {
            let place = self.prepare_rounds[*position].place;
            let fast_round = self.fast_round_at(place);
            let part = fast_round.map(|fast_round| fast_round.part_of_report(report, scope));
            (position, part).hash(&mut hasher);
        }
        hasher.finish()
    }
}
