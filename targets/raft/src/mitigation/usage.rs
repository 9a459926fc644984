//! Whether a replica has been short of CPU time or of memory.

use std::time::Duration;

use depfast::detect::CpuTimes;
use depfast::{Env, Instant};
use kv::health::MIN_CPU_SHARE;

/// A thread that wants the CPU for a smaller share of the time is not starved. What it loses is the time that it takes to
/// wake up.
const MIN_WANTED_SHARE: f64 = 0.3;

/// What a replica has used up to some moment.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    pub(super) at: Instant,
    cpu: CpuTimes,
    faults: u64,
}

impl Reading {
    pub(super) fn now(env: &Env) -> Self {
        Self {
            at: env.now(),
            cpu: env.cpu_times(),
            faults: env.major_faults(),
        }
    }

    pub(super) fn since(self, earlier: Self) -> Usage {
        Usage {
            length: self.at.since(earlier.at),
            cpu: self.cpu - earlier.cpu,
            faults: self.faults.saturating_sub(earlier.faults),
        }
    }
}

/// What a replica has used between two readings.
#[derive(Clone, Copy)]
pub(super) struct Usage {
    pub(super) length: Duration,
    pub(super) cpu: CpuTimes,
    faults: u64,
}

impl Usage {
    /// Returns the share of a CPU that the thread got, if it was starved.
    pub(super) fn starved_share(self) -> Option<f64> {
        let is_busy = self.cpu.wanted() > self.length.mul_f64(MIN_WANTED_SHARE);
        (self.cpu.share()).filter(|share| is_busy && *share < MIN_CPU_SHARE)
    }

    /// Returns the time in which the thread wanted to run but could not.
    pub(super) fn lost(self) -> Duration {
        self.cpu.wanted().saturating_sub(self.cpu.running)
    }

    /// Whether there were more than `rate` major page faults per second.
    pub(super) fn pages_more_than(self, rate: f64) -> bool {
        self.faults as f64 > rate * self.length.as_secs_f64()
    }
}
