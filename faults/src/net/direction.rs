//! The directions in which a network fault acts, and the probes that prove each of them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::flow::TrafficDirection;
use crate::probes::{
    ALLOWED_RATE, DELAYED_PACKETS, DROPPED_PACKETS, HIT_PACKETS, PACED_PACKETS, SENT_RATE,
    WORST_LATENESS,
};
use crate::reading::Probe;

/// The direction of packets, as seen from the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Direction {
    /// Incoming and outgoing packets.
    #[default]
    Both,
    /// Outgoing packets.
    Out,
    /// Incoming packets.
    In,
}

impl Direction {
    /// The default of every fault except a partition.
    pub(crate) fn out() -> Direction {
        Direction::Out
    }

    /// That default is not written, so that settings stay equal to those stored by versions without the field.
    pub(crate) fn is_out(&self) -> bool {
        *self == Direction::Out
    }

    pub(crate) fn ways(self) -> &'static [TrafficDirection] {
        match self {
            Direction::Both => &[TrafficDirection::Out, TrafficDirection::In],
            Direction::Out => &[TrafficDirection::Out],
            Direction::In => &[TrafficDirection::In],
        }
    }

    /// The words that follow a severity in tables.
    pub(crate) fn suffix(self) -> &'static str {
        match self {
            Direction::Both => " each way",
            Direction::Out => "",
            Direction::In => " incoming",
        }
    }
}

/// The counters of one packet queue. Each direction has its own, so that one cannot hide that the other has failed.
pub(crate) struct QueueProbes {
    pub(crate) packets: Probe,
    pub(crate) dropped: Probe,
    pub(crate) hit: Probe,
    pub(crate) lateness: Probe,
    pub(crate) paced: Probe,
    pub(crate) rate: Probe,
    pub(crate) allowed_rate: Probe,
}

impl TrafficDirection {
    pub(crate) fn probes(self) -> QueueProbes {
        match self {
            TrafficDirection::Out => QueueProbes {
                packets: DELAYED_PACKETS,
                dropped: DROPPED_PACKETS,
                hit: HIT_PACKETS,
                lateness: WORST_LATENESS,
                paced: PACED_PACKETS,
                rate: SENT_RATE,
                allowed_rate: ALLOWED_RATE,
            },
            TrafficDirection::In => QueueProbes {
                packets: Probe::new("delayed_packets_in", ""),
                dropped: Probe::new("dropped_packets_in", ""),
                hit: Probe::new("hit_packets_in", "%"),
                lateness: Probe::new("worst_lateness_in", "ms"),
                paced: Probe::new("paced_packets_in", ""),
                rate: Probe::new("received_rate", "B/s"),
                allowed_rate: Probe::new("allowed_rate_in", "B/s"),
            },
        }
    }

    /// Returns the noun that messages use for a packet in this direction.
    pub(crate) fn packet(self) -> &'static str {
        match self {
            TrafficDirection::Out => "packet",
            TrafficDirection::In => "incoming packet",
        }
    }
}
