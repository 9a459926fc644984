//! The requests of clients.

use kv::{Command, MemberChange, MemberInfo, Query, Refusal, Replica, ReplicaStatus, Ticket};

use crate::config::MemberEndpoints;
use crate::leader::{BatchedRequest, LeaderState};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RoleState;
use crate::storage::DiskSpace;
use crate::types::ReplicaId;

impl Raft {
    /// Whether this is a leader whose own disk is full, or those of a majority are.
    fn is_majority_full(&self) -> bool {
        match &self.state.borrow().role_state {
            RoleState::Leader(leading) => {
                leading.is_majority_full() || self.wal.space().get() == DiskSpace::Full
            }
            RoleState::Follower | RoleState::Candidate => false,
        }
    }

    /// Adds a request to the leader's next batch, or refuses it. `add` returns whether the batch has become large enough to
    /// propose.
    fn admit(&self, ticket: Ticket, add: impl FnOnce(&mut LeaderState, Ticket) -> bool) {
        let mut state = self.state.borrow_mut();
        match &mut state.role_state {
            RoleState::Leader(leading) => {
                if add(leading, ticket) {
                    self.work.set(());
                }
                self.propose_if_full(&mut state);
            }
            RoleState::Follower | RoleState::Candidate => {
                ticket.refuse(Refusal::NotLeader(state.leader));
            }
        }
    }
}

impl Replica for Raft {
    fn write(&self, command: Command<'_>, ticket: Ticket) {
        if self.is_majority_full() {
            return ticket.refuse(Refusal::NoSpace);
        }
        self.admit(ticket, |leading, ticket| {
            leading.add_write(&command, ticket)
        });
    }

    fn read(&self, query: Query, ticket: Ticket) {
        // Earlier requests of the same client are answered first.
        if self.may_read_locally() && ticket.is_next() {
            let state = self.state.borrow();
            ticket.answer(|reply| state.store.query(&query, reply));
            return;
        }
        self.admit(ticket, |leading, ticket| {
            leading.add_request(BatchedRequest::Read(query, ticket))
        });
    }

    fn value_bytes(&self, key: &[u8]) -> usize {
        self.state.borrow().store.value_bytes(key)
    }

    fn status(&self) -> ReplicaStatus {
        let state = self.state.borrow();
        ReplicaStatus {
            id: self.me,
            role: state.role(),
            leader: state.leader,
            term: state.term().0,
            commit: state.commit.0,
            applied: state.applied.0,
            last: state.log.last().0,
            keys: state.store.len(),
        }
    }

    fn needs_generations(&self) -> bool {
        !self.mutates(Mutation::NoGenerations)
    }

    fn has_disk_space(&self) -> bool {
        self.wal.space().get() == DiskSpace::Enough
    }

    fn change_members(&self, change: MemberChange, ticket: Ticket) {
        self.start_member_change(change, ticket);
    }

    fn transfer(&self, to: Option<ReplicaId>, ticket: Ticket) {
        let state = self.state.borrow();
        let (RoleState::Leader(leading), Some(this)) = (&state.role_state, self.this.upgrade())
        else {
            return ticket.refuse(Refusal::NotLeader(state.leader));
        };
        match to {
            Some(id) if !state.membership.is_voter(id) => ticket.refuse(Refusal::Rejected(
                "no member that votes has this ID. DF.MEMBER LIST shows the members",
            )),
            Some(id) if self.misses(leading, id) => ticket.refuse(Refusal::Rejected(
                "that member does not answer. Start it, or choose another one",
            )),
            _ => {
                ticket.ok();
                let term = state.term();
                self.env.spawn(async move {
                    this.transfer_in(term, to).await;
                });
            }
        }
    }

    fn members(&self) -> Vec<MemberInfo> {
        let group = self.group.borrow();
        let info = |(id, member): (&ReplicaId, &MemberEndpoints)| MemberInfo {
            id: *id,
            peer: member.peer.clone(),
            client: member.client.clone(),
            voter: group.contains_key(id),
        };
        let mut members = Vec::from_iter(group.iter().map(info));
        members.extend(self.learner.borrow().iter().map(|(id, at)| info((id, at))));
        members.sort_by_key(|member| member.id);
        members
    }
}
