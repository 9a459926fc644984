//! The members that a traced quorum wait depends on.

use std::collections::BTreeSet;

use crate::id::NodeId;

/// A set of nodes that is optimized for repeated insertions of the same few IDs.
#[derive(Default)]
pub(super) struct NodeIdSet {
    /// One bit for each of the nodes below 64.
    low: u64,
    pub(super) all: BTreeSet<NodeId>,
}

impl NodeIdSet {
    pub(super) fn add(&mut self, members: impl Iterator<Item = NodeId>) {
        for member in members {
            let bit = 1u64.checked_shl(member.0).unwrap_or(0);
            if self.low & bit == 0 {
                self.low |= bit;
                self.all.insert(member);
            }
        }
    }
}
