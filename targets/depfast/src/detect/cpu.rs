//! Detects a worker thread that is runnable but does not get the CPU.

use std::ops::Sub;
use std::time::Duration;

use super::{Detector, Finding, Observation, Strikes};

/// The cumulative CPU times of a worker thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CpuTimes {
    /// The time that the thread spent running on a CPU.
    pub running: Duration,
    /// The time in which the thread was not asleep: it was running, waiting for a CPU, or waiting for a page to be read
    /// from disk.
    pub awake: Duration,
    /// The time that the thread spent in the scheduler's run queue, including while its control group was throttled.
    pub queued: Duration,
}

impl CpuTimes {
    /// Returns the time that the thread would have run on a CPU of its own.
    ///
    /// Neither measure is complete by itself: the time from a wake-up to the first step is only in `queued`, and the
    /// time that a page fault takes is only in `awake`.
    pub fn wanted(self) -> Duration {
        self.awake.max(self.running + self.queued)
    }

    /// Returns the share of the wanted time that the thread ran, from 0 to 1, or `None` if it wanted none.
    pub fn share(self) -> Option<f64> {
        let wanted = self.wanted().as_secs_f64();
        (wanted > 0.0).then(|| (self.running.as_secs_f64() / wanted).min(1.0))
    }
}

impl Sub for CpuTimes {
    type Output = Self;

    fn sub(self, earlier: Self) -> Self {
        Self {
            running: self.running.saturating_sub(earlier.running),
            awake: self.awake.saturating_sub(earlier.awake),
            queued: self.queued.saturating_sub(earlier.queued),
        }
    }
}

impl std::ops::Add for CpuTimes {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            running: self.running + other.running,
            awake: self.awake + other.awake,
            queued: self.queued + other.queued,
        }
    }
}

/// Alerts when a busy worker thread repeatedly gets less than `share` of the CPU time that it wants.
///
/// A worker of this framework never blocks while it is awake, so it should run all that time. If it does not, the CPU
/// is slow, throttled or contended, or memory is short. Some loss is normal on a shared machine, and `share` sets how
/// much is tolerated.
#[derive(Clone, Copy, Debug)]
pub struct CpuDetector {
    share: f64,
    patience: u32,
    strikes: Strikes,
}

/// The minimum share of a window in which the thread must want the CPU. Lost CPU time does not matter to a mostly idle
/// node.
const MIN_WANTED_SHARE: f64 = 0.3;

impl CpuDetector {
    /// Creates a detector that alerts after every `patience` consecutive observations in which the thread got less than
    /// `share`.
    pub fn new(share: f64, patience: u32) -> Self {
        Self {
            share,
            patience,
            strikes: Strikes::default(),
        }
    }
}

impl Default for CpuDetector {
    /// Alerts when the share is below 40 % three times in a row.
    fn default() -> Self {
        Self::new(0.4, 3)
    }
}

impl Detector for CpuDetector {
    fn name(&self) -> &'static str {
        "cpu"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<Finding> {
        let got = seen.cpu.share().unwrap_or(1.0);
        let bad = got < self.share && seen.cpu.wanted() > seen.window.mul_f64(MIN_WANTED_SHARE);
        let alert = self.strikes.count(bad, self.patience);
        let finding = Finding {
            label: "share of the CPU time that the worker thread wanted".to_owned(),
            measured: got,
            threshold: self.share,
        };
        alert.then_some(finding).into_iter().collect()
    }
}
