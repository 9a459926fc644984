//! Membership changes; see [`membership`](crate::membership).
//!
//! A change is in force as soon as it is in the log, and only the new majority can commit or undo it. So the leader proposes it
//! only when that majority can store it: each of its members has answered a round that began after the request, holds the log as it
//! was then, and has space on its disk. Until then the change can fail or be cancelled without any effect.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use kv::{MemberChange, Refusal, Ticket};

use super::{BatchedRequest, LeaderState};
use crate::config::MemberEndpoints;
use crate::membership::GroupMembers;
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::storage::DiskSpace;
use crate::types::{ReplicaId, Term};

const NO_MAJORITY: &str = "a majority of the members that the group would have does not answer, so this change could stop the group for good. Start the missing members, or first remove those that are lost";
const NO_ROOM: &str = "a majority of the members that the group would have cannot store this change, because their disks are full or their logs are behind, so it could stop the group. Give them space and time to catch up, or first remove those members";

/// A membership change that is not committed yet.
pub(super) struct PendingChange {
    /// The leader's round when it was requested, which tells it from the other changes of the term.
    round: u64,
    /// The member that is to be added.
    learner: Option<(ReplicaId, MemberEndpoints)>,
    /// The request, until it is proposed.
    pub(super) ticket: Option<Ticket>,
}

/// Identifies a change across waits.
#[derive(Clone, Copy)]
pub(super) struct ChangeId {
    pub(super) term: Term,
    round: u64,
}

impl RaftState {
    /// The leader's state, unless the change has ended or was proposed.
    pub(super) fn preparing(&mut self, id: ChangeId) -> Option<&mut LeaderState> {
        let leading = self.leader_state(id.term)?;
        let change = leading.member_change.as_ref()?;
        (change.round == id.round && change.ticket.is_some()).then_some(leading)
    }
}

impl LeaderState {
    pub(crate) fn learner(&self) -> Option<(ReplicaId, MemberEndpoints)> {
        self.member_change.as_ref()?.learner.clone()
    }

    /// Whether this replica is being added, and that can still be cancelled.
    pub(super) fn is_teaching(&self, id: ReplicaId) -> bool {
        self.member_change.as_ref().is_some_and(|change| {
            change.ticket.is_some() && change.learner.as_ref().map(|learner| learner.0) == Some(id)
        })
    }
}

impl Raft {
    /// Begins a change of the members.
    pub(crate) fn start_member_change(&self, change: MemberChange, ticket: Ticket) {
        let mut state = self.state.borrow_mut();
        let mut group = BTreeMap::clone(state.membership.group());
        let (term, leader) = (state.term(), state.leader);
        let (RoleState::Leader(leading), Some(this)) = (&mut state.role_state, self.this.upgrade())
        else {
            return ticket.refuse(Refusal::NotLeader(leader));
        };
        if matches!(change, MemberChange::Remove(id) if leading.is_teaching(id)) {
            self.abandon_change(&mut state, "the addition was cancelled by DF.MEMBER REMOVE");
            return ticket.ok();
        }
        if leading.member_change.is_some() {
            return ticket.refuse(Refusal::Rejected(
                "another change of the members is under way. Wait for it, or remove the learner to cancel its addition",
            ));
        }
        if !leading.has_committed_in_term || !group.contains_key(&self.me) {
            return ticket.refuse(Refusal::Busy);
        }
        let learner = match change {
            MemberChange::Add(id, member) => match group.insert(id, member.clone()) {
                None => Some((id, member)),
                Some(_) if self.misses(leading, id) => {
                    return ticket.refuse(Refusal::Rejected(
                        "a member of this number is in the group, but does not answer. If it has lost its log, remove it first",
                    ));
                }
                Some(known) if known == member => return ticket.ok(),
                Some(_) => {
                    return ticket.refuse(Refusal::Rejected(
                        "a member of this number has other addresses: remove it first",
                    ));
                }
            },
            MemberChange::Remove(id) => match group.remove(&id) {
                None => return ticket.ok(),
                Some(_) if group.is_empty() => {
                    return ticket.refuse(Refusal::Rejected("the last member cannot be removed"));
                }
                Some(_) => None,
            },
        };
        leading.round += 1;
        let round = leading.round;
        leading.member_change = Some(PendingChange {
            round,
            learner,
            ticket: Some(ticket),
        });
        self.env
            .spawn(this.carry_out(ChangeId { term, round }, group));
    }

