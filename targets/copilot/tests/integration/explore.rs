//! Explores every order of messages in small scopes: a few entries, a takeover or two, restarts of any replica.
//!
//! An undelivered message is lost or late, and a proposer may act on any majority of the answers. Orders that differ
//! only in how events at different replicas interleave are explored once. For that, a message is delivered as late as
//! possible: right before an event at the same replica that depends on it ([`Event::conflicts`]), or before its sender
//! acts on the answer. A step is therefore one conclusion of a proposer, with all the deliveries that it needs. A
//! takeover belongs to no replica, because it does not matter which one runs it.
//!
//! Each search looks for one pair of decisions that must not both be taken ([`Conflict`]), and abandons a path when
//! either has become impossible. States are compared only by the parts that can still matter (`relevance`), ignoring
//! the IDs of followers. The entries to take over are chosen in advance, so that no recovery can ask about the others.
//!
//! Other entries affect a pair only by raising the dependencies of votes. A pair among any number of other entries is
//! therefore explored by itself, with votes that may be raised at any time ([`Scope::among_others`]). Scopes with a few
//! entries are also explored without this abstraction, and those too large for an exhaustive search are sampled
//! ([`sample`]).

mod accept;
mod arrivals;
mod cases;
mod conflict;
mod deliver;
mod event;
mod learn_restart;
mod merge;
mod propose;
mod recover;
mod relevance;
mod sample;
mod steps;
mod symmetry;
mod validate;

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use depfast_copilot::Mutation;
use depfast_copilot::core::*;

use accept::AcceptRound;
use arrivals::Arrivals;
use conflict::{Conflict, is_before};
use propose::FastRound;
use recover::PrepareRound;
use steps::Steps;

/// The bounds of an exploration.
#[derive(Clone, Copy, Debug)]
struct Scope {
    members: u32,
    fast_quorum: FastQuorum,
    /// A violation that the replicas commit on purpose.
    mutation: Option<Mutation>,
    /// The numbers of entries that the pilot and the copilot propose.
    entries: [u64; 2],
    takeovers: usize,
    restarts: usize,
    /// How many times a replica may learn a decision.
    learners: usize,
    /// Whether there are any number of other entries, whatever becomes of them.
    among_others: bool,
    /// The number of states after which a search gives up.
    limit: usize,
}

/// The protocol rules, in which tests can plant flaws.
#[derive(Clone, Copy)]
struct Rules {
    choose: fn(Quorums, &[(ReplicaId, PrepareReport)]) -> Choice,
    final_dependency: fn(Quorums, &[Index]) -> Option<Index>,
    /// Accepting a choice overwrites the vote's dependency.
    overwrites_vote: bool,
    /// A restart forgets decisions of the fast path.
    forgets_mark: bool,
    /// Nothing takes the place of a proposal that a restart loses.
    has_no_placeholder: bool,
}

impl Rules {
    const CORRECT: Self = Self {
        choose,
        final_dependency,
        overwrites_vote: false,
        forgets_mark: false,
        has_no_placeholder: false,
    };
}

type Place = (PilotRole, Index);

impl Scope {
    /// Creates a replica in its initial state.
    fn replica(&self, me: ReplicaId) -> Acceptor {
        let members: Vec<_> = (0..self.members).map(ReplicaId).collect();
        let mut replica = Acceptor::new(me, &members, false).with_fast_quorum(self.fast_quorum);
        replica.set_mutation(self.mutation);
        replica
    }

    /// Returns the number of unexplored entries at the start of each log. There are enough to let a vote have a greater
    /// dependency than was proposed.
    const fn unexplored(&self) -> u64 {
        if self.among_others { 2 } else { 0 }
    }

    /// All entries that are explored.
    fn places(&self) -> Vec<Place> {
        let first = Index(self.unexplored());
        let indices = |role| first.until(Index(first.0 + self.entries[role as usize]));
        let of = |role| indices(role).map(move |index| (role, index));
        PilotRole::BOTH.into_iter().flat_map(of).collect()
    }

    /// Returns the dependencies to which other entries may raise a vote: before the explored entry of the other log, or
    /// beyond it. The distance does not matter.
    fn raised(&self) -> Vec<Index> {
        let (before, beyond) = (Index(1), Index(self.unexplored() + 1));
        match (self.among_others, self.entries) {
            (false, _) => Vec::new(),
            (true, [_, 0]) => vec![before],
            (true, _) => vec![before, beyond],
        }
    }

