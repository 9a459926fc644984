//! Proposes batches of requests.

use std::rc::Rc;

use depfast::{QuorumEvent, Verdict};

use super::{InFlightBatch, LeaderState, Replies};
use crate::membership::GroupMembers;
use crate::replica::Raft;
use crate::state::RaftState;
use crate::storage::Lsn;
use crate::types::Term;

/// The maximum number of batches in flight. Beyond that, requests join one larger batch, which costs less per request.
/// Two keep disk and network busy while the next requests arrive.
const WINDOW: usize = 2;
/// A batch of this size is proposed at once. A batch travels as one message, during which a follower hears nothing else from its
/// leader, and a larger one would save nothing.
const FULL_BATCH_BYTES: usize = 512 << 10;

impl Raft {
    pub(super) async fn propose_while_leading(self: Rc<Self>, term: Term) {
        loop {
            self.work
                .wait("requests", |()| {
                    let mut state = self.state.borrow_mut();
                    state.leader_state(term).is_none_or(|leading| {
                        leading.next_requests.len() >= leading.min_batch_requests()
                            && leading.may_propose()
                    })
                })
                .await;
            if self.must_wait_for_disk(&mut self.state.borrow_mut(), term) {
                let has_room = |_: &Lsn| !self.is_backlogged();
                self.wal.durable().wait("disk backlog", has_room).await;
                continue;
            }
            let mut state = self.state.borrow_mut();
            if state.leader_state(term).is_none() {
                return;
            }
            self.propose_batch(&mut state, term);
        }
    }

    /// Proposes the next batch if it is full, however many are in flight. The front end limits their bytes.
    pub(crate) fn propose_if_full(&self, state: &mut RaftState) {
        let term = state.term();
        let is_full = |leading: &mut LeaderState| {
            leading.next_batch.size() >= FULL_BATCH_BYTES && leading.successor.is_none()
        };
        if state.leader_state(term).is_some_and(is_full)
            && !self.is_backlogged()
            && let Some(this) = self.this.upgrade()
        {
            this.propose_batch(state, term);
        }
    }

    /// Whether the next batch has writes for which the leader's own disk is too far behind.
    fn must_wait_for_disk(&self, state: &mut RaftState, term: Term) -> bool {
        let has_writes = |leading: &mut LeaderState| !leading.next_batch.is_empty();
        self.is_backlogged() && state.leader_state(term).is_some_and(has_writes)
    }

    /// Starts a round that renews the lease, unless enough batches are in flight anyway.
    pub(super) fn confirm_leadership(self: &Rc<Self>, state: &mut RaftState, term: Term) {
        if state
            .leader_state(term)
            .is_some_and(|leading| leading.may_propose())
            && !self.must_wait_for_disk(state, term)
        {
            self.propose_batch(state, term);
        }
    }

    /// Writes the next batch to the log file and sends it to all peers.
    pub(super) fn propose_batch(self: &Rc<Self>, state: &mut RaftState, term: Term) {
        let next = state.log.last().next();
        let Some(leading) = state.leader_state(term) else {
            return;
        };
        let requests = std::mem::take(&mut leading.next_requests);
        let next_batch = &mut leading.next_batch;
        let batch = (!next_batch.is_empty()).then(|| next_batch.finish(term, next));
        leading.round += 1;
        let round = leading.round;
        let lsn = match &batch {
            Some(batch) => self.append(state, batch.clone()),
            None => Lsn::default(),
        };
        // A batch that changes the members is already committed by a majority of the new ones.
        let voters = GroupMembers::clone(state.membership.group());
        let in_flight = InFlightBatch {
            batch,
            requests,
            last: state.log.last(),
            round,
            began: self.env.now(),
            promise: self.timing.election_timeout.start,
            lsn,
            quorum: QuorumEvent::majority(&self.env, voters.len()),
            voters,
            replies: Replies::default(),
        };
        if lsn == Lsn::default() {
            in_flight.vote(self.me, Verdict::Accept);
        }
        let Some(leading) = state.leader_state(term) else {
            return;
        };
        leading.in_flight.push_back(in_flight);
        let peers: Vec<_> = leading.peers.keys().copied().collect();
        for peer in peers {
            self.send_entries(state, peer);
        }
        self.work.set(());
    }
}

impl LeaderState {
    /// Returns the minimum number of requests for the next batch. A batch that is smaller than the one in flight waits,
    /// because it would cost every replica a flush and take the place of a larger batch.
    pub(super) fn min_batch_requests(&self) -> usize {
        self.in_flight
            .back()
            .map_or(1, |last| last.requests.len().max(1))
    }

    fn may_propose(&self) -> bool {
        self.in_flight.len() < WINDOW && self.successor.is_none()
    }
}
