//! Merges random sets of the old group's directories and of their backups, and judges each result.
//!
//! What a directory holds, and whose it is, is learned by starting a replica on a copy, and not from the code under test.

use std::collections::BTreeSet;

use depfast::NodeId;
use depfast::handshake::Identity;
use history::{Input, Operation, Output};
use kv::rebuild::{Merge, Salvage, Survivors};
use kv::{Durability, MemberEndpoints, Restoring, Store};

use super::Operated;
use super::clients::{NAME, trace_of};
use super::site::{Site, at, machines};
use crate::expect_linearizable;
use crate::sim::rebuild::expect_last_writes;
use crate::sim::stored_number;

/// The names under which the kinds of rebuilds are counted.
pub const REBUILDS: [&str; 4] = [
    "rebuilds from a majority",
    "rebuilds from a minority",
    "rebuilds that refuse another group",
    "rebuilds with a backup",
];

/// How many sets of directories are merged after each crash.
const SETS: usize = 3;
/// The most backups that are at hand after a crash.
const BACKUPS: usize = 3;

/// A directory at the moment of the crash, or at an earlier one.
struct Directory {
    machine: NodeId,
    is_backup: bool,
    copy: NodeId,
    id: NodeId,
    identity: Identity,
    store: Store,
}

impl Directory {
    fn logs(&self) -> impl Iterator<Item = u64> {
        let logs = self.identity.peer_logs.values().chain([&self.identity.log]);
        logs.map(|log| log.id)
    }
}

fn names(set: &[&Directory]) -> String {
    let name = |directory: &&Directory| {
        let kind = if directory.is_backup {
            "backup"
        } else {
            "last"
        };
        format!("{} ({kind} of {})", directory.copy, directory.machine)
    };
    Vec::from_iter(set.iter().map(name)).join(", ")
}

/// Returns a store with the same content.
pub fn copy_of(store: &Store) -> Store {
    let mut restoring = Restoring::default();
    store
        .snapshot()
        .for_each(|chunk| restoring.take(&chunk).unwrap());
    restoring.finish().unwrap()
}

impl<S: Operated> Site<S> {
    /// Returns the store with which the history goes on. All replicas must just have crashed.
    pub(super) async fn salvage(&self, name: u32) -> Result<Store, String> {
        let is_settled = self.reviewed_requests.get() == Some(self.requests.get());
        let (ours, others) = self.directories(name).await;
        // Replies that were on their way arrive, and all other requests end.
        self.sleep(self.usual.timeout * 2).await;
        expect_linearizable(&self.history.operations())?;
        let is_data = |directory: &&Directory| !directory.store.is_empty();
        if let Some(stranger) = others.iter().find(is_data)
            && let Some(own) = ours.iter().find(is_data)
        {
            if self.merge(&[own, stranger]).await?.is_some() {
                return Err("rebuild: the directories of two groups are merged".into());
            }
            self.env.mark(REBUILDS[2]);
        }
        let mut last = Salvage::default();
        for _ in 0..SETS {
            let share = self.any([0.0, 0.4, 0.7, 1.0]).unwrap();
            let first = self
                .any(&ours)
                .ok_or("rebuild: the group has no directory")?;
            let further = ours
                .iter()
                .filter(|other| other.copy != first.copy && self.chance(share));
            let set = Vec::from_iter([first].into_iter().chain(further));
            self.note(&format!("the directories {} are merged", names(&set)));
            // Directories from different times can be linked only through one that is not in the set.
            let Some(mut salvage) = self.merge(&set).await? else {
                let is_linked =
                    |other: &&Directory| other.logs().any(|log| first.logs().any(|own| own == log));
                if set.iter().all(is_linked) {
                    return Err("rebuild: the directories of one group are refused".into());
                }
                continue;
            };
            if self.store.keeps_longest_log() {
                salvage = self.longest(&set).await?;
            }
            let is_majority = is_settled && self.is_majority(&set, &ours);
            self.judge(&set, &salvage, is_majority)?;
            self.compare_with_subsets(&set, &salvage).await?;
            if is_majority && stored_number(&salvage.store, NAME) != Some(name.into()) {
                return Err("rebuild from a majority: the name of the group is lost".into());
            }
            last = salvage;
        }
        let value = |key: u64| Some((key, stored_number(&last.store, &key.to_string())?));
        self.history
            .begin_again(self.history.keys().filter_map(value), self.now());
        Ok(last.store)
    }

    /// Returns the directories of the named group, and those of others.
    async fn directories(&self, name: u32) -> (Vec<Directory>, Vec<Directory>) {
        let mut backups = Vec::new();
        for (machine, copies) in self.backups.borrow().iter() {
            backups.extend(copies.iter().map(|copy| (*machine, *copy, true)));
        }
        while backups.len() > BACKUPS {
            backups.swap_remove(self.rng().below(0..backups.len() as u64) as usize);
        }
        let last = Vec::from_iter(machines().map(|machine| (machine, self.copy(machine), false)));
        let (all_commands, mut others) = (self.commands.borrow().clone(), Vec::new());
        for (machine, copy, is_backup) in last.into_iter().chain(backups) {
            let commands = all_commands.get(&machine).cloned().unwrap_or_default();
            for mut line in commands {
                let node = self.copy(copy);
                line.settings.durability = Durability::Fsync;
                for (id, member) in &mut line.members {
                    let peer = format!("{node}:{}", id.0);
                    *member = MemberEndpoints { peer, ..at(node) };
                }
                let (program, id) = (self.store.clone(), line.id);
                let inspected = self.run_offline(node, |env| program.inspect(env, line));
                if let Some((identity, store)) = inspected.await {
                    others.push(Directory {
                        machine,
                        is_backup,
                        copy,
                        id,
                        identity,
                        store,
                    });
                    break;
                }
            }
        }
        let has_name =
            |directory: &mut Directory| stored_number(&directory.store, NAME) == Some(name.into());
        let mut ours = Vec::from_iter(others.extract_if(.., has_name));
        if ours.is_empty() {
            // Just after the name was acknowledged, no single directory may know that it is committed.
            let leader = self.history.leader.get();
            ours.extend(others.extract_if(.., |other| {
                !other.is_backup && Some(other.machine) == leader
            }));
        }
        loop {
            let known = BTreeSet::from_iter(ours.iter().flat_map(Directory::logs));
            let is_linked = |other: &Directory| other.logs().any(|log| known.contains(&log));
            match others.iter().position(is_linked) {
                Some(position) => ours.push(others.remove(position)),
                None => return (ours, others),
            }
        }
    }

