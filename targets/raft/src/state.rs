//! The state that the coroutines of a replica share. No coroutine borrows it across a wait.
//!
//! Anything in it may change at a wait, and before a spawned coroutine first runs. So a check and the step that depends on it
//! share one borrow, and a leader's coroutine carries its term, which [`RaftState::leader_state`] compares at every access.

use depfast::Instant;
use kv::{ReplicaRole, Store};

use crate::install::IncomingSnapshot;
use crate::leader::LeaderState;
use crate::membership::Membership;
use crate::storage::{HardState, Log, Lsn};
use crate::types::{LogIndex, ReplicaId, Term};

pub(crate) struct RaftState {
    pub(crate) hard: HardState,
    pub(crate) log: Log,
    pub(crate) commit: LogIndex,
    pub(crate) applied: LogIndex,
    pub(crate) store: Store,
    pub(crate) membership: Membership,
    pub(crate) leader: Option<ReplicaId>,
    pub(crate) role_state: RoleState,
    /// When the last message of a leader arrived.
    pub(crate) last_contact: Instant,
    /// The election timeout counts from here.
    pub(crate) election_timer_start: Instant,
    /// The end of the log when this replica last resigned because its disk had stalled.
    pub(crate) resigned_at: Lsn,
    /// How many snapshots were installed.
    pub(crate) installed: u64,
    /// Whether a part of a snapshot is being written.
    pub(crate) receiving: bool,
    pub(crate) incoming: Option<IncomingSnapshot>,
}

/// The role of a replica, with the state that only this role has.
#[expect(clippy::large_enum_variant, reason = "a replica has only one")]
pub(crate) enum RoleState {
    Follower,
    Candidate,
    Leader(LeaderState),
}

impl RaftState {
    pub(crate) const fn term(&self) -> Term {
        self.hard.term
    }

    pub(crate) const fn role(&self) -> ReplicaRole {
        match self.role_state {
            RoleState::Follower => ReplicaRole::Follower,
            RoleState::Candidate => ReplicaRole::Candidate,
            RoleState::Leader(_) => ReplicaRole::Leader,
        }
    }

    /// The leader's state, if this replica leads in `term`.
    pub(crate) const fn leader_state(&mut self, term: Term) -> Option<&mut LeaderState> {
        match &mut self.role_state {
            RoleState::Leader(leading) if self.hard.term.0 == term.0 => Some(leading),
            _ => None,
        }
    }
}
