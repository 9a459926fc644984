//! The TCP connections of a network namespace with their counters and queues, from the kernel's socket diagnostics.
//!
//! The layouts are those of `linux/inet_diag.h` and `linux/tcp.h`, to which the kernel only ever appends.

use std::io;
use std::net::IpAddr;
use std::os::fd::{AsRawFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, send, socket,
};

use crate::netlink::{Message, attributes, split};

/// The older form of the request. Unlike the newer one, it lists both versions of IP in a single pass over the kernel's table.
const TCPDIAG_GETSOCK: u16 = 18;
const INET_DIAG_INFO: u16 = 2;
const INET_DIAG_SKMEMINFO: u16 = 7;
const ESTABLISHED: u32 = 1 << 1;

/// The key by which the kernel looks up a connection: its address family and its `inet_diag_sockid`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct ConnectionId(u8, [u8; 48]);

/// An established connection at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Connection {
    /// Identifies the connection across samples.
    pub id: ConnectionId,
    /// The IP address of the remote end.
    pub peer: IpAddr,
    /// The inode number of its socket, as `/proc/PID/fd` shows it.
    pub inode: u64,
    /// Bytes that the other end's kernel has acknowledged.
    pub sent: u64,
    /// Bytes that have arrived.
    pub received: u64,
    /// Bytes that were written and are not acknowledged yet.
    pub undelivered: u64,
    /// Bytes that have arrived and are not read yet.
    pub unread: u64,
    /// Whether the kernel would keep a writer waiting. It wakes one only when a third of the buffer is free.
    pub is_full: bool,
    /// How long ago data was last sent.
    pub since_sent_ms: u32,
    /// How long ago data last arrived.
    pub since_received_ms: u32,
}

/// A socket that queries the connections of the network namespace in which it was opened. It needs no privileges.
#[derive(Debug)]
pub struct Connections {
    fd: OwnedFd,
    buffer: Vec<u8>,
}

impl Connections {
    /// Opens the socket diagnostics of the calling thread's network namespace.
    pub fn open() -> io::Result<Connections> {
        // The kernel answers within the call, so there is never anything to wait for.
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        Ok(Connections {
            fd: socket(
                AddressFamily::Netlink,
                SockType::Raw,
                flags,
                SockProtocol::NetlinkSockDiag,
            )?,
            buffer: vec![0; 64 * 1024],
        })
    }

    /// Returns all connections. This walks the table of the whole machine, which takes about a millisecond.
    pub fn all(&mut self) -> io::Result<Vec<Connection>> {
        self.ask(None)
    }

    /// Queries a single connection, which takes microseconds. Returns `None` if it has been closed.
    pub fn one(&mut self, id: ConnectionId) -> Option<Connection> {
        self.ask(Some(id)).ok()?.pop()
    }

    fn ask(&mut self, id: Option<ConnectionId>) -> io::Result<Vec<Connection>> {
        send(self.fd.as_raw_fd(), request(id).bytes(), MsgFlags::empty())?;
        let mut found = Vec::new();
        loop {
            let length = recv(self.fd.as_raw_fd(), &mut self.buffer, MsgFlags::empty())?;
            let mut rest = &self.buffer[..length];
            while let Some((kind, _, payload, after)) = split(rest) {
                rest = after;
                if ![libc::NLMSG_DONE, libc::NLMSG_ERROR].contains(&kind.into()) {
                    found.extend(parse(payload));
                    continue;
                }
                return match field(payload, 0).map_or(0, i32::from_ne_bytes) {
                    0 => Ok(found),
                    code => Err(Errno::from_raw(code.saturating_neg()).into()),
                };
            }
            if id.is_some() {
                return Ok(found);
            }
        }
    }
}

/// A netlink header and an `inet_diag_req`.
fn request(id: Option<ConnectionId>) -> Message {
    let flags = libc::NLM_F_REQUEST | if id.is_none() { libc::NLM_F_DUMP } else { 0 };
    let ConnectionId(family, socket) = id.unwrap_or(ConnectionId(libc::AF_INET as u8, [0; 48]));
    let extensions = 1 << (INET_DIAG_INFO - 1) | 1 << (INET_DIAG_SKMEMINFO - 1);
    let mut message = Message::new(TCPDIAG_GETSOCK, flags);
    message.append(&[family, 0, 0, extensions]);
    message.append(&socket);
    message.append(&ESTABLISHED.to_ne_bytes());
    message.append(&[0; 4]);
    message
}

/// Reads an `inet_diag_msg` and the attributes that follow it.
fn parse(message: &[u8]) -> Option<Connection> {
    let attribute = |wanted| {
        attributes(message.get(72..)?).find_map(|(kind, value)| (kind == wanted).then_some(value))
    };
    let (info, memory) = (attribute(INET_DIAG_INFO)?, attribute(INET_DIAG_SKMEMINFO)?);
    let word = |bytes, at| field(bytes, at).map(u32::from_ne_bytes);
    let (send_buffer, queued) = (word(memory, 12)?, word(memory, 20)?);
    let family = *message.first()?;
    Some(Connection {
        id: ConnectionId(family, field(message, 4)?),
        peer: match family.into() {
            libc::AF_INET => IpAddr::from(field::<4>(message, 24)?),
            _ => IpAddr::from(field::<16>(message, 24)?).to_canonical(),
        },
        unread: word(message, 56)?.into(),
        undelivered: word(message, 60)?.into(),
        inode: word(message, 68)?.into(),
        since_sent_ms: word(info, 44)?,
        since_received_ms: word(info, 52)?,
        sent: u64::from_ne_bytes(field(info, 120)?),
        received: u64::from_ne_bytes(field(info, 128)?),
        is_full: queued >= send_buffer / 3 * 2,
    })
}

fn field<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_peer_that_does_not_read_fills_the_queues() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut writer = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (reader, _) = listener.accept().unwrap();
        let mut connections = Connections::open().unwrap();
        let all = connections.all().unwrap();
        let [sender, receiver] = [&writer, &reader].map(|stream| {
            let inode = nix::sys::stat::fstat(stream).unwrap().st_ino;
            *all.iter()
                .find(|connection| connection.inode == inode)
                .unwrap()
        });
        assert!(sender.peer.is_loopback() && !sender.is_full);
        writer.set_nonblocking(true).unwrap();
        let written: usize = std::iter::from_fn(|| writer.write(&[1; 4096]).ok()).sum();
        let [full, unread] =
            [sender, receiver].map(|connection| connections.one(connection.id).unwrap());
        assert!(
            full.is_full && (1..=written as u64).contains(&full.undelivered),
            "{full:?}"
        );
        assert!((1..=unread.received).contains(&unread.unread), "{unread:?}");
        assert!(
            (sender.sent + 1..written as u64).contains(&full.sent),
            "{full:?}"
        );
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_replies_do_not_panic(bytes in proptest::collection::vec(0..9_u8, 0..400)) {
            parse(&bytes);
        }
    }
}
