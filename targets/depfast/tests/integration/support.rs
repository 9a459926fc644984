//! Shared test utilities for running coroutines, starting small groups and accessing files.

use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::net::TcpListener;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::event::RpcResult;
use depfast::sim::Sim;
use depfast::{
    Endpoint, Env, File, NodeId, QuorumEvent, Responder, Rpc, RpcError, Service, Stream, Verdict,
};

pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const MILLI: Duration = Duration::from_millis(1);
pub(crate) const ONE: NodeId = NodeId(1);
pub(crate) const TWO: NodeId = NodeId(2);

/// Runs a coroutine on a node of a simulation until it ends, and returns its output.
pub(crate) fn run_on<T: 'static, F: Future<Output = T> + 'static>(
    sim: &Sim,
    node: NodeId,
    main: impl FnOnce(Env) -> F,
) -> T {
    let output = Rc::new(RefCell::new(None));
    let slot = Rc::clone(&output);
    sim.start(node, |env| {
        let main = main(env);
        async move {
            let result = main.await;
            *slot.borrow_mut() = Some(result);
        }
    });
    let ended = sim.run_until(1000 * SECOND, || output.borrow().is_some());
    assert!(ended, "the coroutine ends");
    output.take().unwrap()
}

/// Runs a coroutine in a simulation of its own; returns its output and the time that it took.
pub(crate) fn run<T: 'static, F: Future<Output = T> + 'static>(
    main: impl FnOnce(Env) -> F,
) -> (T, Duration) {
    let sim = Sim::new(1);
    run_on(&sim, ONE, |env| {
        let main = main(env.clone());
        async move {
            let start = env.now();
            (main.await, env.now() - start)
        }
    })
}

/// Makes members 1, 2, 3, … vote after their delays.
pub(crate) fn vote_later(env: &Env, quorum: &QuorumEvent, plan: &[(Duration, Verdict)]) {
    for (member, (delay, verdict)) in (1..).zip(plan.iter().copied()) {
        let (env, quorum) = (env.clone(), quorum.clone());
        env.clone().spawn(async move {
            env.timeout("work", delay).await;
            quorum.vote(NodeId(member), verdict);
        });
    }
}

/// Answers every call with its body.
pub(crate) struct Echo;

impl Service for Echo {
    fn handle(&self, _from: NodeId, _method: u8, body: Bytes, respond: Responder) {
        respond.send(vec![body]);
    }
}

/// Creates an endpoint from a node's address and those of its peers.
pub(crate) fn endpoint(me: NodeId, listen: &str, peers: &[(NodeId, &str)]) -> Endpoint {
    let peer = |(id, address): &(NodeId, &str)| (*id, (*address).to_owned());
    Endpoint {
        me,
        listen: listen.to_owned(),
        peers: peers.iter().map(peer).collect(),
        queue_bytes: 1 << 20,
    }
}

/// Joins a group as a member that answers calls.
pub(crate) async fn join_at(env: &Env, endpoint: Endpoint) -> Rpc {
    let rpc = Rpc::join(env, endpoint).await.unwrap();
    rpc.serve(Rc::new(Echo));
    rpc
}

/// Joins a simulated group, whose network knows all members by name.
pub(crate) async fn join(env: &Env, me: NodeId, group: &[NodeId]) -> Rpc {
    let others = group.iter().filter(|id| **id != me);
    let peers: Vec<_> = others.map(|id| (*id, "")).collect();
    join_at(env, endpoint(me, "", &peers)).await
}

/// Calls a peer until there is a connection, for half a minute at most.
pub(crate) async fn call(env: &Env, rpc: &Rpc, to: NodeId, body: &Bytes) -> RpcResult {
    let mut result = Err(RpcError::Disconnected);
    for _ in 0..3000 {
        result = rpc.call(to, 1, vec![body.clone()]).wait("echo").await;
        if result != Err(RpcError::Disconnected) {
            break;
        }
        env.timeout("connecting", 10 * MILLI).await;
    }
    result
}

/// Addresses on this machine at which nobody listens.
pub(crate) fn free_addresses<const COUNT: usize>() -> [String; COUNT] {
    // Each process has its own loopback address, so that no other test can take a port after it is released.
    let [_, high, middle, low] = std::process::id().to_be_bytes();
    let host = std::net::Ipv4Addr::new(127, 128 | high, middle, low);
    // The listeners are open at the same time, so their ports differ.
    let held = [(); COUNT].map(|()| TcpListener::bind((host, 0)).unwrap());
    held.map(|listener| listener.local_addr().unwrap().to_string())
}

/// Starts a simulated node that answers the calls of `peer`, and does nothing else.
pub(crate) fn start_echo(sim: &Sim, me: NodeId, peer: NodeId) {
    sim.start(me, move |env| async move {
        let _member = join(&env, me, &[peer]).await;
        env.terminated().await;
    });
}

/// Starts a simulated echo server for one client at `server:1`.
pub(crate) fn start_server(sim: &Sim, node: NodeId) {
    sim.start(node, |env| async move {
        let listener = env.listen("server:1").await.unwrap();
        let client = listener.accept().await.unwrap();
        while let Some(bytes) = read_some(&client).await {
            client.write_all(&bytes).await.unwrap();
        }
    });
    sim.run_for(SECOND);
}

/// Reads the next bytes of a connection. Returns `None` at the end of the stream.
pub(crate) async fn read_some(stream: &Stream) -> Option<BytesMut> {
    let mut input = BytesMut::new();
    let count = stream.read(&mut input).await.unwrap();
    (count > 0).then_some(input)
}

pub(crate) async fn open(env: &Env, name: &str) -> File {
    env.disk().open(name).wait("open").await.unwrap()
}

pub(crate) async fn write(
    file: &File,
    offset: u64,
    bytes: impl Into<Bytes>,
    flush: Flush,
) -> io::Result<()> {
    let written = file.write(offset, vec![bytes.into()], flush);
    written.wait("write").await
}

/// Reads up to `length` bytes from the start of a file.
pub(crate) async fn read(file: &File, length: usize) -> Bytes {
    file.read(0, length).wait("read").await.unwrap()
}
