//! Two replicas that learn of the same decisions in different orders execute the same commands in the same order.

use std::collections::BTreeSet;

use bytes::BufMut;
use depfast::Rng;

use depfast_copilot::batch::{Batch, BatchBuilder, ClientId, GroupBuilder};
use depfast_copilot::core::*;

/// The executor's treatment of eliminated dependencies.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Elimination {
    /// The entries keep their place and are executed later.
    ExecuteLater,
    /// The entries are treated as executed, which is a planted flaw.
    MarkExecuted,
}

/// The proposals and the decisions of both logs.
struct Logs {
    entries: Vec<(PilotRole, Index, Value, Commit)>,
}

fn batch(number: u64) -> Batch {
    let mut group = GroupBuilder::default();
    group.push(|op| op.put_u64(number));
    let mut builder = BatchBuilder::default();
    builder.extend(&group.finish(ClientId(1), 0, number));
    builder.take(usize::MAX)
}

impl Logs {
    /// Generates logs in which every command is in one log or in both, and no two entries conflict.
    fn random(rng: &mut Rng) -> Self {
        let mut below = |end: u64| rng.below(0..end);
        let lengths = [1 + below(6), 1 + below(6)];
        let length = |role: PilotRole| lengths[role as usize];
        let view = |role: PilotRole| View {
            number: 0,
            pilot: ReplicaId(role as u32),
            start: Index(1),
        };
        let mut deps = PerPilot::new(|role: PilotRole| {
            let numbers = 0..length(role);
            numbers
                .map(|_| below(length(role.other()) + 1))
                .collect::<Vec<_>>()
        });
        for i in 1..=length(PilotRole::Pilot) {
            for k in 1..=length(PilotRole::Copilot) {
                let covered = deps[PilotRole::Pilot][i as usize - 1] >= k;
                let dep = &mut deps[PilotRole::Copilot][k as usize - 1];
                if !covered && *dep < i {
                    *dep = i;
                }
            }
        }
        let mut entries = Vec::new();
        for role in PilotRole::BOTH {
            for index in 1..=length(role) {
                // Half of the commands are in several places.
                let unique = 100 * (1 + role as u64) + index;
                let number = if below(2) == 0 { below(4) } else { unique };
                let value = Value {
                    origin: view(role),
                    batch: batch(number),
                };
                let choice = Choice {
                    value: (below(5) > 0).then(|| value.clone()),
                    dep: Index(deps[role][index as usize - 1]),
                };
                let commit = Commit {
                    choice: if choice.value.is_some() {
                        choice
                    } else {
                        Choice::NOOP
                    },
                    dep_seen: Some(view(role.other())),
                };
                entries.push((role, Index(index), value, commit));
            }
        }
        Self { entries }
    }

    /// Runs replicas that learn everything in different orders, and occasionally install each other's state. Returns
    /// the order in which each executes the commands.
    fn execute(&self, rng: &mut Rng, elimination: Elimination, takeover: Takeover) -> Lives {
        let mut replicas: Vec<_> = (0..REPLICAS).map(|_| Life::new(self)).collect();
        let mut crossed = false;
        while replicas.iter().any(|replica| !replica.unknown.is_empty()) {
            let learner = rng.below(0..REPLICAS) as usize;
            replicas[learner].learn(self, rng, elimination);
            if takeover == Takeover::Never || rng.below(0..8) > 0 {
                continue;
            }
            let other = rng.below(0..REPLICAS) as usize;
            let theirs = replicas[other].clone();
            crossed |= replicas[learner].take_over(&theirs, takeover);
        }
        Lives {
            orders: replicas.into_iter().map(|replica| replica.order).collect(),
            crossed,
        }
    }
}

const REPLICAS: u64 = 4;

/// The way in which a replica installs another replica's state.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Takeover {
    Never,
    /// The state with more changes is kept.
    KeepNewerState,
    /// The other replica's state is always adopted, which is a planted flaw.
    AlwaysAdopt,
}

struct Lives {
    orders: Vec<Vec<u64>>,
    /// Whether two replicas were ever each ahead in one log.
    crossed: bool,
}

/// The state and the execution history of one replica.
#[derive(Clone)]
struct Life {
    core: Acceptor,
    /// The proposals and decisions that the replica has not learned yet.
    unknown: Vec<usize>,
    order: Vec<u64>,
    done: BTreeSet<u64>,
}