    /// Returns `None` if the directories are refused for being of different groups.
    async fn merge(&self, set: &[&Directory]) -> Result<Option<Salvage>, String> {
        let mut survivors = Survivors::<S::Merge>::default();
        for directory in set {
            let (node, machine) = (self.copy(directory.copy), directory.machine);
            let read = self.run_offline(node, S::Merge::read).await;
            survivors.add(read.map_err(|error| format!("rebuild: {machine} is refused: {error}"))?);
            if self.files(node) != self.files(directory.copy) {
                return Err(format!("rebuild: the directory of {machine} is changed"));
            }
        }
        Ok(survivors.finish().ok())
    }

    /// A further directory never costs a write. The subsets are each directory alone, and a random one. Only they may
    /// have the commands that the whole reports as dropped.
    async fn compare_with_subsets(
        &self,
        set: &[&Directory],
        whole: &Salvage,
    ) -> Result<(), String> {
        if set.iter().any(|directory| directory.is_backup) {
            self.env.mark(REBUILDS[3]);
        }
        let some = Vec::from_iter(set.iter().copied().filter(|_| self.chance(0.6)));
        let subsets = set.chunks(1).chain([&some[..]]);
        for subset in subsets.filter(|subset| subset.len() < set.len()) {
            let Some(part) = self.merge(subset).await? else {
                continue;
            };
            let is_lost = |write: &Operation| {
                let (Input::Write(value), Output::Ok) = (write.input, write.output) else {
                    return false;
                };
                let has =
                    |salvage: &Salvage| stored_number(&salvage.store, &trace_of(value)).is_some();
                has(&part) && !has(whole)
            };
            let lost = Vec::from_iter(self.history.operations().into_iter().filter(is_lost));
            if lost.len() > whole.dropped {
                let (part, whole) = (names(subset), names(set));
                return Err(format!("rebuild: {part} give {lost:?}, and {whole} do not"));
            }
        }
        Ok(())
    }

    async fn longest(&self, set: &[&Directory]) -> Result<Salvage, String> {
        let mut each = Vec::new();
        for directory in set {
            each.extend(self.merge(&[directory]).await?);
        }
        Ok(each
            .into_iter()
            .max_by_key(|salvage| salvage.entries)
            .unwrap())
    }

    fn is_majority(&self, set: &[&Directory], all: &[Directory]) -> bool {
        let is_intact = |directory: &&&Directory| {
            let (id, identity) = (directory.id, &directory.identity);
            let has_met_others = !identity.peer_logs.is_empty() || identity.members.len() == 1;
            // A leader with an old command lists a member at the address of its predecessor.
            let mut known = all
                .iter()
                .filter_map(|other| other.identity.peer_logs.get(&id));
            let is_replaced =
                known.any(|log| log.id != identity.log.id && log.epoch > identity.log.epoch);
            !directory.is_backup
                && self.machine_of(id) == Some(directory.machine)
                && !self.lost.borrow().contains(&id)
                && has_met_others
                && !is_replaced
        };
        2 * set.iter().filter(is_intact).count() > self.members.borrow().len()
    }

    fn judge(
        &self,
        set: &[&Directory],
        salvage: &Salvage,
        is_majority: bool,
    ) -> Result<(), String> {
        let operations = self.history.operations();
        let result = |key: u64| stored_number(&salvage.store, &key.to_string());
        self.env.mark(REBUILDS[usize::from(!is_majority)]);
        if is_majority {
            let (keys, now) = (self.history.keys(), self.now());
            return expect_last_writes(operations.into_iter(), &salvage.store, keys, now)
                .map_err(|why| format!("rebuild from a majority: {why}"));
        }
        let acknowledged = |value| {
            let is_meant = |write: &&Operation| {
                (write.input, write.output) == (Input::Write(value), Output::Ok)
            };
            operations.iter().find(is_meant)
        };
        for (key, directory) in self
            .history
            .keys()
            .flat_map(|key| set.iter().map(move |one| (key, one)))
        {
            let Some(known) =
                stored_number(&directory.store, &key.to_string()).and_then(acknowledged)
            else {
                continue;
            };
            let is_older =
                |value| acknowledged(value).is_some_and(|kept| kept.returned < known.invoked);
            if result(key).is_none_or(is_older) {
                return Err(format!(
                    "rebuild from a minority: {} has {known:?}, which the result lacks",
                    directory.machine
                ));
            }
        }
        Ok(())
    }
}
