//! A minimal client for kernel packet queues (NFQUEUE).
//!
//! It uses a raw netlink socket because the `nfq` crate (0.2.5) has no batch verdict: one message to the kernel can
//! release every packet up to an id, which is what keeps a delay of 100,000 packets a second cheap.

mod queue;
mod wire;

pub(crate) use queue::{Nfqueue, Packet, PacketBuffer, PacketId, Verdicts, dropped};
pub(crate) use wire::{PacketAttributes, Route};
