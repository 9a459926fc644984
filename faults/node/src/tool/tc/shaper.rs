use std::fmt;
use std::time::Duration;

use vocab::units::{ByteRate, Share};

/// The netem settings for a link's outgoing packets.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Netem {
    /// The delay that is added to each packet, in one direction.
    pub delay: Duration,
    /// Deviation of the delay; zero for none.
    pub jitter: Duration,
    /// The correlation between the delays of consecutive packets.
    pub correlation: Share,
    /// The distribution of the jitter around the mean delay.
    pub spread: Spread,
    /// Whether packets keep their order in spite of the jitter.
    pub in_order: bool,
    /// The share of packets that are dropped.
    pub loss: Share,
    /// The correlation between consecutive drops. It does not change the overall share.
    pub loss_correlation: Share,
    /// The share of packets that are sent twice.
    pub duplicate: Share,
    /// The share of packets in which a bit is flipped.
    pub corrupt: Share,
    /// The share of packets that are delayed; the others leave at once. `None` delays all.
    pub held: Option<Share>,
    /// The rate limit.
    pub rate: Option<ByteRate>,
    /// The queue's capacity in packets. Further packets are dropped, so it must exceed the rate times the delay.
    pub limit: u32,
}

/// The distribution of the jitter around the mean delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Spread {
    /// All delays within the jitter are equally likely.
    #[default]
    Uniform,
    /// The delays follow iproute2's table `normal`.
    Normal,
    /// The delays follow iproute2's table `pareto`.
    Pareto,
}

impl Netem {
    /// Returns settings without any impairment, with a queue of `limit` packets.
    pub fn idle(limit: u32) -> Netem {
        Netem {
            delay: Duration::ZERO,
            jitter: Duration::ZERO,
            correlation: Share::NONE,
            spread: Spread::Uniform,
            in_order: false,
            loss: Share::NONE,
            loss_correlation: Share::NONE,
            duplicate: Share::NONE,
            corrupt: Share::NONE,
            held: None,
            rate: None,
            limit,
        }
    }

    /// Returns settings for a pure delay, with a queue for 10 Gbit/s of full-size packets that holds at least 10,000.
    pub fn delay(delay: Duration, jitter: Duration) -> Netem {
        Netem {
            delay,
            jitter,
            ..Netem::idle(Netem::limit_for(delay + jitter))
        }
    }

    /// Returns the queue capacity for delays of up to `longest`. It is enough for 10 Gbit/s of full-size packets plus
    /// 50%, and at least 10,000.
    pub fn limit_for(longest: Duration) -> u32 {
        let packets_per_second = 10e9 / 8.0 / 1500.0;
        let held = packets_per_second * longest.as_secs_f64() * 1.5;
        (held.ceil() as u32).max(10_000)
    }
}

/// Formats the value as arguments of `tc`.
impl fmt::Display for Netem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "netem limit {}", self.limit)?;
        if !self.delay.is_zero() || !self.jitter.is_zero() {
            write!(f, " delay {}us", self.delay.as_micros())?;
        }
        if !self.jitter.is_zero() {
            write!(f, " {}us", self.jitter.as_micros())?;
            if self.correlation > Share::NONE {
                write!(f, " {}", percent(self.correlation.fraction()))?;
            }
            f.write_str(match self.spread {
                Spread::Uniform => "",
                Spread::Normal => " distribution normal",
                Spread::Pareto => " distribution pareto",
            })?;
        }
        if let Some(held) = self.held {
            write!(f, " reorder {}", percent(1.0 - held.fraction()))?;
        }
        if self.loss > Share::NONE {
            // Choose the two transition probabilities of the Gilbert model so that the overall share of losses is
            // `loss`.
            let (share, change) = (self.loss.fraction(), 1.0 - self.loss_correlation.fraction());
            let (lose, deliver) = (percent(share * change), percent((1.0 - share) * change));
            write!(f, " loss gemodel {lose} {deliver}")?;
        }
        for (what, share) in [("duplicate", self.duplicate), ("corrupt", self.corrupt)] {
            if share > Share::NONE {
                write!(f, " {what} {}", percent(share.fraction()))?;
            }
        }
        match self.rate {
            Some(rate) => write!(f, " rate {}bps", rate.per_second().0),
            // With a rate, netem starts a packet's delay when the packet before has left; this rate is too high to
            // limit anything.
            None if self.in_order && !self.jitter.is_zero() => f.write_str(" rate 1tbit"),
            None => Ok(()),
        }
    }
}

fn percent(fraction: f64) -> String {
    format!("{:.6}%", fraction * 100.0)
}

