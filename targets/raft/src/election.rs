//! Leader election.
//!
//! A replica that has not heard from a leader for a random time first asks whether it would be elected (pre-vote).
//! Replicas that hear a leader refuse, so that a slow or partitioned replica does not disturb the group when it comes back.
//! They also refuse in a real election, whatever its term, because the leader's lease depends on that. The exception is a
//! candidate that the leader itself has asked to take over.
//!
//! That exception holds for one term only: the leader that asks has given up its lease, but a later leader has not. So the
//! request is checked and the next term is entered in one step, and only the count of the votes waits.
//!
//! A candidate asks for votes while its own is still being flushed, and may win without that one. After a crash it may then
//! stand for the same term again, without the entries that it has sent. A voter therefore grants one *request* in a term,
//! even if the same candidate sends another. Any second majority includes a voter of the first, which refuses.

use std::rc::Rc;

use bytes::Bytes;
use depfast::event::RpcResult;
use depfast::wire::Wire;
use depfast::{Outcome, QuorumEvent, Responder, Verdict};
use kv::ReplicaRole;

use crate::membership::GroupMembers;
use crate::message::{ElectionKind, TimeoutNow, VOTE, VoteReply, VoteRequest};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::storage::HardState;
use crate::types::{ReplicaId, Term};

/// An election in which this replica has asked for votes.
#[must_use = "the votes must be counted"]
struct Campaign {
    term: Term,
    votes: QuorumEvent,
}

impl Raft {
    pub(crate) async fn elect_forever(self: Rc<Self>) {
        loop {
            self.wait_for_election_timeout().await;
            let may_campaign =
                self.may_campaign(&self.state.borrow()) && !self.keeps_earlier_promise();
            if may_campaign && let Some(campaign) = self.pre_vote().await {
                self.count_votes(campaign).await;
            }
            self.state.borrow_mut().election_timer_start = self.env.now();
        }
    }

    /// Returns when the election timeout has passed without a message from a leader.
    async fn wait_for_election_timeout(&self) {
        let patience = self.env.random_duration(&self.timing.election_timeout);
        loop {
            self.stepped_down
                .wait("leadership", |()| {
                    self.state.borrow().role() != ReplicaRole::Leader
                })
                .await;
            let deadline = self.state.borrow().election_timer_start + patience;
            self.env.timeout_at("election timeout", deadline).await;
            // After a pause of the whole process the deadline has passed, but messages of the leader may wait to be
            // read. They are read first.
            self.env
                .timeout("election grace", self.timing.heartbeat)
                .await;
            let state = self.state.borrow();
            if state.role() != ReplicaRole::Leader
                && state.election_timer_start + patience <= self.env.now()
            {
                return;
            }
        }
    }

    /// Whether this replica may still be a member, and its disk allows it to lead (see `leader/stall.rs`).
    fn may_campaign(&self, state: &RaftState) -> bool {
        let is_leaving = state.membership.is_leaving(self.me, state.commit)
            && !self.mutates(Mutation::LeaveEarly);
        (state.membership.is_voter(self.me) || is_leaving)
            && !self.is_backlogged()
            && self.wal.durable().get() >= state.resigned_at
    }

    /// Starts a campaign if a majority would vote for this replica.
    async fn pre_vote(self: &Rc<Self>) -> Option<Campaign> {
        let (term, votes) = {
            let mut state = self.state.borrow_mut();
            state.leader = None;
            let votes = QuorumEvent::majority(&self.env, state.membership.group().len());
            if state.membership.is_voter(self.me) {
                votes.vote(self.me, Verdict::Accept);
            }
            self.ask_for_votes(&state, &votes, ElectionKind::Pre);
            (state.term(), votes)
        };
        let outcome = votes
            .wait_for("pre-vote", self.timing.election_timeout.start)
            .await;
        let mut state = self.state.borrow_mut();
        let is_still_due =
            state.term() == term && state.leader.is_none() && self.may_campaign(&state);
        (outcome == Outcome::Ready && is_still_due)
            .then(|| self.start_campaign(&mut state, ElectionKind::Real))
    }

    /// Enters the next term and asks for votes. The caller must have checked, under the same borrow of the state, that
    /// this replica may campaign.
    fn start_campaign(self: &Rc<Self>, state: &mut RaftState, ballot: ElectionKind) -> Campaign {
        let term = state.term().next();
        state.hard = HardState {
            term,
            voted_for: Some(self.me),
        };
        state.leader = None;
        state.role_state = RoleState::Candidate;
        let lsn = self.log_term(state);
        let votes = QuorumEvent::majority(&self.env, state.membership.group().len());
        self.ask_for_votes(state, &votes, ballot);
        if !state.membership.is_voter(self.me) {
            self.env.mark("campaigns of a leaving member");
            return Campaign { term, votes };
        }
        let (this, own_vote) = (Rc::clone(self), votes.clone());
        self.env.spawn(async move {
            this.wal
                .durable()
                .wait("own vote", |durable| *durable >= lsn)
                .await;
            own_vote.vote(this.me, Verdict::Accept);
        });
        Campaign { term, votes }
    }

    async fn count_votes(self: &Rc<Self>, Campaign { term, votes }: Campaign) {
        let outcome = votes
            .wait_for("vote", self.timing.election_timeout.start)
            .await;
        let mut state = self.state.borrow_mut();
        if state.term() != term || state.role() != ReplicaRole::Candidate {
            return;
        }
        match outcome {
            Outcome::Ready => self.become_leader(&mut state),
            Outcome::Fail | Outcome::Timeout => {
                self.env.mark("lost elections");
                state.role_state = RoleState::Follower;
            }
        }
    }

