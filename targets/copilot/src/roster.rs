//! Tracks which log each member has, so that a member that has lost its log is recognised.
//!
//! A replica without its log has forgotten its votes. If it voted again, a majority could decide an entry for the second time.
//! Each log therefore gets a random ID, which is durable before the replica sends anything. Peers log the first ID that they
//! hear of for each member, and the [handshake](depfast::handshake) refuses any other. Only a replacement
//! (`replica/replace.rs`) can take the place of a known log, by naming a greater epoch.

use std::collections::BTreeMap;
use std::io;

pub use depfast::handshake::Incarnation;
use kv::MemberEndpoints;
use kv::owner::NotTheOwner;

use crate::core::{FastQuorum, ReplicaId};
use crate::wire::fields;

/// The replica that has written a log, and its group. Under another ID or among other members, the log's votes would count twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogOwner {
    pub(crate) id: ReplicaId,
    pub(crate) members: Vec<ReplicaId>,
}

fields!(LogOwner: id, members);

impl LogOwner {
    pub(crate) fn new(id: ReplicaId, members: &BTreeMap<ReplicaId, MemberEndpoints>) -> Self {
        let members = members.keys().copied().collect();
        Self { id, members }
    }
}

/// Whose log this is, and the log incarnations that its replica knows for its group. They are kept in the log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Roster {
    /// The replica and the members of its group.
    pub owner: LogOwner,
    /// This replica's log.
    pub own: Incarnation,
    /// Whether the replica votes. A replacement does not until it has caught up.
    pub is_voter: bool,
    /// The latest known log of each peer.
    pub peers: Vec<(ReplicaId, Incarnation)>,
    /// Whether a peer may have heard from this log. Until then, nothing depends on it.
    pub has_met_peers: bool,
    /// Whether the group's fast quorum is three of five. A recovery that assumed the other quorum could lose writes.
    pub is_three_of_five: bool,
}

fields!(Roster: owner, own, is_voter, peers, has_met_peers, is_three_of_five);

/// The replica was started with a fast quorum that it must not use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QuorumMismatch {
    /// The replica's log was written with the given quorum.
    #[error(
        "the log was written with `--fast-quorum {0}`, and another quorum could lose acknowledged writes. Start the replica with that setting"
    )]
    Log(FastQuorum),
    /// A majority of the group uses the given quorum.
    #[error(
        "most members of the group run with `--fast-quorum {0}`. Start the replica with that setting and a new data directory"
    )]
    Group(FastQuorum),
}

/// A peer knows this member by another log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "replica {} knows this member by another log, so it may have lost votes and writes that it has acknowledged. Check `--data` and the addresses in `--member`. If the log is gone, empty the data directory and start the replica with `--replace`",
    witness.0
)]
pub struct LostLog {
    /// The peer that knows the other log.
    pub witness: ReplicaId,
}

/// The replica runs on a log whose place another one has taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this member has been replaced, and the data directory holds its earlier log. Start it with the directory of the replacement, unless that is running already"
)]
pub struct Replaced;

impl Roster {
    /// The roster of a log that had none.
    pub(crate) fn new(
        owner: LogOwner,
        id: u64,
        is_replacement: bool,
        is_three_of_five: bool,
    ) -> Self {
        Self {
            owner,
            own: Incarnation {
                id,
                epoch: is_replacement.into(),
            },
            is_voter: !is_replacement,
            peers: Vec::new(),
            has_met_peers: false,
            is_three_of_five,
        }
    }

    /// Returns the roster with which a replica runs on this log. `new` is the one that its options would give a new log.
    ///
    /// # Errors
    ///
    /// Fails if the log has another fast quorum, or has met a peer under another owner.
    pub(crate) fn claim(self, new: &Self) -> io::Result<Self> {
        if self.is_three_of_five != new.is_three_of_five {
            let mismatch = QuorumMismatch::Log(Self::setting(self.is_three_of_five));
            return Err(io::Error::new(io::ErrorKind::InvalidInput, mismatch));
        }
        let (owner, peers) = (new.owner.clone(), self.peers.iter().map(|(id, _)| *id));
        if self.has_met_peers && self.owner.id != owner.id {
            Err(NotTheOwner::Member(self.owner.id.0).into())
        } else if self.has_met_peers && self.owner != owner {
            Err(NotTheOwner::Members(self.owner.members).into())
        } else if peers
            .clone()
            .any(|peer| peer == owner.id || !owner.members.contains(&peer))
        {
            Err(NotTheOwner::Members(peers.collect()).into())
        } else {
            Ok(Self { owner, ..self })
        }
    }

    /// The setting that stands for a group with or without a fast quorum of three of five.
    pub(crate) const fn setting(is_three_of_five: bool) -> FastQuorum {
        if is_three_of_five {
            FastQuorum::Majority
        } else {
            FastQuorum::AllButOne
        }
    }

    /// The log by which a peer is known.
    pub fn of(&self, peer: ReplicaId) -> Option<Incarnation> {
        let found = self.peers.iter().find(|(id, _)| *id == peer);
        found.map(|(_, incarnation)| *incarnation)
    }
}
