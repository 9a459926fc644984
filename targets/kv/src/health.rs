//! The detectors whose alerts `DF.ALERTS` shows.

use std::time::Duration;

use depfast::Env;
use depfast::detect::{CpuDetector, Finding, Monitor, Observation, StallDetector, WaitDetector};
use depfast::trace::{OpenWait, WaitsOn};

/// The sampling period of the detectors, and the number of consecutive bad samples that raise an alert. Healthy machines
/// have shorter hiccups than the second that these add up to.
const PERIOD: Duration = Duration::from_millis(100);
const BAD_SAMPLES_PER_ALERT: u32 = 10;
/// A thread that gets less of the CPU time that it wants is starved. A busy one on a shared machine often gets only a third.
pub const MIN_CPU_SHARE: f64 = 0.2;
/// The label of the wait for a flush of the log.
const FLUSH: &str = "log flush";
/// A longer flush is slow even for a rotating disk.
pub const SLOW_FLUSH: Duration = Duration::from_millis(50);
/// A wait that takes this many times as long as usual is a spike. A change of the load alone explains smaller factors.
const SPIKE_FACTOR: f64 = 10.0;
/// A shorter wait is no spike, because full load stretches the waits of an idle group that far. The papers' slow network
/// adds twice as much.
const MIN_SPIKE: Duration = Duration::from_millis(20);
/// A coroutine that waits longer is stuck. This is twice the longest default election timeout, so that a change of leader
/// raises no alert.
const STUCK: Duration = Duration::from_secs(2);
/// The threshold for major page faults per second. They come in bursts, so they are counted over half the time that an
/// alert takes.
pub const MAX_PAGE_FAULT_RATE: f64 = 200.0;

/// Starts detectors that raise an alert if a coroutine is stuck, or if one of these holds for a whole second: the replica's
/// thread is starved, it is paging, the flushes of its log are slow, or one kind of wait takes far longer than usual.
pub fn watch(env: &Env) {
    let monitor = Monitor::start(env, PERIOD);
    monitor.register(CpuDetector::new(MIN_CPU_SHARE, BAD_SAMPLES_PER_ALERT));
    monitor.register(
        WaitDetector::new(SPIKE_FACTOR, BAD_SAMPLES_PER_ALERT)
            .with_min_spike(MIN_SPIKE)
            .with_limit(FLUSH, SLOW_FLUSH),
    );
    monitor.register(StallDetector::of(STUCK, should_end_soon));
    let (env, mut paging) = (env.clone(), Paging::default());
    monitor.register(("memory", move |seen: &Observation<'_>| {
        Vec::from_iter(paging.observe(env.major_faults(), seen.window))
    }));
}

/// A coroutine may wait for another one for ever, for example while there are no requests. The disk and the peers owe an
/// answer.
fn should_end_soon(wait: &OpenWait) -> bool {
    wait.on != WaitsOn::Local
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
