//! Mistakes with the copies of directories that were made during a run. They are tried when it is over, with no replica running.
//!
//! - **Any mixture of files, from any moments or groups, is refused or harmless.** Only a consistent earlier copy is exempt.
//! - **A replica never ignores its command.** It refuses members that contradict its log, whatever its messages advise to remove.

use std::collections::{BTreeMap, BTreeSet};

use depfast::NodeId;
use depfast::handshake::Identity;
use history::{Input, Output};
use kv::{Durability, Store};

use super::clients::NAME;
use super::site::{MACHINES, Site, at, machines};
use super::{CommandLine, Operated};
use crate::sim::stored_number;

/// The names under which the outcomes are counted.
pub const COPIES: [&str; 4] = [
    "refused mixtures",
    "harmless mixtures",
    "mixtures of two logs",
    "refused commands",
];

/// How many mixtures are tried after each run.
const MIXTURES: usize = 6;
/// No member ever has this ID, or a greater one.
const STRANGER: u32 = MACHINES + 1;

/// A whole copy of a directory, and the command with which its replica was running.
#[derive(Clone)]
pub(super) struct Backup {
    node: NodeId,
    line: CommandLine,
}

/// What a replica finds in a directory.
struct Content {
    identity: Identity,
    /// The keys of the history that the store has.
    values: BTreeMap<u64, u64>,
    name: Option<u64>,
}

impl Content {
    fn is_blank(&self) -> bool {
        self.values.is_empty() && self.name.is_none() && self.identity.peer_logs.is_empty()
    }
}

impl<S: Operated> Site<S> {
    /// Keeps a copy of a machine's directory for the end of the run, if a replica has accepted it.
    pub(super) fn archive(&self, machine: NodeId, node: NodeId) {
        let is_stored = |line: &CommandLine| line.settings.durability == Durability::Fsync;
        if let Some(line) = self.last_command(machine).filter(is_stored)
            && self.connect(machine).is_some()
        {
            self.archive.borrow_mut().push(Backup { node, line });
        }
    }

    pub(super) async fn misuse_copies(&self) -> Result<(), String> {
        for machine in machines() {
            self.archive(machine, self.copy(machine));
            self.sim.crash(machine);
        }
        // Otherwise a fault that ends would restart a replica.
        self.commands.take();
        let archive = self.archive.take();
        let Some(any) = self.any(&archive) else {
            return Ok(());
        };
        self.contradict(any).await?;
        for _ in 0..MIXTURES {
            let first = self.any(0..archive.len()).unwrap();
            // Most mixtures arise at one member, before and after a restore, a replacement or a rebuild.
            let is_near = self.chance(0.7);
            let fits = |other: &usize| {
                *other != first && (!is_near || archive[*other].line.id == archive[first].line.id)
            };
            if let Some(second) = self.any((0..archive.len()).filter(fits)) {
                self.mix(&archive[first.min(second)], &archive[first.max(second)])
                    .await?;
            }
        }
        Ok(())
    }

    /// Starts a replica on a copy of a node's files. Returns `None` if it refuses them.
    async fn content(&self, node: NodeId, line: &CommandLine) -> Option<Content> {
        let (program, line) = (self.store.clone(), line.clone());
        let inspected = self.run_offline(self.copy(node), |env| program.inspect(env, line));
        let (identity, store): (_, Store) = inspected.await?;
        let value = |key: u64| Some((key, stored_number(&store, &key.to_string())?));
        Some(Content {
            identity,
            values: self.history.keys().filter_map(value).collect(),
            name: stored_number(&store, NAME),
        })
    }

