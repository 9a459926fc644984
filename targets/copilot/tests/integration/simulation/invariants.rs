//! The invariants that must hold at every moment, whatever goes wrong.

use std::collections::BTreeMap;
use std::rc::Rc;

use depfast_copilot::core::{Acceptor, Index, PerPilot, PilotRole, View};
use depfast_copilot::{Copilot, ReplicaId};

use super::cluster::{Cluster, Setup};
use super::entries::{Entries, Replicas};
use super::kept::Kept;
use super::order::{Decisions, Order};
use super::recoveries;
use super::states::States;

/// The start count that stands for a crashed replica. A running replica's count is at least one.
const CRASHED: usize = 0;

/// The observations so far, against which new state is checked.
#[derive(Default)]
pub(crate) struct Invariants {
    decisions: Decisions,
    /// How far the logs of each replica have been compared with the known decisions, for each of its starts.
    compared: BTreeMap<(ReplicaId, usize), PerPilot<Index>>,
    /// The highest index of each log that a decision claims a majority has seen.
    seen_by_majority: PerPilot<Index>,
    /// The highest index of each log that any replica has executed.
    executed: PerPilot<Index>,
    /// The digest of the executed commands, keyed by their number.
    digests: BTreeMap<u64, u64>,
    views: BTreeMap<(PilotRole, ReplicaId), (u64, ReplicaId)>,
    pilots: BTreeMap<(PilotRole, u64, ReplicaId), View>,
    kept: Kept,
    /// The ID of the log with which each member was seen last.
    logs: BTreeMap<ReplicaId, u64>,
    states: States,
    /// The configuration of the group, which is set by the first check.
    setup: Option<Setup>,
    /// The replicas that were running at the previous check.
    running: Vec<(ReplicaId, Rc<Copilot>)>,
    /// How often each replica has replaced its log file, for each of its starts.
    compactions: BTreeMap<(ReplicaId, usize), u64>,
    entries: Entries,
    /// How often a decision was unknown to a majority.
    recoverable: u64,
}

impl Invariants {
    /// Checks all running replicas.
    pub(crate) fn check(&mut self, cluster: &Cluster) -> Result<(), String> {
        self.setup.get_or_insert_with(|| cluster.setup.clone());
        let mut replicas = cluster.running();
        self.check_crashed_replicas(&replicas)?;
        // A crash may undo state that has not been announced yet.
        replicas.retain(|(_, copilot)| copilot.is_durable());
        // A member without its log counts as down until its replacement votes.
        replicas
            .retain(|(id, replica)| replica.is_voter() && !cluster.setup.lost_disks.is_lost(*id));
        for (id, copilot) in &replicas {
            let (id, life) = (*id, lives(cluster, *id));
            let log = copilot.roster().own.id;
            if self.logs.insert(id, log) != Some(log) {
                self.kept.forget(id);
            }
            self.compactions.insert((id, life), copilot.compactions());
            copilot.inspect(|core, machine| {
                self.check_agreement(id, life, core)?;
                self.check_views(id, core)?;
                self.states.check(id, life, core, machine)?;
                if !core.has_unlogged_changes() {
                    self.kept.check(id, core)?;
                }
                for role in PilotRole::BOTH {
                    self.executed[role] = self.executed[role].max(core.log(role).executed());
                }
                let known = self.digests.entry(machine.applied);
                let known = *known.or_insert(machine.digest);
                if known == machine.digest {
                    Ok(())
                } else {
                    let applied = machine.applied;
                    Err(format!(
                        "{id} executed another sequence of {applied} commands"
                    ))
                }
            })?;
        }
        self.entries.check(&replicas)?;
        self.check_beginnings(&replicas)?;
        self.recoverable += recoveries::check(&self.decisions, &replicas, cluster.setup.mutation)?;
        Ok(())
    }

    /// Checks the decisions of replicas that have crashed since the previous check. They may have acknowledged writes
    /// that no other replica knows to be decided.
    fn check_crashed_replicas(&mut self, running: &Replicas) -> Result<(), String> {
        let before = std::mem::replace(&mut self.running, running.to_vec());
        for (id, copilot) in before {
            let runs = running
                .iter()
                .any(|(_, replica)| Rc::ptr_eq(replica, &copilot));
            if !runs && copilot.are_decisions_safe() {
                copilot.inspect(|core, _| self.check_agreement(id, CRASHED, core))?;
                self.compared.remove(&(id, CRASHED));
            }
        }
        Ok(())
    }

    /// Checks the whole state of the running replicas, including the parts that were checked before.
    pub(crate) fn check_all(&mut self, cluster: &Cluster) -> Result<(), String> {
        self.compared.clear();
        self.check(cluster)?;
        self.check_pairs()
    }

    /// Adds the decisions that were seen in messages. Replicas may have truncated them between two checks.
    pub(crate) fn add_decisions(&mut self, sent: &Decisions) -> Result<(), String> {
        for role in PilotRole::BOTH {
            for (index, choice) in &sent[role] {
                if self.decisions[role]
                    .entry(*index)
                    .or_insert_with(|| choice.clone())
                    != choice
                {
                    return Err(format!(
                        "agreement: {role} {index} was announced as {choice:?}, but decided otherwise"
                    ));
                }
            }
        }
        Ok(())
    }

