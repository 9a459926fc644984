//! Sends a snapshot to a follower that needs entries which the log no longer has, one chunk at a time.

use std::io;
use std::rc::Rc;

use bytes::Bytes;
use depfast::wire::Wire;

use crate::message::{Part, SNAPSHOT, SnapshotGap, SnapshotReply, SnapshotRequest};
use crate::mutation::Mutation;
use crate::rate_limiter::RateLimiter;
use crate::replica::Raft;
use crate::snapshot::RATE;
use crate::state::RaftState;
use crate::storage::SnapshotReader;
use crate::types::{LogIndex, ReplicaId, Term};

/// After this many unanswered chunks in a row, the transfer ends until the follower answers a heartbeat.
const ATTEMPTS: usize = 5;

impl Raft {
    /// Starts to send the current snapshot to a peer.
    pub(super) fn send_snapshot(self: &Rc<Self>, state: &mut RaftState, peer: ReplicaId) {
        let term = state.term();
        let Some(progress) = state.progress(term, peer) else {
            return;
        };
        let reader = self.snapshots.reader();
        let Some(reader) = reader.filter(|reader| reader.meta().index >= progress.floor) else {
            return;
        };
        progress.fetching = true;
        let this = Rc::clone(self);
        self.env.spawn(async move {
            let sent = this.send_chunks(term, peer, &reader).await;
            let mut state = this.state.borrow_mut();
            let held = match sent {
                Ok(true) => Some(reader.meta().index),
                Ok(false) => None,
                Err(error) => return this.wal.fail(error),
            };
            this.on_snapshot_sent(&mut state, term, peer, held);
        });
    }

    fn on_snapshot_sent(
        self: &Rc<Self>,
        state: &mut RaftState,
        term: Term,
        peer: ReplicaId,
        held: Option<LogIndex>,
    ) {
        let Some(progress) = state.progress(term, peer) else {
            return;
        };
        progress.fetching = false;
        if let Some(index) = held {
            progress.set_matched(index);
            self.work.set(());
            self.send_entries(state, peer);
        }
    }

    /// Returns whether the peer has received the whole snapshot.
    async fn send_chunks(
        self: &Rc<Self>,
        term: Term,
        peer: ReplicaId,
        reader: &SnapshotReader,
    ) -> io::Result<bool> {
        let mut rate_limiter = RateLimiter::new(&self.env, RATE);
        let (mut place, mut unanswered) = (reader.first(), 0);
        while unanswered < ATTEMPTS {
            let chunk = reader.chunk_at(place).await?;
            let (part, bytes) = match chunk {
                Some(chunk) => (Part::Chunk, chunk.bytes),
                None => (Part::End, Bytes::new()),
            };
            rate_limiter.acquire(bytes.len()).await;
            // The peer's ID may have passed to a learner meanwhile, for which this snapshot is too old. Nothing waits between this
            // check and the call, so no part of a snapshot below a learner's floor is ever sent to it.
            let floor = self
                .state
                .borrow_mut()
                .progress(term, peer)
                .map(|progress| progress.floor);
            let is_unchecked = self.mutates(Mutation::OutdatedSnapshot)
                && self.state.borrow_mut().leader_state(term).is_some();
            if floor.is_none_or(|floor| reader.meta().index < floor) && !is_unchecked {
                return Ok(false);
            }
            let request = SnapshotRequest {
                term,
                meta: reader.meta().clone(),
                offset: place,
                part,
            };
            let call = self.rpc.call(peer, SNAPSHOT, vec![request.encode(), bytes]);
            // Only this peer's transfer depends on this wait.
            let reply = self
                .env
                .within(
                    "snapshot chunk",
                    self.timing.election_timeout.end,
                    call.wait("snapshot chunk"),
                )
                .await;
            let answered = matches!(reply, Some(Ok(_)));
            let reply = reply.and_then(Result::ok).and_then(SnapshotReply::decode);
            let Some(reply) = reply else {
                unanswered += 1;
                if !answered {
                    self.env
                        .timeout("snapshot pause", self.timing.heartbeat)
                        .await;
                }
                continue;
            };
            unanswered = 0;
            if !self.note_snapshot_reply(term, peer, &reply) {
                return Ok(false);
            }
            place = match reply.expects {
                SnapshotGap::Nothing => return Ok(true),
                SnapshotGap::From(0) => reader.first(),
                SnapshotGap::From(offset) => offset,
            };
        }
        Ok(false)
    }

    /// Returns whether this replica still leads.
    fn note_snapshot_reply(&self, term: Term, peer: ReplicaId, reply: &SnapshotReply) -> bool {
        let mut state = self.state.borrow_mut();
        if reply.term > state.term() {
            self.become_follower(&mut state, reply.term);
            return false;
        }
        let now = self.env.now();
        let progress = state.progress(term, peer);
        progress.map(|progress| progress.last_reply = now).is_some()
    }
}
