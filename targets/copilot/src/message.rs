//! The messages between replicas.
//!
//! Each request begins with an [`Envelope`](crate::roster::Envelope). Version 0.2.0 and earlier use the numbers 1 to 9. They
//! would execute today's entries differently, so the numbers differ and the versions ignore each other.

use bytes::Bytes;

use crate::core::{
    Ballot, Choice, Commit, Index, PerPilot, PilotRole, ReplicaId, Value, View, ViewState,
};
use crate::roster::Incarnation;
use crate::wire::fields;

/// The number of the call that carries a [`FastAccept`].
pub const FAST_ACCEPT: u8 = 17;
/// The number of the call that carries an [`Accept`].
pub const ACCEPT: u8 = 18;
/// The number of the call that carries a [`Prepare`].
pub const PREPARE: u8 = 19;
/// The number of the message that carries a [`Decided`].
pub const DECIDED: u8 = 20;
/// The number of the call that carries a [`Learn`].
pub const LEARN: u8 = 21;
/// The number of the message that carries groups of commands.
pub const SUBMIT: u8 = 22;
/// The number of the message that carries a [`Heartbeat`].
pub const HEARTBEAT: u8 = 23;
/// The number of the call that carries a [`ViewRequest`].
pub const VIEW: u8 = 24;

/// The number of the call that carries a [`SnapshotRequest`].
pub const SNAPSHOT: u8 = 25;
/// The number of the call with which a replacement asks for a peer's views.
pub const VIEWS: u8 = 26;
/// The number of the call that carries a [`Validate`].
pub const VALIDATE: u8 = 27;
/// The number of the call with which a replacement asks how far a peer knows each log.
pub const LOG_ENDS: u8 = 28;

/// This bit is set in all numbers if the fast quorum is three of five, so that versions without that setting ignore them too.
pub const THREE_OF_FIVE: u8 = 32;

/// A pilot proposes an entry of its log.
#[derive(Clone, Debug)]
pub struct FastAccept {
    /// Selects the pilot's log or the copilot's log.
    pub role: PilotRole,
    /// The position of the entry in its pilot's log.
    pub index: Index,
    /// The proposed batch, with the view in which it is proposed.
    pub value: Value,
    /// The last entry of the other log that the pilot knows.
    pub dep: Index,
    /// The view of the other role in which the pilot knows the dependency.
    pub dep_view: View,
}

/// Asks to accept a choice: on the regular path, or to recover an entry.
#[derive(Clone, Debug)]
pub struct Accept {
    /// Selects the pilot's log or the copilot's log.
    pub role: PilotRole,
    /// The position of the entry in its pilot's log.
    pub index: Index,
    /// The receiver rejects the request if it has promised a higher ballot.
    pub ballot: Ballot,
    /// The commands and the dependency to accept, or a no-op.
    pub choice: Choice,
    /// The view of the other role in which the sender knows the dependency.
    pub dep_view: View,
}

/// Asks what may have been chosen for an entry, to recover it.
#[derive(Clone, Copy, Debug)]
pub struct Prepare {
    /// Selects the pilot's log or the copilot's log.
    pub role: PilotRole,
    /// The position of the entry in its pilot's log.
    pub index: Index,
    /// The receiver rejects the request if it has promised a higher ballot.
    pub ballot: Ballot,
}

/// Asks what conflicts with a proposal that a recovery is in doubt about.
#[derive(Clone, Copy, Debug)]
pub struct Validate {
    /// Selects the pilot's log or the copilot's log.
    pub role: PilotRole,
    /// The position of the entry in its pilot's log.
    pub index: Index,
    /// The receiver rejects the request if it has promised a higher ballot.
    pub ballot: Ballot,
    /// The dependency that was proposed.
    pub dep: Index,
}

