//! The effect of delivering a message to a replica.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::event::Event;
use super::{Rules, World};
use depfast_copilot::core::*;

/// A message in flight, identified by the position of its round.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Message {
    Proposal(usize),
    Choice(usize),
    Question(usize),
}

/// The messages that were delivered to a replica since some state, and the replica's resulting state.
#[derive(Clone)]
pub(super) struct Arrived {
    pub(super) replica: Rc<Acceptor>,
    /// The dependency of each vote, keyed by the position of the proposal.
    pub(super) votes: BTreeMap<usize, Index>,
    /// Positions of the attempts whose choices were accepted.
    accepted: BTreeSet<usize>,
    /// The report to each recovery, keyed by the recovery's position.
    pub(super) reports: BTreeMap<usize, PrepareReport>,
    /// The answer to each validation, keyed by the recovery's position.
    pub(super) conflicts: BTreeMap<usize, Conflicts>,
    /// The events that have not affected any later event yet.
    pub(super) idle: BTreeSet<Event>,
}

impl Arrived {
    /// Returns the state before any delivery.
    pub(super) fn nothing(at: &Rc<Acceptor>) -> Self {
        Self {
            replica: Rc::clone(at),
            votes: BTreeMap::new(),
            accepted: BTreeSet::new(),
            reports: BTreeMap::new(),
            conflicts: BTreeMap::new(),
            idle: BTreeSet::new(),
        }
    }

    /// Returns the ID of the receiving replica.
    pub(super) fn at(&self) -> ReplicaId {
        self.replica.me()
    }

    /// Returns the replica's answers, which determine its state.
    pub(super) fn answers(&self) -> impl Ord + use<> {
        let reported: Vec<_> = self.reports.keys().copied().collect();
        (
            self.votes.clone(),
            self.accepted.clone(),
            reported,
            self.conflicts.clone(),
        )
    }
}

impl World {
    /// Returns the event that a message causes at its receiver.
    pub(super) fn event(&self, message: Message) -> Event {
        match message {
            Message::Proposal(position) => {
                let fast_round = &self.fast_rounds[position];
                Event::FastAccept(fast_round.place, fast_round.vote.proposed)
            }
            Message::Choice(position) => Event::Accept(self.accept_rounds[position].place),
            Message::Question(position) => {
                let round = &self.prepare_rounds[position];
                match round.doubt {
                    Some(_) => Event::Validate(round.place),
                    None => Event::Prepare(round.place),
                }
            }
        }
    }

    /// Delivers one more message, and returns a result for each possible answer. A refused message gives no result,
    /// because it is equivalent to a lost one.
    pub(super) fn deliver(
        &self,
        message: Message,
        arrived: &Arrived,
        rules: &Rules,
    ) -> Vec<Arrived> {
        if !self.would_answer(message, arrived) {
            return Vec::new();
        }
        let mut next = arrived.clone();
        let happened = self.event(message);
        next.idle.retain(|earlier| !earlier.conflicts(happened));
        next.idle.insert(happened);
        match message {
            Message::Proposal(position) => {
                let votes = self.votes(position, &next.replica);
                let answered = votes.into_iter().map(|(dep, replica)| {
                    let mut next = next.clone();
                    next.replica = replica;
                    next.votes.insert(position, dep);
                    next
                });
                answered.collect()
            }
            Message::Choice(position) => {
                if self.accept(position, &mut next.replica, rules).is_none() {
                    return Vec::new();
                }
                next.accepted.insert(position);
                vec![next]
            }
            Message::Question(position) => {
                let recovery = &self.prepare_rounds[position];
                let (role, index) = recovery.place;
                let asked = Rc::make_mut(&mut next.replica);
                if let Some(doubt) = &recovery.doubt {
                    let Ok(found) =
                        asked.validate(role, index, recovery.ballot, doubt.proposal.dep)
                    else {
                        return Vec::new();
                    };
                    next.conflicts.insert(position, found);
                    return vec![next];
                }
                let Ok(report) = asked.prepare(role, index, recovery.ballot) else {
                    return Vec::new();
                };
                next.reports.insert(position, report);
                vec![next]
            }
        }
    }

    /// Whether a message is new to a replica and not refused.
    fn would_answer(&self, message: Message, arrived: &Arrived) -> bool {
        match message {
            Message::Proposal(position) => {
                !arrived.votes.contains_key(&position)
                    && self.fast_rounds[position].is_open_at(&arrived.replica)
            }
            Message::Choice(position) => {
                !arrived.accepted.contains(&position)
                    && self.accept_rounds[position].is_open_at(&arrived.replica)
            }
            Message::Question(position) => {
                let recovery = &self.prepare_rounds[position];
                if recovery.doubt.is_some() {
                    return !arrived.conflicts.contains_key(&position)
                        && !recovery.conflicts.contains_key(&arrived.at());
                }
                !arrived.reports.contains_key(&position)
                    && !recovery.reports.contains_key(&arrived.at())
                    && self.fast_round_at(recovery.place).is_some()
            }
        }
    }

    /// Returns the state after these deliveries.
    pub(super) fn with<'a>(&self, arrived: impl IntoIterator<Item = &'a Arrived>) -> Self {
        let mut world = self.clone();
        for Arrived {
            replica,
            votes,
            accepted,
            reports,
            conflicts,
            ..
        } in arrived
        {
            let at = replica.me();
            world.replicas[at.0 as usize] = Rc::clone(replica);
            for (position, dep) in votes {
                let fast_round = Rc::make_mut(&mut world.fast_rounds[*position]);
                fast_round.answers.insert(at, *dep);
            }
            for position in accepted {
                world.has_accepted(*position, at);
            }
            for (position, found) in conflicts {
                let recovery = Rc::make_mut(&mut world.prepare_rounds[*position]);
                recovery.conflicts.insert(at, found.clone());
            }
            for (position, report) in reports {
                let recovery = Rc::make_mut(&mut world.prepare_rounds[*position]);
                recovery.reports.insert(at, report.clone());
            }
        }
        world
    }
}
