use std::time::{Duration, Instant};

use node::facts::tick;
use vocab::units::Span;

use crate::probes::{ALLOWED_SHARE, CPU_CAPACITY, CPU_SHARE, CPU_WAIT, CPUS_USED};
use crate::reading::Reading;
use crate::servers::Servers;

/// Shorter windows measure the scheduler's slices rather than shares.
const SHORTEST: Duration = Duration::from_millis(300);

/// How often a probe looks whether the servers were throttled.
const POLL: Duration = Duration::from_millis(10);

/// Measures what CPU the servers get from the moment it is opened.
pub(crate) struct CpuWindow {
    servers: Servers,
    machine: f64,
    start: Instant,
    used: Duration,
    waited: Duration,
}

/// What a window has measured.
pub(crate) struct CpuMeasurement {
    pub(crate) length: Duration,
    pub(crate) readings: Vec<Reading>,
}

impl CpuMeasurement {
    /// Whether the first period of a quota is over. Until then, servers that were not throttled may still be.
    pub(crate) fn covers(&self, period: Duration) -> bool {
        self.length > period + 2 * POLL
    }
}

impl CpuWindow {
    /// Opens a window on `servers`, whose machine has so many CPUs.
    pub(crate) fn open(servers: &Servers, machine: f64) -> CpuWindow {
        CpuWindow {
            servers: servers.clone(),
            machine,
            start: Instant::now(),
            used: servers.cpu_time(),
            waited: servers.cpu_wait(),
        }
    }

    /// What they got so far; sleeps first when that would be too short to tell anything.
    pub(crate) fn measure(&self) -> CpuMeasurement {
        std::thread::sleep(SHORTEST.saturating_sub(self.start.elapsed()));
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
        let latest = Instant::now() + patience.saturating_sub(5 * POLL);
        let until = latest.min(self.start + 2 * period);
        while Instant::now() < until && !is_throttled() {
            std::thread::sleep(POLL);
        }
    }

    /// Restarts the measurement.
    pub(crate) fn restart(&mut self) {
        *self = CpuWindow::open(&self.servers, self.machine);
    }

    /// The most that a quota lets the servers have in a window of this length: it holds on average over its periods, and
    /// the kernel notices that it is used up at the next tick of each CPU only.
    pub(crate) fn allowed(&self, cpus: f64, period: Span, length: Duration) -> Reading {
        let noticed = tick().duration() * self.servers.cpus().len().max(1) as u32;
        let most = (length + period.duration()).mul_f64(cpus) + noticed;
        ALLOWED_SHARE.reading(self.share(most, length))
    }

    /// CPU time as per cent of what the machine had in `length`.
    pub(crate) fn share(&self, used: Duration, length: Duration) -> f64 {
        100.0 * used.as_secs_f64() / (length.as_secs_f64() * self.machine)
    }
}

/// The part of `whole` that `part` is, in per cent; nothing of nothing is nothing.
pub(crate) fn percent(part: u64, whole: u64) -> f64 {
    100.0 * part as f64 / whole.max(1) as f64
}
