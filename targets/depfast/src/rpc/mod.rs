//! Calls between nodes.
//!
//! A call never waits: it is queued for the peer or dropped at once, because a broadcast needs only a quorum and a slow
//! peer must not cost memory. The answer comes as an [`RpcEvent`].

mod call;
mod declare;
#[doc(hidden)]
pub mod dispatch;
mod error;
pub(crate) mod frame;
mod pending;
mod promises;
mod service;
mod typed;

use std::cell::RefCell;
use std::collections::btree_map::Entry;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;

use crate::env::{Addresses, Env, FrameId, Inbox, Transport};
use crate::event::{Completion, QuorumEvent, RpcEvent, RpcResult, Verdict};
use crate::handshake::{Channel, Handshake, Identity, Standing};
use crate::id::NodeId;
use crate::trace::{CallId, TracedCall};
pub(crate) use call::Call;
pub use error::{CallError, RpcError};
use frame::{Kind, RpcHeader};
use pending::PendingCalls;
pub use promises::Promises;
pub use service::{Responder, Service};
pub use typed::{CallEvent, Request};

/// The ID of a one-way message. Call IDs start at one, so an answer with this ID matches no call.
const CAST: u64 = 0;

/// The network configuration of a node.
#[derive(Clone, Debug)]
pub struct Endpoint {
    /// The ID by which the peers know this node.
    pub me: NodeId,
    /// The address on which the node listens for its peers, as `host:port`.
    pub listen: String,
    /// The other members and where they listen.
    pub peers: Addresses,
    /// How many bytes may wait for one peer before messages to it are dropped.
    pub queue_bytes: usize,
}

/// A node's RPC endpoint. Clones are handles to the same endpoint.
#[derive(Clone)]
pub struct Rpc(Rc<Inner>);

struct Inner {
    env: Env,
    me: NodeId,
    handshake: Handshake,
    transport: RefCell<Option<Rc<dyn Transport>>>,
    peers: RefCell<Addresses>,
    /// The peers that have answered this node's dialling at their present addresses.
    reached: RefCell<Addresses>,
    pending: RefCell<PendingCalls>,
    service: RefCell<Option<Rc<dyn Service>>>,
}

impl Rpc {
    /// Starts to listen for peers and to connect to them, in the background.
    ///
    /// # Errors
    ///
    /// Fails if the address of `endpoint` is not available.
    pub async fn join(env: &Env, endpoint: Endpoint) -> io::Result<Self> {
        Self::join_as(env, endpoint, Identity::default()).await
    }

    /// Like [`join`](Self::join), but the [handshake](crate::handshake) also checks the group, the logs and the settings.
    ///
    /// # Errors
    ///
    /// Fails if the address of `endpoint` is not available.
    pub async fn join_as(env: &Env, endpoint: Endpoint, identity: Identity) -> io::Result<Self> {
        let inner = Rc::new(Inner {
            env: env.clone(),
            me: endpoint.me,
            handshake: Handshake::new(env, endpoint.me, identity),
            transport: RefCell::new(None),
            peers: RefCell::new(endpoint.peers.clone()),
            reached: RefCell::default(),
            pending: RefCell::new(PendingCalls::with_random_start(env.random_u64())),
            service: RefCell::new(None),
        });
        let inbox: Rc<dyn Inbox> = Rc::<Inner>::clone(&inner);
        let transport = env.join(endpoint, inbox).await?;
        inner.handshake.attach(&transport);
        *inner.transport.borrow_mut() = Some(transport);
        inner.name_members();
        Ok(Self(inner))
    }

    /// Returns this node's side of the handshake.
    pub fn handshake(&self) -> &Handshake {
        &self.0.handshake
    }

    /// Sets the service that handles the calls of peers. Calls that arrive before a service is set are dropped.
    pub fn serve(&self, service: Rc<dyn Service>) {
        *self.0.service.borrow_mut() = Some(service);
    }

