//! Describes the effect of network faults on packets, independently of the backend.

use std::time::{Duration, Instant};

use node::tool::tc::Netem;
use vocab::units::{ByteRate, Share, Span};

use crate::net::direction::Direction;
use crate::net::nfqueue::PacketAttributes;
use crate::seeded_rng::SeededRng;

/// The effect of a fault on packets in transit.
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
        PacketAttributes::Header
    }

    /// Returns the set of packets that are affected.
    fn extent(&self) -> AffectedPackets {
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

/// Which packets an impairment changes.
pub(crate) enum AffectedPackets {
    /// Every packet is affected in the same way.
    All,
    /// A random share of the packets is affected.
    Share,
    /// The packets that exceed this rate are affected.
    Above(RateLimit),
}

/// A bandwidth limit with its queue.
pub(crate) struct RateLimit {
    pub(crate) rate: ByteRate,
    /// The longest time that a packet may be queued.
    pub(crate) queue: Span,
}

impl RateLimit {
    /// The bandwidth limit.
    pub(crate) fn bytes_per_second(&self) -> f64 {
        self.rate.per_second().0 as f64
    }

    /// Returns the queue's capacity in bytes.
    pub(crate) fn queued_bytes(&self) -> f64 {
        self.bytes_per_second() * self.queue.as_secs_f64()
    }
}

/// The default of correlations.
pub(super) fn uncorrelated() -> Share {
    Share::NONE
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
