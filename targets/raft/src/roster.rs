//! Refuses a member that has lost its whole data directory.
//!
//! # The problem
//!
//! Such a replica has forgotten its votes and the entries that it has acknowledged. Together with a member that lags, it would
//! elect a leader that lacks committed writes. By itself it cannot tell this from its first start, but its peers can.
//!
//! # The algorithm
//!
//! Each replica keeps a *roster* beside its log, which lists the members that are known to have logged a term. A replica adds
//! itself when its first term is durable, and exchanges rosters with its peers until its own lists the whole group.
//!
//! A replica that has never entered a term is *blank*. It neither answers a peer nor asks for its vote before it has fetched
//! that peer's roster. If it finds itself on any roster, it stops, and its log stays blank.
//!
//! # Why this is safe
//!
//! - A durable term never returns to zero, so a blank replica that is on a roster has lost data. A member that starts late,
//!   or that crashed during its first start, is on none.
//! - A blank replica enters a term only through a peer whose roster lacked it. If all peers know it, it takes part in nothing.
//! - A roster is sent only as far as it lists current members, so a removed member can be added again with an empty directory.
//!
//! The loss goes unnoticed if the replica enters a term through a peer that has never heard of its log.
//!
//! Rosters travel in pings. A peer of version 0.2.0 answers these with nothing, which is read as an empty roster.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;

use bytes::Bytes;
use depfast::wire::Wire;
use depfast::{Env, Responder, RpcEvent};
use kv::wal::Sidecar;

use crate::config::Durability;
use crate::message::PING;
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RaftState;
use crate::types::{ReplicaId, Term};

/// A replica's log is empty, although it is known to have had one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the log is empty, but replica {} has a record that this member had one, so it has lost votes and writes that it may have acknowledged. Check `--data`. If the log is gone, remove the member with `DF.MEMBER REMOVE`, empty its directory, start it with `--join` and a new `--id`, and add it with `DF.MEMBER ADD`",
    witness.0
)]
pub struct LostLog {
    /// The replica whose roster lists this one.
    pub witness: ReplicaId,
}

/// Which members are known to have logged a term.
pub(crate) struct Roster {
    listed: Sidecar<Vec<ReplicaId>>,
    /// The peers whose rosters this process has fetched.
    fetched: RefCell<BTreeSet<ReplicaId>>,
}

impl Roster {
    pub(crate) async fn open(env: &Env, durability: Durability) -> io::Result<Self> {
        let listed = match durability {
            Durability::Fsync => Sidecar::open(env, "raft.roster").await?,
            Durability::Memory => Sidecar::in_memory(env),
        };
        Ok(Self {
            listed,
            fetched: RefCell::default(),
        })
    }
}

impl Raft {
    fn is_blank(&self, state: &RaftState) -> bool {
        state.term() == Term(0) && self.wal.is_persistent() && !self.mutates(Mutation::IgnoreRoster)
    }

    /// Whether this replica may answer a peer, or ask for its vote.
    pub(crate) fn is_admitted_by(&self, state: &RaftState, peer: ReplicaId) -> bool {
        !self.is_blank(state)
            || (self.roster.fetched.borrow().contains(&peer)
                && self.wal.failure().with(Option::is_none))
    }

    /// The members that this replica knows to have logged a term.
    pub fn roster(&self) -> Vec<ReplicaId> {
        let mut listed = self.roster.listed.get();
        listed.retain(|id| self.group.borrow().contains_key(id));
        listed
    }

    pub(crate) async fn exchange_rosters_forever(self: Rc<Self>) {
        self.merge_roster(self.me, self.roster.listed.get());
        while self.state.borrow().term() == Term(0) {
            self.exchange_rosters(|peer| !self.roster.fetched.borrow().contains(peer));
            self.env.timeout("first term", self.timing.heartbeat).await;
        }
        self.wal.flushed("durable term").await;
        loop {
            self.merge_roster(self.me, vec![self.me]);
            self.exchange_rosters(|_| true);
            self.env
                .timeout("rosters", self.timing.election_timeout.start)
                .await;
            let is_incomplete = |(): &()| self.roster().len() < self.group.borrow().len();
            self.members_changed
                .wait("other members", is_incomplete)
                .await;
        }
    }

    fn exchange_rosters(self: &Rc<Self>, is_asked: impl Fn(&ReplicaId) -> bool) {
        for peer in self.rpc.peers().into_iter().filter(is_asked) {
            self.observe_roster(
                peer,
                self.rpc.call(peer, PING, vec![self.roster().encode()]),
            );
        }
    }

    /// Fetches the roster of a caller, whose address a joining replica does not know.
    pub(crate) fn fetch_roster(self: &Rc<Self>, caller: &Responder) {
        self.observe_roster(
            caller.caller(),
            self.rpc.call_back(caller, PING, Vec::new()),
        );
    }

    fn observe_roster(self: &Rc<Self>, peer: ReplicaId, call: RpcEvent) {
        let this = Rc::clone(self);
        call.observe(move |answer| {
            if let Ok(answer) = answer {
                this.merge_roster(peer, Wire::decode(answer).unwrap_or_default());
                this.roster.fetched.borrow_mut().insert(peer);
            }
        });
    }

    pub(crate) fn on_ping(&self, from: ReplicaId, body: Bytes, respond: Responder) {
        self.merge_roster(from, Wire::decode(body).unwrap_or_default());
        respond.send(vec![self.roster().encode()]);
    }

    fn merge_roster(&self, witness: ReplicaId, listed: Vec<ReplicaId>) {
        if listed.contains(&self.me) && self.is_blank(&self.state.borrow()) {
            self.env.mark("refused replicas without a log");
            return self.wal.fail(io::Error::other(LostLog { witness }));
        }
        let merged = BTreeSet::from_iter(self.roster().into_iter().chain(listed));
        self.roster.listed.set(Vec::from_iter(merged));
    }
}
