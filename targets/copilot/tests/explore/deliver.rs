//! What messages do where they arrive.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::event::Event;
use super::{Rules, World};
use depfast_copilot::core::*;

/// A message on its way: a fast_round's proposal, an attempt's choice or a recovery's question, by position.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Message {
    Proposal(usize),
    Choice(usize),
    Question(usize),
}

/// What has arrived at a replica since a state, and what became of the replica.
#[derive(Clone)]
pub(super) struct Arrived {
    pub(super) replica: Rc<Acceptor>,
    /// By whose proposal's position, the dependency that was answered.
    pub(super) votes: BTreeMap<usize, Index>,
    /// Positions of the attempts whose choices were accepted.
    accepted: BTreeSet<usize>,
    /// To which recovery's question, by position, what was reported.
    pub(super) reports: BTreeMap<usize, PrepareReport>,
    /// The same for the questions of recoveries that are in doubt.
    pub(super) conflicts: BTreeMap<usize, Conflicts>,
    /// What has not yet made a difference to anything after it.
    pub(super) idle: BTreeSet<Event>,
}

impl Arrived {
    /// Nothing.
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

    /// Where.
    pub(super) fn at(&self) -> ReplicaId {
        self.replica.me()
    }

    /// What was answered. What the replica knows follows from that.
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
    /// What a message does where it arrives.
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

    /// After what has arrived one more message does, in the ways in which it may be answered; none if it is refused, which
    /// is as if it were lost.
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

    /// The state after all this.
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