    async fn carry_out(
        self: Rc<Self>,
        id: ChangeId,
        mut group: BTreeMap<ReplicaId, MemberEndpoints>,
    ) {
        let mut result = self.teach_learner(id).await;
        if result.is_ok() {
            result = self.check_majority(id, &group).await;
        }
        let mut state = self.state.borrow_mut();
        let mut staying = self.members_to_pass_on(&state, state.log.last());
        staying.retain(|id, _| group.contains_key(id));
        group.extend(staying);
        let Some(leading) = state.preparing(id) else {
            return;
        };
        if let Err(reason) = result {
            return self.abandon_change(&mut state, reason);
        }
        let ticket = (leading.member_change.as_mut()).and_then(|change| change.ticket.take());
        if ticket.is_some_and(|ticket| leading.add_members(&group, ticket)) {
            self.work.set(());
        }
    }

    /// Fails unless a majority of `group` answers a new round and can store another entry.
    async fn check_majority(
        self: &Rc<Self>,
        id: ChangeId,
        group: &BTreeMap<ReplicaId, MemberEndpoints>,
    ) -> Result<(), &'static str> {
        let (round, last) = {
            let mut state = self.state.borrow_mut();
            let leading = state.preparing(id).ok_or(NO_MAJORITY)?;
            leading.round += 1;
            let round = leading.round;
            for peer in group.keys() {
                self.send_heartbeat(&mut state, *peer);
            }
            (round, state.log.last())
        };
        let is_majority = |leading: &LeaderState, needs_room: bool| {
            let counts = |id: &&ReplicaId| match leading.peers.get(id) {
                Some(peer) => {
                    peer.acked_round >= round
                        && (!needs_room || (!peer.full && peer.matched >= last))
                }
                None => {
                    **id == self.me && (!needs_room || self.wal.space().get() == DiskSpace::Enough)
                }
            };
            group.keys().filter(counts).count() > group.len() / 2
        };
        let (limit, can_store) = (self.timing.election_timeout.start, |leading: &_| {
            is_majority(leading, true)
        });
        if self.mutates(Mutation::UncheckedChange)
            || self.reaches(id, "new majority", limit, can_store).await
        {
            return Ok(());
        }
        let mut state = self.state.borrow_mut();
        let answers = state
            .preparing(id)
            .is_some_and(|leading| is_majority(leading, false));
        Err(if answers { NO_ROOM } else { NO_MAJORITY })
    }

    /// Waits for a condition. Returns false if it does not hold within `limit`, or if the change has ended.
    pub(super) async fn reaches(
        &self,
        id: ChangeId,
        label: &'static str,
        limit: Duration,
        holds: impl Fn(&LeaderState) -> bool,
    ) -> bool {
        let look = || (self.state.borrow_mut().preparing(id)).map(|leading| holds(leading));
        let decided = self.work.wait(label, |()| look() != Some(false));
        self.env.within(label, limit, decided).await;
        look() == Some(true)
    }

    /// Ends the change, which must not have been proposed.
    pub(super) fn abandon_change(&self, state: &mut RaftState, reason: &'static str) {
        let RoleState::Leader(leading) = &mut state.role_state else {
            return;
        };
        let Some(change) = leading.member_change.take() else {
            return;
        };
        if let Some((learner, _)) = change.learner {
            leading.peers.remove(&learner);
        }
        self.connect_members(state);
        self.work.set(());
        if let Some(ticket) = change.ticket {
            ticket.refuse(Refusal::Rejected(reason));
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
