//! The state of a simulated system, and the loop that advances virtual time.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::Future;
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::time::Duration;

use super::clock::Clock;
use super::cpu::Cpu;
use super::disk::SimDisk;
use super::executor::{Executor, TaskId};
use super::network::{Network, SentMessage};
use super::stream::{Backlog, Pipe};
use crate::env::Inbox;
use crate::id::NodeId;
use crate::rng::Rng;
use crate::time::Instant;
use crate::timers::Timers;

pub(super) type SimAction = Box<dyn FnOnce(&Rc<World>)>;
type SendObserver = Box<dyn Fn(&SentMessage)>;
type WaitObserver = Box<dyn Fn(NodeId, &'static str)>;

pub(super) struct World {
    pub(super) rng: RefCell<Rng>,
    pub(super) timers: Timers,
    pub(super) network: RefCell<Network>,
    pub(super) listeners: RefCell<BTreeMap<String, Rc<Backlog>>>,
    pub(super) steps: Cell<u64>,
    pub(super) wait_observer: RefCell<Option<WaitObserver>>,
    pub(super) send_observer: RefCell<Option<SendObserver>>,
    pub(super) marks: RefCell<BTreeMap<&'static str, u64>>,
    pub(super) blocking_times: RefCell<BTreeMap<NodeId, Range<Duration>>>,
    pub(super) warnings: RefCell<Vec<(NodeId, String)>>,
    clock: Cell<Instant>,
    executor: Executor,
    actions: RefCell<BTreeMap<(Instant, u64), SimAction>>,
    scheduled: Cell<u64>,
    nodes: RefCell<BTreeMap<NodeId, SimNode>>,
    /// Whether any node's CPU takes time. In most runs none does, which saves a look-up at each step.
    pub(super) slow_cpus: Cell<bool>,
    this: Weak<World>,
}

#[derive(Default)]
struct SimNode {
    up: bool,
    /// The number of starts, which keeps operations from before a restart from affecting the restarted node.
    epoch: u64,
    inbox: Option<Rc<dyn Inbox>>,
    pipes: Vec<Weak<Pipe>>,
    disk: Rc<SimDisk>,
    cpu: Cpu,
    clock: Rc<Cell<Clock>>,
}

impl World {
    pub(super) fn new(seed: u64) -> Rc<Self> {
        Rc::new_cyclic(|this| Self {
            rng: RefCell::new(Rng::new(seed)),
            timers: Timers::default(),
            network: RefCell::default(),
            listeners: RefCell::default(),
            steps: Cell::new(0),
            wait_observer: RefCell::default(),
            send_observer: RefCell::default(),
            marks: RefCell::default(),
            blocking_times: RefCell::default(),
            warnings: RefCell::default(),
            clock: Cell::new(Instant::START),
            executor: Executor::default(),
            actions: RefCell::default(),
            scheduled: Cell::new(0),
            nodes: RefCell::default(),
            slow_cpus: Cell::new(false),
            this: this.clone(),
        })
    }

    pub(super) fn now(&self) -> Instant {
        self.clock.get()
    }

    pub(super) fn spawn(&self, node: NodeId, coroutine: impl Future<Output = ()> + 'static) {
        self.executor.spawn(node, Box::pin(coroutine));
    }

    /// Runs `action` after `delay` of virtual time.
    pub(super) fn schedule(&self, delay: Duration, action: impl FnOnce(&Rc<Self>) + 'static) {
        let serial = self.scheduled.get();
        self.scheduled.set(serial + 1);
        self.actions
            .borrow_mut()
            .insert((self.now() + delay, serial), Box::new(action));
    }

    pub(super) fn boot(&self, node: NodeId) -> u64 {
        self.crash(node);
        let mut nodes = self.nodes.borrow_mut();
        let node = nodes.entry(node).or_default();
        node.up = true;
        node.cpu.restart(self.now());
        node.epoch += 1;
        node.epoch
    }

    pub(super) fn crash(&self, node: NodeId) {
        let (inbox, pipes, disk) = {
            let mut nodes = self.nodes.borrow_mut();
            let Some(node) = nodes.get_mut(&node).filter(|node| node.up) else {
                return;
            };
            node.up = false;
            (
                node.inbox.take(),
                std::mem::take(&mut node.pipes),
                Rc::clone(&node.disk),
            )
        };
        self.executor.kill(Some(node));
        if let Some(inbox) = inbox {
            inbox.closed();
        }
        for pipe in pipes.iter().filter_map(Weak::upgrade) {
            pipe.reset();
        }
        self.listeners
            .borrow_mut()
            .retain(|_, backlog| backlog.node != node);
        disk.crash(&mut self.rng.borrow_mut());
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.nodes.borrow().get(&node).is_some_and(|node| node.up)
    }

    pub(super) fn is_alive(&self, node: NodeId, epoch: u64) -> bool {
        self.nodes
            .borrow()
            .get(&node)
            .is_some_and(|node| node.up && node.epoch == epoch)
    }

    pub(super) fn with_cpu<R>(&self, node: NodeId, act: impl FnOnce(&mut Cpu) -> R) -> R {
        let mut nodes = self.nodes.borrow_mut();
        act(&mut nodes.entry(node).or_default().cpu)
    }

    /// Returns a node's clock, which persists across restarts.
    pub(super) fn clock(&self, node: NodeId) -> Rc<Cell<Clock>> {
        Rc::clone(&self.nodes.borrow_mut().entry(node).or_default().clock)
    }

    /// Ends everything, so that nothing keeps the world alive.
    pub(super) fn shut_down(&self) {
        self.executor.kill(None);
        let inboxes: Vec<_> = (self.nodes.borrow_mut().values_mut())
            .filter_map(|node| node.inbox.take())
            .collect();
        for inbox in inboxes {
            inbox.closed();
        }
        self.listeners.take();
        self.wait_observer.take();
        self.send_observer.take();
        let disks = Vec::from_iter(
            self.nodes
                .borrow()
                .values()
                .map(|node| Rc::clone(&node.disk)),
        );
        for disk in disks {
            disk.overdue.take();
        }
        self.timers.clear();
        let forgotten = self.actions.take();
        drop(forgotten);
    }

    pub(super) fn this(&self) -> Rc<Self> {
        self.this.upgrade().expect("the caller holds the world")
    }

    pub(super) fn epoch(&self, node: NodeId) -> u64 {
        self.nodes.borrow().get(&node).map_or(0, |node| node.epoch)
    }

    pub(super) fn set_inbox(&self, node: NodeId, inbox: Rc<dyn Inbox>) {
        if let Some(node) = self.nodes.borrow_mut().get_mut(&node) {
            node.inbox = Some(inbox);
        }
    }

    pub(super) fn add_pipe(&self, node: NodeId, pipe: &Rc<Pipe>) {
        if let Some(node) = self.nodes.borrow_mut().get_mut(&node) {
            node.pipes.retain(|pipe| pipe.strong_count() > 0);
            node.pipes.push(Rc::downgrade(pipe));
        }
    }

    pub(super) fn disk(&self, node: NodeId) -> Rc<SimDisk> {
        Rc::clone(&self.nodes.borrow_mut().entry(node).or_default().disk)
    }

    fn step(&self, task: TaskId) {
        self.executor.run(task);
        self.steps.set(self.steps.get() + 1);
    }

    /// Advances until `end`, or until `reached` holds.
    pub(super) fn run_until(&self, end: Instant, mut reached: impl FnMut() -> bool) {
        let this = self.this();
        loop {
            while let Some((task, node)) = self.executor.next() {
                match self.cpu_delay(node) {
                    Some(delay) => self.schedule(delay, move |world| world.step(task)),
                    None => self.step(task),
                }
            }
            if reached() {
                return;
            }
            let actions = self.actions.borrow();
            let action = actions.first_key_value().map(|(key, _)| key.0);
            drop(actions);
            let due = [action, self.timers.next()].into_iter().flatten().min();
            let next = due.unwrap_or(end);
            if next >= end {
                self.clock.set(end);
                return;
            }
            self.clock.set(next.max(self.now()));
            if action == Some(next) {
                let due = self.actions.borrow_mut().pop_first();
                if let Some((_, due)) = due {
                    due(&this);
                }
            } else {
                self.timers.fire(next);
            }
        }
    }
}
