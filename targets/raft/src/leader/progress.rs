//! The replication progress of each peer.

use std::time::Duration;

use depfast::Instant;

use crate::message::FollowerLog;
use crate::state::RaftState;
use crate::types::{LogIndex, ReplicaId, Term};

/// How many messages with entries may be unacknowledged by one peer.
const WINDOW: usize = 4;

/// The leader's view of one peer's log and of the messages in flight to it.
pub(super) struct Progress {
    /// The peer's log is known to match the leader's up to this index.
    pub(super) matched: LogIndex,
    /// The index of the next entry to send.
    pub(super) next: LogIndex,
    /// The latest round that the peer has answered.
    pub(super) acked_round: u64,
    /// What the peer has promised with that answer, if its version tells.
    pub(super) promise: Option<Duration>,
    /// The peer gets no entry up to this index, but a snapshot that covers it.
    pub(super) floor: LogIndex,
    /// The latest round that was sent to the peer.
    pub(super) sent_round: u64,
    /// The number of messages with entries that the peer has not acknowledged.
    pub(super) unacked: usize,
    /// Grows whenever sending resumes from an earlier position. Replies to messages of an earlier epoch do not open the
    /// window.
    pub(super) epoch: u64,
    /// Whether the peer's log position is unknown. Then it is sent one message at a time.
    probing: bool,
    /// Whether a message was not delivered, and no reply has come since. Then the peer is sent only heartbeats.
    unreachable: bool,
    /// Whether the peer's next entries are being read from the log file, or a snapshot is being sent to it.
    pub(super) fetching: bool,
    pub(super) last_reply: Instant,
    /// Whether the peer's disk is full.
    pub(super) full: bool,
    /// Whether the peer was sent anything since the latest heartbeat began.
    pub(super) sent_since_heartbeat: bool,
}

/// What the leader remembers about a message until its reply arrives.
#[derive(Clone, Copy)]
pub(super) struct SentAppend {
    pub(super) epoch: u64,
    /// Only a message with entries takes a place in the window, so only its reply frees one.
    pub(super) has_entries: bool,
}

impl RaftState {
    /// The progress of a peer, if this replica leads in `term`.
    pub(super) fn progress(&mut self, term: Term, peer: ReplicaId) -> Option<&mut Progress> {
        self.leader_state(term)?.peers.get_mut(&peer)
    }
}

impl Progress {
    pub(super) const fn new(next: LogIndex, now: Instant) -> Self {
        Self {
            matched: LogIndex::ZERO,
            next,
            acked_round: 0,
            promise: None,
            floor: LogIndex::ZERO,
            sent_round: 0,
            unacked: 0,
            epoch: 0,
            probing: false,
            unreachable: false,
            fetching: false,
            last_reply: now,
            full: false,
            sent_since_heartbeat: false,
        }
    }

    const fn resume_from(&mut self, from: LogIndex) {
        self.next = from;
        self.unacked = 0;
        self.epoch += 1;
        self.probing = true;
    }

    /// Handles a message that could not be queued. Earlier ones are still on their way, or fail by themselves.
    pub(super) const fn on_refusal(&mut self) {
        self.unreachable = true;
    }

    /// Handles a message whose connection broke.
    pub(super) fn on_failure(&mut self) {
        self.resume_from(self.matched.next());
        self.unreachable = true;
    }

    pub(super) const fn may_send(&self) -> bool {
        !self.fetching && !self.unreachable && self.unacked < if self.probing { 1 } else { WINDOW }
    }

    /// Notes that the peer holds everything up to `index` because of a snapshot.
    pub(super) fn set_matched(&mut self, index: LogIndex) {
        self.matched = self.matched.max(index);
        self.resume_from(self.matched.next());
    }

    /// Handles a reply; returns whether more can be sent.
    pub(super) fn on_reply(&mut self, sent: SentAppend, held: FollowerLog) -> bool {
        self.unreachable = false;
        match held {
            FollowerLog::UpTo(index) => {
                self.matched = self.matched.max(index);
                self.next = self.next.max(self.matched.next());
                self.probing = false;
                if self.matched.next() == self.next {
                    // Nothing is missing, so no reply is expected, even if some were lost.
                    self.unacked = 0;
                    self.epoch += 1;
                } else if sent.has_entries && sent.epoch == self.epoch {
                    self.unacked = self.unacked.saturating_sub(1);
                }
                true
            }
            FollowerLog::LacksFrom(index) if sent.epoch == self.epoch => {
                // A peer without a log file has lost its log in a restart.
                self.matched = self.matched.min(index.previous());
                self.resume_from(index.min(self.next));
                true
            }
            FollowerLog::LacksFrom(_) => false,
        }
    }
}
