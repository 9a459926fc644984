//! Uses every public item of version 0.1.0, so that this file fails to compile if an item is removed or its signature
//! changes.
//!
//! An item that gets another name keeps the old one as a deprecated alias.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::{Debug, Display};
use std::future::{Ready, pending, ready};
use std::hash::Hash;
use std::io;
use std::ops::{Add, Range, Sub};
use std::path::PathBuf;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::detect::{
    Alert, Alerts, CpuDetector, CpuTimes, Detector, Finding, Monitor, Observation, StallDetector,
    WaitDetector,
};
use depfast::disk::{Flush, frame};
use depfast::env::Addresses;
use depfast::event::{Condition, RpcResult};
use depfast::real::{self, Options};
use depfast::sim::{ClockSkew, CpuSpeed, DiskFault, DiskSpeed, Link, Sim};
use depfast::spg::{Color, Edge, Graph, Node, Wait};
use depfast::trace::{
    Dependency, Histogram, OpenWait, Recording, Trace, WaitCount, WaitStats, WaitsOn,
};
use depfast::{
    AndEvent, Disk, DiskEvent, Endpoint, Env, Event, File, Instant, Listener, NodeId, OrEvent,
    Outcome, QuorumEvent, Responder, Rng, Rpc, RpcError, RpcEvent, Service, Stream, TimeoutEvent,
    ValueEvent, Verdict,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The re-exported items are also reachable through their own modules.
#[expect(unused_imports, reason = "it is enough that they are there")]
mod by_module {
    use depfast::disk::{Disk, File};
    use depfast::env::Env;
    use depfast::event::{
        AndEvent, DiskEvent, Event, OrEvent, Outcome, QuorumEvent, RpcEvent, TimeoutEvent,
        ValueEvent, Verdict,
    };
    use depfast::rpc::{Endpoint, Responder, Rpc, RpcError, Service};
    use depfast::stream::{Listener, Stream};
}

const SECOND: Duration = Duration::from_secs(1);

/// Compiles if a function can be called like this.
fn signature<F>(_: F) {}

/// Compiles if the future's output is `T`.
fn awaits<T>(_: impl Future<Output = T>) {}

/// Compiles if each type has its traits.
macro_rules! traits {
    ($($type:ty: $($bound:path),+;)+) => {$({
        fn has<T: $($bound +)+>() {}
        has::<$type>();
    })+};
}

#[test]
fn time_names_and_randomness() {
    const LATER: Instant = Instant::from_nanos(7);
    const NANOS: u64 = LATER.as_nanos();
    const SINCE: Duration = LATER.since(Instant::START);
    const fn random(mut rng: Rng) -> (u64, u64, bool) {
        (rng.next_u64(), rng.below(1..2), rng.chance(1.0))
    }
    assert_eq!((NANOS, SINCE), (7, Duration::from_nanos(7)));
    // A seed that somebody has written down gives the same run for ever.
    assert_eq!(random(Rng::new(1)), (0x910a_2dec_8902_5cc1, 1, true));
    signature::<fn(&mut Rng, &Range<Duration>) -> Duration>(Rng::duration);
    signature::<fn(u32) -> NodeId>(NodeId);
    traits! {
        Instant: Copy, Debug, Default, Ord, Hash, Serialize, DeserializeOwned, Display;
        Instant: Add<Duration, Output = Instant>, Sub<Output = Duration>;
        NodeId: Copy, Debug, Ord, Hash, Serialize, DeserializeOwned, Display;
        Rng: Clone, Debug;
    }
}

#[test]
fn environment() {
    let sim = Sim::new(1);
    let env = sim.env();
    signature::<fn(&Env) -> Instant>(Env::now);
    signature::<fn(&Env, Ready<()>)>(Env::spawn);
    signature::<fn(&Env, &'static str, Duration) -> TimeoutEvent>(Env::timeout);
    signature::<fn(&Env, &'static str, Instant) -> TimeoutEvent>(Env::timeout_at);
    awaits::<Option<u8>>(env.within("limit", SECOND, ready(7)));
    awaits::<()>(env.yield_now());
    signature::<fn(&Env, &Range<Duration>) -> Duration>(Env::random_duration);
    signature::<fn(&Env) -> u64>(Env::random_u64);
    signature::<fn(&Env) -> Disk>(Env::disk);
    awaits::<io::Result<Listener>>(env.listen("address"));
    awaits::<()>(env.terminated());
    signature::<fn(&Env) -> Rc<Trace>>(Env::trace);
    signature::<fn(&Env) -> Rc<Alerts>>(Env::alerts);
    signature::<fn(&Env) -> CpuTimes>(Env::cpu_times);
    signature::<fn(&Env) -> u64>(Env::resident_memory);
    signature::<fn(&Env, Option<Duration>)>(Env::set_default_timeout);
    traits! { Env: Clone; }
}

/// A user-defined event.
struct Never;

impl Event for Never {
    fn decided(&self) -> Option<Outcome> {
        None
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        Box::pin(pending())
    }

    fn dependencies(&self) -> Vec<Dependency> {
        vec![Dependency {
            on: WaitsOn::Local,
            members: vec![NodeId(1)],
        }]
    }
}

#[test]
fn events() {
    let sim = Sim::new(1);
    let env = sim.env();

    signature::<fn(&Env, u8) -> ValueEvent<u8>>(ValueEvent::new);
    signature::<fn(&ValueEvent<u8>, u8)>(ValueEvent::set);
    signature::<fn(&ValueEvent<u8>, fn(&mut u8) -> bool) -> bool>(ValueEvent::update);
    signature::<fn(&ValueEvent<u8>, fn(&u8) -> bool) -> bool>(ValueEvent::with);
    signature::<fn(&ValueEvent<u8>) -> u8>(ValueEvent::get);
    signature::<fn(&ValueEvent<u8>, fn(&u8) -> bool) -> Condition<u8>>(ValueEvent::when);
    signature::<fn(&ValueEvent<u8>, u8) -> Condition<u8>>(ValueEvent::equals);
    signature::<fn(&ValueEvent<u8>, u8) -> Condition<u8>>(ValueEvent::at_least);
    let value = ValueEvent::new(&env, 7);
    awaits::<()>(value.wait("value", |value| *value == 7));
    let condition = value.equals(7);
    signature::<fn(&Condition<u8>) -> bool>(Condition::holds);
    awaits::<()>(condition.wait("condition"));
    awaits::<Outcome>(condition.wait_for("condition", SECOND));

    signature::<fn(&Env) -> AndEvent<'static>>(AndEvent::new);
    signature::<fn(AndEvent<'static>, Never) -> AndEvent<'static>>(AndEvent::and);
    let all = AndEvent::new(&env).and(Never);
    awaits::<Outcome>(all.wait("all"));
    awaits::<Outcome>(all.wait_for("all", SECOND));
    signature::<fn(&Env) -> OrEvent<'static>>(OrEvent::new);
    signature::<fn(OrEvent<'static>, Never) -> OrEvent<'static>>(OrEvent::or);
    let any = OrEvent::new(&env).or(Never);
    awaits::<Outcome>(any.wait("any"));
    awaits::<Outcome>(any.wait_for("any", SECOND));
    assert_eq!(any.fired(), None::<usize>);

    signature::<fn(Outcome)>(|outcome| match outcome {
        Outcome::Ready | Outcome::Fail | Outcome::Timeout => {}
    });
    traits! {
        ValueEvent<u8>: Clone;
        TimeoutEvent: Future<Output = ()>, Event;
        Condition<u8>: Event;
        DiskEvent<u8>: Event;
        RpcEvent: Event;
        QuorumEvent: Event;
        AndEvent<'static>: Event;
        OrEvent<'static>: Event;
        &'static dyn Event: Event;
        Outcome: Copy, Debug, Eq, Display;
    }
}

#[test]
fn quorums() {
    let sim = Sim::new(1);
    signature::<fn(&Env, usize, usize) -> QuorumEvent>(QuorumEvent::new);
    signature::<fn(&Env, usize) -> QuorumEvent>(QuorumEvent::majority);
    signature::<fn(&Env, usize) -> QuorumEvent>(QuorumEvent::fast);
    signature::<fn(&QuorumEvent) -> usize>(QuorumEvent::needed);
    signature::<fn(&QuorumEvent) -> usize>(QuorumEvent::total);
    signature::<fn(&QuorumEvent, NodeId, Verdict)>(QuorumEvent::vote);
    signature::<fn(&QuorumEvent, NodeId) -> Option<Verdict>>(QuorumEvent::verdict);
    signature::<fn(&QuorumEvent, RpcEvent, fn(&RpcResult) -> Verdict)>(QuorumEvent::add);
    signature::<fn(&QuorumEvent, &RpcEvent, fn(&RpcResult) -> Verdict)>(QuorumEvent::watch);
    signature::<fn(&QuorumEvent)>(QuorumEvent::drop_unsent);
    signature::<fn(&QuorumEvent, Duration)>(QuorumEvent::release);
    signature::<fn(&QuorumEvent) -> usize>(QuorumEvent::accepts);
    signature::<fn(&QuorumEvent) -> usize>(QuorumEvent::rejects);
    signature::<fn(&QuorumEvent) -> Option<Outcome>>(QuorumEvent::decided);
    let quorum = QuorumEvent::majority(&sim.env(), 3);
    awaits::<Outcome>(quorum.wait("quorum"));
    awaits::<Outcome>(quorum.wait_for("quorum", SECOND));
    signature::<fn(Verdict)>(|verdict| match verdict {
        Verdict::Accept | Verdict::Reject => {}
    });
    traits! {
        QuorumEvent: Clone, Display;
        Verdict: Copy, Debug, Eq;
    }
}

/// Answers each call with what it was sent.
struct Echo;

impl Service for Echo {
    fn handle(&self, _from: NodeId, _method: u8, body: Bytes, respond: Responder) {
        respond.send(vec![body]);
    }
}

#[test]
fn calls() {
    const fn peer(call: &RpcEvent) -> NodeId {
        call.peer()
    }
    const fn caller(respond: &Responder) -> NodeId {
        respond.caller()
    }
    let sim = Sim::new(1);
    let endpoint = Endpoint {
        me: NodeId(1),
        listen: String::new(),
        peers: Addresses::from([(NodeId(2), String::new())]),
        queue_bytes: 1,
    };
    signature::<fn(BTreeMap<NodeId, String>) -> Addresses>(|addresses| addresses);
    awaits::<io::Result<Rpc>>(Rpc::join(&sim.env(), endpoint));
    signature::<fn(&Rpc)>(|rpc| rpc.serve(Rc::new(Echo)));
    signature::<fn(&Rpc, Rc<dyn Service>)>(Rpc::serve);
    signature::<fn(&Rpc) -> Vec<NodeId>>(Rpc::peers);
    signature::<fn(&Rpc, NodeId, &str)>(Rpc::add_peer);
    signature::<fn(&Rpc, NodeId)>(Rpc::remove_peer);
    signature::<fn(&Rpc, NodeId, u8, Vec<Bytes>) -> RpcEvent>(Rpc::call);
    signature::<fn(&Rpc, &QuorumEvent, u8, &[Bytes], fn(NodeId, &RpcResult) -> Verdict)>(
        Rpc::broadcast,
    );
    signature::<fn(&Rpc, NodeId, u8, Vec<Bytes>)>(Rpc::cast);

    signature::<fn(&RpcEvent) -> NodeId>(peer);
    signature::<fn(&RpcEvent) -> Option<RpcError>>(RpcEvent::error);
    signature::<fn(RpcEvent, fn(RpcResult))>(RpcEvent::observe);
    signature::<fn(&RpcEvent, fn(&RpcResult))>(RpcEvent::watch);
    signature::<fn(RpcEvent)>(|call| awaits::<Result<Bytes, RpcError>>(call.wait("answer")));
    signature::<fn(&Responder) -> NodeId>(caller);
    signature::<fn(Responder, Vec<Bytes>)>(Responder::send);
    signature::<fn(RpcError)>(|error| match error {
        RpcError::QueueFull
        | RpcError::Disconnected
        | RpcError::Superseded
        | RpcError::NotNeeded
        | RpcError::Released
        | RpcError::TimedOut => {}
    });
    traits! {
        Endpoint: Clone, Debug;
        Rpc: Clone;
        RpcError: Copy, Debug, Eq, Display, Error;
    }
}

#[test]
fn files_and_streams() {
    const fn length(file: &File) -> u64 {
        file.length_when_opened()
    }
    signature::<fn(&Disk, &str) -> DiskEvent<File>>(Disk::open);
    signature::<fn(&Disk, &str) -> DiskEvent<File>>(Disk::open_existing);
    signature::<fn(&Disk) -> DiskEvent<Vec<String>>>(Disk::list);
    signature::<fn(&Disk, &str, &str) -> DiskEvent<()>>(Disk::rename);
    signature::<fn(&Disk, &str) -> DiskEvent<()>>(Disk::remove);
    signature::<fn(&File) -> u64>(length);
    signature::<fn(&File, u64, usize) -> DiskEvent<Bytes>>(File::read);
    signature::<fn(&File, u64, Vec<Bytes>, Flush) -> DiskEvent<()>>(File::write);
    signature::<fn(&File, u64) -> DiskEvent<()>>(File::truncate);
    signature::<fn(&File, u64) -> DiskEvent<()>>(File::allocate);
    signature::<fn(DiskEvent<u8>)>(|event| awaits::<io::Result<u8>>(event.wait("disk")));
    signature::<fn(Flush)>(|flush| match flush {
        Flush::No | Flush::Data => {}
    });

    signature::<fn(&Listener)>(|listener| awaits::<io::Result<Stream>>(listener.accept()));
    signature::<fn(&Listener) -> String>(Listener::address);
    signature::<fn(&Stream)>(|stream| {
        awaits::<io::Result<usize>>(stream.read(&mut BytesMut::new()));
        awaits::<io::Result<()>>(stream.writable());
        awaits::<io::Result<()>>(stream.write_all(b"bytes"));
    });
    signature::<fn(&Stream, &[u8]) -> io::Result<usize>>(Stream::try_write);
    signature::<fn(&Stream)>(Stream::close);
    traits! {
        Disk: Clone;
        Flush: Copy, Debug, Eq;
        Stream: Clone;
    }
}

#[test]
fn frames_of_log_files() {
    const PLACE: u64 = frame::aligned(9);
    signature::<fn() -> Duration>(|| frame::QUIET);
    let head = frame::Head {
        place: PLACE,
        previous: 0,
        content: frame::Content::Records {
            length: 1,
            digest: 2,
        },
    };
    let bytes: Bytes = head.encode(3);
    assert_eq!(bytes.len(), frame::HEAD);
    assert_eq!(frame::Head::decode(&bytes, 3, PLACE), Some(head));
    assert_eq!(frame::find(&bytes, 3, PLACE), Some(PLACE));
    signature::<fn(frame::Content)>(|content| match content {
        frame::Content::Records { .. } | frame::Content::Seal => {}
    });
    traits! {
        frame::Head: Copy, Debug, Eq;
        frame::Content: Copy, Debug, Eq;
    }
}

/// A user-defined detector.
struct Memory;

impl Detector for Memory {
    fn name(&self) -> &'static str {
        "memory"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<Finding> {
        vec![Finding {
            label: "resident memory".to_owned(),
            measured: seen.resident as f64,
            threshold: 0.0,
        }]
    }
}

#[test]
fn detectors() {
    let sim = Sim::new(1);
    let env = sim.env();
    signature::<fn(&Env, Duration) -> Monitor>(Monitor::start);
    signature::<fn(&Monitor, Memory)>(Monitor::register);
    signature::<fn(f64, u32) -> CpuDetector>(CpuDetector::new);
    signature::<fn(f64, u32) -> WaitDetector>(WaitDetector::new);
    signature::<fn(WaitDetector, &'static str, Duration) -> WaitDetector>(WaitDetector::with_limit);
    signature::<fn(Duration) -> StallDetector>(StallDetector::new);
    signature::<fn(Duration, fn(&OpenWait) -> bool) -> StallDetector>(StallDetector::of);

    let cpu = CpuTimes {
        running: SECOND,
        awake: SECOND,
        queued: SECOND,
    };
    signature::<fn(CpuTimes) -> Duration>(CpuTimes::wanted);
    signature::<fn(CpuTimes) -> Option<f64>>(CpuTimes::share);
    let findings = Memory.observe(&Observation {
        now: Instant::START,
        window: SECOND,
        cpu,
        resident: 7,
        trace: &env.trace(),
    });
    let alerts = env.alerts();
    for finding in findings {
        alerts.raise(Alert::new(Instant::START, Memory.name(), finding));
    }
    let alert = Alert {
        at: Instant::START,
        detector: "memory".to_owned(),
        label: "resident memory".to_owned(),
        measured: 7.0,
        threshold: 0.0,
    };
    assert_eq!(alerts.since(0), [alert]);
    signature::<fn(&Alerts) -> u64>(Alerts::total);
    signature::<fn(&Alerts, u64) -> Vec<Alert>>(Alerts::since);
    signature::<fn(&Alerts) -> String>(Alerts::export);
    awaits::<()>(alerts.wait_past("alerts", 0));
    traits! {
        Monitor: Clone;
        CpuDetector: Copy, Debug, Default, Detector;
        WaitDetector: Default, Detector;
        StallDetector: Detector;
        (&'static str, fn(&Observation<'_>) -> Vec<Finding>): Detector;
        CpuTimes: Copy, Debug, Default, Eq, Add<Output = CpuTimes>, Sub<Output = CpuTimes>;
        Finding: Clone, Debug, PartialEq;
        Alert: Clone, Debug, PartialEq, Serialize, DeserializeOwned, Display;
    }
}

#[test]
fn traces() {
    signature::<fn(&Trace, Recording)>(Trace::set_recording);
    signature::<fn(&Trace) -> Option<NodeId>>(Trace::node);
    signature::<fn(&Trace) -> Vec<WaitCount>>(Trace::counts);
    signature::<fn(&Trace) -> Vec<WaitStats>>(Trace::waits);
    signature::<fn(&Trace) -> Vec<OpenWait>>(Trace::open_waits);
    signature::<fn(&Trace, &str)>(Trace::set_group);
    signature::<fn(&Trace) -> Graph>(Trace::graph);
    signature::<fn(&Trace) -> String>(Trace::export);
    signature::<fn(&'static str, WaitsOn, u64) -> WaitCount>(|label, on, count| WaitCount {
        label,
        on,
        count,
    });
    signature::<fn(&'static str, WaitsOn, Instant, u64) -> OpenWait>(|label, on, since, serial| {
        OpenWait {
            label,
            on,
            since,
            serial,
        }
    });
    signature::<fn(&'static str, WaitsOn, [Duration; 2], Histogram) -> WaitStats>(
        |label, on, [total, longest], histogram| WaitStats {
            label,
            on,
            count: 1_u64,
            total,
            longest,
            histogram,
        },
    );
    signature::<fn(&WaitStats) -> u64>(WaitStats::ended);
    signature::<fn(&WaitStats) -> Duration>(WaitStats::mean);
    signature::<fn(&Histogram) -> u64>(Histogram::count);
    signature::<fn(&Histogram) -> Vec<(Duration, u64)>>(|histogram| histogram.buckets().collect());
    signature::<fn(&Histogram, f64) -> Option<Duration>>(Histogram::quantile);
    signature::<fn(WaitsOn) -> usize>(|on| match on {
        WaitsOn::Quorum { needed, total } => needed + total,
        WaitsOn::Peer(NodeId(_)) | WaitsOn::Local | WaitsOn::Disk | WaitsOn::Time => 0,
    });
    signature::<fn(Recording)>(|recording| match recording {
        Recording::On | Recording::Off => {}
    });
    traits! {
        Trace: Debug;
        WaitsOn: Copy, Debug, Ord, Hash, Display;
        Dependency: Clone, Debug, Eq;
        WaitCount: Copy, Debug, Ord;
        OpenWait: Copy, Debug, Eq;
        WaitStats: Copy, Debug, Eq;
        Histogram: Copy, Debug, Eq;
        Recording: Copy, Debug, Eq;
    }
}

#[test]
fn slowness_propagation_graphs() {
    const fn color(edge: &Edge) -> Color {
        edge.color()
    }
    let wait = Wait {
        label: "replication".to_owned(),
        on: "quorum 2/3".to_owned(),
        count: 1,
        seconds: 0.5,
        longest: 0.5,
    };
    let edge = Edge {
        group: String::new(),
        from: "n1".to_owned(),
        to: "n2".to_owned(),
        needed: 2,
        total: 3,
        waits: vec![wait.clone()],
    };
    let node = Node {
        group: String::new(),
        name: "n1".to_owned(),
        waits: vec![wait],
    };
    let graph = Graph {
        nodes: vec![node],
        edges: vec![edge],
    };
    // Other programs read this form.
    let waits = r#"[{"label": "replication", "on": "quorum 2/3", "count": 1, "seconds": 0.5, "longest": 0.5}]"#;
    let json = format!(
        r#"{{
            "nodes": [{{"group": "", "name": "n1", "waits": {waits}}}],
            "edges": [{{"group": "", "from": "n1", "to": "n2", "needed": 2, "total": 3, "waits": {waits}}}]
        }}"#
    );
    let read = |json: &str| serde_json::from_str::<serde_json::Value>(json).expect("it is JSON");
    assert_eq!(read(&graph.to_json()), read(&json));
    signature::<fn(&str) -> Result<Graph, serde_json::Error>>(Graph::from_json);
    signature::<fn(&Graph) -> String>(Graph::to_json);
    signature::<fn(&Graph) -> String>(Graph::to_dot);
    signature::<fn(&Graph) -> Vec<&Edge>>(|graph| graph.red().collect());
    signature::<fn(&mut Graph, &Graph)>(Graph::merge);
    signature::<fn(&mut Graph, &str, &str, &str, usize, usize, &str)>(Graph::add_wait);
    signature::<fn(&Edge) -> Color>(color);
    signature::<fn(&Edge) -> String>(Edge::label);
    signature::<fn(&Edge) -> u64>(Edge::count);
    signature::<fn(Color)>(|color| match color {
        Color::Red | Color::Green => {}
    });
    traits! {
        Graph: Clone, Debug, Default, PartialEq, Serialize, DeserializeOwned;
        Node: Clone, Debug, PartialEq, Serialize, DeserializeOwned;
        Edge: Clone, Debug, PartialEq, Serialize, DeserializeOwned;
        Wait: Clone, Debug, PartialEq, Serialize, DeserializeOwned;
        Color: Copy, Debug, Eq;
    }
}

#[test]
fn processes() {
    signature::<fn(PathBuf) -> Options>(Options::new);
    signature::<fn(PathBuf, u64, bool) -> Options>(|data_dir, seed, larger_turns| Options {
        data_dir,
        seed,
        larger_turns,
    });
    signature::<fn(Options, fn(Env) -> Ready<u8>) -> io::Result<u8>>(real::run);
    traits! { Options: Clone, Debug; }
}

#[test]
fn simulations() {
    signature::<fn(u64) -> Sim>(Sim::new);
    signature::<fn(&Sim, NodeId, fn(Env) -> Ready<()>)>(Sim::start);
    signature::<fn(&Sim, NodeId)>(Sim::crash);
    signature::<fn(&Sim, NodeId) -> bool>(Sim::is_up);
    signature::<fn(&Sim) -> Env>(Sim::env);
    signature::<fn(&Sim, &str) -> io::Result<Stream>>(Sim::connect);
    signature::<fn(&Sim, NodeId, &str) -> io::Result<Stream>>(Sim::connect_from);
    signature::<fn(&Sim, Link)>(Sim::set_default_link);
    signature::<fn(&Sim, NodeId, NodeId, Link)>(Sim::set_link);
    signature::<fn(&Sim, NodeId, NodeId, Range<Duration>)>(Sim::set_queue);
    signature::<fn(&Sim)>(Sim::reset_links);
    signature::<fn(&Sim, &[NodeId])>(Sim::partition);
    signature::<fn(&Sim, NodeId, NodeId)>(Sim::cut);
    signature::<fn(&Sim)>(Sim::restore);
    signature::<fn(&Sim, NodeId, Option<CpuSpeed>)>(Sim::set_cpu);
    signature::<fn(&Sim, NodeId, ClockSkew)>(Sim::set_clock);
    signature::<fn(&Sim, NodeId, DiskSpeed)>(Sim::set_disk_speed);
    signature::<fn(&Sim, NodeId, DiskFault)>(Sim::set_disk_fault);
    signature::<fn(&Sim, NodeId, &str) -> bool>(Sim::flip_bit);
    signature::<fn(&Sim, NodeId, CpuTimes)>(Sim::spend_cpu);
    signature::<fn(&Sim, Duration)>(Sim::run_for);
    signature::<fn(&Sim, Duration, fn() -> bool) -> bool>(Sim::run_until);
    signature::<fn(&Sim) -> Instant>(Sim::now);
    signature::<fn(&Sim) -> u64>(Sim::steps);
    signature::<fn(&Sim) -> Rng>(Sim::rng);

    signature::<fn(Range<Duration>, f64, f64) -> Link>(|delay, loss, duplication| Link {
        delay,
        loss,
        duplication,
    });
    signature::<fn(Range<Duration>, f64) -> CpuSpeed>(|step, share| CpuSpeed { step, share });
    signature::<fn(Duration, f64) -> ClockSkew>(|ahead, rate| ClockSkew { ahead, rate });
    signature::<fn([Range<Duration>; 2]) -> DiskSpeed>(|[access, flush]| DiskSpeed {
        access,
        flush,
    });
    signature::<fn(DiskFault)>(|fault| match fault {
        DiskFault::None
        | DiskFault::Error
        | DiskFault::Dead
        | DiskFault::Unreadable
        | DiskFault::FlushFails
        | DiskFault::Full
        | DiskFault::IgnoresFlush => {}
    });
    traits! {
        Sim: Clone;
        Link: Clone, Debug, Default;
        CpuSpeed: Clone, Debug;
        ClockSkew: Copy, Debug, Default, PartialEq;
        DiskSpeed: Clone, Debug, Default;
        DiskFault: Copy, Debug, Default, Eq;
    }
}
