//! One node's view of the simulated world.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use super::blocking::SimThread;
use super::clock::Clock;
use super::disk::NodeDisk;
use super::routes::NodeTransport;
use super::stream;
use super::world::World;
use crate::blocking::SystemThread;
use crate::detect::CpuTimes;
use crate::disk::DiskBackend;
use crate::env::{Env, EnvBackend, Inbox, LocalFuture, Transport};
use crate::handshake::Check;
use crate::id::NodeId;
use crate::rpc::Endpoint;
use crate::stream::Listener;
use crate::time::Instant;
use crate::timers::Timers;

pub(super) fn env(world: &Rc<World>, node: NodeId, epoch: u64) -> Env {
    let seed = world.rng.borrow_mut().next_u64();
    Env::new(
        Rc::new(SimBackend {
            world: Rc::clone(world),
            clock: world.clock(node),
            node,
            epoch,
        }),
        seed,
    )
}

struct SimBackend {
    world: Rc<World>,
    clock: Rc<Cell<Clock>>,
    node: NodeId,
    epoch: u64,
}

impl EnvBackend for SimBackend {
    fn now(&self) -> Instant {
        self.clock.get().local(self.world.now())
    }

    fn due(&self, at: Instant) -> Instant {
        self.clock.get().truth(at)
    }

    fn timers(&self) -> &Timers {
        &self.world.timers
    }

    fn arm(&self, _at: Instant) {}

    fn wait_begins(&self, label: &'static str) {
        if let Some(observe) = &*self.world.wait_observer.borrow() {
            observe(self.node, label);
        }
    }

    fn mark(&self, situation: &'static str) {
        *self.world.marks.borrow_mut().entry(situation).or_default() += 1;
    }

    fn skipped_check(&self) -> Option<Check> {
        self.world.network.borrow().skipped_check
    }

    fn warn(&self, text: &str) {
        self.world
            .warnings
            .borrow_mut()
            .push((self.node, text.to_owned()));
    }

    fn max_pending_calls(&self) -> Option<usize> {
        self.world.network.borrow().max_pending_calls
    }

    fn spawn(&self, coroutine: LocalFuture<()>) {
        if self.world.is_alive(self.node, self.epoch) {
            self.world.spawn(self.node, coroutine);
        }
    }

    fn system_thread(&self) -> Box<dyn SystemThread> {
        Box::new(SimThread {
            world: Rc::clone(&self.world),
            node: self.node,
            epoch: self.epoch,
        })
    }

    fn disk(&self) -> Rc<dyn DiskBackend> {
        Rc::new(NodeDisk {
            world: Rc::downgrade(&self.world),
            node: self.node,
            epoch: self.epoch,
        })
    }

    fn listen(&self, address: String) -> LocalFuture<io::Result<Listener>> {
        Box::pin(std::future::ready(stream::listen(
            &self.world,
            self.node,
            address,
        )))
    }

    fn join(
        &self,
        endpoint: Endpoint,
        inbox: Rc<dyn Inbox>,
    ) -> LocalFuture<io::Result<Rc<dyn Transport>>> {
        let transport: Rc<dyn Transport> =
            NodeTransport::join(&self.world, self.node, self.epoch, endpoint, inbox);
        Box::pin(std::future::ready(Ok(transport)))
    }

    fn cpu_times(&self) -> CpuTimes {
        self.world.with_cpu(self.node, |cpu| cpu.times)
    }

    fn major_faults(&self) -> u64 {
        0
    }

    fn resident_memory(&self) -> u64 {
        0
    }

    fn terminated(&self) -> LocalFuture<()> {
        Box::pin(std::future::pending())
    }
}