    async fn mix(&self, earlier: &Backup, later: &Backup) -> Result<(), String> {
        let (mut base, mut other) = (earlier, later);
        if self.chance(0.5) {
            (base, other) = (later, earlier);
        }
        let names = [base, other].map(|backup| self.files(backup.node).into_keys());
        let names = BTreeSet::from_iter(names.into_iter().flatten());
        let (mixed, first, share) = (self.copy(base.node), self.any(&names), self.any([0.0, 0.4]));
        let mut changes = Vec::new();
        for name in &names {
            if Some(name) == first || self.chance(share.unwrap()) {
                let is_lost = self.chance(0.2);
                let from = if is_lost {
                    self.spare_node()
                } else {
                    other.node
                };
                self.sim.copy_files(from, mixed, |file| file == name);
                changes.push(format!(
                    "{name} {}",
                    if is_lost { "lost" } else { "exchanged" }
                ));
            }
        }
        let [old, new] = [
            self.content(earlier.node, &earlier.line).await,
            self.content(later.node, &later.line).await,
        ];
        // A copy of a running replica is made at one instant, so it is what a crash would have left.
        let (Some(old), Some(new)) = (old, new) else {
            return Err("mixture: a whole copy of a directory is refused".into());
        };
        let is_one_log = old.identity.log.id == new.identity.log.id;
        if !is_one_log {
            self.env.mark(COPIES[2]);
        }
        let Some(found) = self.content(mixed, &base.line).await else {
            self.env.mark(COPIES[0]);
            return Ok(());
        };
        let is_own = |whole: &&Content| whole.identity.log.id == found.identity.log.id;
        let is_harmless = match [&old, &new].into_iter().find(is_own) {
            // The replica is as one with an empty directory, which its peers notice.
            None => found.is_blank(),
            // Files of one log may also make up the directory of a moment in between. The later one can have less, because
            // an entry that was not committed may have been replaced.
            Some(_) if is_one_log => [&old, &new]
                .iter()
                .any(|whole| self.keeps_acknowledged(whole, &found)),
            Some(whole) => {
                self.keeps_acknowledged(whole, &found)
                    && found
                        .values
                        .keys()
                        .all(|key| whole.values.contains_key(key))
                    && (found.name.is_none() || found.name == whole.name)
            }
        };
        if !is_harmless {
            return Err(format!(
                "mixture: {} starts on {} with {changes:?} from {}, and has {:?} instead of {:?} or {:?}",
                base.line.id, base.node, other.node, found.values, old.values, new.values
            ));
        }
        self.env.mark(COPIES[1]);
        Ok(())
    }

    fn keeps_acknowledged(&self, whole: &Content, found: &Content) -> bool {
        let operations = self.history.operations();
        let is_acknowledged = |value: u64| {
            let mut all = operations.iter();
            all.any(|write| (write.input, write.output) == (Input::Write(value), Output::Ok))
        };
        let mut values = whole.values.iter();
        values.all(|(key, value)| found.values.contains_key(key) || !is_acknowledged(*value))
    }

    /// Starts a replica with members that its group has never had. Those could form a majority without it.
    async fn contradict(&self, backup: &Backup) -> Result<(), String> {
        let before = self.content(backup.node, &backup.line).await;
        let before = before.ok_or("command: a whole copy of a directory is refused")?;
        let mut line = CommandLine {
            is_newcomer: false,
            ..backup.line.clone()
        };
        let mut strangers = (STRANGER..).map(NodeId).map(|id| (id, at(id)));
        let other = self.any(line.members.keys().copied().filter(|id| *id != line.id));
        if let Some(other) = other.filter(|_| self.chance(0.3)) {
            line.members.remove(&other);
            line.members.extend(strangers.next());
        } else {
            line.members
                .extend(strangers.take(self.any([1, 2]).unwrap()));
        }
        let node = self.copy(backup.node);
        loop {
            self.start(node, &line);
            // The replica listens at the address of the machine from which the copy was made.
            let address = &line.members[&line.id].client;
            let Err(message) = self.started_at(node, address).await else {
                break;
            };
            let advised = message.split("remove the file `").nth(1);
            let advised = advised.and_then(|rest| rest.split('`').next());
            let Some(name) = advised.filter(|name| self.files(node).contains_key(*name)) else {
                self.env.mark(COPIES[3]);
                return Ok(());
            };
            self.sim
                .copy_files(self.spare_node(), node, |file| file == name);
        }
        self.sim.crash(node);
        let members = (self.content(node, &line).await).map(|after| after.identity.members);
        let commanded = BTreeSet::from_iter(line.members.into_keys());
        if before.is_blank() && members.as_ref() == Some(&commanded) {
            return Ok(());
        }
        Err(format!(
            "command: {} has worked among {:?}, starts when it is given {commanded:?}, and then has {members:?}",
            line.id, before.identity.members
        ))
    }
}
