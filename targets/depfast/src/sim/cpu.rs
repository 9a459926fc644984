//! Simulated CPU time: each step of a node's worker thread can take virtual time.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::world::World;
use crate::detect::CpuTimes;
use crate::id::NodeId;
use crate::time::Instant;

/// The speed of a node's worker thread. By default, a node's work takes no virtual time.
#[derive(Clone, Debug)]
pub struct CpuSpeed {
    /// The CPU time of one step, which runs a coroutine until its next wait or handles one message.
    pub step: Range<Duration>,
    /// The share of a CPU that the thread gets, above 0 and up to 1. At a twentieth, a step takes twenty times as long.
    pub share: f64,
}

/// A worker thread in simulation.
#[derive(Default)]
pub(super) struct Cpu {
    pub(super) speed: Option<CpuSpeed>,
    pub(super) times: CpuTimes,
    busy_until: Instant,
    paused_until: Instant,
}

impl Cpu {
    /// Discards the work and the pause that were pending before the restart.
    pub(super) const fn restart(&mut self, now: Instant) {
        self.busy_until = now;
        self.paused_until = now;
    }

    pub(super) fn pause(&mut self, until: Instant) {
        self.paused_until = self.paused_until.max(until);
        self.busy_until = self.busy_until.max(until);
    }
}

impl World {
    /// Runs `action` on a node's worker thread as soon as that is free.
    pub(super) fn on_cpu(&self, node: NodeId, action: impl FnOnce(&Rc<Self>) + 'static) {
        match self.cpu_delay(node) {
            Some(delay) => self.schedule(delay, action),
            None => action(&self.this()),
        }
    }

    /// Accounts for one step of a node's worker thread. Returns the time until it completes, or `None` if it can run
    /// immediately.
    pub(super) fn cpu_delay(&self, node: NodeId) -> Option<Duration> {
        if !self.slow_cpus.get() {
            return None;
        }
        self.with_cpu(node, |cpu| {
            let Some(speed) = &cpu.speed else {
                let pause = cpu.paused_until.since(self.now());
                return (!pause.is_zero()).then_some(pause);
            };
            let running = self.rng.borrow_mut().duration(&speed.step);
            let awake = running.div_f64(speed.share.clamp(0.001, 1.0));
            let queued = awake - running.min(awake);
            let times = CpuTimes {
                running,
                awake,
                queued,
            };
            cpu.times = cpu.times + times;
            cpu.busy_until = cpu.busy_until.max(self.now()) + awake;
            Some(cpu.busy_until.since(self.now()))
        })
    }
}