    /// Returns a search for each combination of takeovers and conflict, omitting mirror images.
    fn searches(&self) -> Vec<Search> {
        let places = self.places();
        let mut placements = vec![Vec::new()];
        for _ in 0..self.takeovers {
            let longer = placements.iter().flat_map(|placement: &Vec<Place>| {
                let further = places
                    .iter()
                    .filter(|place| placement.last() <= Some(place));
                further.map(|place| [&placement[..], &[*place]].concat())
            });
            placements = longer.collect();
        }
        let mut conflicts = Conflict::all(&places);
        // A validation makes the decision on an entry depend on the other log.
        if self.among_others && self.fast_quorum == FastQuorum::AllButOne {
            let is_about_all = |conflict: &Conflict| conflict.places().count() == places.len();
            conflicts.retain(is_about_all);
        }
        let searches = placements.iter().flat_map(|takeovers| {
            let with = |conflict: &Conflict| Search {
                scope: *self,
                takeovers: takeovers.clone(),
                conflict: *conflict,
            };
            conflicts.iter().map(with)
        });
        let mut searches: Vec<_> = searches.collect();
        if self.entries[0] == self.entries[1] {
            let key = |search: &Search| (search.takeovers.clone(), search.conflict);
            searches.retain(|search| key(search) <= key(&search.mirrored()));
        }
        searches
    }
}

/// The parameters of one search.
#[derive(Clone, Debug)]
struct Search {
    scope: Scope,
    /// The entries that are taken over.
    takeovers: Vec<Place>,
    conflict: Conflict,
}

impl Search {
    fn mirrored(&self) -> Self {
        let other = |(role, index): &Place| (role.other(), *index);
        let mut takeovers: Vec<Place> = self.takeovers.iter().map(other).collect();
        takeovers.sort_unstable();
        Self {
            takeovers,
            conflict: self.conflict.mirrored(),
            ..self.clone()
        }
    }
}

#[derive(Clone, Hash)]
struct World {
    replicas: Vec<Rc<Acceptor>>,
    fast_rounds: Vec<Rc<FastRound>>,
    prepare_rounds: Vec<Rc<PrepareRound>>,
    accept_rounds: Vec<Rc<AcceptRound>>,
    chosen: Vec<(Place, Choice)>,
    proposed: [u64; 2],
    restarts: usize,
    learners: usize,
    conflict: Conflict,
    /// The dependencies to which votes may be raised.
    raised: Rc<[Index]>,
}

/// Explores all states. Returns their number, or the first violation.
fn explore(scope: Scope, rules: Rules) -> Result<usize, String> {
    let mut known = Arrivals::default();
    let searches = scope.searches();
    let walks = searches.iter();
    walks.map(|search| walk(search, rules, &mut known)).sum()
}

fn walk(search: &Search, rules: Rules, known: &mut Arrivals) -> Result<usize, String> {
    let scope = &search.scope;
    let start = World::start(search);
    let mut seen = BTreeSet::from([start.fingerprint(scope)]);
    let mut stack = vec![start];
    let mut next = Vec::new();
    while let Some(world) = stack.pop() {
        world.steps(scope, &rules, known, &mut next);
        for mut world in next.drain(..) {
            world.check()?;
            world.close_lost_rounds();
            if world.can_still_conflict(scope, &rules) && seen.insert(world.fingerprint(scope)) {
                if seen.len().is_multiple_of(1 << 20) {
                    println!("{} states, {} to go on from", seen.len(), stack.len());
                }
                stack.push(world);
            }
        }
        if seen.len() > scope.limit {
            return Err(format!("more than {} states", scope.limit));
        }
    }
    let Search {
        takeovers,
        conflict,
        ..
    } = search;
    println!(
        "{conflict:?}, taken over {takeovers:?}: {} states",
        seen.len()
    );
    Ok(seen.len())
}

fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Gives the vote of a replica another dependency.
fn change_vote(at: &mut Acceptor, (role, index): Place, dep: Index) {
    let vote = at.log(role).get(index).and_then(|entry| entry.vote.clone());
    if let Some(vote) = vote {
        at.replay(Record::Voted(role, index, Vote { dep, ..vote }));
    }
}

