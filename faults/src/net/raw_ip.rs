//! Sends IP packets unchanged, including their source address.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::{AsRawFd, OwnedFd};

use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, SockaddrStorage, sendto, socket,
};

/// Raw sockets for IPv4 and IPv6.
pub(crate) struct RawIp {
    version_4: OwnedFd,
    version_6: OwnedFd,
}

impl RawIp {
    /// Opens the sockets in this thread's network namespace.
    ///
    /// # Errors
    /// Fails if raw sockets are not permitted.
    pub(crate) fn open() -> io::Result<RawIp> {
        let open = |family| {
            let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
            socket(family, SockType::Raw, flags, SockProtocol::Raw)
        };
        Ok(RawIp {
            version_4: open(AddressFamily::Inet)?,
            version_6: open(AddressFamily::Inet6)?,
        })
    }

    /// Sends a packet that starts with its IP header.
    ///
    /// # Errors
    /// Fails if the packet is not an IP packet, there is no route, or the send buffer is full.
    pub(crate) fn send(&self, packet: &[u8]) -> io::Result<()> {
        let to = destination(packet).ok_or(io::ErrorKind::InvalidData)?;
        let socket = match to {
            IpAddr::V4(_) => &self.version_4,
            IpAddr::V6(_) => &self.version_6,
        };
        let to = SockaddrStorage::from(SocketAddr::new(to, 0));
        sendto(socket.as_raw_fd(), packet, &to, MsgFlags::empty())?;
        Ok(())
    }
}

/// Reads the sender's address from an IP header.
pub(crate) fn source(packet: &[u8]) -> Option<IpAddr> {
    address(packet, 12, 8)
}

/// Reads the receiver's address from an IP header.
pub(crate) fn destination(packet: &[u8]) -> Option<IpAddr> {
    address(packet, 16, 24)
}

fn address(packet: &[u8], offset_4: usize, offset_6: usize) -> Option<IpAddr> {
    match packet.first()? >> 4 {
        4 => Some(IpAddr::from(*packet.get(offset_4..)?.first_chunk::<4>()?)),
        6 => Some(IpAddr::from(*packet.get(offset_6..)?.first_chunk::<16>()?)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_destination_is_read_from_the_header() {
        let mut packet = vec![0x45; 20];
        packet[16..].copy_from_slice(&[10, 0, 0, 3]);
        assert_eq!(destination(&packet), Some("10.0.0.3".parse().unwrap()));
        assert_eq!(destination(&packet[..19]), None);
        assert_eq!(destination(&[]), None);
    }
}