/// An entry is decided. The batch is identified by its view, because replicas that voted hold it.
#[derive(Clone, Copy, Debug)]
pub struct Decided {
    /// Selects the pilot's log or the copilot's log.
    pub role: PilotRole,
    /// The position of the entry in its pilot's log.
    pub index: Index,
    /// The view that identifies the batch, or `None` for a no-op.
    pub origin: Option<View>,
    /// The final dependency, which may be later than the proposed one.
    pub dep: Index,
    /// The view of the other role in which a majority knew the dependency, as in [`Commit`].
    pub dep_seen: Option<View>,
}

/// Asks for missed decisions.
#[derive(Clone, Copy, Debug)]
pub struct Learn {
    /// Selects the pilot's log or the copilot's log.
    pub role: PilotRole,
    /// The first index whose decision the sender lacks.
    pub from: Index,
}

/// Consecutive decisions, starting at the requested index.
pub type Decisions = Vec<Commit>;

/// Every replica sends heartbeats to all others.
#[derive(Clone, Debug)]
pub struct Heartbeat {
    /// The sender's current and promised view of each role.
    pub views: PerPilot<ViewState>,
    /// Whether the sender currently holds each role.
    pub serves: PerPilot<bool>,
    /// The index up to which the sender knows all decisions of each log.
    pub committed: PerPilot<Index>,
    /// The index up to which the sender has executed each log.
    pub executed: PerPilot<Index>,
    /// The log incarnation that the sender knows for each peer.
    pub incarnations: Vec<(ReplicaId, Incarnation)>,
}

/// Asks for the next piece of a snapshot, because missed decisions were truncated.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotRequest {
    /// Identifies the transfer, so that a repeated request gets the same piece.
    pub attempt: u64,
    /// The number of the requested piece. The request for piece 0 creates the snapshot.
    pub piece: u64,
}

/// The answer to a [`SnapshotRequest`], which is `None` if the sender does not have that snapshot any more.
#[derive(Clone, Debug)]
pub struct SnapshotPiece {
    /// Identifies the snapshot. A sender that has forgotten a transfer makes another one for a late copy of its first request.
    pub snapshot: u64,
    /// The header in the first piece, and chunks of the store in the others.
    pub chunks: Vec<Bytes>,
    /// Whether the store is complete with this piece.
    pub is_last: bool,
}

/// A candidate's request for a view change.
#[derive(Clone, Copy, Debug)]
pub struct ViewRequest {
    /// The role that the sender wants to take over.
    pub role: PilotRole,
    /// The number of the view that is to begin; its pilot is the sender.
    pub number: u64,
    /// Whether the sender only asks if the promise would be given. No state changes then.
    pub trial: bool,
}

/// The reply to a [`ViewRequest`]: the index after all entries that the replica has seen.
pub type ViewReply = Index;

fields!(FastAccept: role, index, value, dep, dep_view);
fields!(Accept: role, index, ballot, choice, dep_view);
fields!(Prepare: role, index, ballot);
fields!(Validate: role, index, ballot, dep);
fields!(Decided: role, index, origin, dep, dep_seen);
fields!(Learn: role, from);
fields!(SnapshotRequest: attempt, piece);
fields!(SnapshotPiece: snapshot, chunks, is_last);
fields!(Heartbeat: views, serves, committed, executed, incarnations);
fields!(ViewRequest: role, number, trial);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::core::{AcceptReply, FastReply, PrepareReport, Record, Rejection};
    use crate::wire::Wire;

    proptest! {
        #[test]
        fn any_bytes_are_read_without_panic(bytes: Vec<u8>) {
            let bytes = Bytes::from(bytes);
            let _whatever = FastAccept::decode(bytes.clone());
            let _whatever = Accept::decode(bytes.clone());
            let _whatever = Decided::decode(bytes.clone());
            let _whatever = Decisions::decode(bytes.clone());
            let _whatever = Heartbeat::decode(bytes.clone());
            let _whatever = Record::decode(bytes.clone());
            let _whatever = Result::<PrepareReport, Rejection>::decode(bytes.clone());
            let _whatever = Result::<FastReply, Rejection>::decode(bytes.clone());
            let _whatever = Result::<AcceptReply, Rejection>::decode(bytes);
        }
    }
}
