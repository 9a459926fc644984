//! Describes the effect of network faults on packets, independently of the backend.

use std::time::{Duration, Instant};

use node::tool::tc::Netem;

use crate::kinds::{Direction, FaultType, NetRate};
use crate::net::nfqueue::PacketAttributes;
use crate::seeded_rng::SeededRng;

/// The effect of a fault on packets in transit. Each fault implements it in its own file.
pub(crate) trait Impairment {
    /// Describes the effect, as in "packets are delayed by 40ms".
    fn done(&self) -> String;

    /// Returns the equivalent netem settings. `idle` is a neutral configuration whose queue is long enough.
    fn netem(&self, idle: Netem) -> Netem;

    /// Decides the fate of a packet of `length` bytes that reaches a delay line at `now`.
    fn decide(&self, past: &mut PacketHistory, now: Instant, length: u32) -> Decision;

    /// Whether it acts on the packets that the node sends, on those that it receives, or on both.
    fn direction(&self) -> Direction {
        Direction::Out
    }

    /// Returns the information that `decide` needs about each packet.
    fn content(&self) -> PacketAttributes {
        PacketAttributes::Nothing
    }

    /// Returns the set of packets that are affected.
    fn extent(&self) -> AffectedPackets<'_> {
        AffectedPackets::Share
    }

    /// Returns whether packets are duplicated.
    fn copies(&self) -> bool {
        false
    }

    /// Whether packets leave in the order in which they came.
    fn keeps_order(&self) -> bool {
        true
    }

    /// Returns the maximum intentional delay of a packet.
    fn longest(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns the queue capacity, in packets, that avoids unintended drops.
    fn queue_length(&self) -> u32 {
        Netem::limit_for(self.longest())
    }
}

impl FaultType {
    /// Returns the fault's packet impairment.
    ///
    /// # Panics
    /// Panics if the fault has none. The backends of such faults never call this method.
    pub(crate) fn impairment(&self) -> &dyn Impairment {
        let impairment = self.parameters().impairment();
        impairment.expect("only faults that change packets are carried out by a queue")
    }
}

/// Which packets an impairment changes.
pub(crate) enum AffectedPackets<'a> {
    /// Every packet is affected in the same way.
    All,
    /// A random share of the packets is affected.
    Share,
    /// The packets that exceed this rate are affected.
    Above(&'a NetRate),
}

/// The fate and release time of one packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Decision {
    pub(crate) outcome: PacketFate,
    /// The release time, unless the packet is dropped.
    pub(crate) due: Instant,
    /// Whether the packet was singled out, rather than treated like all others.
    pub(crate) is_hit: bool,
}

/// The action to take on a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PacketFate {
    /// The packet is passed on unchanged.
    Plain,
    /// The packet is passed on and duplicated.
    Twice,
    /// The packet is passed on with one flipped bit, which this number selects.
    Damaged(u64),
    /// The packet is dropped on purpose.
    Lost,
    /// The packet is dropped because the queue is full.
    NoRoom,
}

impl Decision {
    /// Passes the packet on unchanged, without counting it as a hit.
    pub(crate) fn plain(due: Instant) -> Decision {
        Decision {
            outcome: PacketFate::Plain,
            due,
            is_hit: false,
        }
    }

    /// Applies `outcome` to the packet, and counts it as a hit.
    pub(crate) fn hit(outcome: PacketFate, due: Instant) -> Decision {
        Decision {
            outcome,
            due,
            is_hit: true,
        }
    }
}

/// The state that an impairment carries from one packet to the next.
pub(crate) struct PacketHistory {
    pub(crate) seeded_rng: SeededRng,
    /// The last draw of a delay, on the scale of the standard normal distribution.
    pub(crate) deviation: f64,
    /// Whether the last packet was lost.
    pub(crate) is_losing: bool,
    /// When the last packet was or will be due.
    pub(crate) last_due: Option<Instant>,
}

impl PacketHistory {
    /// Creates an empty history, whose random draws are reproducible from the seed.
    pub(crate) fn new(seed: u64) -> PacketHistory {
        PacketHistory {
            seeded_rng: SeededRng::new(seed),
            deviation: 0.0,
            is_losing: false,
            last_due: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the arrival times and decisions for `number` packets of 1000 bytes that arrive at intervals of `apart`.
    fn decisions(fault: &str, number: u32, apart: Duration) -> Vec<(Instant, Decision)> {
        let fault: FaultType = fault.parse().unwrap();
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
        let fault: FaultType = "net.rate=1MB/s,queue=5ms".parse().unwrap();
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
            let fault: FaultType = fault.parse().unwrap();
            let impairment = fault.impairment();
            assert_eq!(impairment.longest(), Duration::from_millis(longest));
            assert_eq!(impairment.queue_length(), length, "{fault}");
        }
    }

    #[test]
    fn a_rate_limit_respects_its_queue_size() {
        let rate: FaultType = "net.rate=1.5MB/s,queue=100ms".parse().unwrap();
        assert_eq!(rate.impairment().netem(Netem::idle(7)).limit, 100);
    }
}
