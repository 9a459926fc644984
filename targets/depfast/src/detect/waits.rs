//! Detects waits that take much longer than before, or longer than a fixed limit.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Detector, Finding, Observation, Strikes};
use crate::trace::{WaitStats, WaitsOn};

/// Alerts when the average wait at some point of the code, within one observation, is `factor` times as long as it has
/// been lately (a spike), or repeatedly longer than a limit that was set for that point.
///
/// Waits for timers and for other coroutines of the node are ignored unless they have a limit, because their duration
/// depends on the protocol and its clients. The same holds for blocking calls.
pub struct WaitDetector {
    factor: f64,
    patience: u32,
    min_spike: Duration,
    limits: BTreeMap<&'static str, Duration>,
    points: BTreeMap<(&'static str, WaitsOn), WaitPoint>,
}

/// By default, a spike below this is not reported, because the scheduler alone can cause it.
const MIN_SPIKE: Duration = Duration::from_millis(5);
/// The number of observations with waits that are needed before a spike can be detected.
const MIN_OBSERVATIONS: u32 = 10;
/// The weight of the newest observation in the history.
const WEIGHT: f64 = 0.1;
/// The weight of a spike that was reported. It is low, so that a lasting fault is reported several times before it counts
/// as usual.
const SPIKE_WEIGHT: f64 = 0.01;
/// Any other observation counts as at most this many times the usual wait. Otherwise the first moments of a fault could
/// raise the threshold above the fault itself.
const MAX_RISE: f64 = 2.0;

#[derive(Default)]
struct WaitPoint {
    ended: u64,
    total: Duration,
    observations: u32,
    /// The moving average of the wait's duration, in seconds.
    usual: f64,
    spikes: Strikes,
    breaches: Strikes,
}

impl WaitDetector {
    /// Creates a detector that alerts after every `patience` consecutive observations in which a wait takes `factor`
    /// times as long as usual, or exceeds its limit.
    pub fn new(factor: f64, patience: u32) -> Self {
        Self {
            factor,
            patience,
            min_spike: MIN_SPIKE,
            limits: BTreeMap::new(),
            points: BTreeMap::new(),
        }
    }

    /// Sets how long the average wait labelled `label` may take. A wait that is over this limit counts in every observation
    /// while it lasts, so one that never ends is found as soon as many shorter ones.
    #[must_use]
    pub fn with_limit(mut self, label: &'static str, limit: Duration) -> Self {
        self.limits.insert(label, limit);
        self
    }

    /// Sets how long the average wait must take to count as a spike, however short it usually is. The default is 5 ms.
    #[must_use]
    pub const fn with_min_spike(mut self, min_spike: Duration) -> Self {
        self.min_spike = min_spike;
        self
    }

    fn look_at(&mut self, wait: &WaitStats, seen: &Observation<'_>, found: &mut Vec<Finding>) {
        let point = self.points.entry((wait.label, wait.on)).or_default();
        let mean = point.advance(wait);
        let mut report = |measured: f64, threshold: f64| {
            found.push(Finding {
                label: format!("{} ({})", wait.label, wait.on),
                measured,
                threshold,
            });
        };
        if let Some(limit) = self.limits.get(wait.label).map(Duration::as_secs_f64) {
            let overdue = longest_open(wait, seen).filter(|lasts| *lasts > limit);
            if let Some(worst) = mean.into_iter().chain(overdue).reduce(f64::max)
                && point.breaches.count(worst > limit, self.patience)
            {
                report(worst, limit);
            }
        }
        let Some(mean) = mean.filter(|_| !matches!(wait.on, WaitsOn::Local | WaitsOn::Time)) else {
            return;
        };
        let threshold = (point.usual * self.factor).max(self.min_spike.as_secs_f64());
        let spike = point.observations >= MIN_OBSERVATIONS && mean > threshold;
        if point.spikes.count(spike, self.patience) {
            report(mean, threshold);
            point.usual += (mean - point.usual) * SPIKE_WEIGHT;
        }
        // A spike that is not reported yet must not raise its own threshold, or a patient detector would never report it.
        if !spike {
            point.learn(mean);
        }
    }
}

/// Returns the age in seconds of the oldest of these waits that is still in progress.
fn longest_open(wait: &WaitStats, seen: &Observation<'_>) -> Option<f64> {
    let open = seen.trace.open_waits().into_iter();
    let same = open.filter(|open| (open.label, open.on) == (wait.label, wait.on));
    let since = same.map(|open| open.since).min()?;
    Some((seen.now - since).as_secs_f64())
}

impl Default for WaitDetector {
    /// Alerts when a wait takes ten times as long as usual, three times in a row.
    fn default() -> Self {
        Self::new(10.0, 3)
    }
}

impl WaitPoint {
    /// Returns the mean duration in seconds of the waits that have ended since the previous call.
    fn advance(&mut self, wait: &WaitStats) -> Option<f64> {
        let ended = wait.ended() - self.ended;
        let took = wait.total.saturating_sub(self.total);
        (self.ended, self.total) = (wait.ended(), wait.total);
        (ended > 0).then(|| took.as_secs_f64() / ended as f64)
    }

    fn learn(&mut self, mean: f64) {
        let counted = if self.observations < MIN_OBSERVATIONS || self.usual <= 0.0 {
            mean
        } else {
            mean.min(self.usual * MAX_RISE)
        };
        self.observations = self.observations.saturating_add(1);
        // The first observations have equal weights.
        let weight = WEIGHT.max(1.0 / f64::from(self.observations));
        self.usual += (counted - self.usual) * weight;
    }
}

impl Detector for WaitDetector {
    fn name(&self) -> &'static str {
        "waits"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<Finding> {
        let mut found = Vec::new();
        for wait in seen.trace.waits() {
            self.look_at(&wait, seen, &mut found);
        }
        found
    }
}
