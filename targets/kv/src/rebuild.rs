//! Makes a new group from one directory of a group that has lost its majority.
//!
//! The old log is read into a store, and each member of the new group gets a directory that begins with that store.
//!
//! # Why this is safe
//!
//! The new directories hold the same state, and no promise or undecided entry, so the protocol begins as in any new group. Their
//! logs have new IDs, and each knows all the others from the start. The [handshake](depfast::handshake) therefore refuses an old
//! member, and any replica with an empty directory that claims a new member's place. The old directory keeps its identity, and
//! so it is refused too.

use std::collections::BTreeMap;

use depfast::handshake::Incarnation;
use depfast::{NodeId, Rng};

use crate::store::Store;

/// All that one log holds.
#[derive(Debug)]
pub struct Salvage {
    /// The result of the log's entries. It includes those that are not known to be committed, because they may have been
    /// acknowledged.
    pub store: Store,
    /// How many entries it includes, counted from the group's beginning.
    pub entries: u64,
    /// How many further entries are left out, because the log lacks one that comes before them.
    pub stranded: u64,
}

/// The logs of a new group's members.
pub type NewLogs = BTreeMap<NodeId, Incarnation>;

/// Draws an ID for each member's log.
pub fn new_logs(members: impl IntoIterator<Item = NodeId>, rng: &mut Rng) -> NewLogs {
    let mut log = || Incarnation {
        id: rng.next_u64() | 1,
        epoch: 0,
    };
    members.into_iter().map(|id| (id, log())).collect()
}
