//! Membership changes; see [`membership`](crate::membership).

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use kv::{MemberChange, Refusal, Ticket};

use super::{BatchedRequest, LeaderState, PendingMembership, Progress};
use crate::config::MemberEndpoints;
use crate::membership::GroupMembers;
use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::types::{LogIndex, ReplicaId, Term};

/// The time without a reply after which a learner is abandoned.
const LEARNER_TIMEOUT: Duration = Duration::from_secs(10);

impl Raft {
    /// Begins a change of the members.
    pub(crate) fn start_member_change(&self, change: MemberChange, ticket: Ticket) {
        let mut state = self.state.borrow_mut();
        let group = GroupMembers::clone(state.membership.group());
        let leader = state.leader;
        let RoleState::Leader(leading) = &mut state.role_state else {
            return ticket.refuse(Refusal::NotLeader(leader));
        };
        if leading.member_change.is_some() {
            return ticket.refuse(Refusal::Rejected(
                "another change of the members is under way",
            ));
        }
        if !leading.has_committed_in_term || !group.contains_key(&self.me) {
            return ticket.refuse(Refusal::Busy);
        }
        match change {
            MemberChange::Add { id, peer, client } => {
                let member = MemberEndpoints { peer, client };
                match group.get(&id) {
                    Some(known) if *known == member => ticket.ok(),
                    Some(_) => ticket.refuse(Refusal::Rejected(
                        "a member of this number has other addresses: remove it first",
                    )),
                    None => self.add_learner(&mut state, id, member, ticket),
                }
            }
            MemberChange::Remove(id) if !group.contains_key(&id) => ticket.ok(),
            MemberChange::Remove(_) if group.len() == 1 => {
                ticket.refuse(Refusal::Rejected("the last member cannot be removed"));
            }
            MemberChange::Remove(id) => {
                let mut group = BTreeMap::clone(&group);
                group.remove(&id);
                self.propose_members(leading, &group, ticket);
            }
        }
    }

    fn propose_members(
        &self,
        leading: &mut LeaderState,
        group: &BTreeMap<ReplicaId, MemberEndpoints>,
        ticket: Ticket,
    ) {
        leading.member_change = Some(PendingMembership::Proposed);
        if leading.add_members(group, ticket) {
            self.work.set(());
        }
    }

    /// Brings a new member up to date before it becomes a voter.
    fn add_learner(
        &self,
        state: &mut RaftState,
        id: ReplicaId,
        member: MemberEndpoints,
        ticket: Ticket,
    ) {
        let (term, next, now) = (state.term(), state.log.last().next(), self.env.now());
        let Some(this) = self.this.upgrade() else {
            return ticket.refuse(Refusal::Busy);
        };
        self.rpc
            .handshake()
            .update(|own| own.invited = Some((id, 0)));
        self.rpc.add_peer(id, &member.peer);
        let Some(leading) = state.leader_state(term) else {
            return ticket.refuse(Refusal::NotLeader(None));
        };
        leading.peers.insert(id, Progress::new(next, now));
        leading.member_change = Some(PendingMembership::Learning);
        self.env.spawn(async move {
            let taught = this.learner_catches_up(term, id).await;
            let mut state = this.state.borrow_mut();
            let mut group = BTreeMap::clone(state.membership.group());
            let Some(leading) = state.leader_state(term) else {
                return ticket.refuse(Refusal::NotLeader(None));
            };
            if taught {
                group.insert(id, member);
                this.propose_members(leading, &group, ticket);
            } else {
                leading.peers.remove(&id);
                leading.member_change = None;
                this.connect_members(&state);
                ticket.refuse(Refusal::Rejected("the new member does not answer. If it is running, its standard error says why it is refused"));
            }
        });
    }

    /// The log grows while the learner catches up, so there are several rounds (Raft dissertation, section 4.2.1).
    async fn learner_catches_up(self: &Rc<Self>, term: Term, id: ReplicaId) -> bool {
        loop {
            let (began, goal) = (self.env.now(), self.state.borrow().log.last());
            if !self.learner_reaches(term, id, goal).await {
                return false;
            }
            if self.env.now().since(began) < self.timing.election_timeout.start {
                let accepted = self.accept_learner(term);
                return self
                    .env
                    .within("learner", LEARNER_TIMEOUT, accepted)
                    .await
                    .is_some();
            }
        }
    }

    /// Suspends the coroutine until the learner holds everything up to `goal`. Returns false if it does not answer, or if
    /// this replica has stepped down.
    async fn learner_reaches(&self, term: Term, id: ReplicaId, goal: LogIndex) -> bool {
        loop {
            let reached = self.work.wait("learner", |()| {
                let mut state = self.state.borrow_mut();
                state
                    .leader_state(term)
                    .and_then(|leading| leading.peers.get(&id))
                    .is_none_or(|progress| progress.matched >= goal)
            });
            let reached = self
                .env
                .within("learner", LEARNER_TIMEOUT, reached)
                .await
                .is_some();
            let mut state = self.state.borrow_mut();
            let Some(progress) = state
                .leader_state(term)
                .and_then(|leading| leading.peers.get(&id))
            else {
                return false;
            };
            if reached || self.env.now().since(progress.last_reply) >= LEARNER_TIMEOUT {
                return reached;
            }
        }
    }

    /// Answers the client whose change is committed, and forgets the removed member.
    pub(super) fn finish_member_change(&self, state: &mut RaftState, ticket: Ticket) {
        ticket.ok();
        let term = state.term();
        let group = GroupMembers::clone(state.membership.group());
        if let Some(leading) = state.leader_state(term) {
            leading.member_change = None;
            leading.peers.retain(|id, _| group.contains_key(id));
        }
        self.connect_members(state);
        self.step_down_if_removed(state);
    }

    /// Steps down if this replica was removed. It is called when the current membership has been committed.
    pub(super) fn step_down_if_removed(&self, state: &RaftState) {
        if !state.membership.is_voter(self.me)
            && let Some(this) = self.this.upgrade()
        {
            self.env.spawn(this.step_down(state.term()));
        }
    }
}

impl BatchedRequest {
    /// Whether the request has a log entry.
    pub(super) const fn has_entry(&self) -> bool {
        matches!(self, Self::Write(_) | Self::Members(_))
    }
}
