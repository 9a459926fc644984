//! Makes a new group from the directories that are left of one that has lost its majority.
//!
//! The old logs are merged into one store, and each member of the new group gets a directory that begins with that store.
//! Each protocol explains why its [`Merge`] keeps the acknowledged writes. The old directories are only read.
//!
//! # Why the new group is safe
//!
//! The new directories hold the same state, and no promise or undecided entry, so the protocol begins as in any new group. Their
//! logs have new IDs, and each knows all the others from the start. The [handshake](depfast::handshake) therefore refuses an old
//! member, and any replica with an empty directory that claims a new member's place.
//!
//! # What is promised
//!
//! The result has every acknowledged write whose entry one of the directories holds, so a further directory never costs one. Whether
//! they are those of a majority is not asked, because nothing tells a member's last directory from an earlier copy.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use depfast::handshake::Incarnation;
use depfast::{Env, NodeId, Rng};

use crate::server::{MemberEndpoints, log_id};
use crate::store::Store;

/// The logs of some members.
pub type Logs = BTreeMap<NodeId, Incarnation>;

/// Whose log a directory holds.
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// Its log. It has no ID if nothing can show its group.
    pub log: Incarnation,
    /// The logs by which it knows its peers.
    pub peer_logs: Logs,
    /// Whether the log has no entries.
    pub is_empty: bool,
    /// Whether the log is known to have been longer.
    pub is_cut_short: bool,
}

/// How a protocol combines the logs of one group.
pub trait Merge: Default + 'static {
    /// The content of one directory.
    type Log: 'static;

    /// Reads the environment's directory, and changes nothing in it.
    fn read(env: Env) -> impl Future<Output = io::Result<(Source, Self::Log)>>;

    /// Takes in a log. Only one store is kept, so that memory does not grow with the number of directories.
    fn add(&mut self, log: Self::Log);

    /// Returns the result.
    fn finish(self) -> Salvage;
}

/// All that the old logs hold.
#[derive(Debug, Default)]
pub struct Salvage {
    /// The result of their entries. It includes those that are not known to be committed but may have been acknowledged.
    pub store: Store,
    /// How many entries it includes, counted from the group's beginning.
    pub entries: u64,
    /// How many of those are in none of the logs, although later ones are.
    pub gaps: u64,
    /// How many commands were left out, because they are only in proposals that the group has dropped.
    pub dropped: usize,
    /// The positions of the directories whose logs are known to have been longer.
    pub cut_short: Vec<usize>,
}

/// The directories at these two positions have nothing in common, so they belong to different groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DifferentGroups(pub usize, pub usize);

/// The directories that have been read so far.
#[derive(Default)]
pub struct Survivors<M> {
    sources: Vec<Source>,
    logs: M,
}

impl<M: Merge> Survivors<M> {
    /// Takes in what [`Merge::read`] has returned.
    pub fn add(&mut self, (source, log): (Source, M::Log)) {
        // An empty log is not checked for its group, so nothing else may be taken from it.
        if !source.is_empty {
            self.logs.add(log);
        }
        self.sources.push(source);
    }

    /// Merges the logs.
    ///
    /// # Errors
    ///
    /// Fails if they are not all of one group.
    pub fn finish(self) -> Result<Salvage, DifferentGroups> {
        expect_one_group(&self.sources)?;
        let positions = 0..self.sources.len();
        Ok(Salvage {
            cut_short: positions
                .filter(|at| self.sources[*at].is_cut_short)
                .collect(),
            ..self.logs.finish()
        })
    }
}

impl Source {
    fn known_logs(&self) -> impl Iterator<Item = u64> {
        let logs = self.peer_logs.values().chain([&self.log]);
        logs.filter(|log| log.has_id()).map(|log| log.id)
    }
}

/// Checks that the sources are linked by logs which they know in common. Only an empty one may be left over.
/// Logs without IDs cannot be told apart, and are taken on trust.
fn expect_one_group(sources: &[Source]) -> Result<(), DifferentGroups> {
    let all = || sources.iter().enumerate();
    let has_entries = || all().filter(|(_, source)| !source.is_empty);
    let (with_id, without): (Vec<_>, _) =
        has_entries().partition(|(_, source)| source.log.has_id());
    let mut group = BTreeSet::from_iter(with_id.iter().take(1).chain(&without).map(|(at, _)| *at));
    loop {
        let known = BTreeSet::from_iter(group.iter().flat_map(|at| sources[*at].known_logs()));
        let is_linked = |source: &Source| source.known_logs().any(|log| known.contains(&log));
        match all().find(|(at, source)| !group.contains(at) && is_linked(source)) {
            Some((at, _)) => group.insert(at),
            None => break,
        };
    }
    match with_id.iter().find(|(at, _)| !group.contains(at)) {
        Some((stranger, _)) => Err(DifferentGroups(with_id[0].0, *stranger)),
        None => Ok(()),
    }
}

/// Draws an ID for each new member's log.
pub fn new_logs(members: &BTreeMap<NodeId, MemberEndpoints>, rng: &mut Rng) -> Logs {
    let log = |(member, at): (&NodeId, &MemberEndpoints)| {
        let id = log_id(&at.peer, rng.next_u64());
        (*member, Incarnation { id, epoch: 0 })
    };
    members.iter().map(log).collect()
}
