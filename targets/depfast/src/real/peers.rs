//! Connections between nodes. Each node dials each of its peers and sends both calls and answers over that connection. A
//! caller that is not a peer is answered over the connection that it opened.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;

use super::connection::{PeerOutbox, run_connection, send_handshake};
use super::coroutine::Panics;
use crate::env::{Frame, FrameId, Inbox, LocalFuture, SendError, Transport};
use crate::id::NodeId;
use crate::rpc::Endpoint;

/// The first bytes of the handshake, which the dialling node's ID follows.
const MAGIC: &[u8; 4] = b"DPF1";
/// The maximum number of incoming connections. Each costs a bounded buffer.
const MAX_INCOMING_CONNECTIONS: usize = 256;
/// The time limit for the handshake of an incoming connection.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
const MIN_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_millis(500);

pub(super) async fn join(
    endpoint: Endpoint,
    inbox: Rc<dyn Inbox>,
    panics: Panics,
) -> io::Result<Rc<dyn Transport>> {
    let listener = TcpListener::bind(&endpoint.listen).await?;
    let peers = Rc::new_cyclic(|this| Peers {
        this: this.clone(),
        me: endpoint.me,
        queue_bytes: endpoint.queue_bytes,
        inbox,
        panics,
        last_frame_id: Cell::new(0),
        dialled: RefCell::default(),
        accepted: RefCell::default(),
    });
    for (id, address) in endpoint.peers {
        peers.add_peer(id, address);
    }
    let accepting = Rc::clone(&peers);
    peers.spawn(Box::pin(async move { accepting.accept(listener).await }));
    Ok(peers)
}

struct Peers {
    this: Weak<Self>,
    me: NodeId,
    queue_bytes: usize,
    inbox: Rc<dyn Inbox>,
    panics: Panics,
    last_frame_id: Cell<FrameId>,
    /// Connections that this node has opened, or tries to open.
    dialled: RefCell<BTreeMap<NodeId, Dialled>>,
    /// The latest connection that each other node has opened.
    accepted: RefCell<BTreeMap<NodeId, Accepted>>,
}

struct Dialled {
    peer: Rc<Peer>,
    task: AbortHandle,
}

struct Peer {
    id: NodeId,
    address: String,
    outbox: PeerOutbox,
    connected: Cell<bool>,
}

struct Accepted {
    outbox: Rc<PeerOutbox>,
    /// Dropped when a later connection takes its place.
    _superseded: tokio::sync::oneshot::Sender<()>,
}

impl Transport for Peers {
    fn send(&self, to: NodeId, frame: Frame) -> Result<FrameId, SendError> {
        let frame_id = self.last_frame_id.get() + 1;
        self.last_frame_id.set(frame_id);
        let dialled = self.dialled.borrow();
        if let Some(dialled) = dialled
            .get(&to)
            .filter(|connection| connection.peer.connected.get())
        {
            return dialled.peer.outbox.push(frame_id, frame);
        }
        match self.accepted.borrow().get(&to) {
            Some(accepted) => accepted.outbox.push(frame_id, frame),
            None => Err(SendError::Disconnected),
        }
    }

    fn withdraw(&self, to: NodeId, frame_id: FrameId) -> bool {
        (self.dialled.borrow().get(&to))
            .is_some_and(|connection| connection.peer.outbox.withdraw(frame_id))
            || (self.accepted.borrow().get(&to))
                .is_some_and(|connection| connection.outbox.withdraw(frame_id))
    }

    fn add_peer(&self, id: NodeId, address: String) {
        self.remove_peer(id);
        let Some(this) = self.this.upgrade() else {
            return;
        };
        let peer = Rc::new(Peer {
            id,
            address,
            outbox: PeerOutbox::new(self.queue_bytes),
            connected: Cell::new(false),
        });
        let dialling = Rc::clone(&peer);
        let task = self.spawn(Box::pin(async move { this.dial(&dialling).await }));
        self.dialled.borrow_mut().insert(id, Dialled { peer, task });
    }

    fn remove_peer(&self, id: NodeId) {
        let removed = self.dialled.borrow_mut().remove(&id);
        if let Some(removed) = removed {
            removed.task.abort();
        }
    }
}

impl Peers {
    fn spawn(&self, coroutine: LocalFuture<()>) -> AbortHandle {
        tokio::task::spawn_local(self.panics.guard(coroutine)).abort_handle()
    }

    async fn dial(&self, peer: &Peer) {
        let mut backoff = MIN_BACKOFF;
        loop {
            if let Ok(mut stream) = TcpStream::connect(&peer.address).await
                && stream.set_nodelay(true).is_ok()
                && send_handshake(&stream, self.hello()).await.is_ok()
            {
                backoff = MIN_BACKOFF;
                peer.connected.set(true);
                let _reason = run_connection(&mut stream, peer.id, &peer.outbox, &self.inbox).await;
                peer.connected.set(false);
                peer.outbox.clear();
                self.inbox.disconnected(peer.id);
            }
            pause(backoff).await;
            backoff = (backoff * 2).min(MAX_BACKOFF);
        }
    }

    fn hello(&self) -> Bytes {
        [&MAGIC[..], &self.me.0.to_le_bytes()].concat().into()
    }

    async fn accept(self: Rc<Self>, listener: TcpListener) {
        let places = Arc::new(Semaphore::new(MAX_INCOMING_CONNECTIONS));
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                // Out of descriptors, most likely: wait until there are some again.
                pause(MAX_BACKOFF).await;
                continue;
            };
            let Ok(place) = Arc::clone(&places).try_acquire_owned() else {
                // The caller will reconnect later.
                continue;
            };
            let this = Rc::clone(&self);
            self.spawn(Box::pin(async move {
                let _reason = this.receive(stream).await;
                drop(place);
            }));
        }
    }

    async fn receive(&self, mut stream: TcpStream) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut hello = [0; 8];
        tokio::time::timeout(HANDSHAKE_TIMEOUT, stream.read_exact(&mut hello)).await??;
        let [m, a, g, i, id @ ..] = hello;
        let peer = NodeId(u32::from_le_bytes(id));
        if [m, a, g, i] != *MAGIC || peer == self.me {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let outbox = Rc::new(PeerOutbox::new(self.queue_bytes));
        let (superseded, later) = tokio::sync::oneshot::channel();
        let accepted = Accepted {
            outbox: Rc::clone(&outbox),
            _superseded: superseded,
        };
        let old = self.accepted.borrow_mut().insert(peer, accepted);
        drop(old);
        let result = tokio::select! {
            ended = run_connection(&mut stream, peer, &outbox, &self.inbox) => ended,
            _ = later => Ok(()),
        };
        self.accepted
            .borrow_mut()
            .retain(|_, accepted| !Rc::ptr_eq(&accepted.outbox, &outbox));
        self.inbox.disconnected(peer);
        result
    }
}

async fn pause(delay: Duration) {
    // The runtime's own timer is enough for a pause that nothing waits for.
    tokio::time::sleep(delay).await;
}
