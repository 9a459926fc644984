//! Shared code of the network faults: choosing packets, queueing them in user space, and probing a link with echoes.

pub(crate) mod direction;
pub(crate) mod echo;
pub(crate) mod filter;
pub(crate) mod flow;
pub(crate) mod impairment;
pub(crate) mod interface;
pub(crate) mod nfqueue;
pub(crate) mod packet_fault;
pub(crate) mod raw_ip;