    /// Asks every other voter; their answers count in `votes`.
    fn ask_for_votes(
        self: &Rc<Self>,
        state: &RaftState,
        votes: &QuorumEvent,
        ballot: ElectionKind,
    ) {
        let request = VoteRequest {
            term: match ballot {
                ElectionKind::Pre => state.term().next(),
                ElectionKind::Real | ElectionKind::Transfer => state.term(),
            },
            ballot,
            last_index: state.log.last(),
            last_term: state.log.last_term(),
        };
        let request = request.encode();
        let group: GroupMembers = Rc::clone(state.membership.group());
        // Requests that have not left this node when the vote is decided are not needed.
        votes.drop_unsent();
        for peer in group.keys().copied().filter(|id| *id != self.me) {
            let this = Rc::clone(self);
            let call = self.rpc.call(peer, VOTE, vec![request.clone()]);
            // A call that fails at once is judged within `add`. That is safe, because a failure does not touch the state,
            // which is borrowed here.
            votes.add(call, move |result| this.judge_vote(result));
        }
    }

    fn judge_vote(&self, result: &RpcResult) -> Verdict {
        let Some(reply) = result
            .as_ref()
            .ok()
            .and_then(|bytes| VoteReply::decode(bytes.clone()))
        else {
            return Verdict::Reject;
        };
        let mut state = self.state.borrow_mut();
        if reply.term > state.term() {
            self.become_follower(&mut state, reply.term);
        }
        if reply.granted {
            Verdict::Accept
        } else {
            Verdict::Reject
        }
    }

    pub(crate) fn on_vote_request(&self, from: ReplicaId, body: Bytes, respond: Responder) {
        let Some(request) = VoteRequest::decode(body) else {
            return;
        };
        let mut state = self.state.borrow_mut();
        let granted = match request.ballot {
            ElectionKind::Pre => self.would_grant_vote(&state, &request),
            ElectionKind::Real if self.hears_leader(&state) => false,
            ElectionKind::Real | ElectionKind::Transfer => {
                self.grant_vote(&mut state, from, &request)
            }
        };
        let reply = VoteReply {
            term: state.term(),
            granted,
        };
        drop(state);
        // The term and the vote in the reply must survive a crash.
        self.reply_when_durable(respond, reply.encode());
    }

    /// Whether there is a leader, as far as this replica can tell. It may be the leader itself.
    fn hears_leader(&self, state: &RaftState) -> bool {
        let (now, patience) = (self.env.now(), self.timing.election_timeout.start);
        match &state.role_state {
            RoleState::Leader(leading) => {
                leading.is_heard(state.membership.group(), self.me, now, patience)
            }
            RoleState::Follower | RoleState::Candidate => {
                now.since(state.last_contact) < patience || self.keeps_earlier_promise()
            }
        }
    }

    /// Whether a leader may still rely on what this replica promised before it restarted.
    fn keeps_earlier_promise(&self) -> bool {
        self.env.now() < self.promise.inherited_until && !self.mutates(Mutation::ForgetPromise)
    }

    fn would_grant_vote(&self, state: &RaftState, request: &VoteRequest) -> bool {
        request.term > state.term()
            && !self.hears_leader(state)
            && state.role() != ReplicaRole::Leader
            && is_current(state, request)
    }

    fn grant_vote(
        &self,
        state: &mut RaftState,
        candidate: ReplicaId,
        request: &VoteRequest,
    ) -> bool {
        if request.term > state.term() {
            self.become_follower(state, request.term);
        }
        if request.term < state.term() || !is_current(state, request) {
            return false;
        }
        if let Some(chosen) = state.hard.voted_for {
            if chosen != candidate {
                self.env.mark("rival candidates");
            }
            let repeats = chosen == candidate && self.mutates(Mutation::RepeatVote);
            if !repeats && !self.mutates(Mutation::VoteTwice) {
                return false;
            }
        }
        state.hard.voted_for = Some(candidate);
        self.wal.append_hard_state(&state.hard);
        state.election_timer_start = self.env.now();
        true
    }

    /// Handles the leader's request that this replica take over.
    pub(crate) fn on_timeout_now(self: &Rc<Self>, body: Bytes) {
        let Some(request) = TimeoutNow::decode(body) else {
            return;
        };
        let mut state = self.state.borrow_mut();
        let fits = request.term == state.term() && state.role() == ReplicaRole::Follower;
        if !fits || !self.may_campaign(&state) {
            return self.env.mark("ignored requests to take over");
        }
        let this = Rc::clone(self);
        if self.mutates(Mutation::LateCampaign) {
            return self.env.spawn(async move {
                let campaign =
                    this.start_campaign(&mut this.state.borrow_mut(), ElectionKind::Transfer);
                this.count_votes(campaign).await;
            });
        }
        let campaign = self.start_campaign(&mut state, ElectionKind::Transfer);
        self.env
            .spawn(async move { this.count_votes(campaign).await });
    }
}

/// Whether the candidate's log is at least as up to date as this replica's.
fn is_current(state: &RaftState, request: &VoteRequest) -> bool {
    (request.last_term, request.last_index) >= (state.log.last_term(), state.log.last())
}
