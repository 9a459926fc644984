//! The framing that all netlink protocols share.
//!
//! No library covers links, socket diagnostics and packet queues. neli 0.7 adds ten crates, and neither it nor
//! netlink-packet-netfilter 0.4 has the messages of packet queues. nfq 0.2 has them, but lacks the batch verdicts and the pollable
//! descriptor that the delay line uses. netlink-packet-route and netlink-packet-sock-diag would add three crates to replace about
//! 120 lines, and the queues would still need an encoder.

use std::net::IpAddr;

/// The length of a message's header.
pub const HEADER: usize = 16;

/// A message to the kernel: a netlink header, the header of one protocol, and attributes.
#[derive(Debug)]
pub struct Message(Vec<u8>);

impl Message {
    /// Starts a message with the `NLM_F_*` flags and the sequence number 0.
    pub fn new(kind: u16, flags: i32) -> Message {
        // A delay line builds a verdict for each packet, which fits into this without growing.
        let mut message = Message(Vec::with_capacity(64));
        message.append(&[0; HEADER]);
        message.0[4..6].copy_from_slice(&kind.to_ne_bytes());
        message.0[6..8].copy_from_slice(&(flags as u16).to_ne_bytes());
        message
    }

    /// Sets the number that the kernel repeats in its replies.
    pub fn set_sequence(&mut self, sequence: u32) {
        self.0[8..12].copy_from_slice(&sequence.to_ne_bytes());
    }

    /// Appends bytes without framing or padding, and updates the length in the header.
    pub fn append(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
        let length = self.0.len() as u32;
        self.0[..4].copy_from_slice(&length.to_ne_bytes());
    }

    /// Appends an attribute.
    pub fn attribute(&mut self, kind: u16, value: &[u8]) {
        self.nested(kind, |message| message.append(value));
    }

    /// Appends an attribute that holds a C string.
    pub fn text(&mut self, kind: u16, text: &str) {
        self.attribute(kind, &[text.as_bytes(), &[0]].concat());
    }

    /// Appends an attribute that holds a number in the machine's byte order.
    pub fn number(&mut self, kind: u16, number: u32) {
        self.attribute(kind, &number.to_ne_bytes());
    }

    /// Appends an attribute that holds an IP address.
    pub fn address(&mut self, kind: u16, address: IpAddr) {
        match address {
            IpAddr::V4(address) => self.attribute(kind, &address.octets()),
            IpAddr::V6(address) => self.attribute(kind, &address.octets()),
        }
    }

    /// Appends an attribute whose value `fill` writes.
    pub fn nested(&mut self, kind: u16, fill: impl FnOnce(&mut Message)) {
        let start = self.0.len();
        self.append(&[0; 2]);
        self.append(&kind.to_ne_bytes());
        fill(self);
        let end = self.0.len();
        self.0[start..start + 2].copy_from_slice(&((end - start) as u16).to_ne_bytes());
        self.append(&[0; 3][..end.next_multiple_of(4) - end]);
    }

    /// Returns the encoded message.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }
}

/// Splits off the first message, and returns its type, sequence number and payload, and the remaining bytes.
pub fn split(bytes: &[u8]) -> Option<(u16, u32, &[u8], &[u8])> {
    let header = bytes.get(..HEADER)?;
    let length = u32::from_ne_bytes(header[0..4].try_into().ok()?) as usize;
    let kind = u16::from_ne_bytes(header[4..6].try_into().ok()?);
    let number = u32::from_ne_bytes(header[8..12].try_into().ok()?);
    let payload = bytes.get(HEADER..length)?;
    let after = bytes.get(length.next_multiple_of(4)..).unwrap_or_default();
    Some((kind, number, payload, after))
}

/// Iterates over the types and values of consecutive attributes.
pub fn attributes(mut rest: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let length = usize::from(u16::from_ne_bytes(*rest.first_chunk()?));
        let kind = u16::from_ne_bytes(*rest.get(2..)?.first_chunk()?);
        let value = rest.get(4..length)?;
        rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        Some((kind, value))
    })
}