impl World {
    fn start(search: &Search) -> Self {
        let members: Vec<_> = (0..search.scope.members).map(ReplicaId).collect();
        let unexplored = Index(search.scope.unexplored());
        let replica = |me: &ReplicaId| {
            let mut replica = search.scope.replica(*me);
            for role in PilotRole::BOTH {
                let ballot = Ballot::initial(replica.view_state(role).current);
                let _has_none = replica.prepare(role, unexplored, ballot);
            }
            Rc::new(replica)
        };
        let replicas: Vec<_> = members.iter().map(replica).collect();
        let recovery = |(position, place): (usize, &Place)| {
            let earlier = search.takeovers[..position]
                .iter()
                .filter(|other| *other == place);
            let view = replicas[0].view_state(place.0).current;
            Rc::new(PrepareRound::new(*place, view, 1 + earlier.count() as u32))
        };
        let prepare_rounds = search.takeovers.iter().enumerate();
        Self {
            prepare_rounds: prepare_rounds.map(recovery).collect(),
            replicas,
            fast_rounds: Vec::new(),
            accept_rounds: Vec::new(),
            chosen: Vec::new(),
            proposed: [0; 2],
            conflict: search.conflict,
            raised: search.scope.raised().into(),
            restarts: 0,
            learners: 0,
        }
    }

    fn at(&mut self, id: ReplicaId) -> &mut Acceptor {
        Rc::make_mut(&mut self.replicas[id.0 as usize])
    }

    fn quorums(&self) -> Quorums {
        self.replicas[0].quorums()
    }

    fn ids(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        (0..self.replicas.len() as u32).map(ReplicaId)
    }

    /// Checks that an entry has only one decision (I1), and that no two decided entries conflict (I3).
    fn check(&self) -> Result<(), String> {
        let places = || self.fast_rounds.iter().map(|fast_round| fast_round.place);
        let of_place = |place| self.decisions(place).map(move |choice| (place, choice));
        let decisions: Vec<_> = places().flat_map(of_place).collect();
        for (position, (place, choice)) in decisions.iter().enumerate() {
            for (other, again) in &decisions[position + 1..] {
                if place == other && !choice.is_same(again) {
                    return Err(format!("{place:?}: both {choice:?} and {again:?}"));
                }
                let is_pair = place.0 != other.0;
                if is_pair && is_before(choice, other.1) && is_before(again, place.1) {
                    return Err(format!("pair: {place:?} {choice:?}, {other:?} {again:?}"));
                }
            }
        }
        Ok(())
    }

    fn steps(&self, scope: &Scope, rules: &Rules, known: &mut Arrivals, out: &mut Vec<Self>) {
        let steps = Steps::from(self, scope, rules, known);
        for role in PilotRole::BOTH {
            if self.proposed[role as usize] < scope.entries[role as usize] {
                steps.propose(role, out);
            }
        }
        for (position, fast_round) in self.fast_rounds.iter().enumerate() {
            if !fast_round.over {
                steps.decide(position, out);
            }
        }
        for position in 0..self.prepare_rounds.len() {
            match &self.prepare_rounds[position].doubt {
                Some(doubt) => steps.resolve(position, doubt, out),
                None => steps.recover(position, out),
            }
        }
        if self.restarts < scope.restarts {
            steps.restart(out);
        }
        for (position, round) in self.accept_rounds.iter().enumerate() {
            if self.may_be_learnt(scope) || self.is_awaited(round.place) {
                steps.run_accept_round(position, out);
            }
        }
        if self.may_be_learnt(scope) {
            steps.learn(out);
        }
    }

    /// Whether a replica other than its pilot decides an entry.
    fn is_contended(&self, place: Place) -> bool {
        let is_others = |ballot: Ballot| ballot != Ballot::initial(ballot.view);
        self.prepare_rounds.iter().any(|round| round.place == place)
            || self
                .attempts(place)
                .any(|attempt| is_others(attempt.ballot))
    }

    /// Normalizes the state, so that states that differ only in irrelevant details become equal.
    fn close_lost_rounds(&mut self) {
        let replicas = &self.replicas;
        for fast_round in self
            .fast_rounds
            .iter_mut()
            .filter(|fast_round| !fast_round.over)
        {
            let ((role, index), origin) = (fast_round.place, fast_round.vote.value.origin);
            if !replicas[origin.pilot.0 as usize].is_uncontested(role, index, origin) {
                Rc::make_mut(fast_round).over = true;
            }
        }
    }
}
