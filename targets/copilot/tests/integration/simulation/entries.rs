//! The invariants of an entry that is being decided, checked across all replicas.

use std::collections::BTreeMap;
use std::rc::Rc;

use depfast_copilot::core::{
    Acceptor, Ballot, Choice, Entry, Index, PerPilot, PilotRole, Quorums, View, Vote,
};
use depfast_copilot::{Copilot, ReplicaId};

type Place = (PilotRole, Index);

/// The observations of entries that are not yet decided on all replicas.
#[derive(Default)]
pub(crate) struct Entries {
    /// The entries up to this index were decided on every replica that was checked.
    settled: PerPilot<Index>,
    choices: BTreeMap<(Place, Ballot), Choice>,
    proposals: BTreeMap<(Place, View), Vote>,
    eliminated: BTreeMap<Place, View>,
}

/// Replicas whose whole state is durable.
pub(crate) type Replicas = [(ReplicaId, Rc<Copilot>)];

impl Entries {
    /// Returns the number of entries that were eliminated as dependencies.
    pub(crate) fn eliminated(&self) -> u64 {
        self.eliminated.len() as u64
    }

    pub(crate) fn check(&mut self, replicas: &Replicas) -> Result<(), String> {
        for role in PilotRole::BOTH {
            for (id, copilot) in replicas {
                self.note_eliminated(*id, copilot, role)?;
            }
            let last = replicas
                .iter()
                .map(|(_, copilot)| copilot.inspect(|core, _| core.log(role).last()));
            let last = last.max().unwrap_or_default();
            let mut is_settled = true;
            for index in self.settled[role].until(last) {
                let entries = entries_at(replicas, role, index);
                for (id, entry) in &entries {
                    self.check_ballots((role, index), *id, entry)?;
                    self.check_elimination((role, index), *id, entry)?;
                    check_known_to_pilot((role, index), replicas, entry)?;
                }
                if let Some((_, copilot)) = replicas.first() {
                    let quorums = copilot.inspect(|core, _| core.quorums());
                    check_single_path((role, index), replicas, &entries, quorums)?;
                }
                is_settled &= entries.iter().all(|(_, entry)| entry.commit.is_some());
                if is_settled {
                    self.settled[role] = index;
                }
            }
        }
        Ok(())
    }

    /// I2, and the second half of I9: one value per entry and ballot, and a pilot proposes one at an index.
    fn check_ballots(&mut self, place: Place, id: ReplicaId, entry: &Entry) -> Result<(), String> {
        if let Some((ballot, choice)) = &entry.accepted {
            let known = self.choices.entry((place, *ballot));
            let known = known.or_insert_with(|| choice.clone());
            if known != choice {
                return Err(format!(
                    "{place:?} at {ballot}: {id} accepted {choice:?}, another one {known:?}"
                ));
            }
        }
        if let Some(vote) = &entry.vote {
            let known = self.proposals.entry((place, vote.value.origin));
            let known = known.or_insert_with(|| vote.clone());
            if (&known.value, known.proposed) != (&vote.value, vote.proposed) {
                return Err(format!("{place:?}: both {known:?} and {vote:?} proposed"));
            }
        }
        Ok(())
    }

    /// I6: an eliminated dependency is decided either as the batch that was expected, or as a no-op.
    fn check_elimination(&self, place: Place, id: ReplicaId, entry: &Entry) -> Result<(), String> {
        let (Some(view), Some(commit)) = (self.eliminated.get(&place), &entry.commit) else {
            return Ok(());
        };
        match &commit.choice.value {
            Some(value) if value.origin != *view => Err(format!(
                "{place:?} was eliminated as of {view}, and {id} decides {value:?}"
            )),
            _ => Ok(()),
        }
    }

    /// Records the dependencies that a replica has eliminated: the entries up to the dependency of its last executed
    /// entry, if the first of them is undecided.
    fn note_eliminated(
        &mut self,
        id: ReplicaId,
        copilot: &Copilot,
        role: PilotRole,
    ) -> Result<(), String> {
        copilot.inspect(|core, _| {
            let last = core.log(role).executed();
            let dep = core.decision(role, last);
            let dep = dep.map_or(Index::ZERO, |commit| commit.choice.dep);
            let other = role.other();
            let executed = core.log(other).executed();
            let on_cycle = role == PilotRole::Pilot && core.greatest_dep() >= last;
            if on_cycle || core.is_decided(other, executed.next()) {
                return Ok(());
            }
            for index in executed.until(dep) {
                let entry = core.log(other).get(index);
                let Some(vote) = entry.and_then(|entry| entry.vote.as_ref()) else {
                    if core.is_decided(other, index) {
                        continue;
                    }
                    return Err(format!("{id} did not wait for an unknown {other} {index}"));
                };
                self.eliminated.insert((other, index), vote.value.origin);
            }
            Ok(())
        })
    }
}

/// Returns an entry's state on each replica that has not truncated it.
fn entries_at(replicas: &Replicas, role: PilotRole, index: Index) -> Vec<(ReplicaId, Entry)> {
    let entry = |(id, copilot): &(ReplicaId, Rc<Copilot>)| {
        copilot.inspect(|core, _| {
            let log = core.log(role);
            (index > log.base()).then(|| (*id, log.get(index).cloned().unwrap_or_default()))
        })
    };
    replicas.iter().filter_map(entry).collect()
}

/// A pilot has a record at each index at which it has sent a proposal, also after a restart.
fn check_known_to_pilot(place: Place, replicas: &Replicas, entry: &Entry) -> Result<(), String> {
    let (role, index) = place;
    let Some(view) = entry.vote.as_ref().map(|vote| vote.value.origin) else {
        return Ok(());
    };
    let has_lost_it =
        |core: &Acceptor| core.view_state(role).current == view && core.log(role).known() < index;
    match replicas.iter().find(|(id, _)| *id == view.pilot) {
        Some((id, pilot)) if pilot.inspect(|core, _| has_lost_it(core)) => {
            Err(format!("{place:?}: {id} has lost what it proposed"))
        }
        _ => Ok(()),
    }
}

/// I9: a pilot takes the fast path or the regular one, not both.
fn check_single_path(
    place: Place,
    replicas: &Replicas,
    entries: &[(ReplicaId, Entry)],
    quorums: Quorums,
) -> Result<(), String> {
    for (id, copilot) in replicas {
        let own = entries.iter().find(|(holder, _)| holder == id);
        let Some((_, entry)) = own else { continue };
        let Some(vote) = &entry.vote else { continue };
        // A restarted replica serves no view from before its restart.
        let serves = copilot.serves(place.0) == Some(vote.value.origin);
        if !serves || vote.value.origin.pilot != *id {
            continue;
        }
        let initial = Ballot::initial(vote.value.origin);
        let others: Vec<_> = entries
            .iter()
            .filter_map(|(_, entry)| entry.accepted.as_ref())
            .map(|(ballot, _)| *ballot)
            .collect();
        if entry.accepted.is_none() && others.contains(&initial) {
            return Err(format!(
                "{place:?}: {id} had accepted what it did not accept itself"
            ));
        }
        // A higher ballot means that a recovery made the decision.
        let all = entries.len() >= quorums.majority() && entries.len() == replicas.len();
        let alone = all && others.iter().all(|ballot| *ballot == initial);
        if let (Some((ballot, choice)), Some(commit), true) =
            (&entry.accepted, &entry.commit, alone)
            && *ballot == initial
            && commit.choice != *choice
        {
            return Err(format!(
                "{place:?}: {id} had {choice:?} accepted and decided {commit:?}"
            ));
        }
    }
    Ok(())
}
