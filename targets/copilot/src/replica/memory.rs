//! Bounds on the memory that a slow peer or a slow local disk can cost a replica.
//!
//! # Entries for a peer that lags
//!
//! A replica keeps an executed entry until every peer reports that it has executed it too, so that a peer can ask for a decision
//! that it missed. A paused peer reports nothing. With every heartbeat, each log is therefore also truncated to
//! [`log_entries`](crate::Config::log_entries) executed entries and [`log_memory`](crate::Config::log_memory) bytes. A peer
//! that needs an older entry fetches a snapshot.
//!
//! The logs move on while a snapshot is sent. If the peer missed a decision meanwhile and that was dropped too, it would need
//! another snapshot, and so on for as long as the load lasts. The sender therefore raises both limits by the part of the snapshot
//! that it has sent, until the peer stops asking for pieces and decisions. That suffices if the peer fetches faster than the logs
//! grow, and the extra memory is proportional to the size of the store.
//!
//! No acknowledged write is lost by truncation, however small the limits are:
//!
//! - Only executed entries are dropped, so their effect is in the store and in every later snapshot.
//! - They are dropped from memory only. The log file keeps its records until a file that begins with the store replaces it.
//! - A dropped entry is never mistaken for an empty one. A request to vote, promise or accept at its index is rejected as
//!   `Forgotten`, so this replica cannot help a recovery to decide it differently.
//! - A dropped entry counts as conflicting when the replica votes on the other log, so no dependency is missed.
//!
//! # Records for a disk that lags
//!
//! The group commits without a replica whose disk has stalled, so proposals keep arriving there and their records pile up.
//! Beyond [`disk_backlog`](crate::Config::disk_backlog) bytes the replica is *backlogged*: it ignores all requests of peers
//! except heartbeats and view changes, proposes nothing, and fetches no decisions.
//!
//! This is safe because a request is ignored before it changes anything, which is the same as if the network had lost it. No
//! record is discarded, and every reply still waits for the flush. The backlog shrinks by disk writes alone, so backlogged
//! replicas cannot wait for each other. Afterwards the replica catches up as it does after a partition.
//!
//! # Entries behind a gap
//!
//! A replica that has missed an entry cannot execute the later ones until it has fetched that entry or a snapshot. While a peer is
//! known to be ahead and those entries exceed [`gap_bytes`](crate::config::Sizes::gap_bytes), the replica is *overfull*: it proposes
//! nothing, and ignores proposals and requests to accept beyond the ends of its logs. Again that is the same as their loss.
//!
//! If the group needs its votes, the group waits until it has caught up. That ends, because catching up needs no new decision: the
//! peer that is ahead has all that is missing, and a peer that stays silent ceases to count as ahead.

use super::Copilot;
use crate::core::{Entry, Index, PilotRole};

impl Copilot {
    /// Truncates the logs up to what all replicas have executed, and further if they would exceed a limit.
    pub(super) fn forget_executed(&self) {
        let mut state = self.state.borrow_mut();
        let now = self.env.now();
        state
            .snapshots
            .retain(|_, snapshot| !snapshot.is_expired(now));
        let sent = state.snapshots.values().map(|snapshot| snapshot.sent_bytes);
        let extra = sent.max().unwrap_or(0);
        let extra_entries = (extra / size_of::<Entry>()) as u64;
        let max_entries = self.log_entries.saturating_add(extra_entries);
        let max_bytes = self.log_memory.saturating_add(extra);
        for role in PilotRole::BOTH {
            let log = state.core.log(role);
            let executed_by = |peer| {
                let reported = state.peers.get(peer);
                reported.map_or(Index::ZERO, |peer| peer.executed[role])
            };
            let slowest = self.peers.iter().map(executed_by).min();
            let by_count = Index(log.executed().0.saturating_sub(max_entries));
            let least = slowest.unwrap_or(log.executed()).max(by_count);
            let base = log.base_within(least, max_bytes);
            state.core.truncate(role, base);
        }
    }

    /// Decides whether this replica is overfull until its next heartbeat.
    pub(super) fn measure_gap(&self) {
        let is_behind = self.is_behind();
        let mut state = self.state.borrow_mut();
        let waiting = |role| {
            let log = state.core.log(role);
            let entries = log
                .executed()
                .until(log.known())
                .filter_map(|index| log.get(index));
            entries
                .map(|entry| size_of::<Entry>() + entry.bytes())
                .sum::<usize>()
        };
        state.is_overfull =
            is_behind && PilotRole::BOTH.map(waiting).iter().sum::<usize>() > self.sizes.gap_bytes;
    }

    /// Whether a request that brings a batch for this entry is ignored.
    pub(super) fn has_no_room_for(&self, role: PilotRole, index: Index) -> bool {
        let state = self.state.borrow();
        let is_ignored = state.is_overfull && index > state.core.log(role).known();
        if is_ignored {
            self.env.mark("entries ignored behind a gap");
        }
        is_ignored
    }

    /// How many bytes of records wait for this replica's disk.
    pub fn backlog(&self) -> u64 {
        self.wal.backlog()
    }

    pub(super) fn is_backlogged(&self) -> bool {
        self.backlog() > self.disk_backlog
    }
}
