//! A leader that cannot commit because its own disk has stalled resigns, with or without mitigation.
//!
//! # The problem
//!
//! A leader with a stalled disk commits through its followers, but not for ever. It stops when its backlog reaches the
//! limit, or when the quorum needs a follower whose missing entries must be read from that disk. Its heartbeats need no
//! disk, so they would prevent an election while no write succeeds.
//!
//! # The algorithm
//!
//! The leader resigns when all of the following hold at every heartbeat for the longest election timeout:
//!
//! - Records wait for its disk, and no flush completes.
//! - It is backlogged or has uncommitted entries, and its commit index does not advance.
//! - Enough followers for a majority have disk space and have replied within the shortest election timeout.
//!
//! It transfers the leadership, and steps down if that fails. It does not campaign again until it has flushed everything
//! that it had appended. Otherwise it could win on the votes of the others, because its log in memory is up to date.
//!
//! A follower replies only after it has flushed its log, so the last condition shows that the others can work without this
//! replica. If all disks are equally slow, either the leader completes a flush in time or the followers are late as well,
//! and the leader does not resign.
//!
//! # Why this is safe
//!
//! - Resigning needs no flush. The successor's vote request deposes the leader in memory. Its own vote is sent only when it
//!   is durable, so a crash forgets nothing that it has promised, and the successor wins without that vote.
//! - Every acknowledged write is durable on a majority, and the transfer gives up the lease before the election starts.
//! - Requests that have not entered the log are redirected. The outcome of writes in flight is reported as unknown.
//! - A replica that does not campaign blocks no election. A majority without it can elect one of its own members, and a
//!   majority that needs it has to wait for its disk in any case.

use std::rc::Rc;

use depfast::Instant;

use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::storage::Lsn;
use crate::types::{LogIndex, Term};

/// A period in which a blocked leader has neither flushed nor committed anything.
pub(super) struct Stall {
    since: Instant,
    position: (Lsn, LogIndex),
}

impl Raft {
    /// Updates `stall` at a heartbeat, and starts to resign if it has lasted too long.
    pub(super) fn resign_if_stalled(self: &Rc<Self>, state: &RaftState, stall: &mut Option<Stall>) {
        if !self.is_blocked_alone(state) {
            *stall = None;
            return;
        }
        let now = self.env.now();
        let position = (self.wal.durable().get(), state.commit);
        let ongoing = stall.take().filter(|stall| stall.position == position);
        let since = ongoing.map_or(now, |stall| stall.since);
        if now.since(since) < self.timing.election_timeout.end {
            *stall = Some(Stall { since, position });
        } else {
            self.env.spawn(Rc::clone(self).resign(state.term()));
        }
    }

    /// Whether writes may be waiting for this leader's disk, while the disks of a majority work.
    fn is_blocked_alone(&self, state: &RaftState) -> bool {
        let RoleState::Leader(leading) = &state.role_state else {
            return false;
        };
        let (group, now) = (state.membership.group(), self.env.now());
        let working = group
            .keys()
            .filter_map(|id| leading.peers.get(id))
            .filter(|peer| !peer.full)
            .filter(|peer| now.since(peer.last_reply) < self.timing.election_timeout.start);
        let has_pending = self.backlog() > 0 && state.commit < state.log.last();
        (self.is_backlogged() || has_pending) && working.count() > group.len() / 2
    }

    async fn resign(self: Rc<Self>, term: Term) {
        if self.has_stepped_down(term) {
            return;
        }
        self.state.borrow_mut().resigned_at = self.wal.end();
        self.env.mark("resignations");
        self.step_down(term).await;
    }
}