/// The longest header that a link adds to a packet, in bytes.
const MAX_LINK_HEADER_BYTES: u32 = 64;

/// A token bucket, which limits a link's outgoing traffic to `rate`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Tbf {
    /// The sustained rate to which traffic is limited.
    pub rate: ByteRate,
    /// Bytes that may leave at once.
    pub burst: u32,
    /// How long a packet may wait before it is dropped.
    pub latency: Duration,
}

impl Tbf {
    /// Creates a bucket for `rate`, whose burst is a few milliseconds of traffic and at least two packets of 1,500
    /// bytes.
    pub fn new(rate: ByteRate, latency: Duration) -> Tbf {
        let in_5_ms = rate.per_second().0 / 200;
        Tbf {
            rate,
            burst: u32::try_from(in_5_ms).unwrap_or(u32::MAX).max(3_200),
            latency,
        }
    }

    /// Adapts the burst to the link's MTU, because a token bucket drops packets that are larger than its burst.
    #[must_use]
    pub fn on_link(self, mtu: u32) -> Tbf {
        let packet = mtu.saturating_add(MAX_LINK_HEADER_BYTES);
        Tbf {
            burst: self.burst.max(packet.saturating_mul(2)),
            ..self
        }
    }

    /// Returns a bucket that is effectively unlimited.
    #[must_use]
    pub fn unlimited(self) -> Tbf {
        Tbf {
            rate: "10GB/s".parse().expect("a rate"),
            burst: self.burst.max(1 << 20),
            ..self
        }
    }
}

/// Formats the value as arguments of `tc`.
impl fmt::Display for Tbf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rate, latency) = (self.rate.per_second().0, self.latency.as_micros());
        write!(
            f,
            "tbf rate {rate}bps burst {} latency {latency}us",
            self.burst
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_queue_is_sized_for_a_fast_link() {
        let netem = Netem::delay(Duration::from_millis(40), Duration::from_micros(500));
        assert_eq!(netem.to_string(), "netem limit 50625 delay 40000us 500us");
    }

    #[test]
    fn jitter_is_spread_and_correlated_and_kept_in_order() {
        let netem = Netem {
            correlation: "25%".parse().unwrap(),
            spread: Spread::Normal,
            in_order: true,
            ..Netem::delay(Duration::from_millis(1), Duration::from_micros(500))
        };
        assert_eq!(
            netem.to_string(),
            "netem limit 10000 delay 1000us 500us 25.000000% distribution normal rate 1tbit"
        );
    }

    #[test]
    fn losses_keep_their_share_when_they_come_in_bursts() {
        let loss = |correlation: &str| Netem {
            loss: "10%".parse().unwrap(),
            loss_correlation: correlation.parse().unwrap(),
            ..Netem::idle(1000)
        };
        let alone = "netem limit 1000 loss gemodel 10.000000% 90.000000%";
        assert_eq!(loss("0%").to_string(), alone);
        let bursts = "netem limit 1000 loss gemodel 5.000000% 45.000000%";
        assert_eq!(loss("50%").to_string(), bursts);
    }

    #[test]
    fn the_held_share_is_the_complement_of_netem_reorder() {
        let netem = Netem {
            held: Some("5%".parse().unwrap()),
            duplicate: "1%".parse().unwrap(),
            corrupt: "2.5%".parse().unwrap(),
            ..Netem::delay(Duration::from_millis(10), Duration::ZERO)
        };
        assert_eq!(
            netem.to_string(),
            "netem limit 12500 delay 10000us reorder 95.000000% duplicate 1.000000% corrupt 2.500000%"
        );
    }

    #[test]
    fn a_rate_is_in_bytes() {
        let tbf = Tbf::new("128KB/s".parse().unwrap(), Duration::from_millis(50));
        assert_eq!(
            tbf.to_string(),
            "tbf rate 128000bps burst 3200 latency 50000us"
        );
        for (rate, mtu, burst) in [
            ("128KB/s", 1_500, 3_200),
            ("128KB/s", 9_001, 18_130),
            ("128KB/s", 65_536, 131_200),
            ("20MB/s", 9_001, 100_000),
        ] {
            let tbf = Tbf::new(rate.parse().unwrap(), Duration::ZERO).on_link(mtu);
            assert_eq!(tbf.burst, burst, "{rate} on a link of {mtu}");
        }
        let netem = Netem {
            rate: Some("128KB/s".parse().unwrap()),
            ..Netem::idle(1000)
        };
        assert_eq!(netem.to_string(), "netem limit 1000 rate 128000bps");
    }
}
