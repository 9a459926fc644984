//! Blocking calls that take virtual time instead of a thread.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::Sim;
use super::world::World;
use crate::blocking::{SystemThread, Work};
use crate::env::LocalFuture;
use crate::event::Completion;
use crate::id::NodeId;

/// The durations vary, so that calls overtake each other as they do on real threads.
const DEFAULT_TIME: Range<Duration> = Duration::from_micros(50)..Duration::from_micros(500);

impl Sim {
    /// Sets how long a node's [blocking calls](crate::Env::blocking) take once they have a thread. The default is 50 to
    /// 500 µs. Calls that have begun keep their duration, and the setting survives a restart.
    ///
    /// A call takes effect at a random moment of its duration, so a crash can come before the effect, or between the
    /// effect and the result.
    pub fn set_blocking_time(&self, node: NodeId, time: Range<Duration>) {
        self.world.blocking_times.borrow_mut().insert(node, time);
    }
}

pub(super) struct SimThread {
    pub(super) world: Rc<World>,
    pub(super) node: NodeId,
    pub(super) epoch: u64,
}

impl SystemThread for SimThread {
    fn run(&mut self, work: Work) -> LocalFuture<()> {
        let (world, node, epoch) = (&self.world, self.node, self.epoch);
        let times = world.blocking_times.borrow();
        let mut rng = world.rng.borrow_mut();
        let time = rng.duration(times.get(&node).unwrap_or(&DEFAULT_TIME));
        world.schedule(rng.duration(&(Duration::ZERO..time)), move |world| {
            if world.is_alive(node, epoch) {
                work();
            }
        });
        let ended = Completion::default();
        let done = ended.clone();
        world.schedule(time, move |_| done.complete(()));
        Box::pin(ended.untraced())
    }
}