    /// Returns the nodes that can currently be called.
    pub fn peers(&self) -> Vec<NodeId> {
        self.0.peers.borrow().keys().copied().collect()
    }

    /// Adds a peer that can be called, or changes its address. Does nothing if the peer already has this address.
    ///
    /// A node need not be a peer to call this one and to be answered, because some members learn of a new member before
    /// others do.
    pub fn add_peer(&self, id: NodeId, address: &str) {
        let known = self.0.peers.borrow_mut().insert(id, address.to_owned());
        if known.is_some_and(|known| known == address) {
            return;
        }
        self.0.reached.borrow_mut().remove(&id);
        self.0.name_members();
        if let Some(transport) = &*self.0.transport.borrow() {
            transport.add_peer(id, address.to_owned());
        }
        self.0.disconnected(id);
    }

    /// Ends the connection to a peer; calls to it fail from now on, and those that are unanswered fail now, which runs
    /// their observers.
    pub fn remove_peer(&self, id: NodeId) {
        self.0.peers.borrow_mut().remove(&id);
        self.0.reached.borrow_mut().remove(&id);
        self.0.name_members();
        if let Some(transport) = &*self.0.transport.borrow() {
            transport.remove_peer(id);
        }
        self.0.disconnected(id);
    }

    /// Whether this node has found a peer by dialling `address`. Answered calls do not show that, because they also use
    /// connections that the peer has opened.
    pub fn has_reached(&self, id: NodeId, address: &str) -> bool {
        let reached = self.0.reached.borrow();
        reached.get(&id).is_some_and(|reached| reached == address)
    }

    /// Calls `method` of `to`, which must be a peer, with `body`.
    pub fn call(&self, to: NodeId, method: u8, body: Vec<Bytes>) -> RpcEvent {
        let is_peer = self.0.peers.borrow().contains_key(&to);
        let sent = if is_peer {
            self.0.call(to, method, body)
        } else {
            Err(RpcError::Disconnected)
        };
        let (completion, id) = match sent {
            Ok((completion, id)) => (completion, Some(id)),
            Err(error) => (Completion::done(Err(error)), None),
        };
        let rpc = Rc::downgrade(&self.0);
        let traced = id.filter(|_| self.0.env.is_linking()).map(|id| {
            let traced = TracedCall::new(CallId::new(self.0.me, to, id));
            let watched = traced.clone();
            completion.watch(move |result| watched.set_answered(result.is_ok()));
            traced
        });
        RpcEvent {
            peer: to,
            completion,
            env: self.0.env.clone(),
            call: id.map(|id| Call { rpc, peer: to, id }),
            traced,
        }
    }

    /// Calls `method` of all peers with `body`; each answer counts in `quorum` as `judge` says.
    ///
    /// A broadcast needs only a quorum: once that is decided, the calls that are still queued for slow peers are
    /// dropped ([`QuorumEvent::drop_unsent`]).
    pub fn broadcast(
        &self,
        quorum: &QuorumEvent,
        method: u8,
        body: &[Bytes],
        judge: impl Fn(NodeId, &RpcResult) -> Verdict + Clone + 'static,
    ) {
        quorum.drop_unsent();
        for peer in self.peers() {
            let judge = judge.clone();
            let call = self.call(peer, method, body.to_vec());
            quorum.add(call, move |result| judge(peer, result));
        }
    }

    /// Sends a one-way message to a peer. Like any message, it may be lost.
    pub fn cast(&self, to: NodeId, method: u8, body: Vec<Bytes>) {
        let header = RpcHeader {
            kind: Kind::Request,
            method,
            id: CAST,
        };
        let _lost = self.0.send(to, header, body);
    }

    /// Lets the messages to a peer wait up to about 5 ms, so that several share one write. That saves CPU time on a peer which
    /// is too late for its quorums anyway. It ends after `lasting`, or when it is called again with no time.
    pub fn coalesce(&self, to: NodeId, lasting: Duration) {
        if let Some(transport) = &*self.0.transport.borrow() {
            transport.coalesce(to, lasting);
        }
    }
}

