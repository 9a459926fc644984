//! The leader: it collects requests into batches, replicates these to a majority, and answers.
//!
//! ```text
//!  clients ─→ next batch ─→ in flight: log file + all peers ─→ quorum ─→ apply, answer
//!                 ↑ while WINDOW batches are in flight, requests join the next one, until that is full
//! ```
//!
//! A read joins the next batch like a write, but adds no entry. It is answered at its place among the writes when the
//! batch's quorum is ready: every member of that quorum has answered a message that was sent after the read arrived, so this
//! replica was still the leader then (read index). A batch of reads alone is a round of heartbeats.

mod change;
mod commit;
mod heartbeat;
mod install;
mod learner;
mod lease;
mod progress;
mod propose;
mod replicate;
mod stages;
mod stall;
mod transfer;

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use depfast::{Instant, QuorumEvent, Verdict};
use kv::{Command, Query, Refusal, Ticket};

use crate::config::MemberEndpoints;
use crate::membership::{self, GroupMembers};
use crate::mitigation::CommitTimes;
use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::storage::{Batch, BatchBuilder, Lsn};
use crate::types::{LogIndex, ReplicaId};
use change::PendingChange;
use lease::Lease;
use progress::Progress;
use stages::Replies;

/// The state that only a leader has.
pub(crate) struct LeaderState {
    next_batch: BatchBuilder,
    next_requests: Vec<BatchedRequest>,
    in_flight: VecDeque<InFlightBatch>,
    /// Every other voter, and the learner if there is one.
    peers: BTreeMap<ReplicaId, Progress>,
    round: u64,
    /// Whether an entry of its own term is committed, and with it all earlier ones.
    has_committed_in_term: bool,
    lease: Option<Lease>,
    /// Whether a follower was asked to take over in this term. Then the lease is not valid any more.
    lease_given_up: bool,
    /// The follower that is to take over leadership.
    successor: Option<ReplicaId>,
    /// Whether so many disks are full that no majority can store more entries.
    is_majority_full: bool,
    /// How long the latest batches took. Only mitigation records that.
    pub(crate) commit_times: CommitTimes,
    /// The membership change in progress.
    member_change: Option<PendingChange>,
}

/// A client's request, at its place in a batch.
pub(crate) enum BatchedRequest {
    /// The next entry of the batch.
    Write(Ticket),
    /// The next entry of the batch, which changes the members.
    Members(Ticket),
    /// A read, which has no entry.
    Read(Query, Ticket),
}

/// A batch that has been proposed but not yet committed.
struct InFlightBatch {
    /// This is `None` if the batch has only reads.
    batch: Option<Batch>,
    requests: Vec<BatchedRequest>,
    /// A member counts when it holds the log up to here and has answered this round.
    last: LogIndex,
    round: u64,
    began: Instant,
    /// The shortest time for which a member of its quorum has promised not to vote.
    promise: Duration,
    /// The leader itself counts when its log is durable up to here.
    lsn: Lsn,
    /// The members whose answers count.
    voters: GroupMembers,
    quorum: QuorumEvent,
    replies: Replies,
}

impl InFlightBatch {
    fn vote(&self, member: ReplicaId, verdict: Verdict) {
        if self.voters.contains_key(&member) {
            self.quorum.vote(member, verdict);
        }
    }
}

impl LeaderState {
    /// Whether so many disks are full that no majority can store more entries.
    pub(crate) const fn is_majority_full(&self) -> bool {
        self.is_majority_full
    }

    pub(crate) fn followers_with_space(&self, group: &GroupMembers) -> usize {
        self.peers
            .iter()
            .filter(|(id, peer)| group.contains_key(id) && !peer.full)
            .count()
    }

    /// Returns when the oldest uncommitted batch was proposed.
    pub(crate) fn oldest_in_flight(&self) -> Option<Instant> {
        self.in_flight.front().map(|batch| batch.began)
    }

