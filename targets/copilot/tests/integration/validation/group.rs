//! Five replicas, their events other than rounds, and the invariants of their decisions.

use std::collections::BTreeMap;

use depfast_copilot::Mutation;
use depfast_copilot::core::{
    Acceptor, Commit, FastQuorum, Index, PerPilot, PilotRole, ReplicaId, View,
};
use testkit::sim::Counts;

use super::rounds::Round;

pub(crate) type Place = (PilotRole, Index);

pub(crate) const ALL: [usize; 5] = [0, 1, 2, 3, 4];

pub(crate) const fn id(member: usize) -> ReplicaId {
    ReplicaId(member as u32)
}

fn empty_replica(member: usize, mutation: Option<Mutation>) -> Acceptor {
    let mut replica =
        Acceptor::new(id(member), &ALL.map(id), false).with_fast_quorum(FastQuorum::Majority);
    replica.set_mutation(mutation);
    replica
}

#[derive(Clone)]
pub(crate) struct Group {
    pub(crate) replicas: [Acceptor; 5],
    /// The role that each replica has taken last, unless it has restarted since.
    pub(crate) roles: [Option<PilotRole>; 5],
    /// All rounds so far. Their requests can arrive at any later time.
    pub(crate) rounds: Vec<Round>,
    pub(crate) decisions: BTreeMap<Place, Commit>,
    pub(crate) counts: Counts,
    mutation: Option<Mutation>,
}

impl Group {
    pub(crate) fn new(mutation: Option<Mutation>) -> Self {
        Self {
            replicas: ALL.map(|member| empty_replica(member, mutation)),
            roles: ALL.map(|member| PilotRole::BOTH.get(member).copied()),
            rounds: Vec::new(),
            decisions: BTreeMap::new(),
            counts: Counts::new(),
            mutation,
        }
    }

    pub(crate) fn count(&mut self, name: &'static str) {
        *self.counts.entry(name).or_default() += 1;
    }

    /// Checks a decision against all others.
    pub(crate) fn decide(&mut self, member: usize, place: Place, commit: &Commit) {
        let known = self
            .decisions
            .entry(place)
            .or_insert_with(|| commit.clone());
        assert!(
            known.choice == commit.choice,
            "agreement: {place:?} is {known:?} and {commit:?}"
        );
        known.dep_seen = known.dep_seen.max(commit.dep_seen);
        for (other, theirs) in self
            .decisions
            .iter()
            .filter(|(other, _)| other.0 != place.0)
        {
            let misses =
                |commit: &Commit, index| commit.choice.value.is_some() && commit.choice.dep < index;
            assert!(
                !(misses(commit, other.1) && misses(theirs, place.1)),
                "conflict: {place:?} and {other:?} are both committed"
            );
            for (waiter, index, awaited) in [(commit, other.1, theirs), (theirs, place.1, commit)] {
                if let (Some(view), Some(value)) = (waiter.dep_seen, &awaited.choice.value) {
                    assert!(
                        value.origin == view || !(view.start..=waiter.choice.dep).contains(&index),
                        "elimination: {index} was seen in {view}, but has the commands of {}",
                        value.origin
                    );
                }
            }
        }
        self.learn(member, place);
    }

    pub(crate) fn learn(&mut self, member: usize, place: Place) {
        self.replicas[member].commit(place.0, place.1, self.decisions[&place].clone());
    }

    /// Executes and truncates the entries that are ready, with or without null-dependency elimination.
    pub(crate) fn truncate(&mut self, member: usize, eliminates: bool) {
        let replica = &mut self.replicas[member];
        while let Some((role, index)) = replica.next_ready(|_, _, _| eliminates) {
            replica.executed(role, index);
            replica.truncate(role, index);
        }
    }

    pub(crate) fn send_snapshot(&mut self, from: usize, to: usize) {
        let Ok([source, replica]) = self.replicas.get_disjoint_mut([from, to]) else {
            return;
        };
        if replica.install(
            &PerPilot::new(|role| source.log(role).executed()),
            source.greatest_dep(),
        ) {
            replica.install_deps(source.executed_deps());
            for role in PilotRole::BOTH {
                replica.learn_view_state(role, *source.view_state(role));
            }
            self.count("snapshots");
        }
    }

