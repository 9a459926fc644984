use std::io;
use std::os::fd::BorrowedFd;

use super::job::NextLine;
use crate::net::impairment::PacketFate;

/// The source and sink of a delay line's packets.
pub(super) trait Packets {
    /// A received packet.
    type Packet;

    /// Returns a descriptor that becomes readable when a packet arrives.
    fn fd(&self) -> BorrowedFd<'_>;

    /// Sets the queue's capacity to `length` packets.
    fn make_room(&mut self, length: u32) -> io::Result<()>;

    /// Sets the lines to which forwarded packets go.
    fn lead_to(&mut self, lines: Vec<NextLine>) -> io::Result<()>;

    /// Returns the next packet and its length in bytes, or `None` if no packet is ready. It does not block.
    fn next(&mut self) -> io::Result<Option<(Self::Packet, u32)>>;

    /// Drops a packet.
    fn lose(&mut self, packet: Self::Packet) -> io::Result<()>;

    /// Forwards a packet, at the latest with the next [`Packets::flush`].
    fn pass(&mut self, packet: Self::Packet, outcome: PacketFate) -> io::Result<()>;

    /// Completes the deferred operations, and returns the number of packets lost in sending since the last call.
    fn flush(&mut self) -> io::Result<u64>;
}

/// Flips one payload bit of an IP packet, selected by `choice`, so that the transport checksum fails. A packet without
/// a payload is left unchanged.
pub(super) fn damage(packet: &mut [u8], choice: u64) {
    let start = match packet.first().map(|first| (first >> 4, first & 0x0f)) {
        Some((4, words)) => usize::from(words) * 4,
        Some((6, _)) => 40,
        _ => return,
    };
    let Some(carried) = packet.get_mut(start..).filter(|bytes| !bytes.is_empty()) else {
        return;
    };
    let bit = choice % (carried.len() as u64 * 8);
    carried[(bit / 8) as usize] ^= 1 << (bit % 8);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn corruption_flips_one_payload_bit() {
        let mut whole = vec![0x45; 20];
        whole.extend([0; 12]);
        for choice in 0..500 {
            let mut packet = whole.clone();
            damage(&mut packet, choice);
            assert_eq!(packet[..20], whole[..20]);
            let flipped: u32 = packet[20..].iter().map(|byte| byte.count_ones()).sum();
            assert_eq!(flipped, 1);
        }
        for mut odd in [
            vec![],
            vec![0x45; 20],
            vec![0x60; 40],
            vec![0x4f; 8],
            vec![0; 64],
        ] {
            let before = odd.clone();
            damage(&mut odd, 7);
            assert_eq!(odd, before);
        }
    }
}
