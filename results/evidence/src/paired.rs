//! Paired windows: a fault phase in which the faults come and go in random order, and are then held for long.
//!
//! - `log` has the windows of a trial and their requests, and `rebuild` makes it for trials that did not store it;
//! - `sample` and `pool` compute a metric from pooled requests, and `ratios` compares the two sides of the pairs;
//! - `parts` selects the requests of the baseline, the short windows and the hold;
//! - `lasting` gives what the hold shows, and `reading` joins that and the pairs into the ratio by which bounds are judged.

mod lasting;
mod log;
mod outlasting;
mod parts;
mod pool;
mod ratios;
mod reading;
mod rebuild;
mod sample;
mod trials;

use std::collections::BTreeMap;
use std::time::Duration;

use vocab::time::TrialTime;

use crate::ratio::Ratio;

pub use log::WindowLog;
pub use outlasting::Outlasting;
pub(crate) use parts::side_of;
pub use reading::Reading;
pub use sample::{p99_ms, summarise_window};

use records::{Ops, WindowSummary};

use crate::metric::Metric;

/// A window without the faults and one with them, one after the other.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowPair {
    /// The one-based number of the pair.
    pub number: u32,
    /// The start and end of the window with the faults, and of the one without.
    spans: [(TrialTime, TrialTime); 2],
    /// The window without the faults.
    pub free: WindowSummary,
    /// The window with the faults.
    pub fault: WindowSummary,
}

impl WindowPair {
    /// The duration of both windows.
    pub fn length(&self) -> Duration {
        let nanos = self
            .spans
            .iter()
            .map(|(start, end)| end.nanos().abs_diff(start.nanos()));
        nanos.map(Duration::from_nanos).sum()
    }
}

/// The windows of a cell's valid trials together.
#[derive(Debug, Clone, PartialEq)]
pub struct PairedRatios {
    /// The number of pairs from which the throughput is read.
    pub pairs: usize,
    readings: Vec<Reading>,
}

impl PairedRatios {
    /// `None` if these trials have no windows.
    pub(crate) fn of<'a>(
        trials: impl Iterator<Item = (&'a [WindowPair], &'a [Reading])>,
    ) -> Option<PairedRatios> {
        let (mut pairs, mut alike) = (0, BTreeMap::<_, Vec<_>>::new());
        for (own, readings) in trials {
            pairs += own.len();
            for reading in readings {
                alike
                    .entry((reading.ops, &reading.metric))
                    .or_default()
                    .push(reading);
            }
        }
        let readings = Vec::from_iter(
            alike
                .values()
                .filter_map(|trials| Reading::over_trials(trials)),
        );
        (!readings.is_empty()).then_some(PairedRatios { pairs, readings })
    }

    /// The readings of a metric: that of all operations together, and then those of each kind.
    pub fn readings<'a>(&'a self, metric: &Metric) -> impl Iterator<Item = &'a Reading> {
        self.readings
            .iter()
            .filter(move |reading| reading.metric == *metric)
    }

    /// The reading of a standard metric for these operations.
    pub fn reading(&self, metric: &Metric, ops: Ops) -> Option<&Reading> {
        self.readings(metric).find(|reading| reading.ops == ops)
    }

    /// The ratio of a standard metric for all operations together.
    pub fn ratio(&self, metric: &Metric) -> Option<Ratio> {
        self.reading(metric, Ops::All)?.ratio
    }

    /// Returns sentences with caveats about the windows.
    pub fn notes(&self) -> Vec<String> {
        let shown = [Metric::Throughput, Metric::P50].map(|metric| self.reading(&metric, Ops::All));
        let doubt = shown.iter().flatten().find_map(|reading| reading.doubt);
        let note =
            |why| format!("The windows may not show what a lasting fault does, because {why}.");
        Vec::from_iter(doubt.map(note))
    }
}