    /// Returns the bytes of uncommitted entries, multiplied by the number of peers that they are sent to.
    pub(crate) fn bytes_in_flight(&self) -> usize {
        let batches = self.in_flight.iter().flat_map(|in_flight| &in_flight.batch);
        batches.map(|batch| batch.bytes().len()).sum::<usize>() * self.peers.len()
    }

    /// Adds a request without an entry; returns whether that has made its batch large enough.
    pub(crate) fn add_request(&mut self, request: BatchedRequest) -> bool {
        self.next_requests.push(request);
        self.next_requests.len() == self.min_batch_requests()
    }

    /// Adds a write. Returns whether that has made the batch large enough.
    pub(crate) fn add_write(&mut self, command: &Command<'_>, ticket: Ticket) -> bool {
        self.next_batch.push(|entry| command.encode(entry));
        self.add_request(BatchedRequest::Write(ticket))
    }

    /// Adds the entry that sets the members.
    fn add_members(
        &mut self,
        group: &BTreeMap<ReplicaId, MemberEndpoints>,
        ticket: Ticket,
    ) -> bool {
        self.next_batch
            .push(|entry| membership::encode(group, entry));
        self.add_request(BatchedRequest::Members(ticket))
    }

    /// Whether a replica gets entries, as a learner and a member whose removal is not committed do too.
    pub(crate) fn replicates_to(&self, id: ReplicaId) -> bool {
        self.peers.contains_key(&id)
    }

    /// Refuses all waiting requests, because leadership is lost.
    pub(crate) fn refuse_all(self) {
        let next = self.successor;
        if let Some(ticket) = self.member_change.and_then(|change| change.ticket) {
            ticket.refuse(Refusal::NotLeader(next));
        }
        for request in self.next_requests {
            // These never entered the log.
            request.into_ticket().refuse(Refusal::NotLeader(next));
        }
        for batch in self.in_flight {
            // This wakes the coroutine that waits for the quorum, so that it ends.
            for member in batch.voters.keys() {
                batch.quorum.vote(*member, Verdict::Reject);
            }
            for request in batch.requests {
                match request {
                    BatchedRequest::Write(ticket) | BatchedRequest::Members(ticket) => {
                        ticket.refuse(Refusal::Unknown);
                    }
                    BatchedRequest::Read(_, ticket) => ticket.refuse(Refusal::NotLeader(next)),
                }
            }
        }
    }
}

impl BatchedRequest {
    fn into_ticket(self) -> Ticket {
        match self {
            Self::Write(ticket) | Self::Members(ticket) | Self::Read(_, ticket) => ticket,
        }
    }
}

impl Raft {
    /// Becomes the leader of the current term.
    pub(crate) fn become_leader(self: &Rc<Self>, state: &mut RaftState) {
        let term = state.term();
        self.assert_only_leader(state, self.me, term);
        let now = self.env.now();
        let next = state.log.last().next();
        let others = state.membership.group().keys().filter(|id| **id != self.me);
        let mut leading = LeaderState {
            next_batch: BatchBuilder::default(),
            next_requests: Vec::new(),
            in_flight: VecDeque::new(),
            peers: others
                .map(|peer| (*peer, Progress::new(next, now)))
                .collect(),
            round: 0,
            has_committed_in_term: false,
            lease: None,
            lease_given_up: false,
            successor: None,
            is_majority_full: false,
            commit_times: CommitTimes::default(),
            member_change: None,
        };
        // Entries of earlier terms are committed only through one of this term.
        leading.next_batch.push(|_empty| {});
        state.leader = Some(self.me);
        state.role_state = RoleState::Leader(leading);
        self.propose_batch(state, term);
        let this = || Rc::clone(self);
        self.env.spawn(this().propose_while_leading(term));
        self.env.spawn(this().commit_while_leading(term));
        self.env.spawn(this().count_own_log_while_leading(term));
        self.env.spawn(this().send_heartbeats_while_leading(term));
        if self.mitigation {
            self.env.spawn(this().watch_own_health_while_leading(term));
        }
    }
}
