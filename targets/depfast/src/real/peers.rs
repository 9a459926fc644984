//! Connections between nodes. Each node dials each of its peers and sends both calls and answers over that connection. A
//! caller that is not a peer is answered over the connection that it opened. A connection that the handshake refuses stays
//! open and unused, because a later hello may pass.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, Semaphore};
use tokio::task::AbortHandle;

use super::connection::{PeerOutbox, run_connection};
use super::coroutine::Panics;
use crate::env::{Frame, FrameId, Inbox, LocalFuture, SendError, Transport};
use crate::handshake::{Channel, Standing, hello};
use crate::id::NodeId;
use crate::rpc::Endpoint;

/// The first bytes of a connection, which the dialling node's ID follows.
const MAGIC: &[u8; 4] = b"DPF1";
/// The maximum number of incoming connections. Each costs a bounded buffer.
const MAX_INCOMING_CONNECTIONS: usize = 256;
/// The time limit for the first bytes of an incoming connection.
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
        diallers: RefCell::default(),
        connections: RefCell::default(),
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
    /// The task that keeps a connection to each peer.
    diallers: RefCell<BTreeMap<NodeId, AbortHandle>>,
    /// The open connections, from the oldest to the latest.
    connections: RefCell<Vec<Rc<Connection>>>,
}

struct Connection {
    channel: Channel,
    outbox: PeerOutbox,
    /// Signals that a later connection has taken this one's place.
    superseded: Notify,
}

impl Transport for Peers {
    fn send(&self, to: NodeId, frame: Frame) -> Result<FrameId, SendError> {
        let connections = self.connections.borrow();
        let usable = connections
            .iter()
            .filter(|open| open.channel.peer == to && open.channel.standing() != Standing::Refused);
        let best = usable.max_by_key(|open| {
            (
                open.channel.is_dialled,
                open.channel.standing() == Standing::Admitted,
            )
        });
        best.ok_or(SendError::Disconnected)?
            .outbox
            .push(self.next_frame_id(), frame)
    }

    fn withdraw(&self, to: NodeId, frame_id: FrameId) -> bool {
        let connections = self.connections.borrow();
        connections
            .iter()
            .any(|open| open.channel.peer == to && open.outbox.withdraw(frame_id))
    }

    fn coalesce(&self, to: NodeId, lasting: Duration) {
        for open in self.connections.borrow().iter() {
            if open.channel.peer == to {
                open.outbox.coalesce(lasting);
            }
        }
    }

    fn add_peer(&self, id: NodeId, address: String) {
        self.remove_peer(id);
        if let Some(this) = self.this.upgrade() {
            let task = self.spawn(Box::pin(async move { this.dial(id, &address).await }));
            self.diallers.borrow_mut().insert(id, task);
        }
    }

    fn remove_peer(&self, id: NodeId) {
        let removed = self.diallers.borrow_mut().remove(&id);
        if let Some(task) = removed {
            task.abort();
        }
        self.connections
            .borrow_mut()
            .retain(|open| open.channel.peer != id || !open.channel.is_dialled);
    }

    fn greet_all(&self) {
        for connection in self.connections.borrow().iter() {
            self.greet(connection);
        }
    }
}

impl Peers {
    fn spawn(&self, coroutine: LocalFuture<()>) -> AbortHandle {
        tokio::task::spawn_local(self.panics.guard(coroutine)).abort_handle()
    }

    fn next_frame_id(&self) -> FrameId {
        self.last_frame_id.set(self.last_frame_id.get() + 1);
        self.last_frame_id.get()
    }

    fn greet(&self, connection: &Connection) {
        let hello = hello(connection.channel.peer, self.inbox.handshake().encoded());
        connection.outbox.force(self.next_frame_id(), hello);
    }

    async fn dial(&self, peer: NodeId, address: &str) {
        let opening = [&MAGIC[..], &self.me.0.to_le_bytes()].concat();
        let mut backoff = MIN_BACKOFF;
        loop {
            if let Ok(mut stream) = TcpStream::connect(address).await
                && stream.set_nodelay(true).is_ok()
                && stream.write_all(&opening).await.is_ok()
            {
                backoff = MIN_BACKOFF;
                self.run(
                    stream,
                    Channel::new(self.inbox.handshake(), peer, true, address.to_owned()),
                )
                .await;
            }
            pause(backoff).await;
            backoff = (backoff * 2).min(MAX_BACKOFF);
        }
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
        let mut opening = [0; 8];
        tokio::time::timeout(HANDSHAKE_TIMEOUT, stream.read_exact(&mut opening)).await??;
        let [m, a, g, i, id @ ..] = opening;
        if [m, a, g, i] != *MAGIC {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let (peer, host) = (
            NodeId(u32::from_le_bytes(id)),
            stream.peer_addr()?.ip().to_string(),
        );
        self.run(
            stream,
            Channel::new(self.inbox.handshake(), peer, false, host),
        )
        .await;
        Ok(())
    }

    /// Uses a connection until it ends.
    async fn run(&self, mut stream: TcpStream, channel: Channel) {
        let connection = Rc::new(Connection {
            channel,
            outbox: PeerOutbox::new(self.queue_bytes),
            superseded: Notify::new(),
        });
        let channel = &connection.channel;
        self.greet(&connection);
        self.connections.borrow_mut().push(Rc::clone(&connection));
        let mut was_admitted = false;
        let deliver = |frame| {
            self.inbox.deliver(channel, frame);
            if !was_admitted && channel.standing() == Standing::Admitted {
                was_admitted = true;
                self.close_earlier(&connection);
            }
        };
        tokio::select! {
            _reason = run_connection(&mut stream, &connection.outbox, deliver) => {}
            () = connection.superseded.notified() => {}
        }
        self.connections
            .borrow_mut()
            .retain(|open| !Rc::ptr_eq(open, &connection));
        if was_admitted || channel.standing() != Standing::Refused {
            self.inbox.disconnected(channel.peer);
        }
    }

    /// Closes the connections that a peer has left behind, for example when its machine lost power.
    fn close_earlier(&self, latest: &Rc<Connection>) {
        let ends = |open: &Connection| (open.channel.peer, open.channel.is_dialled);
        for open in self
            .connections
            .borrow()
            .iter()
            .take_while(|open| !Rc::ptr_eq(open, latest))
        {
            if ends(open) == ends(latest) {
                open.superseded.notify_one();
            }
        }
    }
}

async fn pause(delay: Duration) {
    // The runtime's own timer is enough for a pause that nothing waits for.
    tokio::time::sleep(delay).await;
}
