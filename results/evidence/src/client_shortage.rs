//! Finds out whether depbench's clients were too few for their rate, so that requests queued before they reached the system.

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use crate::cell::CellEvidence;
use crate::metric::Metric;
use crate::timeline::{TimeSlot, seconds, served};
use crate::trial::TrialAnalysis;

/// Requests of an open loop waited for a free client, although the system answered all that it got.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ClientShortage {
    /// The number of clients.
    pub clients: u32,
    /// How many requests a second they got through.
    pub rps: f64,
    /// Whether all clients were busy for most of the phase, and not only those of a slow member.
    pub is_total: bool,
    /// The throughput of the baseline.
    normal_rps: f64,
    /// The time from sending to success of the fastest request in a typical second, in milliseconds.
    fastest_ms: f64,
    timeout_ms: f64,
}

impl ClientShortage {
    fn of(trial: &TrialAnalysis, phase: Phase) -> Option<ClientShortage> {
        let clients = trial.record.clients.filter(|_| trial.record.fixed_rate)?;
        let all = trial.timeline.total.during(phase);
        // By Little's law, this product is the number of requests that were either in flight or waiting for a client.
        let has_queue =
            |slot: &&TimeSlot| slot.rps() * slot.p50_ms.unwrap_or(0.0) / 1e3 > f64::from(clients);
        let queued = Vec::from_iter(all.iter().copied().filter(has_queue));
        let is_total = 2 * queued.len() > all.len();
        let has_dropped =
            all.iter().any(|slot| slot.dropped > Some(0)) && all.iter().all(|slot| slot.ok > 0);
        let queued = if is_total { queued } else { all.clone() };
        let fastest = queued.iter().map(|slot| slot.fastest_ms.unwrap_or(0.0));
        let found = ClientShortage {
            clients,
            is_total,
            rps: served(&queued) / seconds(&queued),
            normal_rps: trial.timeline.total.normal.rps,
            fastest_ms: MedianRange::of(fastest)?.median,
            timeout_ms: 1e3 * trial.record.timeout?.as_secs_f64(),
        };
        // More clients would not help a system that already fails the requests of these.
        let is_answering = all.iter().all(|slot| slot.errors == Some(0));
        (is_answering && (is_total || has_dropped)).then_some(found)
    }

    /// The mean time from sending a request to its answer, in milliseconds.
    pub fn response_ms(self) -> f64 {
        1e3 * f64::from(self.clients) / self.rps
    }

    /// The number of clients that keep up the normal throughput, even if requests become twice as slow again.
    pub fn clients_needed(self) -> u32 {
        let needed = if self.is_total {
            2.0 * f64::from(self.clients) * (self.normal_rps / self.rps).max(1.0)
        } else {
            // Nothing shows how long the slow member took, except that it was within the timeout.
            self.normal_rps * self.timeout_ms / 1e3
        };
        needed.ceil() as u32
    }

    /// The best value that a metric could have with enough clients, or `None` if they make no difference to it.
    pub(crate) fn best(self, metric: &Metric, ops: Ops) -> Option<f64> {
        match (metric, metric.quantile()) {
            (Metric::Outage | Metric::Recovery | Metric::Trace(_), _) => None,
            (Metric::Throughput, _) => Some(f64::INFINITY),
            (Metric::Errors, _) => Some(0.0),
            (Metric::Mean, _) if ops == Ops::All && self.is_total => Some(self.response_ms()),
            // The requests above a quantile add at most their timeout to the mean.
            (_, Some(share)) if ops == Ops::All && self.is_total => {
                let least = self.response_ms() - (1.0 - share) * self.timeout_ms;
                Some(least.max(self.fastest_ms))
            }
            _ => Some(self.fastest_ms),
        }
    }
}

impl CellEvidence {
    /// Returns the mildest shortage of clients in a phase, if at least half of the trials had one.
    pub fn client_shortage(&self, phase: Phase) -> Option<ClientShortage> {
        let trials = self.valid_trials();
        let found = Vec::from_iter(trials.filter_map(|trial| ClientShortage::of(trial, phase)));
        let mildest = found.iter().copied().max_by(|a, b| a.rps.total_cmp(&b.rps));
        mildest.filter(|_| 2 * found.len() >= self.valid_trials().count())
    }
}
