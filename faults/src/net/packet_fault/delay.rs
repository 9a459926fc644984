use std::fmt;
use std::time::{Duration, Instant};

use node::tool::tc::{Netem, Spread};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::units::{Share, Span};

use crate::net::direction::Direction;
use crate::net::impairment::{AffectedPackets, Decision, Impairment, PacketHistory, uncorrelated};
use crate::net::nfqueue::PacketAttributes;
use crate::seeded_rng::normal_cdf;

/// Parameters of `net.delay`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetDelay {
    /// The delay added to each packet, at most 30s. The round-trip time grows by this amount for each direction that is delayed.
    pub delay: Span,
    /// How much the delay varies: the largest deviation for `uniform`, the standard deviation for `normal`, and netem's scale for
    /// `pareto`. It cannot exceed `delay`.
    #[serde(default)]
    pub jitter: Span,
    /// The distribution of the jitter.
    #[serde(default)]
    pub distribution: Distribution,
    /// How strongly a packet's delay depends on that of the previous packet, below 100%. With netem, a higher value also narrows
    /// the spread.
    #[serde(default = "uncorrelated")]
    pub correlation: Share,
    /// Whether jitter may let a packet overtake another one.
    #[serde(default)]
    pub order: Order,
    /// Whether the packets that the node sends (`out`, the default), those that it receives (`in`) or `both` are delayed.
    #[serde(default = "Direction::out", skip_serializing_if = "Direction::is_out")]
    pub direction: Direction,
}

/// The distribution of the jitter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Distribution {
    /// Delays are uniform between delay - jitter and delay + jitter.
    #[default]
    Uniform,
    /// Delays are normally distributed, and cut off at four times the jitter.
    Normal,
    /// Most delays are shorter than `delay` and a few are much longer, as in netem's Pareto table.
    Pareto,
}

/// Whether jitter may reorder packets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Order {
    /// Packets keep their order: each waits for the previous one.
    #[default]
    Keep,
    /// Each packet leaves as soon as its own delay is over.
    Free,
}

impl Impairment for NetDelay {
    fn done(&self) -> String {
        format!("delayed by {self}")
    }

    fn direction(&self) -> Direction {
        self.direction
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            delay: self.delay.duration(),
            jitter: self.jitter.duration(),
            correlation: self.correlation,
            spread: match self.distribution {
                Distribution::Uniform => Spread::Uniform,
                Distribution::Normal => Spread::Normal,
                Distribution::Pareto => Spread::Pareto,
            },
            in_order: self.order == Order::Keep,
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        let due = now + self.draw(past);
        let due = match self.order {
            Order::Keep => past.last_due.map_or(due, |last| due.max(last)),
            Order::Free => due,
        };
        past.last_due = Some(due);
        Decision::plain(due)
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Batches
    }

    fn extent(&self) -> AffectedPackets {
        AffectedPackets::All
    }

    fn keeps_order(&self) -> bool {
        self.order == Order::Keep
    }

    fn longest(&self) -> Duration {
        let jitters = match self.distribution {
            Distribution::Uniform => 1,
            Distribution::Normal | Distribution::Pareto => TABLE_END as u32,
        };
        self.delay.duration() + jitters * self.jitter.duration()
    }
}

/// The upper bound of netem's distribution tables, as a multiple of the jitter.
const TABLE_END: f64 = 4.0;

impl NetDelay {
    /// Creates a delay without jitter.
    pub(crate) fn constant(delay: Span) -> NetDelay {
        NetDelay {
            delay,
            jitter: Span::ZERO,
            distribution: Distribution::default(),
            correlation: uncorrelated(),
            order: Order::default(),
            direction: Direction::Out,
        }
    }

    /// The delay of the next packet.
    fn draw(&self, past: &mut PacketHistory) -> Duration {
        let middle = self.delay.duration();
        if self.jitter == Span::ZERO {
            return middle;
        }
        // A first-order autoregressive Gaussian process is mapped to the distribution, so that each single draw has the
        // requested distribution.
        let alike = self.correlation.fraction();
        let fresh = (1.0 - alike * alike).sqrt() * past.seeded_rng.normal();
        past.deviation = alike * past.deviation + fresh;
        let jitters = match self.distribution {
            Distribution::Uniform => 2.0 * normal_cdf(past.deviation) - 1.0,
            Distribution::Normal => past.deviation.clamp(-TABLE_END, TABLE_END),
            Distribution::Pareto => pareto(1.0 - normal_cdf(past.deviation)),
        };
        let seconds = middle.as_secs_f64() + jitters * self.jitter.as_secs_f64();
        Duration::from_secs_f64(seconds.max(0.0))
    }
}

/// Returns the value of netem's `pareto` table at `share`. It is a shifted, scaled and truncated Pareto distribution of
/// shape 3.
fn pareto(share: f64) -> f64 {
    let drawn = share.max(f64::MIN_POSITIVE).powf(-1.0 / 3.0);
    ((drawn - 1.5) * 16.0 / 3.0).min(TABLE_END)
}

impl fmt::Display for NetDelay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.delay)?;
        if self.jitter != Span::ZERO {
            write!(f, " ± {}", self.jitter)?;
        }
        match self.distribution {
            Distribution::Uniform => {}
            Distribution::Normal => f.write_str(" normal")?,
            Distribution::Pareto => f.write_str(" pareto")?,
        }
        if self.correlation != Share::NONE {
            write!(f, " correlated {}", self.correlation)?;
        }
        if self.order == Order::Free {
            f.write_str(" out of order")?;
        }
        f.write_str(self.direction.suffix())
    }
}
