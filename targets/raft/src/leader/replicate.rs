//! Log replication to the peers.
//!
//! New entries are sent to a peer without waiting, up to a window of unacknowledged messages. Beyond that nothing is queued
//! for it: when it answers, the missing entries are read from the log. A message that fails closes the window until the next reply.
//! Otherwise the leader would collect the whole backlog of a dead peer again for every batch. Entries are sent again only after
//! their connection has broken or the peer has reported a gap, so never while a copy is on its way.
//!
//! The window decides only when entries are sent. What a peer counts for in a quorum follows from its replies alone, so no state
//! of the window can lose a write. Nor can it stay closed, because heartbeats bypass it and name the last entry that was sent. The
//! peer either holds that entry or reports a gap, and both replies empty the window.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use depfast::Verdict;
use depfast::wire::Wire;

use super::LeaderState;
use super::progress::{Progress, SentAppend};
use crate::membership::GroupMembers;
use crate::message::{APPEND, AppendReply, AppendRequest};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RaftState;
use crate::storage::{Batch, Extent, LogSlice};
use crate::types::{LogIndex, ReplicaId, Term};

impl Raft {
    /// Sends new entries to a peer, as far as its window allows.
    pub(super) fn send_entries(self: &Rc<Self>, state: &mut RaftState, peer: ReplicaId) {
        let last = state.log.last();
        let term = state.term();
        loop {
            let Some(leading) = state.leader_state(term) else {
                return;
            };
            let round = leading.round;
            let Some(progress) = leading.peers.get_mut(&peer) else {
                return;
            };
            if !progress.may_send() || (progress.next > last && progress.sent_round >= round) {
                return;
            }
            let next = progress.next;
            if next <= progress.floor {
                return self.send_snapshot(state, peer);
            }
            let batches = match state.log.since(next, self.message_bytes) {
                LogSlice::InMemory(batches) => batches,
                LogSlice::OnDisk(extent) => {
                    self.fetch_and_send(state, peer, extent);
                    return;
                }
                LogSlice::Compacted => return self.send_snapshot(state, peer),
            };
            if self.send(state, peer, next, &batches) == SendOutcome::No {
                return;
            }
        }
    }

    /// Reads entries that are no longer in memory, in a coroutine of its own, and sends them to a peer that lags.
    fn fetch_and_send(self: &Rc<Self>, state: &mut RaftState, peer: ReplicaId, extent: Extent) {
        let term = state.term();
        let Some(progress) = state.progress(term, peer) else {
            return;
        };
        progress.fetching = true;
        let (next, epoch) = (progress.next, progress.epoch);
        let this = Rc::clone(self);
        self.env.spawn(async move {
            let batches = this.wal.read(&extent).await;
            let mut state = this.state.borrow_mut();
            let compacted = next < state.log.first_index();
            if compacted {
                this.env.mark("compactions during a read");
            }
            let batches = match batches {
                Ok(batches) => batches,
                // The file was removed in the meantime, because a snapshot covers it.
                Err(_) if compacted => Vec::new(),
                Err(error) => return this.wal.fail(error),
            };
            let Some(progress) = state.progress(term, peer) else {
                return;
            };
            progress.fetching = false;
            // In the meantime a reply may have changed what the peer needs.
            if compacted
                || (progress.next, progress.epoch) != (next, epoch)
                || this.send(&mut state, peer, next, &batches) == SendOutcome::Yes
            {
                this.send_entries(&mut state, peer);
            }
        });
    }

    /// Sends a message without entries. The reply tells what the peer holds.
    pub(super) fn send_heartbeat(self: &Rc<Self>, state: &mut RaftState, peer: ReplicaId) {
        let term = state.term();
        let Some(leading) = state.leader_state(term) else {
            return;
        };
        let Some(progress) = leading.peers.get(&peer) else {
            return;
        };
        // Before the first entry, only the term at the end of the snapshot is known.
        let next = progress.next.max(state.log.first_index());
        self.send(state, peer, next, &[]);
    }

