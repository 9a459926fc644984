use std::fmt;
use std::time::{Duration, Instant};

use node::tool::tc::Netem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::units::{ByteRate, Span};

use crate::net::direction::Direction;
use crate::net::impairment::{
    AffectedPackets, Decision, Impairment, PacketFate, PacketHistory, RateLimit,
};

/// Parameters of `net.rate`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NetRate {
    /// The limit on the node's bandwidth in each direction that is affected, including packet headers. The minimum is 1KB/s. You
    /// can also write bits, as in 10Mbit/s.
    pub rate: ByteRate,
    /// The longest time that a packet may be queued, at most 30s. Packets that would wait longer are dropped.
    #[serde(default = "default_queue")]
    pub queue: Span,
    /// Whether what the node sends (`out`, the default), what it receives (`in`) or `both` are limited.
    #[serde(default = "Direction::out", skip_serializing_if = "Direction::is_out")]
    pub direction: Direction,
}

fn default_queue() -> Span {
    Span::millis(100)
}

impl NetRate {
    pub(crate) fn limit(&self) -> RateLimit {
        RateLimit {
            rate: self.rate,
            queue: self.queue,
        }
    }
}

/// Ethernet's usual MTU. It converts the queue's size to packets, which is the unit of netem's limit.
const FULL_PACKET_BYTES: f64 = 1500.0;

/// Leaves room for one packet to wait while another is being sent.
const MIN_NETEM_PACKETS: u32 = 2;

impl Impairment for NetRate {
    fn done(&self) -> String {
        format!("limited to {self}")
    }

    fn direction(&self) -> Direction {
        self.direction
    }

    fn netem(&self, idle: Netem) -> Netem {
        Netem {
            rate: Some(self.rate),
            limit: ((self.limit().queued_bytes() / FULL_PACKET_BYTES).ceil() as u32)
                .max(MIN_NETEM_PACKETS),
            ..idle
        }
    }

    fn decide(&self, past: &mut PacketHistory, now: Instant, length: u32) -> Decision {
        let free = past.last_due.map_or(now, |last| last.max(now));
        let wait = free - now;
        if wait > self.queue.duration() {
            return Decision {
                outcome: PacketFate::NoRoom,
                ..Decision::plain(now)
            };
        }
        let seconds = f64::from(length) / self.limit().bytes_per_second();
        let due = free + Duration::from_secs_f64(seconds);
        past.last_due = Some(due);
        Decision {
            is_hit: !wait.is_zero(),
            ..Decision::plain(due)
        }
    }

    fn extent(&self) -> AffectedPackets {
        AffectedPackets::Above(self.limit())
    }

    fn longest(&self) -> Duration {
        self.queue.duration()
    }

    fn queue_length(&self) -> u32 {
        ((self.limit().queued_bytes() / MIN_PACKET_BYTES).ceil() as u32)
            .max(Netem::limit_for(Duration::ZERO))
    }
}

/// The minimum packet size in bytes.
const MIN_PACKET_BYTES: f64 = 40.0;

impl fmt::Display for NetRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.rate, self.direction.suffix())
    }
}
