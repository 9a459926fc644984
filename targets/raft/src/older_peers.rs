//! Works with peers of versions 0.3.0 and earlier, which have no handshake.
//!
//! Version 0.3.0 answers a ping with its *roster*, the members that it knows to have logged a term. A replica that has no
//! term yet fetches an older peer's roster before it works with that peer, and stops if it is listed. A durable term never
//! returns to zero, so such a replica has lost data. To the handshake, a listed member has a log without an ID.
//!
//! Earlier versions answer a ping with nothing. They cannot read stamps with generations, so a leader writes none while
//! such a member remains.

use std::rc::Rc;

use depfast::handshake::Incarnation;
use depfast::wire::Wire;
use depfast::{Responder, RpcEvent};

use crate::identity::LISTED_EPOCH;
use crate::message::PING;
use crate::replica::Raft;
use crate::state::RaftState;
use crate::types::{ReplicaId, Term};

impl Raft {
    fn has_handshake(&self, peer: ReplicaId) -> bool {
        self.rpc.handshake().version_of(peer).is_some()
    }

    fn is_blank(&self, state: &RaftState) -> bool {
        state.term() == Term(0) && self.wal.is_persistent()
    }

    /// Whether this replica may answer a peer, or ask for its vote.
    pub(crate) fn is_admitted_by(&self, state: &RaftState, peer: ReplicaId) -> bool {
        !self.is_blank(state)
            || (self.wal.failure().with(Option::is_none)
                && (self.has_handshake(peer) || self.fetched_rosters.borrow().contains(&peer)))
    }

    /// Whether a request may be handled. If not, it is a lost message to the caller.
    pub(crate) fn admits(self: &Rc<Self>, call: &Responder) -> bool {
        let caller = call.caller();
        // An older peer does not say whom it means, and it may mean the member that had this address before.
        if !self.has_handshake(caller) && self.group.borrow().keys().all(|id| *id == self.me) {
            let text = format!(
                "member {} refuses member {}, because that one runs version 0.3.0 or earlier and may mean another member at this address. Upgrade a group before you add a member to it",
                self.me.0, caller.0
            );
            self.env.warn_once(&text, &text);
            return false;
        }
        let is_admitted = self.is_admitted_by(&self.state.borrow(), caller);
        if !is_admitted {
            self.observe_roster(caller, self.rpc.call_back(call, PING, Vec::new()));
        }
        is_admitted
    }

    /// Whether every member can read stamps with generations.
    pub(crate) fn all_read_generations(&self) -> bool {
        let (outdated, group) = (self.identity.get().outdated, self.group.borrow());
        outdated
            .iter()
            .all(|id| !group.contains_key(id) || self.has_handshake(*id))
    }

    pub(crate) async fn ping_older_peers_forever(self: Rc<Self>) {
        loop {
            for peer in self.rpc.peers() {
                if self.has_handshake(peer) {
                    self.set_outdated(peer, false);
                } else {
                    self.observe_roster(peer, self.rpc.call(peer, PING, Vec::new()));
                }
            }
            let pause = if self.is_blank(&self.state.borrow()) {
                self.timing.heartbeat
            } else {
                self.timing.election_timeout.start
            };
            self.env.timeout("older peers", pause).await;
        }
    }

    fn set_outdated(&self, peer: ReplicaId, is_outdated: bool) {
        self.identity.update(|stored| {
            if !is_outdated {
                stored.outdated.retain(|id| *id != peer);
            } else if !stored.outdated.contains(&peer) {
                stored.outdated.push(peer);
            }
        });
    }

    fn observe_roster(self: &Rc<Self>, peer: ReplicaId, call: RpcEvent) {
        let this = Rc::clone(self);
        call.observe(move |answer| {
            let Some(answer) = answer.ok().filter(|_| !this.has_handshake(peer)) else {
                return;
            };
            this.set_outdated(peer, answer.is_empty());
            let roster: Vec<ReplicaId> = Wire::decode(answer).unwrap_or_default();
            if roster.contains(&this.me) && this.is_blank(&this.state.borrow()) {
                return this.stop_without_log(peer);
            }
            if roster.contains(&peer) {
                this.rpc
                    .handshake()
                    .update(|own| own.learn(peer, Incarnation::default()));
            }
            this.fetched_rosters.borrow_mut().insert(peer);
        });
    }

    /// An older caller gets the part of a roster that concerns the two replicas.
    pub(crate) fn on_ping(&self, from: ReplicaId, respond: Responder) {
        let (handshake, mut roster) = (self.rpc.handshake(), Vec::new());
        if !self.has_handshake(from) {
            if self.identity.get().has_term {
                handshake.update(|own| own.log.epoch = own.log.epoch.max(LISTED_EPOCH));
                roster.push(self.me);
            }
            let own = handshake.identity();
            if own.members.contains(&from) && own.peer_logs.contains_key(&from) {
                roster.push(from);
            }
        }
        respond.send(vec![roster.encode()]);
    }
}
