//! The environment of a test: a whole system in one thread, in virtual time, from one seed.
//!
//! Nothing here depends on the machine: the same seed and the same program give the same run, step by step.
//!
//! | what | can |
//! |---|---|
//! | nodes | crash, restart, pause, handle messages in bursts, be slow ([`CpuSpeed`]), have a wrong clock ([`ClockSkew`]) |
//! | links | delay, lose, duplicate, reorder ([`Link`]); hold up their sender's queue; be cut in one direction or both, also to clients |
//! | addresses | be reused, swapped, or lead to another group ([`Sim::route_by_address`]) |
//! | files | be slow ([`DiskSpeed`]), stall, fail, be full ([`DiskFault`]); lose, tear or keep what was not flushed; rot |
//! | blocking calls | be slow ([`Sim::set_blocking_time`]); lose their result in a crash |

mod backend;
mod blocking;
mod clock;
mod content;
mod cpu;
mod disk;
mod executor;
mod network;
mod routes;
mod stream;
mod world;

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

pub use clock::ClockSkew;
pub use cpu::CpuSpeed;
pub use disk::{DiskFault, DiskSpeed};
pub use network::{Link, SentMessage};

use crate::detect::CpuTimes;
use crate::env::Env;
use crate::handshake::Check;
use crate::id::NodeId;
use crate::rng::Rng;
use crate::stream::Stream;
use crate::time::Instant;
use world::World;

/// The node that the test's own coroutines run on. It never crashes.
const TESTER: NodeId = NodeId(u32::MAX);

/// A simulated system. Clones are handles to the same one, so that a coroutine of the test can inject faults.
///
/// The system ends when the value that [`Sim::new`] returned is dropped; its clones then do nothing any more.
pub struct Sim {
    world: Rc<World>,
    /// Whether this is the original handle, whose drop ends the system. Coroutines hold clones and the system holds the
    /// coroutines, which is a reference cycle.
    first: bool,
}

impl Clone for Sim {
    fn clone(&self) -> Self {
        Self {
            world: Rc::clone(&self.world),
            first: false,
        }
    }
}

impl Drop for Sim {
    fn drop(&mut self) {
        if self.first {
            self.world.shut_down();
        }
    }
}

impl Sim {
    /// An empty system whose every random choice follows from `seed`.
    pub fn new(seed: u64) -> Self {
        let world = World::new(seed);
        world.boot(TESTER);
        Self { world, first: true }
    }

