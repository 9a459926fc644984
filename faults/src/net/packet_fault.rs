//! The faults that a packet queue implements: their parameters, and what they do to each packet.

pub(crate) mod delay;
pub(crate) mod random;
pub(crate) mod rate;

use serde::{Deserialize, Serialize};

use super::impairment::Impairment;

macro_rules! packet_faults {
    ($($name:literal => $Variant:ident($Parameters:ty),)*) => {
        /// A fault that a packet queue implements. It is serialized as in an experiment file.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum PacketFault {
            $(
                #[doc = concat!("`", $name, "`.")]
                #[serde(rename = $name)]
                $Variant($Parameters),
            )*
        }

        $(
            impl From<$Parameters> for PacketFault {
                fn from(parameters: $Parameters) -> PacketFault {
                    PacketFault::$Variant(parameters)
                }
            }
        )*

        impl PacketFault {
            pub(crate) fn name(&self) -> &'static str {
                match self {
                    $(PacketFault::$Variant(_) => $name,)*
                }
            }

            pub(crate) fn impairment(&self) -> &dyn Impairment {
                match self {
                    $(PacketFault::$Variant(parameters) => parameters,)*
                }
            }
        }
    };
}

packet_faults! {
    "net.delay" => Delay(delay::NetDelay),
    "net.loss" => Loss(random::NetLoss),
    "net.reorder" => Reorder(random::NetReorder),
    "net.duplicate" => Duplicate(random::NetDuplicate),
    "net.corrupt" => Corrupt(random::NetCorrupt),
    "net.rate" => Rate(rate::NetRate),
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use node::tool::tc::Netem;

    use super::*;
    use crate::net::impairment::{Decision, PacketFate, PacketHistory};
    use crate::testing::packet_fault;

    #[test]
    fn names_and_serialized_forms_match_the_fault_types() {
        let mut count = 0;
        for kind in crate::catalog::typical() {
            if let Some(fault) = kind.parameters().packet_fault() {
                let json = serde_json::to_string(&kind).unwrap();
                assert_eq!(serde_json::from_str::<PacketFault>(&json).unwrap(), fault);
                assert_eq!(fault.name(), kind.name());
                count += 1;
            }
        }
        assert_eq!(count, 6);
    }

    /// Returns the arrival times and decisions for `number` packets of 1000 bytes that arrive at intervals of `apart`.
    fn decisions(fault: &str, number: u32, apart: Duration) -> Vec<(Instant, Decision)> {
        let fault = packet_fault(fault);
        let (mut past, start) = (PacketHistory::new(42), Instant::now());
        let mut decide = |now| (now, fault.impairment().decide(&mut past, now, 1000));
        (0..number).map(|n| decide(start + apart * n)).collect()
    }

    /// Delays of packets that come in a second apart, in milliseconds.
    fn delays(fault: &str, number: u32) -> Vec<f64> {
        let decisions = decisions(fault, number, Duration::from_secs(1));
        let delay = |(now, decision): (Instant, Decision)| (decision.due - now).as_secs_f64() * 1e3;
        decisions.into_iter().map(delay).collect()
    }

    /// Returns 1 for each packet with the wanted outcome, and 0 for the others.
    fn outcomes(fault: &str, is_wanted: fn(PacketFate) -> bool) -> Vec<f64> {
        let decisions = decisions(fault, 100_000, Duration::ZERO).into_iter();
        let wanted = |(now, decision): (Instant, Decision)| {
            let is_wanted = is_wanted(decision.outcome);
            assert_eq!((decision.due, decision.is_hit), (now, is_wanted));
            f64::from(u8::from(is_wanted))
        };
        decisions.map(wanted).collect()
    }

    fn mean(values: &[f64]) -> f64 {
        values.iter().sum::<f64>() / values.len() as f64
    }

    fn deviation(values: &[f64]) -> f64 {
        let mean = mean(values);
        let squares = values.iter().map(|value| (value - mean).powi(2));
        (squares.sum::<f64>() / values.len() as f64).sqrt()
    }

    /// Returns the lag-1 autocorrelation.
    fn correlation(values: &[f64]) -> f64 {
        let (mean, deviation) = (mean(values), deviation(values));
        let products = values.windows(2).map(|w| (w[0] - mean) * (w[1] - mean));
        products.sum::<f64>() / (values.len() - 1) as f64 / deviation.powi(2)
    }

    #[track_caller]
    fn near(value: f64, expected: f64, tolerance: f64) {
        let is_near = (value - expected).abs() <= tolerance;
        assert!(is_near, "{value}, not {expected}");
    }

    #[test]
    fn delay_is_constant_without_jitter() {
        assert_eq!(delays("net.delay=40ms", 3), [40.0; 3]);
    }

    #[test]
    fn uniform_jitter_stays_in_its_bounds_and_reaches_them() {
        let drawn = delays("net.delay=40ms,jitter=10ms", 20_000);
        assert!(drawn.iter().all(|delay| (29.999..=50.001).contains(delay)));
        near(mean(&drawn), 40.0, 0.2);
        near(deviation(&drawn), 20.0 / 12_f64.sqrt(), 0.1);
        near(correlation(&drawn), 0.0, 0.03);
    }

    #[test]
    fn correlation_keeps_the_spread() {
        for (distribution, spread) in [("uniform", 20.0 / 12_f64.sqrt()), ("normal", 10.0)] {
            let fault =
                format!("net.delay=60ms,jitter=10ms,distribution={distribution},correlation=80%");
            let drawn = delays(&fault, 40_000);
            near(mean(&drawn), 60.0, 0.6);
            near(deviation(&drawn), spread, 0.3);
            near(correlation(&drawn), 0.8, 0.03);
        }
    }

    #[test]
    fn pareto_distribution_matches_netem() {
        let drawn = delays("net.delay=100ms,jitter=10ms,distribution=pareto", 40_000);
        let least = drawn.iter().copied().fold(f64::MAX, f64::min);
        let most = drawn.iter().copied().fold(0.0, f64::max);
        near(least, 100.0 - 26.7, 0.1);
        near(most, 140.0, 0.001);
        let below = drawn.iter().filter(|delay| **delay < 100.0).count();
        // The nominal delay is the mean of the untruncated distribution, and 70.4 % of the draws are below it.
        near(below as f64 / drawn.len() as f64, 0.704, 0.01);
    }

    #[test]
    fn jitter_reorders_packets_only_when_allowed() {
        let is_ordered = |fault: &str| {
            let decisions = decisions(fault, 1000, Duration::from_micros(10));
            decisions.is_sorted_by_key(|(_, decision)| decision.due)
        };
        assert!(is_ordered("net.delay=40ms,jitter=40ms"));
        assert!(!is_ordered("net.delay=40ms,jitter=40ms,order=free"));
        assert!(!is_ordered("net.reorder=share=5%,delay=1ms"));
    }

    #[test]
    fn loss_share_holds_with_and_without_correlation() {
        for (alike, correlated) in [("0%", 0.0), ("60%", 0.6)] {
            let fault = format!("net.loss=10%,correlation={alike}");
            let lost = outcomes(&fault, |outcome| outcome == PacketFate::Lost);
            near(mean(&lost), 0.1, 0.01);
            near(correlation(&lost), correlated, 0.03);
        }
    }

    #[test]
    fn duplicates_or_corrupts_a_share_of_packets() {
        let twice = outcomes("net.duplicate=2%", |outcome| outcome == PacketFate::Twice);
        near(mean(&twice), 0.02, 0.002);
        let damaged = |outcome: PacketFate| matches!(outcome, PacketFate::Damaged(_));
        near(mean(&outcomes("net.corrupt=2%", damaged)), 0.02, 0.002);
    }

    #[test]
    fn a_rate_limit_paces_packets_until_the_queue_is_full() {
        let fault = packet_fault("net.rate=1MB/s,queue=5ms");
        let (mut past, now) = (PacketHistory::new(42), Instant::now());
        let mut decide = |now, length| fault.impairment().decide(&mut past, now, length);
        let decisions: Vec<Decision> = (0..10).map(|_| decide(now, 1000)).collect();
        let passed = decisions
            .iter()
            .filter(|decision| decision.outcome == PacketFate::Plain);
        let waits: Vec<u128> = passed
            .map(|decision| (decision.due - now).as_micros())
            .collect();
        assert_eq!(waits, [1000, 2000, 3000, 4000, 5000, 6000]);
        assert_eq!(decisions[9].outcome, PacketFate::NoRoom);
        assert!(!decisions[0].is_hit && decisions[1].is_hit);
        let later = decide(now + Duration::from_secs(1), 500);
        assert_eq!((later.due - now).as_micros(), 1_000_500);
    }

    #[test]
    fn queues_hold_the_longest_delay_of_a_distribution() {
        for (fault, longest, length) in [
            ("net.delay=400ms,jitter=100ms", 500, 625_000),
            (
                "net.delay=200ms,jitter=75ms,distribution=normal",
                500,
                625_000,
            ),
            ("net.loss=1%", 0, 10_000),
        ] {
            let fault = packet_fault(fault);
            let impairment = fault.impairment();
            assert_eq!(impairment.longest(), Duration::from_millis(longest));
            assert_eq!(impairment.queue_length(), length, "{fault:?}");
        }
    }

    #[test]
    fn a_rate_limit_respects_its_queue_size() {
        let rate = packet_fault("net.rate=1.5MB/s,queue=100ms");
        assert_eq!(rate.impairment().netem(Netem::idle(7)).limit, 100);
    }
}
