//! The interface through which a protocol does all its I/O.
//!
//! Time, randomness, coroutines, files, client streams and peers come through [`Env`]. It has two implementations,
//! [`real`](crate::real) and [`sim`](crate::sim), and code that names only this crate's types runs unchanged on both.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn};
use std::io;
use std::ops::Range;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;

use crate::blocking::{PoolHandle, SystemThread};
use crate::detect::{Alerts, CpuTimes};
use crate::disk::{Disk, DiskBackend};
use crate::event::{DefaultTimeout, Releases, TimeoutEvent};
use crate::handshake::{Channel, Check, Handshake};
use crate::id::NodeId;
use crate::rng::Rng;
use crate::rpc::Endpoint;
use crate::stream::Listener;
use crate::time::Instant;
use crate::timers::{TimerKey, Timers};
use crate::trace::{Trace, WaitGuard, WaitsOn};

/// A node logs no more warnings than this, so that its peers cannot fill its memory or its disk.
const MAX_WARNINGS: usize = 1000;

pub(crate) type LocalFuture<T> = Pin<Box<dyn Future<Output = T>>>;

/// The operations that the real and the simulated environment implement.
pub(crate) trait EnvBackend {
    fn now(&self) -> Instant;
    fn timers(&self) -> &Timers;
    /// Converts a deadline from the node's clock to the clock of its timers.
    fn due(&self, at: Instant) -> Instant {
        at
    }
    /// Called when a deadline is registered, so that the backend can wake up in time.
    fn arm(&self, at: Instant);
    /// Called when a coroutine is suspended in a wait with this label.
    fn wait_begins(&self, _label: &'static str) {}
    /// Called when the code reaches a marked rare situation.
    fn mark(&self, _situation: &'static str) {}
    /// Replaces the usual limit on the unanswered calls to one peer.
    fn max_pending_calls(&self) -> Option<usize> {
        None
    }
    /// The check of the handshake that a test leaves out.
    fn skipped_check(&self) -> Option<Check> {
        None
    }
    fn warn(&self, text: &str);
    fn spawn(&self, coroutine: LocalFuture<()>);
    fn system_thread(&self) -> Box<dyn SystemThread>;
    fn disk(&self) -> Rc<dyn DiskBackend>;
    fn listen(&self, address: String) -> LocalFuture<io::Result<Listener>>;
    fn join(
        &self,
        endpoint: Endpoint,
        inbox: Rc<dyn Inbox>,
    ) -> LocalFuture<io::Result<Rc<dyn Transport>>>;
    fn terminated(&self) -> LocalFuture<()>;
    fn cpu_times(&self) -> CpuTimes;
    fn major_faults(&self) -> u64;
    fn resident_memory(&self) -> u64;
}

/// Carries frames to peers, without ever waiting for one.
pub(crate) trait Transport {
    fn send(&self, to: NodeId, frame: Frame) -> Result<FrameId, SendError>;
    /// Removes a frame that is still in this node's send queue. Returns whether it was there.
    fn withdraw(&self, to: NodeId, frame_id: FrameId) -> bool;

    /// See [`Rpc::coalesce`](crate::Rpc::coalesce). A simulated network has no cost for each write that this could save.
    fn coalesce(&self, _to: NodeId, _lasting: Duration) {}
    /// Keeps a connection to `id` from now on; it replaces an earlier one.
    fn add_peer(&self, id: NodeId, address: String);
    fn remove_peer(&self, id: NodeId);
    /// Sends a new hello over every connection, ahead of all later frames.
    fn greet_all(&self);
}

/// A framed message: the four-byte length first, then header and body in pieces.
pub(crate) type Frame = Vec<Bytes>;

/// Identifies a frame that was sent. Later frames have larger ids.
pub(crate) type FrameId = u64;

/// Why a frame was dropped at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendError {
    QueueFull,
    Disconnected,
}

/// The receiver to which a transport delivers the frames of peers.
pub(crate) trait Inbox {
    fn handshake(&self) -> &Handshake;
    fn deliver(&self, channel: &Channel, frame: Bytes);
    fn disconnected(&self, peer: NodeId);

    /// Called when the node has shut down. Its pending calls are discarded, and none of its code runs any more.
    fn closed(&self);
}

/// A node's view of the world. Clones are handles to the same environment.
#[derive(Clone)]
pub struct Env(Rc<Inner>);

struct Inner {
    backend: Rc<dyn EnvBackend>,
    rng: RefCell<Rng>,
    trace: Rc<Trace>,
    alerts: Rc<Alerts>,
    blocking_pool: PoolHandle,
    warned: RefCell<BTreeSet<String>>,
    releases: Releases,
    default_timeout: DefaultTimeout,
}

impl Env {
    pub(crate) fn new(backend: Rc<dyn EnvBackend>, seed: u64) -> Self {
        let trace = Rc::new(Trace::new(Rc::clone(&backend)));
        Self(Rc::new(Inner {
            rng: RefCell::new(Rng::new(seed)),
            alerts: Rc::new(Alerts::new(Rc::clone(&trace))),
            trace,
            backend,
            blocking_pool: PoolHandle::default(),
            warned: RefCell::default(),
            releases: Releases::default(),
            default_timeout: DefaultTimeout::default(),
        }))
    }

    /// Returns the current time on a monotonic clock.
    pub fn now(&self) -> Instant {
        self.0.backend.now()
    }

    /// Starts a coroutine that runs in the background on this node's worker.
    ///
    /// Other coroutines and the handlers of messages may run before its first step, so it cannot rely on anything that the
    /// caller has checked.
    pub fn spawn(&self, coroutine: impl Future<Output = ()> + 'static) {
        self.0.backend.spawn(Box::pin(coroutine));
    }

