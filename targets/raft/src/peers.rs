//! Dispatches the requests of peers to their handlers.

use std::rc::Rc;

use bytes::Bytes;
use depfast::{Responder, Service};

use crate::membership::GroupMembers;
use crate::message::{APPEND, MEASURE, PING, SNAPSHOT, TIMEOUT_NOW, VOTE};
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::{RaftState, RoleState};
use crate::storage::Lsn;
use crate::types::ReplicaId;

/// Passes the calls of peers on to the replica.
pub(crate) struct PeerService(pub(crate) Rc<Raft>);

impl Service for PeerService {
    fn handle(&self, from: ReplicaId, method: u8, body: Bytes, respond: Responder) {
        let is_admitted = self.0.is_admitted_by(&self.0.state.borrow(), from);
        match method {
            PING => self.0.on_ping(from, body, respond),
            // To the caller this is a lost message.
            _ if !is_admitted => self.0.fetch_roster(&respond),
            VOTE => self.0.on_vote_request(from, body, respond),
            APPEND => self.0.on_append(from, body, respond),
            SNAPSHOT => self.0.on_snapshot(from, body, respond),
            TIMEOUT_NOW => self.0.on_timeout_now(body),
            MEASURE => self.0.on_measure(respond),
            // This message is from a later version. Peers must tolerate unanswered calls.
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

    /// Connects to new members and to new addresses, and disconnects from removed ones.
    pub(crate) fn connect_members(&self, state: &RaftState) {
        self.group
            .replace(GroupMembers::clone(state.membership.group()));
        self.members_changed.set(());
        let all_members = state.membership.all_members();
        // A learner may have been a member before, at another address.
        let learns =
            |id| matches!(&state.role_state, RoleState::Leader(leading) if leading.is_learner(id));
        for (id, member) in &all_members {
            if *id != self.me && !learns(*id) {
                self.rpc.add_peer(*id, &member.peer);
            }
        }
        for id in self.rpc.peers() {
            if !all_members.contains_key(&id) && !learns(id) {
                self.rpc.remove_peer(id);
            }
        }
    }
}