    fn send(
        self: &Rc<Self>,
        state: &mut RaftState,
        peer: ReplicaId,
        next: LogIndex,
        batches: &[Batch],
    ) -> SendOutcome {
        let (term, commit) = (state.term(), state.commit);
        let previous = next.previous();
        let previous_term = state
            .log
            .term_at(previous)
            .expect("a leader sends from its own log");
        let Some(leading) = state.leader_state(term) else {
            return SendOutcome::No;
        };
        let round = leading.round;
        let Some(progress) = leading.peers.get_mut(&peer) else {
            return SendOutcome::No;
        };
        let request = AppendRequest {
            term,
            previous,
            previous_term,
            commit,
            round,
            lease: self.lease_to_ask(),
        };
        let mut body = Vec::with_capacity(batches.len() + 2);
        body.push(request.encode());
        body.extend(batches.iter().map(|batch| batch.bytes().clone()));
        let call = self.rpc.call(peer, APPEND, body);
        if call.error().is_some() {
            self.env.mark("refused sends");
            progress.on_refusal();
            return SendOutcome::No;
        }
        progress.sent_round = round;
        progress.sent_since_heartbeat = true;
        if let Some(batch) = batches.last() {
            progress.next = batch.last().next();
            progress.unacked += 1;
        }
        let sent = SentAppend {
            epoch: progress.epoch,
            has_entries: !batches.is_empty(),
        };
        let this = Rc::clone(self);
        call.observe(move |result| match result {
            Ok(bytes) => this.on_append_reply(peer, term, sent, bytes),
            Err(_) if sent.has_entries => {
                let env = this.env.clone();
                // A call may fail while another one is being sent, when the state is borrowed.
                env.spawn(async move { this.on_append_failure(peer, term, sent.epoch) });
            }
            Err(_) => {}
        });
        SendOutcome::Yes
    }

    fn on_append_reply(
        self: &Rc<Self>,
        peer: ReplicaId,
        term: Term,
        sent: SentAppend,
        bytes: Bytes,
    ) {
        let arrived = self.env.now();
        let Some(reply) = AppendReply::decode(bytes) else {
            return;
        };
        let mut state = self.state.borrow_mut();
        if reply.term > state.term() {
            self.become_follower(&mut state, reply.term);
            return;
        }
        let group = GroupMembers::clone(state.membership.group());
        let Some(LeaderState {
            peers,
            in_flight,
            successor,
            member_change,
            is_majority_full,
            ..
        }) = state.leader_state(term)
        else {
            return;
        };
        let Some(progress) = peers.get_mut(&peer) else {
            return;
        };
        progress.last_reply = arrived;
        if reply.round >= progress.acked_round {
            progress.acked_round = reply.round;
            progress.promise = (!self.mutates(Mutation::OwnLease)).then_some(reply.promise);
        }
        progress.full = reply.full;
        let go_on = progress.on_reply(sent, reply.held);
        for batch in in_flight {
            if batch.last <= progress.matched && batch.round <= progress.acked_round {
                let is_needed =
                    batch.quorum.decided().is_none() && batch.quorum.verdict(peer).is_none();
                batch.vote(peer, Verdict::Accept);
                if is_needed {
                    batch.replies.add(arrived, self.env.now());
                    batch.promise = batch.promise.min(progress.promise.unwrap_or(Duration::MAX));
                }
            }
        }
        if *successor == Some(peer) || member_change.is_some() {
            self.work.set(());
        }
        // A full disk takes a few more entries. Beyond them no batch would be committed, and reads would wait behind it.
        let voters = || group.keys().filter_map(|id| peers.get(id));
        let is_silent =
            |peer: &Progress| arrived.since(peer.last_reply) >= self.timing.election_timeout.end;
        let unable = voters().filter(|peer| peer.full || is_silent(peer));
        *is_majority_full = voters().any(|peer| peer.full) && 2 * unable.count() >= group.len();
        #[cfg(feature = "mutations")]
        if self.mutates(Mutation::CommitOldTerm) {
            self.commit_whatever_a_majority_holds(&mut state);
        }
        if go_on {
            self.send_entries(&mut state, peer);
        }
    }

    fn on_append_failure(&self, peer: ReplicaId, term: Term, epoch: u64) {
        let mut state = self.state.borrow_mut();
        let progress = state.progress(term, peer);
        if let Some(progress) = progress.filter(|progress| progress.epoch == epoch) {
            progress.on_failure();
        }
    }
}

#[cfg(feature = "mutations")]
impl Raft {
    fn commit_whatever_a_majority_holds(&self, state: &mut RaftState) {
        let (own, term) = (state.log.last(), state.term());
        let Some(leading) = state.leader_state(term) else {
            return;
        };
        let mut held: Vec<_> = leading.peers.values().map(|peer| peer.matched).collect();
        held.push(own);
        held.sort_unstable();
        let majority = held[(held.len() - 1) / 2];
        if state.log.term_at(majority).is_some_and(|at| at < term) {
            state.commit = state.commit.max(majority);
        }
    }
}

/// Whether a message was queued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SendOutcome {
    Yes,
    No,
}
