//! How a group fares while a fault is on a node that does not belong to it.

use crate::metric::Metric;
use crate::ratio::{Looks, Ratio};

/// The throughput and the p99 of a group in one window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct BystanderWindow {
    /// The successful requests per second.
    pub rps: f64,
    /// The p99 latency in milliseconds, which is infinite if no request succeeded.
    pub p99_ms: f64,
}

/// Pairs of windows, with the fault and without it, in which a coin has decided the order.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct BystanderPairs(pub Vec<[BystanderWindow; 2]>);

impl BystanderPairs {
    /// Returns the ratios of the throughput and of the p99. Their intervals allow for three looks.
    pub fn ratios(&self) -> [Option<Ratio>; 2] {
        let ratio = |metric, value: fn(&BystanderWindow) -> f64| {
            let values = self
                .0
                .iter()
                .map(|[with, without]| [value(with), value(without)]);
            Ratio::of_pairs(&Vec::from_iter(values), metric, Looks::Three)
        };
        [
            ratio(&Metric::Throughput, |window| window.rps),
            ratio(&Metric::P99, |window| window.p99_ms),
        ]
    }
}
