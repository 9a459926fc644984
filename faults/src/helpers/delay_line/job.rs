use std::time::Duration;

use node::links::LinkName;
use serde::{Deserialize, Serialize};

use crate::net::flow::{Flow, TrafficDirection};
use crate::net::packet_fault::PacketFault;
use crate::net::raw_ip::{destination, source};
use crate::priority::Priority;

/// The configuration of a delay line.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LineJob {
    /// The fault to apply to packets.
    pub fault: PacketFault,
    /// How packets reach the delay line.
    pub medium: Medium,
    /// The seed for random decisions about packets.
    pub seed: u64,
}

/// A command that reconfigures a running delay line. Any other input line requests its state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum LineOrder {
    /// The fault to apply from now on, which has the same type but new parameters.
    Change(PacketFault),
    /// The lines that follow this one. A released packet goes to the first that wants it.
    Onward(Vec<NextLine>),
}

/// A later delay line in the same direction of the same link.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct NextLine {
    pub(crate) entrance: Ingress,
    pub(crate) flow: Flow,
    pub(crate) way: TrafficDirection,
}

impl NextLine {
    /// Returns whether its fault affects the packet with this IP header.
    pub(super) fn wants(&self, header: &[u8]) -> bool {
        let peer = match self.way {
            TrafficDirection::Out => destination(header),
            TrafficDirection::In => source(header),
        };
        peer.is_some_and(|peer| self.flow.covers(peer))
    }
}

/// Where packets enter a line.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Ingress {
    Queue(u16),
    Tap(LinkName),
}

/// The mechanism by which a delay line receives and releases packets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Medium {
    /// A kernel packet queue, from which released packets continue on their original path.
    Queue,
    /// A dedicated tap device, to which packets are redirected.
    Tap {
        /// The name of the tap device to create.
        name: LinkName,
    },
}

/// The state that a delay line reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineState {
    /// The number of the kernel queue from which the line receives packets, if it uses one.
    pub queue: Option<u16>,
    /// The scheduling priority that the delay line obtained.
    pub priority: Priority,
    /// The packet counters.
    pub counts: PacketCounts,
    /// The longest time by which a packet missed its release time.
    pub worst_lateness: Duration,
}

/// The packet counters of a delay line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PacketCounts {
    /// The number of packets received.
    pub packets: u64,
    /// The number of packets that the impairment dropped, held back, duplicated, corrupted or paced.
    pub hit: u64,
    /// The number of packets dropped because the queue was full.
    pub overflowed: u64,
    /// The total size of the released and the queued packets.
    pub bytes: u64,
}
