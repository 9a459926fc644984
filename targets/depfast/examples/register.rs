//! A register that is kept by three members and survives a slow one: each write goes to a majority, and so does each
//! read. The same code runs in simulation, where a member's link takes a second, and as three real nodes on this machine.
//!
//! ```text
//! cargo run -p depfast --example register
//! ```
//!
//! This prints the latency of reads and writes, the coroutines of the other members that served one write, and a
//! Graphviz graph of which node waited for which.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::error::Error;
use std::net::TcpListener;
use std::rc::Rc;
use std::time::Duration;

use depfast::rpc::Request;
use depfast::sim::{Link, Sim};
use depfast::spg::Graph;
use depfast::trace::{Links, Recording};
use depfast::{Endpoint, Env, NodeId, Outcome, QuorumEvent, Rpc, Verdict, real};

const LIMIT: Duration = Duration::from_secs(5);
/// A delay that stands in for a disk write.
const STORAGE: Duration = Duration::from_micros(200);

/// A version and its value.
type Versioned = (u64, u64);

depfast::service! {
    /// The RPC service of a member.
    trait Store, stub StoreStub {
        /// Returns the member's current version and value.
        1 => fn read() -> Versioned;
        /// Stores the offered value unless the member has a later one, and returns the stored value.
        2 => fn write(offered: Versioned) -> Versioned;
    }
}

struct Member {
    env: Env,
    /// The value with the highest version that the member has received.
    held: Cell<Versioned>,
}

impl Store for Member {
    async fn read(&self, _from: NodeId) -> Versioned {
        self.held.get()
    }

    async fn write(&self, _from: NodeId, offered: Versioned) -> Versioned {
        if offered > self.held.get() {
            self.env.timeout("storage", STORAGE).await;
            // Another call may have been served meanwhile.
            self.held.update(|held| held.max(offered));
        }
        self.held.get()
    }
}

/// A node that is a member and also reads and writes.
struct Register {
    env: Env,
    me: NodeId,
    rpc: Rpc,
    peers: StoreStub,
    member: Rc<Member>,
}

impl Register {
    async fn join(env: &Env, me: NodeId, addresses: &BTreeMap<NodeId, String>) -> Self {
        let mut peers = addresses.clone();
        let endpoint = Endpoint {
            me,
            listen: peers.remove(&me).unwrap_or_default(),
            peers,
            queue_bytes: 1 << 20,
        };
        let rpc = Rpc::join(env, endpoint).await.expect("the address is free");
        let member = Rc::new(Member {
            env: env.clone(),
            held: Cell::default(),
        });
        Rc::clone(&member).serve(&rpc);
        Self {
            env: env.clone(),
            me,
            peers: StoreStub::new(&rpc),
            rpc,
            member,
        }
    }

    /// Asks all members and waits for a majority of them, this one included.
    async fn ask(&self, label: &'static str, request: Request<Versioned>) -> Option<Versioned> {
        let latest = Rc::new(Cell::new(self.member.held.get()));
        let quorum = QuorumEvent::majority(&self.env, self.rpc.peers().len() + 1);
        quorum.vote(self.me, Verdict::Accept);
        let newest = Rc::clone(&latest);
        request.broadcast(&quorum, move |_member, answer| match answer {
            Ok(held) => {
                newest.set(newest.get().max(held));
                Verdict::Accept
            }
            Err(_) => Verdict::Reject,
        });
        quorum.release(Duration::from_secs(1));
        match quorum.wait_for(label, LIMIT).await {
            Outcome::Ready => Some(latest.get()),
            Outcome::Fail | Outcome::Timeout => None,
        }
    }

    /// Writes a value to a majority. Returns `None` if the outcome is unknown.
    async fn write(&self, value: u64) -> Option<()> {
        let (version, _) = self.ask("versions", self.peers.read()).await?;
        let next = (version + 1, value);
        self.member.write(self.me, next).await;
        self.ask("write", self.peers.write(next)).await?;
        Some(())
    }

    /// Returns the latest value. No later read will return an older one.
    async fn read(&self) -> Option<u64> {
        let latest = self.ask("read", self.peers.read()).await?;
        self.member.write(self.me, latest).await;
        self.ask("write back", self.peers.write(latest)).await?;
        Some(latest.1)
    }

    /// Writes and reads a hundred times; returns the longest of each pair.
    async fn exercise(&self) -> Duration {
        while self.read().await.is_none() {
            self.env
                .timeout("connecting", Duration::from_millis(20))
                .await;
        }
        let mut longest = Duration::ZERO;
        for value in 1..=100 {
            let start = self.env.now();
            self.write(value).await.expect("two members are well");
            assert_eq!(self.read().await, Some(value));
            longest = longest.max(self.env.now() - start);
        }
        longest
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    println!("simulated, the link to member 3 takes a second:");
    let (longest, graph, links) = simulated();
    println!("  the longest write and read took {longest:?}");
    let write = links.waits.iter().find(|wait| wait.label == "write");
    println!("  the first write, followed to the other members:");
    for line in links.explain(write.ok_or("no write was traced")?).lines() {
        println!("    {line}");
    }
    println!("real, three nodes on this machine:");
    println!("  the longest write and read took {:?}", on_this_machine()?);
    println!("{}", graph.to_dot());
    Ok(())
}

fn simulated() -> (Duration, Graph, Links) {
    let sim = Sim::new(42);
    let slow = Duration::from_secs(1);
    let link = Link {
        delay: slow..slow,
        ..Link::default()
    };
    sim.set_link(NodeId(1), NodeId(3), link);
    let members: BTreeMap<_, _> = (1..=3).map(|id| (NodeId(id), String::new())).collect();
    let result = Rc::new(RefCell::new(None));
    let traces = Rc::new(RefCell::new(Vec::new()));
    for id in members.keys().copied() {
        let (members, result) = (members.clone(), Rc::clone(&result));
        let traces = Rc::clone(&traces);
        sim.start(id, move |env| async move {
            env.trace().set_linking(Recording::On);
            traces.borrow_mut().push(env.trace());
            let register = Register::join(&env, id, &members).await;
            if id == NodeId(1) {
                let longest = register.exercise().await;
                *result.borrow_mut() = Some((longest, env.trace().graph()));
            }
            env.terminated().await;
        });
    }
    sim.run_until(Duration::from_secs(60), || result.borrow().is_some());
    let (longest, graph) = result.take().expect("a slow member delays nobody");
    // The calls to member 3 are still on their way.
    sim.run_for(slow);
    let mut links = Links::default();
    for trace in traces.take() {
        links.merge(trace.links());
    }
    (longest, graph, links)
}

fn on_this_machine() -> Result<Duration, Box<dyn Error>> {
    let mut members = BTreeMap::new();
    for id in 1..=3 {
        let free = TcpListener::bind("127.0.0.1:0")?;
        members.insert(NodeId(id), free.local_addr()?.to_string());
    }
    for id in [NodeId(2), NodeId(3)] {
        let members = members.clone();
        // These threads end with the process.
        std::thread::spawn(move || {
            real::run(real::Options::new(std::env::temp_dir()), |env| async move {
                let _register = Register::join(&env, id, &members).await;
                env.terminated().await;
            })
        });
    }
    let options = real::Options::new(std::env::temp_dir());
    Ok(real::run(options, |env| async move {
        let register = Register::join(&env, NodeId(1), &members).await;
        register.exercise().await
    })?)
}