    /// Returns the state that a replica had, and leaves it with none.
    fn crash(&mut self, member: usize) -> Acceptor {
        self.roles[member] = None;
        for round in self.rounds.iter_mut().filter(|round| round.owner == member) {
            round.is_over = true;
        }
        std::mem::replace(
            &mut self.replicas[member],
            empty_replica(member, self.mutation),
        )
    }

    /// Restarts a replica from a checkpoint.
    pub(crate) fn restart(&mut self, member: usize) {
        let (old, new) = (self.crash(member), &mut self.replicas[member]);
        let executed = PerPilot::new(|role| old.log(role).executed());
        new.restore(
            &PerPilot::new(|role| *old.view_state(role)),
            &executed,
            old.greatest_dep(),
        );
        new.install_deps(old.executed_deps());
        for record in old.records_after_executed() {
            new.replay(record);
        }
        new.assume_lost_proposal();
    }

    /// The first of `voters` asks them for a role, and gets it if they are a majority. Nobody else enters the view yet.
    pub(crate) fn change_view(&mut self, role: PilotRole, voters: &[usize]) -> Option<View> {
        let promised = self
            .replicas
            .iter()
            .map(|replica| replica.view_state(role).promised.0);
        let (number, pilot) = (promised.max()? + 1, id(*voters.first()?));
        let promise = |voter: &usize| {
            self.replicas[*voter]
                .promise_view(role, (number, pilot))
                .unwrap()
        };
        let start = voters
            .iter()
            .map(promise)
            .max()
            .filter(|_| voters.len() >= 3)?;
        let view = View {
            number,
            pilot,
            start,
        };
        self.replicas[voters[0]].enter(role, view).unwrap();
        self.roles[voters[0]] = Some(role);
        self.count("views");
        Some(view)
    }

    /// Replaces a member that has lost its log. Three others make the new views, and decide all entries before them.
    pub(crate) fn replace(&mut self, member: usize, [a, b, c]: [usize; 3]) {
        self.crash(member);
        self.rounds.retain(|round| round.owner != member);
        for role in PilotRole::BOTH {
            let end = self.last_known(role, &ALL);
            self.replicas[member].inherit_proposals(role, end);
        }
        let views = PerPilot::new(|role| {
            let view = self
                .change_view(role, &[[a, b, c], [b, a, c]][role as usize])
                .unwrap();
            for at in [a, member] {
                self.replicas[at].enter(role, view).unwrap();
            }
            view
        });
        self.recover_all(
            &[a, b, c],
            &PerPilot::new(|role| views[role].start.previous()),
        );
        for place in Vec::from_iter(self.decisions.keys().copied()) {
            self.learn(member, place);
        }
        self.count("replacements");
    }

    pub(crate) fn last_known(&self, role: PilotRole, members: &[usize]) -> Index {
        members
            .iter()
            .map(|member| self.replicas[*member].log(role).known())
            .max()
            .unwrap()
    }

    /// The first of `alive` must decide both logs up to `ends` with their help alone.
    pub(crate) fn recover_all(&mut self, alive: &[usize], ends: &PerPilot<Index>) {
        let of = |role| {
            Index::ZERO
                .until(ends[role])
                .map(move |index| (role, index))
        };
        let mut open = Vec::from_iter(PilotRole::BOTH.into_iter().flat_map(of));
        while !open.is_empty() {
            let before = open.len();
            open.retain(|place| !self.recover(*place, alive));
            assert!(
                open.len() < before,
                "blocked: {alive:?} cannot decide {open:?}"
            );
        }
    }

    /// One undisturbed recovery by the first of `alive`. Returns whether that replica knows the decision afterwards.
    pub(crate) fn recover(&mut self, place @ (role, index): Place, alive: &[usize]) -> bool {
        let owner = alive[0];
        if self.replicas[owner].is_decided(role, index) {
            return true;
        }
        for member in alive {
            let theirs = *self.replicas[*member].view_state(role);
            self.replicas[owner].learn_view_state(role, theirs);
        }
        if !self.replicas[owner].view_state(role).is_active() {
            self.change_view(role, alive);
        }
        let mut round = self.prepare(owner, place);
        while let Some(current) = round {
            self.deliver(current, alive);
            round = self.conclude(current);
        }
        self.replicas[owner].is_decided(role, index)
    }
}