    /// I1: no two replicas decide an entry differently.
    fn check_agreement(
        &mut self,
        id: ReplicaId,
        life: usize,
        core: &Acceptor,
    ) -> Result<(), String> {
        let compared = self.compared.entry((id, life)).or_default();
        for role in PilotRole::BOTH {
            let log = core.log(role);
            let from = log.base().max(compared[role]);
            compared[role] = log.committed();
            for index in from.until(log.last()) {
                let Some(commit) = core.decision(role, index) else {
                    continue;
                };
                if commit.dep_seen.is_some() {
                    let seen = &mut self.seen_by_majority[role.other()];
                    *seen = commit.choice.dep.max(*seen);
                }
                let known = self.decisions[role].entry(index);
                let known = known.or_insert_with(|| commit.choice.clone());
                if *known != commit.choice {
                    return Err(format!(
                        "agreement: {role} {index} is {known:?} but {id} says {:?}",
                        commit.choice
                    ));
                }
            }
        }
        Ok(())
    }

    /// I6, checked without waiting for a view change: no majority would let a view begin among entries that may be
    /// eliminated as dependencies.
    fn check_beginnings(&self, replicas: &Replicas) -> Result<(), String> {
        for role in PilotRole::BOTH {
            let seen = self.seen_by_majority[role];
            let mut behind = Vec::new();
            for (id, copilot) in replicas {
                let (quorums, free) =
                    copilot.inspect(|core, _| (core.quorums(), core.first_free(role)));
                behind.extend((free <= seen).then_some(*id));
                if behind.len() >= quorums.majority() {
                    return Err(format!(
                        "a majority is said to have seen {role} {seen}, but {behind:?} have not"
                    ));
                }
            }
        }
        Ok(())
    }

    /// I8 for views: they only advance, even across restarts, and each has a single start index.
    fn check_views(&mut self, id: ReplicaId, core: &Acceptor) -> Result<(), String> {
        for role in PilotRole::BOTH {
            let view_state = core.view_state(role);
            let name = view_state.promised.max(view_state.current.name());
            let before = self.views.insert((role, id), name);
            if before.is_some_and(|before| before > name) {
                return Err(format!("{id} went back from view {before:?} to {name:?}"));
            }
            let View { number, pilot, .. } = view_state.current;
            let known = *self
                .pilots
                .entry((role, number, pilot))
                .or_insert(view_state.current);
            if known != view_state.current {
                return Err(format!(
                    "{known} and {} are the same view",
                    view_state.current
                ));
            }
        }
        Ok(())
    }

    /// I3: of any two entries with commands in different logs, at least one depends on the other.
    fn check_pairs(&self) -> Result<(), String> {
        let real = |role: PilotRole| {
            self.decisions[role]
                .iter()
                .filter(|(_, choice)| choice.value.is_some())
                .map(|(index, choice)| (*index, choice.dep))
                .collect::<Vec<_>>()
        };
        let (pilot, copilot) = (real(PilotRole::Pilot), real(PilotRole::Copilot));
        // The least dependency of the copilot's entries from each one on.
        let mut least = vec![Index(u64::MAX); copilot.len() + 1];
        for (place, (_, dep)) in copilot.iter().enumerate().rev() {
            least[place] = least[place + 1].min(*dep);
        }
        for (i, dep) in pilot {
            let uncovered = copilot.partition_point(|(k, _)| *k <= dep);
            if least[uncovered] < i {
                return Err(format!(
                    "pair: pilot {i} depends on {dep}, and a later entry misses it"
                ));
            }
        }
        Ok(())
    }

    /// I5: all that was executed is in the order of the decisions. Returns how many states of replicas were compared.
    pub(crate) fn check_order(&self) -> Result<u64, String> {
        let setup = self.setup.as_ref().ok_or("no group was looked at")?;
        Order::of(setup, &self.decisions, &self.executed)?.check(&self.digests, &self.executed)
    }

    /// How many states of replicas there were to compare.
    pub(crate) fn states(&self) -> u64 {
        self.digests.len() as u64
    }

    /// Returns how often a checked decision was still unknown to a majority.
    pub(crate) const fn recoverable(&self) -> u64 {
        self.recoverable
    }

    /// Returns the number of entries that were eliminated as dependencies.
    pub(crate) fn eliminated(&self) -> u64 {
        self.entries.eliminated()
    }

    /// How often log files were replaced.
    pub(crate) fn compactions(&self) -> u64 {
        self.compactions.values().sum()
    }

    pub(crate) fn decided(&self) -> usize {
        PilotRole::BOTH
            .iter()
            .map(|role| self.decisions[*role].len())
            .sum()
    }

    /// Returns the number of view changes.
    pub(crate) fn views(&self) -> usize {
        self.pilots
            .keys()
            .filter(|(_, number, _)| *number > 0)
            .count()
    }

    /// Returns the number of entries that were decided as no-ops.
    pub(crate) fn noops(&self) -> usize {
        let noops = |role: &PilotRole| {
            self.decisions[*role]
                .values()
                .filter(|choice| choice.value.is_none())
                .count()
        };
        PilotRole::BOTH.iter().map(noops).sum()
    }
}

/// How often a replica was started.
fn lives(cluster: &Cluster, id: ReplicaId) -> usize {
    let started = cluster.started();
    let started = started.borrow();
    started.iter().filter(|(started, _)| *started == id).count()
}
