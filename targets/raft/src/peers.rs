//! Dispatches the requests of peers to their handlers.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use depfast::{Responder, Service};

use crate::config::MemberEndpoints;
use crate::leader::LeaderState;
use crate::membership::GroupMembers;
use crate::message::{APPEND, REHEARSE, SNAPSHOT, TIMEOUT_NOW, VOTE};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::storage::Lsn;
use crate::types::{LogIndex, ReplicaId};

/// Passes the calls of peers on to the replica.
pub(crate) struct PeerService(pub(crate) Rc<Raft>);

impl Service for PeerService {
    fn handle(&self, from: ReplicaId, method: u8, body: Bytes, respond: Responder) {
        match method {
            // The replica may have learned that it has lost its log, and is about to stop.
            _ if self.0.wal.failure().with(Option::is_some) => {}
            VOTE => self.0.on_vote_request(from, body, respond),
            APPEND => self.0.on_append(from, body, respond),
            SNAPSHOT => self.0.on_snapshot(from, body, respond),
            TIMEOUT_NOW => self.0.on_timeout_now(body),
            REHEARSE => self.0.on_rehearse(from, body, respond),
            _ => {}
        }
    }
}

impl Raft {
    /// Answers a peer as soon as everything that was appended to the log file so far is durable.
    pub(crate) fn reply_when_durable(&self, respond: Responder, reply: Bytes) {
        let end = if self.mutates(Mutation::SkipFsync) {
            Lsn::default()
        } else {
            self.wal.end()
        };
        self.promises.send(end, respond, reply);
    }

    /// Returns the members at `index`, for a change or a snapshot.
    pub(crate) fn members_to_pass_on(
        &self,
        state: &RaftState,
        index: LogIndex,
    ) -> BTreeMap<ReplicaId, MemberEndpoints> {
        state.membership.to_pass_on(index, |id, address| {
            id == self.me
                || self.rpc.has_reached(id, address)
                || self.mutates(Mutation::PassOnAnyAddress)
        })
    }

    /// Connects to new members and to new addresses, and disconnects from removed ones.
    pub(crate) fn connect_members(&self, state: &RaftState) {
        self.group
            .replace(GroupMembers::clone(state.membership.group()));
        self.members_changed.set(());
        let group = state.membership.group();
        let leading = match &state.role_state {
            RoleState::Leader(leading) => Some(leading),
            RoleState::Follower | RoleState::Candidate => None,
        };
        let learner = leading.and_then(LeaderState::learner);
        let learner = learner.filter(|(id, _)| !group.contains_key(id));
        let learner_id = learner.as_ref().map(|(id, _)| *id);
        let is_fed =
            |id| learner_id == Some(id) || leading.is_some_and(|leading| leading.replicates_to(id));
        self.learner.replace(learner);
        // A former member's address may belong to its successor by now.
        for id in self.rpc.peers() {
            if !group.contains_key(&id) && !is_fed(id) {
                self.rpc.remove_peer(id);
            }
        }
        self.rpc.handshake().update(|own| {
            own.members = group.keys().copied().collect();
            let known = own.invited.filter(|(id, _)| Some(*id) == learner_id);
            own.invited = known.or(learner_id.map(|id| (id, 0)));
        });
        for (id, member) in group.iter().filter(|(id, _)| **id != self.me) {
            self.rpc.add_peer(*id, &member.peer);
        }
    }
}
