use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use node::facts::tick;
use vocab::units::Span;

use crate::probes::{
    ALLOWED_SHARE, CPU_CAPACITY, CPU_SHARE, CPU_WAIT, CPUS_USED, LEAST_SHARE, RUNNABLE_TIME,
};
use crate::reading::Reading;
use crate::servers::{Servers, ThreadTimes};

/// Shorter windows measure the scheduler's slices rather than shares.
const MIN_WINDOW: Duration = Duration::from_millis(300);

/// How often a probe checks whether the servers were throttled.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Measures the servers' CPU usage from the moment that the window is opened.
pub(crate) struct CpuWindow {
    servers: Servers,
    machine: f64,
    start: Instant,
    used: Duration,
    threads: BTreeMap<u32, ThreadTimes>,
}

/// The CPU usage during one window.
pub(crate) struct CpuMeasurement {
    pub(crate) length: Duration,
    pub(crate) readings: Vec<Reading>,
}

impl CpuMeasurement {
    /// Whether the first period of a quota is over. Until then, servers that were not throttled may still be.
    pub(crate) fn covers(&self, period: Duration) -> bool {
        self.length > period + 2 * POLL_INTERVAL
    }
}

impl CpuWindow {
    /// Starts to measure `servers`, whose node has a capacity of `machine` CPUs.
    pub(crate) fn open(servers: &Servers, machine: f64) -> CpuWindow {
        CpuWindow {
            servers: servers.clone(),
            machine,
            start: Instant::now(),
            used: servers.cpu_time(),
            threads: servers.thread_times(),
        }
    }

    /// Returns the usage so far. If the window is still too short to be meaningful, it sleeps first.
    pub(crate) fn measure(&self) -> CpuMeasurement {
        std::thread::sleep(MIN_WINDOW.saturating_sub(self.start.elapsed()));
        let now = CpuWindow::open(&self.servers, self.machine);
        let length = now.start - self.start;
        let (mut waited, mut runnable) = (Duration::ZERO, Duration::ZERO);
        for (thread, times) in &now.threads {
            let earlier = self.threads.get(thread).copied().unwrap_or_default();
            let wait = times.waited.saturating_sub(earlier.waited);
            waited += wait;
            runnable = runnable.max(wait + times.ran.saturating_sub(earlier.ran));
        }
        let used = now.used.saturating_sub(self.used);
        let readings = vec![
            CPU_SHARE.reading(self.share(used, length)),
            CPUS_USED.reading(used.div_duration_f64(length)),
            CPU_CAPACITY.reading(self.machine),
            CPU_WAIT.reading(100.0 * waited.div_duration_f64(length)),
            RUNNABLE_TIME.reading(100.0 * runnable.div_duration_f64(length).min(1.0)),
        ];
        CpuMeasurement { length, readings }
    }

    /// Waits until a quota with this period has throttled the servers, which the kernel only tells at the end of a period.
    /// It gives up when the window is two periods long, and before `patience` is over.
    pub(crate) fn wait_for_throttling(
        &self,
        period: Duration,
        patience: Duration,
        mut is_throttled: impl FnMut() -> bool,
    ) {
        let latest = Instant::now() + patience.saturating_sub(5 * POLL_INTERVAL);
        let until = latest.min(self.start + 2 * period);
        while Instant::now() < until && !is_throttled() {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Restarts the measurement.
    pub(crate) fn restart(&mut self) {
        *self = CpuWindow::open(&self.servers, self.machine);
    }

    /// Returns the largest CPU share that a quota permits in a window of this length. A quota holds only on average
    /// over its periods, and the kernel detects its exhaustion only at each CPU's next tick.
    pub(crate) fn allowed(&self, cpus: f64, period: Span, length: Duration) -> Reading {
        let most = (length + period.duration()).mul_f64(cpus) + self.overrun();
        ALLOWED_SHARE.reading(self.share(most, length))
    }

    /// Returns the smallest CPU share that a busy server gets of `cpus` in a window of this length. The server may have only one
    /// busy thread, and the window may begin just after it has used the time of a period and more.
    pub(crate) fn least(&self, cpus: f64, period: Span, length: Duration) -> Reading {
        let due = length
            .saturating_sub(period.duration())
            .mul_f64(cpus.min(1.0));
        LEAST_SHARE.reading(self.share(due.saturating_sub(self.overrun()), length))
    }

    /// The CPU time that the servers can use before the kernel notices that it is not theirs.
    fn overrun(&self) -> Duration {
        tick().duration() * self.servers.cpus().len().max(1) as u32
    }

    /// Converts CPU time to a percentage of the node's capacity during `length`.
    pub(crate) fn share(&self, used: Duration, length: Duration) -> f64 {
        100.0 * used.as_secs_f64() / (length.as_secs_f64() * self.machine)
    }
}

/// Returns `part` as a percentage of `whole`, or zero if both are zero.
pub(crate) fn percent(part: u64, whole: u64) -> f64 {
    100.0 * part as f64 / whole.max(1) as f64
}