    /// Starts, or restarts, a node with the disk it had. When `main` returns, the node exits like a process.
    pub fn start<F: Future<Output = ()> + 'static>(
        &self,
        node: NodeId,
        main: impl FnOnce(Env) -> F,
    ) {
        let epoch = self.world.boot(node);
        let env = backend::env(&self.world, node, epoch);
        let world = Rc::downgrade(&self.world);
        let main = main(env);
        self.world.spawn(node, async move {
            main.await;
            if let Some(world) = world.upgrade() {
                world.schedule(Duration::ZERO, move |world| {
                    if world.is_alive(node, epoch) {
                        world.crash(node);
                    }
                });
            }
        });
    }

    /// Crashes a node. Each of its unflushed writes is randomly lost, torn or kept.
    pub fn crash(&self, node: NodeId) {
        self.world.crash(node);
    }

    /// Whether the node runs.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.world.is_up(node)
    }

    /// An environment for the test's own coroutines.
    pub fn env(&self) -> Env {
        backend::env(&self.world, TESTER, self.world.epoch(TESTER))
    }

    /// Connects a client of the test to the address at which some node listens.
    ///
    /// # Errors
    ///
    /// Fails if no node listens at the address.
    pub fn connect(&self, address: &str) -> io::Result<Stream> {
        stream::connect(&self.world, None, address)
    }

    /// Connects a client with the network identity `client`. The link to the server's node delays their data, and a
    /// partition holds it back until it heals. Nothing is lost or reordered.
    ///
    /// # Errors
    ///
    /// Fails if no node listens at the address, or if that node is unreachable.
    pub fn connect_from(&self, client: NodeId, address: &str) -> io::Result<Stream> {
        stream::connect(&self.world, Some(client), address)
    }

    /// Delivers each message to the node that has last listened at the peer's address, as a real network does. Call this
    /// before any node starts. Otherwise a message reaches the node with the peer's ID, whatever its address.
    ///
    /// The ID in a node's [`Endpoint`](crate::Endpoint) may then differ from the one by which the test knows it, so that
    /// several groups can use the same IDs.
    pub fn route_by_address(&self) {
        self.world
            .network
            .borrow_mut()
            .listeners
            .get_or_insert_default();
    }

    /// Makes all nodes leave out one check of the handshake, so that a test can show that it would notice.
    pub fn skip_check(&self, check: Option<Check>) {
        self.world.network.borrow_mut().skipped_check = check;
    }

    /// The [warnings](Env::warn_once) of all nodes so far.
    pub fn warnings(&self) -> Vec<(NodeId, String)> {
        self.world.warnings.borrow().clone()
    }

    /// Sets how all links behave that have no setting of their own.
    pub fn set_default_link(&self, link: Link) {
        self.world.network.borrow_mut().default = link;
    }

    /// Sets how messages travel in one direction.
    pub fn set_link(&self, from: NodeId, to: NodeId, link: Link) {
        let mut network = self.world.network.borrow_mut();
        network.links.insert((from, to), link);
    }

    /// Holds messages in the sender's queue for `wait`, as if the receiver were slow to read them. A queued call can be
    /// withdrawn, and the sender's [`Endpoint`](crate::Endpoint) limits the size of the queue.
    pub fn set_queue(&self, from: NodeId, to: NodeId, wait: Range<Duration>) {
        let mut network = self.world.network.borrow_mut();
        network.queues.insert((from, to), wait);
    }

    /// Limits the bytes that leave in a second in one direction. Messages then wait for each other in the sender's queue, which
    /// its [`Endpoint`](crate::Endpoint) limits. This takes the place of [`set_queue`](Self::set_queue).
    pub fn set_bandwidth(&self, from: NodeId, to: NodeId, bytes_per_second: u64) {
        let bandwidths = &mut self.world.network.borrow_mut().bandwidths;
        bandwidths.insert((from, to), bytes_per_second.max(1));
    }

    /// Sets how many calls to one peer may be unanswered before the oldest is given up. `None` is the limit of a real node.
    pub fn set_max_pending_calls(&self, limit: Option<usize>) {
        self.world.network.borrow_mut().max_pending_calls = limit;
    }

    /// Gives every link the default behaviour again, and lets nothing wait in queues from now on.
    pub fn reset_links(&self) {
        let mut network = self.world.network.borrow_mut();
        network.links.clear();
        network.queues.clear();
        network.bandwidths.clear();
    }

    /// Drops every message between `island` and the other nodes, in both directions. This replaces any earlier
    /// partition.
    pub fn partition(&self, island: &[NodeId]) {
        self.world.network.borrow_mut().island = island.to_vec();
    }

    /// Drops every message from one node to another, but not back, until [`restore`](Self::restore).
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.world.network.borrow_mut().cuts.insert((from, to));
    }

    /// Removes all partitions and cuts.
    pub fn restore(&self) {
        let mut network = self.world.network.borrow_mut();
        network.island.clear();
        network.cuts.clear();
    }

    /// Sets the speed of a node's CPU. With `None`, its work takes no virtual time.
    pub fn set_cpu(&self, node: NodeId, speed: Option<CpuSpeed>) {
        self.world.slow_cpus.set(true);
        self.world.with_cpu(node, |cpu| cpu.speed = speed);
    }

    /// Stops a node's worker thread for a time, as a signal or a used-up CPU quota does. Its messages and timers wait.
    pub fn pause(&self, node: NodeId, time: Duration) {
        let until = self.now() + time;
        self.world.slow_cpus.set(true);
        self.world.with_cpu(node, |cpu| cpu.pause(until));
    }

    /// Makes a node handle its messages in bursts, with no coroutine running between them, as a real node does with
    /// what one read returns. A burst holds what arrives within a random time up to `window`, or during a
    /// [pause](Self::pause). With `None`, each message is handled by itself.
    pub fn set_bursts(&self, node: NodeId, window: Option<Duration>) {
        let bursts = &mut self.world.network.borrow_mut().bursts;
        match window {
            Some(window) => bursts.insert(node, window),
            None => bursts.remove(&node),
        };
    }

    /// Sets the skew of a node's clock. Pending timers may fire late.
    pub fn set_clock(&self, node: NodeId, skew: ClockSkew) {
        let clock = self.world.clock(node);
        clock.set(clock.get().skewed(self.now(), skew));
    }

    /// Sets how fast a node's disk is.
    pub fn set_disk_speed(&self, node: NodeId, speed: DiskSpeed) {
        self.world.disk(node).speed.replace(speed);
    }

    /// Sets a separate speed for the files of a node whose names end in `suffix`, so that writes to its other files can
    /// overtake theirs. This replaces any earlier setting, and `None` removes it.
    pub fn set_file_speed(&self, node: NodeId, suffix: &str, speed: Option<DiskSpeed>) {
        let own = speed.map(|speed| (suffix.to_owned(), speed));
        self.world.disk(node).file_speed.replace(own);
    }

    /// Sets or clears the failure mode of a node's disk.
    pub fn set_disk_fault(&self, node: NodeId, fault: DiskFault) {
        self.world.disk(node).fault.set(fault);
    }

    /// Stalls a node's disk, or lets it go on. No operation ends during a stall, not even one that began before it.
    pub fn set_disk_stalled(&self, node: NodeId, is_stalled: bool) {
        self.world.disk(node).set_stalled(&self.world, is_stalled);
    }

    /// Crashes two nodes and exchanges their files. An exchange with a node that never ran empties a disk, and a second
    /// one brings the files back.
    pub fn swap_files(&self, one: NodeId, other: NodeId) {
        self.crash(one);
        self.crash(other);
        let (one, other) = (self.world.disk(one), self.world.disk(other));
        one.files.swap(&other.files);
    }

    /// Crashes `to`, and makes its files with the chosen names equal to the durable ones of `from`. A file that `from` lacks is
    /// removed.
    pub fn copy_files(&self, from: NodeId, to: NodeId, is_chosen: impl Fn(&str) -> bool) {
        self.crash(to);
        self.world
            .disk(to)
            .copy_from(&self.world.disk(from), is_chosen);
    }

    /// Calls `see` with each file of a node, in the order of their names, and with the bytes that would survive any crash.
    pub fn inspect_durable(&self, node: NodeId, mut see: impl FnMut(&str, &[u8])) {
        for (name, file) in self.world.disk(node).files.borrow().iter() {
            see(name, &file.borrow().stable);
        }
    }

    /// Flips a random durable bit in the files of a node whose names end in `suffix`. Returns whether there was a bit
    /// to flip.
    pub fn flip_bit(&self, node: NodeId, suffix: &str) -> bool {
        let disk = self.world.disk(node);
        disk.flip_bit(suffix, &mut self.world.rng.borrow_mut())
    }

    /// Adds to the CPU times that a node's detector sees, without slowing the node down.
    pub fn spend_cpu(&self, node: NodeId, times: CpuTimes) {
        self.world
            .with_cpu(node, |cpu| cpu.times = cpu.times + times);
    }

    /// Calls `observe` with the node and the label whenever a coroutine begins to wait. This replaces any earlier
    /// observer.
    ///
    /// This lets a test aim a fault at a moment of the protocol, such as a flush during an election. The observer runs in
    /// the middle of that coroutine, so it should start a coroutine of its own for anything that it wants to do to the node.
    pub fn on_wait(&self, observe: impl Fn(NodeId, &'static str) + 'static) {
        self.world.wait_observer.replace(Some(Box::new(observe)));
    }

    /// Calls `observe` whenever a node sends a message. This replaces any earlier observer. The observer runs in the
    /// middle of the sender's step, so it can check that what the message promises is [durable](Self::inspect_durable)
    /// by then.
    pub fn on_send(&self, observe: impl Fn(&SentMessage) + 'static) {
        self.world.send_observer.replace(Some(Box::new(observe)));
    }

    /// How often the nodes have reached each situation that they [mark](Env::mark).
    pub fn marks(&self) -> BTreeMap<&'static str, u64> {
        self.world.marks.borrow().clone()
    }

    /// Runs the system for a stretch of virtual time.
    pub fn run_for(&self, time: Duration) {
        let end = self.now() + time;
        self.world.run_until(end, || false);
    }

    /// Runs the system until `reached` holds, at most for `limit`; returns whether it does.
    pub fn run_until(&self, limit: Duration, mut reached: impl FnMut() -> bool) -> bool {
        let end = self.now() + limit;
        self.world.run_until(end, &mut reached);
        reached()
    }

    /// Returns the current virtual time.
    pub fn now(&self) -> Instant {
        self.world.now()
    }

    /// Returns the number of steps so far, which is the same in identical runs.
    pub fn steps(&self) -> u64 {
        self.world.steps.get()
    }

    /// A generator for the test's own choices, derived from the seed.
    pub fn rng(&self) -> Rng {
        Rng::new(self.world.rng.borrow_mut().next_u64())
    }
}