impl Life {
    fn new(logs: &Logs) -> Self {
        let members = [0, 1, 2].map(ReplicaId);
        Self {
            core: Acceptor::new(members[2], &members, false),
            unknown: (0..2 * logs.entries.len()).collect(),
            order: Vec::new(),
            done: BTreeSet::new(),
        }
    }

    fn learn(&mut self, logs: &Logs, rng: &mut Rng, elimination: Elimination) {
        if self.unknown.is_empty() {
            return;
        }
        let chosen = rng.below(0..self.unknown.len() as u64) as usize;
        let number = self.unknown.swap_remove(chosen);
        let (role, index, value, commit) = logs.entries[number / 2].clone();
        if number.is_multiple_of(2) {
            let view = self.core.view_state(role.other()).current;
            let _decided_already = self.core.fast_accept(role, index, value, Index::ZERO, view);
        } else {
            self.core.commit(role, index, commit);
        }
        self.execute(elimination);
    }

    /// Installs another replica's state. Returns whether each of the two was ahead in one log.
    fn take_over(&mut self, theirs: &Self, takeover: Takeover) -> bool {
        let executed = |life: &Self| PerPilot::new(|role| life.core.log(role).executed());
        let (own, others) = (executed(self), executed(theirs));
        if !self.core.install(&others, theirs.core.greatest_dep()) {
            return false;
        }
        if takeover == Takeover::AlwaysAdopt || theirs.order.len() > self.order.len() {
            self.order.clone_from(&theirs.order);
            self.done.clone_from(&theirs.done);
        }
        PilotRole::BOTH
            .iter()
            .any(|role| own[*role] > others[*role])
    }

    fn execute(&mut self, elimination: Elimination) {
        let Self {
            core, order, done, ..
        } = self;
        loop {
            let is_executed =
                |batch: &Batch| batch.commands().all(|command| done.contains(&command.seq));
            let Some((role, index)) = core.next_ready(|_, _, batch| is_executed(batch)) else {
                return;
            };
            let choice = core
                .decision(role, index)
                .expect("it is ready")
                .choice
                .clone();
            if elimination == Elimination::MarkExecuted && role == PilotRole::Copilot {
                while core.log(PilotRole::Pilot).executed() < choice.dep {
                    core.executed(
                        PilotRole::Pilot,
                        core.log(PilotRole::Pilot).executed().next(),
                    );
                }
            }
            if elimination == Elimination::MarkExecuted && role == PilotRole::Pilot {
                let next = core.log(PilotRole::Copilot).executed().next();
                if core.decision(PilotRole::Copilot, next).is_none() && next <= choice.dep {
                    core.executed(PilotRole::Copilot, next);
                }
            }
            if let Some(value) = &choice.value {
                for command in value.batch.commands() {
                    if done.insert(command.seq) {
                        order.push(command.seq);
                    }
                }
            }
            core.executed(role, index);
        }
    }
}

/// Runs one seed. Returns whether two replicas executed differently, and whether two were each ahead in one log.
fn outcome(seed: u64, elimination: Elimination, takeover: Takeover) -> (bool, bool) {
    let mut rng = Rng::new(seed);
    let logs = Logs::random(&mut rng);
    let lives = logs.execute(&mut rng, elimination, takeover);
    let differ = lives.orders.iter().any(|order| *order != lives.orders[0]);
    (differ, lives.crossed)
}

const SEEDS: u64 = 20_000;

#[test]
fn replicas_execute_alike_in_whatever_order_they_learn() {
    for seed in 0..SEEDS {
        let (differ, _) = outcome(seed, Elimination::ExecuteLater, Takeover::Never);
        assert!(!differ, "seed {seed}");
    }
}

#[test]
fn replicas_that_are_ahead_of_each_other_agree() {
    let mut met = 0;
    for seed in 0..SEEDS {
        let (differ, crossed) = outcome(seed, Elimination::ExecuteLater, Takeover::KeepNewerState);
        assert!(!differ, "seed {seed}");
        met += usize::from(crossed);
    }
    assert!(met > 100, "met in {met} seeds");
}

#[test]
fn taking_eliminated_entries_for_executed_is_caught() {
    assert!((0..SEEDS).any(|seed| outcome(seed, Elimination::MarkExecuted, Takeover::Never).0));
}

#[test]
fn taking_over_a_state_that_lacks_own_changes_is_caught() {
    assert!(
        (0..SEEDS).any(|seed| outcome(seed, Elimination::ExecuteLater, Takeover::AlwaysAdopt).0)
    );
}
