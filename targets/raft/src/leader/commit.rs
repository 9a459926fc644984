//! How a leader commits batches and answers their clients.
//!
//! # The problem
//!
//! A write may be acknowledged only when every future leader is certain to have it. The leader must establish that without
//! waiting for any particular member, not even for its own disk.
//!
//! # The algorithm
//!
//! Each batch in flight has a [`QuorumEvent`]. A follower counts in it when it has flushed the log up to the end of the
//! batch and has answered a message of the batch's round or a later one. The leader counts when its own log is durable that
//! far. One coroutine waits for the quorum of the oldest batch, advances the commit index, applies the entries and answers
//! the requests in order.
//!
//! # Why this is safe
//!
//! - A committed batch is durable on a majority, which need not include the leader. Every election needs a vote from that
//!   majority, and a member refuses a candidate whose log is less up to date than its own.
//! - Only batches of the leader's own term have a quorum. An entry of an earlier term can be overwritten even when a
//!   majority holds it (figure 8 of the Raft paper), so it is committed only through the empty entry that begins the new
//!   term.
//! - A read is answered only after a majority has replied to a message that was sent after the read arrived. No later leader
//!   can have committed a write before that read.
//! - The coroutine checks after each wait that this replica still leads in the same term. A deposed leader reports the
//!   outcome of its writes in flight as unknown, because its successor may still commit them.

use std::io;
use std::rc::Rc;

use depfast::{Outcome, QuorumEvent, Verdict};

use super::{BatchedRequest, InFlightBatch};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RaftState;
use crate::types::{LogIndex, Term};

impl Raft {
    pub(super) async fn commit_while_leading(self: Rc<Self>, term: Term) {
        loop {
            self.work
                .wait("a batch", |()| {
                    let mut state = self.state.borrow_mut();
                    state
                        .leader_state(term)
                        .is_none_or(|leading| !leading.in_flight.is_empty())
                })
                .await;
            let Some((quorum, before)) = self.first_in_flight(term) else {
                return;
            };
            // A default timeout ends the wait without a majority.
            while quorum.wait("replication").await == Outcome::Timeout
                && !self.mutates(Mutation::TimeoutAsMajority)
            {}
            if self.state.borrow_mut().leader_state(term).is_none() {
                return;
            }
            if let Some(before) = before
                && let Err(error) = self.apply_earlier(before).await
            {
                self.wal.fail(error);
                return;
            }
            let mut state = self.state.borrow_mut();
            while let Some(batch) = pop_ready(&mut state, term) {
                self.commit_batch(&mut state, term, batch);
            }
            drop(state);
            self.work.set(());
        }
    }

    /// Applies the entries of earlier terms, which are committed with the first batch of a new leader.
    async fn apply_earlier(&self, before: LogIndex) -> io::Result<()> {
        {
            let mut state = self.state.borrow_mut();
            state.commit = state.commit.max(before);
        }
        self.apply_until(before).await
    }

    /// The quorum of the oldest batch in flight, and the position before that batch.
    fn first_in_flight(&self, term: Term) -> Option<(QuorumEvent, Option<LogIndex>)> {
        let mut state = self.state.borrow_mut();
        let first = state.leader_state(term)?.in_flight.front()?;
        let before = first.batch.as_ref().map(|batch| batch.first().previous());
        Some((first.quorum.clone(), before))
    }

    /// Counts the leader's own log file like a peer: a leader with a slow disk still commits through the others.
    pub(super) async fn count_own_log_while_leading(self: Rc<Self>, term: Term) {
        let mut counted = self.wal.durable().get();
        loop {
            {
                let mut state = self.state.borrow_mut();
                let Some(leading) = state.leader_state(term) else {
                    return;
                };
                for batch in leading
                    .in_flight
                    .iter()
                    .filter(|batch| batch.lsn <= counted)
                {
                    batch.vote(self.me, Verdict::Accept);
                }
            }
            self.wal
                .durable()
                .wait("own log", |durable| *durable > counted)
                .await;
            counted = self.wal.durable().get();
        }
    }

    /// Commits, applies and answers a batch that a majority holds.
    fn commit_batch(&self, state: &mut RaftState, term: Term, done: InFlightBatch) {
        if done.batch.is_some() {
            done.replies.trace(&self.env, done.began);
        }
        let InFlightBatch {
            batch,
            requests,
            last,
            began,
            promise,
            voters,
            ..
        } = done;
        self.assert_applies_in_order(state, batch.as_ref());
        // The batch is of the current term, so everything before it is committed with it.
        state.commit = state.commit.max(last);
        if state
            .leader_state(term)
            .is_some_and(|leading| !leading.has_committed_in_term)
        {
            self.step_down_if_removed(state);
        }
        if let Some(leading) = state.leader_state(term) {
            leading.has_committed_in_term = true;
            if self.mitigation {
                leading.commit_times.add(&self.env, began);
            }
            self.renew_lease(leading, voters, began, promise);
        }
        let store = &mut state.store;
        let mut entries = batch.iter().flat_map(|batch| batch.entries());
        store.prefetch(batch.iter().flat_map(|batch| batch.entries()));
        let mut changed = None;
        for request in requests {
            let entry = request.has_entry().then(|| entries.next());
            let entry = entry.map(|entry| entry.expect("every write has its entry"));
            match request {
                BatchedRequest::Write(ticket) => {
                    ticket.answer(|reply| {
                        store.apply(entry.unwrap_or_default(), reply);
                    });
                }
                BatchedRequest::Read(query, ticket) => {
                    ticket.answer(|reply| store.query(&query, reply));
                }
                BatchedRequest::Members(ticket) => changed = Some(ticket),
            }
        }
        state.applied = state.applied.max(last);
        if let Some(ticket) = changed {
            self.finish_member_change(state, ticket);
        }
    }
}

fn pop_ready(state: &mut RaftState, term: Term) -> Option<InFlightBatch> {
    let in_flight = &mut state.leader_state(term)?.in_flight;
    in_flight.pop_front_if(|batch| batch.quorum.decided() == Some(Outcome::Ready))
}
