use std::time::{Duration, Instant};

use node::facts::tick;
use vocab::units::Span;

use crate::probes::{ALLOWED_SHARE, CPU_CAPACITY, CPU_SHARE, CPU_WAIT, CPUS_USED};
use crate::reading::Reading;
use crate::servers::Servers;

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
    waited: Duration,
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
            waited: servers.cpu_wait(),
        }
    }

    /// Returns the usage so far. If the window is still too short to be meaningful, it sleeps first.
    pub(crate) fn measure(&self) -> CpuMeasurement {
        std::thread::sleep(MIN_WINDOW.saturating_sub(self.start.elapsed()));
        let now = CpuWindow::open(&self.servers, self.machine);
        let length = now.start - self.start;
        let waited = now.waited.saturating_sub(self.waited).as_secs_f64() / length.as_secs_f64();
        let used = now.used.saturating_sub(self.used);
        let readings = vec![
            CPU_SHARE.reading(self.share(used, length)),
            CPUS_USED.reading(used.div_duration_f64(length)),
            CPU_CAPACITY.reading(self.machine),
            CPU_WAIT.reading(100.0 * waited),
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
        let noticed = tick().duration() * self.servers.cpus().len().max(1) as u32;
        let most = (length + period.duration()).mul_f64(cpus) + noticed;
        ALLOWED_SHARE.reading(self.share(most, length))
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
