//! The replies to proposals and to requests for a promise or an acceptance.

use super::entry::Commit;
use super::types::{Ballot, Index};
use super::view::ViewState;

/// Why an attempt is refused.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Rejection {
    /// The role is in another view by now, or about to be.
    View(ViewState),
    /// A higher ballot was promised.
    Promised(Ballot),
    /// The entry is decided already.
    Committed(Commit),
    /// The entry is decided, executed and truncated; the log begins after this index.
    Forgotten(Index),
}

/// The answer to a pilot's proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FastReply {
    /// The dependency for which this replica votes.
    pub dep: Index,
    /// Whether this replica knows the proposed dependency, in the view of the other role that the proposal names.
    pub dep_seen: bool,
}

/// The reply to an Accept request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AcceptReply {
    /// Whether the replica knows the dependency, as in [`FastReply`].
    pub dep_seen: bool,
}
