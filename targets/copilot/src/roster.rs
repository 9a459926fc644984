//! Tracks which log each member has, so that a member that has lost its log is recognised.
//!
//! A replica without its log has forgotten its votes. If it voted again, a majority could decide an entry for the second time.
//! Each log therefore gets a random ID, which is durable before the replica sends anything. Peers log the first ID that they
//! hear of for each member, and the [handshake](depfast::handshake) refuses any other. Only a replacement
//! (`replica/replace.rs`) can take the place of a known log, by naming a greater epoch.

use bytes::{Bytes, BytesMut};
pub use depfast::handshake::Incarnation;

use crate::core::{FastQuorum, ReplicaId};
use crate::wire::{Wire, fields};

/// Precedes the body of every request, because version 0.3.0 expects it.
#[derive(Clone, Copy, Debug)]
pub struct Envelope {
    /// The sender's log.
    pub sender: Incarnation,
    /// The recipient's log, if the sender has heard of one.
    pub recipient: Option<Incarnation>,
}

/// The log incarnations that a replica knows for its group. They are kept in the log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Roster {
    /// This replica's log.
    pub own: Incarnation,
    /// Whether the replica votes. A replacement does not until it has caught up.
    pub is_voter: bool,
    /// The latest known log of each peer.
    pub peers: Vec<(ReplicaId, Incarnation)>,
    /// Whether the group's fast quorum is three of five. A recovery that assumed the other quorum could lose writes.
    pub is_three_of_five: bool,
}

fields!(Envelope: sender, recipient);

/// The last field is written only if it is set. Versions that do not know it then refuse the log, and read all others.
impl Wire for Roster {
    fn put(&self, out: &mut BytesMut) {
        (self.own, self.is_voter).put(out);
        self.peers.put(out);
        if self.is_three_of_five {
            true.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (own, is_voter, peers) = Wire::take(from)?;
        let is_three_of_five = !from.is_empty() && bool::take(from)?;
        Some(Self {
            own,
            is_voter,
            peers,
            is_three_of_five,
        })
    }
}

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
    pub(crate) fn new(id: u64, is_replacement: bool, is_three_of_five: bool) -> Self {
        Self {
            own: Incarnation {
                id,
                epoch: is_replacement.into(),
            },
            is_voter: !is_replacement,
            peers: Vec::new(),
            is_three_of_five,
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

    /// The envelope of a request to a peer.
    pub fn envelope(&self, peer: ReplicaId) -> Envelope {
        Envelope {
            sender: self.own,
            recipient: self.of(peer),
        }
    }
}
