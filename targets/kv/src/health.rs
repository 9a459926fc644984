//! Detectors with which a replica notices its own slowness.

use std::time::Duration;

use depfast::Env;
use depfast::detect::{Alert, CpuDetector, Finding, Monitor, Observation, WaitDetector};

/// The sampling period of the detectors, and the number of consecutive bad samples that raise an alert.
const PERIOD: Duration = Duration::from_millis(100);
const BAD_SAMPLES_PER_ALERT: u32 = 10;
const CPU_SHARE: f64 = 0.2;
/// The label of the wait for a flush of the log.
const FLUSH: &str = "log flush";
const SLOW_FLUSH: Duration = Duration::from_millis(50);
/// The threshold for major page faults per second. They come in bursts, so they are counted over half the time that an
/// alert takes.
const MAX_PAGE_FAULT_RATE: f64 = 200.0;

/// Starts detectors that raise an alert if one of these holds for a whole second: the replica's thread gets a fifth or
/// less of the CPU time that it wants, it is paging, or a flush of its log takes longer than half a usual heartbeat
/// interval.
pub fn watch(env: &Env) {
    let monitor = Monitor::start(env, PERIOD);
    monitor.register(CpuDetector::new(CPU_SHARE, BAD_SAMPLES_PER_ALERT));
    // Other waits also depend on other nodes.
    monitor.register(
        WaitDetector::new(f64::INFINITY, BAD_SAMPLES_PER_ALERT).with_limit(FLUSH, SLOW_FLUSH),
    );
    let (env, mut paging) = (env.clone(), Paging::default());
    monitor.register((MEMORY, move |seen: &Observation<'_>| {
        Vec::from_iter(paging.observe(env.major_faults(), seen.window))
    }));
}

#[derive(Default)]
struct Paging {
    /// The count when this window began, and its length so far.
    faults: u64,
    window: Duration,
    was_high: bool,
}

impl Paging {
    fn observe(&mut self, faults: u64, elapsed: Duration) -> Option<Finding> {
        self.window += elapsed;
        if self.window < PERIOD * BAD_SAMPLES_PER_ALERT / 2 {
            return None;
        }
        let rate = faults.saturating_sub(self.faults) as f64 / self.window.as_secs_f64();
        let lasts = self.was_high && rate > MAX_PAGE_FAULT_RATE;
        *self = Paging {
            faults,
            window: Duration::ZERO,
            was_high: rate > MAX_PAGE_FAULT_RATE && !lasts,
        };
        lasts.then(|| Finding {
            label: "major page faults a second".to_owned(),
            measured: rate,
            threshold: MAX_PAGE_FAULT_RATE,
        })
    }
}

/// Whether an alert is about the node itself and not about others.
pub fn is_own_slowness(alert: &Alert) -> bool {
    alert.label.starts_with(FLUSH) || [CPU, MEMORY].contains(&alert.detector.as_str())
}

/// The detector names that appear in alerts.
const CPU: &str = "cpu";
const MEMORY: &str = "memory";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paging_that_lasts_is_reported_and_one_burst_is_not() {
        let alerts = |faults: fn(u64) -> u64| {
            let mut paging = Paging::default();
            (1..=30)
                .filter_map(|period| paging.observe(faults(period), PERIOD))
                .count()
        };
        assert_eq!(alerts(|_| 100_000), 0);
        assert_eq!(alerts(|period| period * 10), 0);
        assert_eq!(alerts(|period| period / 3 * 500), 3);
    }
}