    /// Marks a rare situation, so that a test can require its seeds to [reach](crate::sim::Sim::marks) it. Outside a
    /// simulation this does nothing.
    pub fn mark(&self, situation: &'static str) {
        self.0.backend.mark(situation);
    }

    /// Tells the operator about a mistake, unless there was a warning on this `topic` already. A real node writes `text`
    /// to its standard error, and a simulation [collects](crate::sim::Sim::warnings) it.
    pub fn warn_once(&self, topic: &str, text: &str) {
        let mut warned = self.0.warned.borrow_mut();
        if warned.len() < MAX_WARNINGS && warned.insert(topic.to_owned()) {
            self.0.backend.warn(text);
        }
    }

    /// An event that is triggered after `delay`.
    pub fn timeout(&self, label: &'static str, delay: Duration) -> TimeoutEvent {
        self.timeout_at(label, self.now() + delay)
    }

    /// An event that is triggered at `at`.
    pub fn timeout_at(&self, label: &'static str, at: Instant) -> TimeoutEvent {
        TimeoutEvent::new(self.clone(), label, at)
    }

    /// Waits up to `limit` for `event`. Returns `None` on a timeout.
    pub async fn within<F: Future>(
        &self,
        label: &'static str,
        limit: Duration,
        event: F,
    ) -> Option<F::Output> {
        with_deadline(event, self.timeout(label, limit)).await
    }

    /// Lets every other runnable coroutine go first.
    pub async fn yield_now(&self) {
        let mut yielded = false;
        poll_fn(|cx| {
            if std::mem::replace(&mut yielded, true) {
                return Poll::Ready(());
            }
            cx.waker().wake_by_ref();
            Poll::Pending
        })
        .await;
    }

    /// A random duration in `range`.
    pub fn random_duration(&self, range: &Range<Duration>) -> Duration {
        self.0.rng.borrow_mut().duration(range)
    }

    /// Returns 64 random bits. In a simulation they are determined by the seed.
    pub fn random_u64(&self) -> u64 {
        self.0.rng.borrow_mut().next_u64()
    }

    /// The node's data directory.
    pub fn disk(&self) -> Disk {
        Disk::new(self.0.backend.disk(), self.clone())
    }

    /// Listens for clients at `address`, `host:port`.
    ///
    /// # Errors
    ///
    /// Fails if the address is not available.
    pub async fn listen(&self, address: &str) -> io::Result<Listener> {
        self.0.backend.listen(address.to_owned()).await
    }

    /// Suspends the coroutine until the node is asked to stop.
    pub async fn terminated(&self) {
        self.0.backend.terminated().await;
    }

    /// The waits of this node so far.
    pub fn trace(&self) -> Rc<Trace> {
        Rc::clone(&self.0.trace)
    }

    pub(crate) fn max_pending_calls(&self) -> Option<usize> {
        self.0.backend.max_pending_calls()
    }

    pub(crate) fn skipped_check(&self) -> Option<Check> {
        self.0.backend.skipped_check()
    }

    pub(crate) fn is_linking(&self) -> bool {
        self.0.trace.is_linking()
    }

    pub(crate) fn blocking_pool(&self) -> &PoolHandle {
        &self.0.blocking_pool
    }

    pub(crate) fn system_thread(&self) -> Box<dyn SystemThread> {
        self.0.backend.system_thread()
    }

    pub(crate) fn releases(&self) -> &Releases {
        &self.0.releases
    }

    pub(crate) fn default_timeout(&self) -> &DefaultTimeout {
        &self.0.default_timeout
    }

    pub(crate) fn begin_wait(&self, label: &'static str, on: WaitsOn) -> WaitGuard {
        self.0.trace.begin(label, on)
    }

    /// Returns the alerts that detectors have raised; see [`detect`](crate::detect).
    pub fn alerts(&self) -> Rc<Alerts> {
        Rc::clone(&self.0.alerts)
    }

    /// Returns the CPU times of the worker thread since it started.
    pub fn cpu_times(&self) -> CpuTimes {
        self.0.backend.cpu_times()
    }

    /// Returns the number of major page faults of the worker thread, which is zero in a simulation.
    pub fn major_faults(&self) -> u64 {
        self.0.backend.major_faults()
    }

    /// Returns the resident memory of the process in bytes, or zero if it is unknown, as in a simulation.
    pub fn resident_memory(&self) -> u64 {
        self.0.backend.resident_memory()
    }

    pub(crate) fn timers(&self) -> &Timers {
        self.0.backend.timers()
    }

    pub(crate) fn register_timer(&self, at: Instant, waker: Waker) -> TimerKey {
        let due = self.0.backend.due(at);
        let key = self.timers().register(due, waker);
        self.0.backend.arm(due);
        key
    }

    pub(crate) async fn join(
        &self,
        endpoint: Endpoint,
        inbox: Rc<dyn Inbox>,
    ) -> io::Result<Rc<dyn Transport>> {
        self.0.backend.join(endpoint, inbox).await
    }
}

/// Returns the output of `event`, or `None` if `over` finishes first.
pub(crate) async fn with_deadline<F: Future>(
    event: F,
    over: impl Future<Output = ()>,
) -> Option<F::Output> {
    let mut event = pin!(event);
    let mut over = pin!(over);
    poll_fn(|cx| match event.as_mut().poll(cx) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => over.as_mut().poll(cx).map(|()| None),
    })
    .await
}

/// The address of each member of a group.
pub type Addresses = BTreeMap<NodeId, String>;
