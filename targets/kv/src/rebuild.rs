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
//! # Which directories count towards a majority
//!
//! A majority has every acknowledged write only if each of its members remembers all that it has answered. So a directory does
//! not count if its log is known to be cut short, if its replica had no vote yet, or if another one shows that it was replaced.
//! What such a directory holds is still used.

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
    /// The member, unless the directory is too old to tell.
    pub id: Option<NodeId>,
    /// Its log, which has no ID if it is older than the handshake.
    pub log: Incarnation,
    /// The logs by which it knows its peers.
    pub peer_logs: Logs,
    /// Whether the log has no entries.
    pub is_empty: bool,
    /// Whether the log is known to have been longer.
    pub is_cut_short: bool,
    /// Whether its replica was replacing a member, and did not vote yet.
    pub is_learner: bool,
}

/// Why a directory does not count towards a majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Uncounted {
    /// Its log is known to have been longer.
    CutShort,
    /// It does not say whose it is, or has never met the group.
    Unknown,
    /// Its replica had not become a voting member, or was removed or replaced.
    NoMember,
    /// An earlier directory is that of the same member.
    Duplicate,
}

/// How a protocol combines the logs of one group.
pub trait Merge: Default + 'static {
    /// The content of one directory.
    type Log: 'static;

    /// Reads the environment's directory, and changes nothing in it.
    fn read(env: Env) -> impl Future<Output = io::Result<(Source, Self::Log)>>;

    /// Takes in a log. Only one store is kept, so that memory does not grow with the number of directories.
    fn add(&mut self, log: Self::Log);

    /// Returns the result. For each log in turn, `voters` has the member for which it counts towards a majority.
    fn finish(self, voters: &[Option<NodeId>]) -> Salvage;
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
    /// The last members of the old group, as far as the logs tell.
    pub members: BTreeSet<NodeId>,
    /// The members whose directories count.
    pub present: BTreeSet<NodeId>,
    /// The positions of the other directories, and why they do not count.
    pub uncounted: Vec<(usize, Uncounted)>,
}

impl Salvage {
    /// Whether the directories are those of a majority, so that the store has every acknowledged write.
    pub fn is_complete(&self) -> bool {
        2 * self.present.len() > self.members.len()
    }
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
        self.sources.push(source);
        self.logs.add(log);
    }

    /// Merges the logs.
    ///
    /// # Errors
    ///
    /// Fails if they are not all of one group.
    pub fn finish(self) -> Result<Salvage, DifferentGroups> {
        let group = one_group(&self.sources)?;
        let voter = |(position, source): (usize, &Source)| {
            let id = source
                .id
                .filter(|_| group.contains(&position))
                .ok_or(Uncounted::Unknown)?;
            let known = group
                .iter()
                .filter_map(|other| self.sources[*other].log_of(id));
            let (own, others): (Vec<_>, _) = known.partition(|log| log.id == source.log.id);
            let epoch = |logs: Vec<Incarnation>| logs.iter().map(|log| log.epoch).max();
            let is_displaced = epoch(own) <= epoch(others);
            if source.is_cut_short {
                Err(Uncounted::CutShort)
            } else if is_displaced && !source.log.has_id() {
                Err(Uncounted::Unknown)
            } else if source.is_learner || is_displaced {
                Err(Uncounted::NoMember)
            } else {
                Ok(id)
            }
        };
        let voters = Vec::from_iter(self.sources.iter().enumerate().map(voter));
        let mut salvage = self
            .logs
            .finish(&Vec::from_iter(voters.iter().map(|voter| voter.ok())));
        for (position, voter) in voters.iter().enumerate() {
            let why = match voter {
                Err(why) => *why,
                Ok(id) if !salvage.present.contains(id) => Uncounted::NoMember,
                Ok(_) if voters[..position].contains(voter) => Uncounted::Duplicate,
                Ok(_) => continue,
            };
            salvage.uncounted.push((position, why));
        }
        Ok(salvage)
    }
}

impl Source {
    fn log_of(&self, id: NodeId) -> Option<Incarnation> {
        let own = (self.id == Some(id)).then_some(self.log);
        own.or_else(|| self.peer_logs.get(&id).copied())
    }

    fn known_logs(&self) -> impl Iterator<Item = u64> {
        let logs = self.peer_logs.values().chain([&self.log]);
        logs.filter(|log| log.has_id()).map(|log| log.id)
    }
}

/// Returns the positions of the sources that are linked by logs which they know in common. Only an empty one may be left over.
/// Logs without IDs cannot be told apart, and are taken on trust.
fn one_group(sources: &[Source]) -> Result<BTreeSet<usize>, DifferentGroups> {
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
        None => Ok(group),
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Stands for a group of the members 1 to 3.
    #[derive(Default)]
    struct Three;

    impl Merge for Three {
        type Log = ();

        async fn read(_: Env) -> io::Result<(Source, ())> {
            Err(io::ErrorKind::Unsupported.into())
        }

        fn add(&mut self, (): ()) {}

        fn finish(self, voters: &[Option<NodeId>]) -> Salvage {
            Salvage {
                members: (1..=3).map(NodeId).collect(),
                present: voters.iter().flatten().copied().collect(),
                ..Salvage::default()
            }
        }
    }

    #[test]
    fn only_the_latest_log_of_a_member_counts() {
        let log = |id, epoch| Incarnation { id, epoch };
        let source = |id, log, peer, peers| Source {
            id: Some(NodeId(id)),
            log,
            peer_logs: Logs::from([(NodeId(peer), peers)]),
            ..Source::default()
        };
        for (second, why) in [
            (log(21, 1), None),
            (log(20, 0), Some(Uncounted::NoMember)),
            (log(0, 0), Some(Uncounted::Unknown)),
        ] {
            let mut survivors = Survivors::<Three>::default();
            survivors.add((source(1, log(10, 0), 2, log(21, 1)), ()));
            survivors.add((source(2, second, 1, log(10, 0)), ()));
            let salvage = survivors.finish().unwrap();
            assert_eq!(salvage.is_complete(), why.is_none());
            assert_eq!(salvage.uncounted, Vec::from_iter(why.map(|why| (1, why))));
        }
    }
}