impl Inner {
    fn call(
        &self,
        to: NodeId,
        method: u8,
        body: Vec<Bytes>,
    ) -> Result<(Completion<RpcResult>, u64), RpcError> {
        let limit = self
            .env
            .max_pending_calls()
            .unwrap_or(pending::MAX_CALLS_PER_PEER);
        let (id, completion, surplus) = self.pending.borrow_mut().open(to, limit);
        if let Some(oldest) = surplus {
            self.env.mark("superseded calls");
            self.withdraw(to, oldest);
            self.give_up(to, oldest, RpcError::Superseded);
        }
        let kind = Kind::Request;
        match self.send(to, RpcHeader { kind, method, id }, body) {
            Ok(frame_id) => {
                self.pending.borrow_mut().sent(to, id, frame_id);
                Ok((completion, id))
            }
            Err(error) => {
                self.pending.borrow_mut().close(to, id);
                Err(error)
            }
        }
    }

    fn name_members(&self) {
        let peers = self.peers.borrow().keys().copied().collect();
        self.env.trace().set_members(self.me, peers);
    }

    /// Removes a call from the send queue. Returns whether it was still there.
    fn withdraw(&self, to: NodeId, id: u64) -> bool {
        let frame_id = self.pending.borrow().frame_id(to, id);
        let transport = self.transport.borrow();
        (frame_id.zip(transport.as_ref()))
            .is_some_and(|(frame_id, transport)| transport.withdraw(to, frame_id))
    }

    fn give_up(&self, to: NodeId, id: u64, why: RpcError) {
        let call = self.pending.borrow_mut().close(to, id);
        if let Some(call) = call {
            call.complete(Err(why));
        }
    }

    fn send(&self, to: NodeId, header: RpcHeader, body: Vec<Bytes>) -> Result<FrameId, RpcError> {
        let transport = self.transport.borrow();
        let transport = transport.as_ref().ok_or(RpcError::Disconnected)?;
        Ok(transport.send(to, frame::seal(header, body))?)
    }
}

impl Inbox for Inner {
    fn handshake(&self) -> &Handshake {
        &self.handshake
    }

    fn deliver(&self, channel: &Channel, mut frame: Bytes) {
        let (from, before) = (channel.peer, channel.standing());
        let is_message = channel.receive(&frame);
        if channel.is_dialled
            && channel.standing() == Standing::Admitted
            && let Entry::Vacant(reached) = self.reached.borrow_mut().entry(from)
            && let Some(address) = self.peers.borrow().get(&from)
        {
            reached.insert(address.clone());
        }
        if !is_message {
            if channel.is_dialled
                && before != Standing::Refused
                && channel.standing() == Standing::Refused
            {
                // The calls that went out before the peer's hello came will not be answered.
                self.disconnected(from);
            }
            return;
        }
        let Some(header) = frame::open(&mut frame) else {
            return;
        };
        match header.kind {
            Kind::Response => {
                let call = self.pending.borrow_mut().close(from, header.id);
                if let Some(call) = call {
                    call.complete(Ok(frame));
                }
            }
            Kind::Request => {
                let service = self.service.borrow().clone();
                let transport = self.transport.borrow().clone();
                if let (Some(service), Some(transport)) = (service, transport) {
                    let respond = Responder {
                        transport,
                        to: from,
                        method: header.method,
                        id: header.id,
                    };
                    service.handle(from, header.method, frame, respond);
                }
            }
        }
    }

    fn disconnected(&self, peer: NodeId) {
        let lost = self.pending.borrow_mut().drain(peer);
        for call in lost {
            call.complete(Err(RpcError::Disconnected));
        }
    }

    fn closed(&self) {
        // The service and the observers of answers hold references to this endpoint, so the cycle must be broken.
        let (service, calls) = (self.service.take(), self.pending.borrow_mut().drain_all());
        for call in calls {
            call.forget();
        }
        drop(service);
    }
}
