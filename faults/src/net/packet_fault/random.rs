//! The faults that affect a random share of the packets.

use std::fmt;
use std::time::{Duration, Instant};

use node::tool::tc::Netem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::units::{Share, Span};

use crate::net::direction::Direction;
use crate::net::impairment::{Decision, Impairment, PacketFate, PacketHistory, uncorrelated};
use crate::net::nfqueue::PacketAttributes;

/// Returns the decision of `hit` for an independently drawn `share` of the packets, and passes the others on at once.
fn sample(
    share: Share,
    past: &mut PacketHistory,
    now: Instant,
    hit: impl FnOnce(&mut PacketHistory) -> Decision,
) -> Decision {
    if past.seeded_rng.chance(share.fraction()) {
        hit(past)
    } else {
        Decision::plain(now)
    }
}

/// Parameters of `net.loss`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetLoss {
    /// The share of the packets that are dropped, in each direction that is affected. It must be below 100%.
    pub share: Share,
    /// How much more likely a loss is after another loss. Above 0%, losses come in bursts, but their overall share stays the same.
    #[serde(default = "uncorrelated")]
    pub correlation: Share,
    /// Whether the packets that the node sends (`out`, the default), those that it receives (`in`) or `both` are dropped.
    #[serde(default = "Direction::out", skip_serializing_if = "Direction::is_out")]
    pub direction: Direction,
}

impl Impairment for NetLoss {
    fn done(&self) -> String {
        format!("lost to {self}")
    }

    fn direction(&self) -> Direction {
        self.direction
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            loss: self.share,
            loss_correlation: self.correlation,
            ..idle
        }
    }

    /// Uses a Gilbert model, in which a loss makes the next loss more likely without changing the overall share.
    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        let (share, alike) = (self.share.fraction(), self.correlation.fraction());
        let chance = if past.is_losing {
            share + alike * (1.0 - share)
        } else {
            share * (1.0 - alike)
        };
        past.is_losing = past.seeded_rng.chance(chance);
        if past.is_losing {
            Decision::hit(PacketFate::Lost, now)
        } else {
            Decision::plain(now)
        }
    }
}

impl fmt::Display for NetLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.share)?;
        if self.correlation != Share::NONE {
            write!(f, " correlated {}", self.correlation)?;
        }
        f.write_str(self.direction.suffix())
    }
}

/// Parameters of `net.reorder`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetReorder {
    /// The share of the node's outgoing packets that are held back, so that later ones overtake them. It must be below 100%.
    pub share: Share,
    /// How long those packets are held back, at most 30s.
    pub delay: Span,
}

impl Impairment for NetReorder {
    fn done(&self) -> String {
        format!("held back to {self}")
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            delay: self.delay.duration(),
            held: Some(self.share),
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        sample(self.share, past, now, |_| {
            Decision::hit(PacketFate::Plain, now + self.delay.duration())
        })
    }

    fn keeps_order(&self) -> bool {
        false
    }

    fn longest(&self) -> Duration {
        self.delay.duration()
    }
}

impl fmt::Display for NetReorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} by {}", self.share, self.delay)
    }
}

/// Parameters of `net.duplicate`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetDuplicate {
    /// The share of the node's outgoing packets that are duplicated.
    pub share: Share,
}

impl Impairment for NetDuplicate {
    fn done(&self) -> String {
        format!("duplicated to {self}")
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            duplicate: self.share,
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        sample(self.share, past, now, |_| {
            Decision::hit(PacketFate::Twice, now)
        })
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Whole
    }

    fn copies(&self) -> bool {
        true
    }
}

impl fmt::Display for NetDuplicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.share.fmt(f)
    }
}

/// Parameters of `net.corrupt`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetCorrupt {
    /// The share of the node's outgoing packets in which one bit is flipped. It must be below 100%.
    pub share: Share,
}

impl Impairment for NetCorrupt {
    fn done(&self) -> String {
        format!("corrupted to {self}")
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            corrupt: self.share,
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, _: u32) -> Decision {
        sample(self.share, past, now, |past| {
            Decision::hit(PacketFate::Damaged(past.seeded_rng.number()), now)
        })
    }

    fn content(&self) -> PacketAttributes {
        PacketAttributes::Whole
    }
}

impl fmt::Display for NetCorrupt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.share.fmt(f)
    }
}
