//! How a follower appends its leader's entries.

use std::time::Duration;

use bytes::Bytes;
use depfast::Responder;
use depfast::wire::Wire;
use kv::ReplicaRole;

use crate::message::{AppendReply, AppendRequest, FollowerLog};
use crate::replica::Raft;
use crate::state::RaftState;
use crate::storage::{Batch, DiskSpace, Record};
use crate::types::{LogIndex, ReplicaId, Term};

impl Raft {
    pub(crate) fn on_append(&self, from: ReplicaId, mut body: Bytes, respond: Responder) {
        let Some(request) = AppendRequest::take(&mut body) else {
            return;
        };
        let Some(batches) = take_batches(body, request.previous) else {
            return;
        };
        let length: usize = batches.iter().map(|batch| batch.bytes().len()).sum();
        let mut state = self.state.borrow_mut();
        let has_room = self.wal.has_room_for(length) && !self.is_backlogged();
        if request.term >= state.term() && length > 0 && !has_room {
            // The disk is full or far behind, so there is no reply. The leader sends the entries again.
            return self.accept_leader(&mut state, from, request.term);
        }
        let mut promise = Duration::ZERO;
        let held = if request.term < state.term() {
            FollowerLog::LacksFrom(LogIndex::ZERO)
        } else {
            self.accept_leader(&mut state, from, request.term);
            promise = self.make_promise(request.lease);
            self.append_entries(&mut state, &request, batches)
        };
        let reply = AppendReply {
            term: state.term(),
            round: request.round,
            held,
            full: self.wal.space().get() == DiskSpace::Full,
            promise,
        };
        drop(state);
        self.reply_when_durable(respond, reply.encode());
    }

    /// Accepts the sender as the leader of its term.
    pub(crate) fn accept_leader(&self, state: &mut RaftState, leader: ReplicaId, term: Term) {
        self.assert_only_leader(state, leader, term);
        if term > state.term() || state.role() != ReplicaRole::Follower {
            self.become_follower(state, term);
        }
        state.leader = Some(leader);
        state.last_contact = self.env.now();
        state.election_timer_start = self.env.now();
    }

    fn append_entries(
        &self,
        state: &mut RaftState,
        request: &AppendRequest,
        batches: Vec<Batch>,
    ) -> FollowerLog {
        let covered = state.log.start().after;
        match state.log.term_at(request.previous) {
            // Entries that a snapshot covers are committed, so they match.
            _ if request.previous < covered => {}
            None => return FollowerLog::LacksFrom(state.log.last().next()),
            Some(term) if term != request.previous_term => {
                self.assert_uncommitted(state, request.previous);
                // All entries of the conflicting term are replaced at once. Committed entries never conflict.
                let doubtful = state.log.first_of_term_at(request.previous);
                return FollowerLog::LacksFrom(doubtful.max(state.commit.next()));
            }
            Some(_) => {}
        }
        let mut matched = request.previous.max(covered);
        for batch in batches {
            matched = matched.max(batch.last());
            self.append_missing(state, &batch);
        }
        if request.commit.min(matched) > state.commit {
            state.commit = request.commit.min(matched);
            self.committed.set(());
        }
        FollowerLog::UpTo(matched)
    }

    fn append_missing(&self, state: &mut RaftState, batch: &Batch) {
        let Some(from) = state.log.missing(batch) else {
            return;
        };
        if from <= state.log.last() {
            self.assert_uncommitted(state, from);
            self.env.mark("replaced entries");
            state.log.truncate_from(from);
            if state.membership.truncate_from(from) {
                self.env.mark("reverted changes of members");
                self.connect_members(state);
            }
        }
        self.append(state, batch.starting_at(from));
    }
}

/// Decodes the batches of a message. Returns `None` unless they are valid and consecutive.
fn take_batches(mut body: Bytes, mut previous: LogIndex) -> Option<Vec<Batch>> {
    let mut batches = Vec::new();
    while !body.is_empty() {
        let Some(Record::Entries(batch)) = Record::take(&mut body) else {
            return None;
        };
        if batch.first() != previous.next() {
            return None;
        }
        previous = batch.last();
        batches.push(batch);
    }
    Some(batches)
}
