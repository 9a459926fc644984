use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, bind, recv, send,
    setsockopt, socket, sockopt,
};

use super::wire::{KernelMessage, NfqueueMessage, PacketAttributes, Route, answers};

/// The requested size of the socket buffer. A pending notification takes less than 1 KiB, and a full buffer drops
/// packets.
const BUFFER: usize = 64 << 20;

/// An upper bound on the size of a message, whose packet has at most 64 KiB.
const MAX_MESSAGE_BYTES: usize = 68 << 10;

/// The queue numbers to try, so that several delay lines and other programs can coexist.
const NUMBERS: std::ops::Range<u16> = 29_000..29_256;

/// The ID of a queued packet. IDs increase and wrap around.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PacketId(u32);

/// A packet that came in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Packet {
    /// The ID by which verdicts refer to the packet.
    pub(crate) id: PacketId,
    /// The length in bytes.
    pub(crate) length: u32,
    /// The part of the packet that the kernel copied.
    pub(crate) bytes: Vec<u8>,
}

/// Verdicts on individual packets, which are collected and sent in one system call.
pub(crate) struct Verdicts {
    queue: u16,
    messages: Vec<u8>,
}

impl Verdicts {
    /// Creates an empty batch for `queue`.
    pub(crate) fn new(queue: u16) -> Verdicts {
        Verdicts {
            queue,
            messages: Vec::new(),
        }
    }

    /// Tells the kernel to forward the packet.
    pub(crate) fn accept(&mut self, id: PacketId, route: Route) {
        self.add(id, route.verdict(), None);
    }

    /// Tells the kernel to discard the packet.
    pub(crate) fn drop(&mut self, id: PacketId) {
        self.add(id, libc::NF_DROP, None);
    }

    /// Tells the kernel to forward the packet with new content.
    pub(crate) fn replace(&mut self, id: PacketId, route: Route, bytes: &[u8]) {
        self.add(id, route.verdict(), Some(bytes));
    }

    fn add(&mut self, id: PacketId, verdict: i32, bytes: Option<&[u8]>) {
        let message = NfqueueMessage::verdict(self.queue, id.0, verdict, bytes);
        self.messages.extend_from_slice(message.bytes());
    }
}

/// A bound packet queue in this network namespace. Dropping it discards the queued packets, and new ones bypass it if
/// the rule has `--queue-bypass`.
pub(crate) struct Nfqueue {
    socket: OwnedFd,
    number: u16,
}

impl Nfqueue {
    /// Binds a free queue that holds up to `length` packets and reports `content` for each.
    ///
    /// # Errors
    /// Fails without privileges in the network namespace, or if the kernel has no packet queues.
    pub(crate) fn open(length: u32, content: PacketAttributes) -> io::Result<Nfqueue> {
        let socket = socket(
            AddressFamily::Netlink,
            SockType::Raw,
            SockFlag::SOCK_CLOEXEC,
            SockProtocol::NetlinkNetFilter,
        )?;
        bind(socket.as_raw_fd(), &NetlinkAddr::new(0, 0))?;
        // The forced size needs privilege over the whole machine; the plain one is capped by the system's maximum.
        if setsockopt(&socket, sockopt::RcvBufForce, &BUFFER).is_err() {
            setsockopt(&socket, sockopt::RcvBuf, &BUFFER)?;
        }
        let mut queue = Nfqueue { socket, number: 0 };
        queue.number = queue.bind_free()?;
        queue.request(&NfqueueMessage::parameters(queue.number, length, content))?;
        Ok(queue)
    }

    /// The number that rules send packets to.
    pub(crate) fn number(&self) -> u16 {
        self.number
    }

    /// Sets the capacity to `length` packets. It does not wait for the acknowledgement, because packets may arrive
    /// before it.
    ///
    /// # Errors
    /// The socket failed.
    pub(crate) fn resize(&self, length: u32, content: PacketAttributes) -> io::Result<()> {
        let parameters = NfqueueMessage::parameters(self.number, length, content);
        self.send(parameters.bytes())
    }

    /// Returns the next packet, or `None` if no packet is ready. It does not block.
    ///
    /// # Errors
    /// Fails on a socket error. A buffer overrun is not an error, because the kernel counts the dropped packets.
    pub(crate) fn next(&self, buffer: &mut PacketBuffer) -> io::Result<Option<Packet>> {
        loop {
            match recv(
                self.socket.as_raw_fd(),
                &mut buffer.0,
                MsgFlags::MSG_DONTWAIT,
            ) {
                Ok(length) => {
                    // The kernel sends one message per packet.
                    let answer = answers(&buffer.0[..length]).next();
                    if let Some(KernelMessage::Packet(id, length, bytes)) = answer {
                        let id = PacketId(id);
                        return Ok(Some(Packet { id, length, bytes }));
                    }
                }
                Err(Errno::EAGAIN) => return Ok(None),
                Err(Errno::EINTR | Errno::ENOBUFS) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Lets all packets pass up to `last`.
    ///
    /// # Errors
    /// The socket failed.
    pub(crate) fn release(&self, last: PacketId, route: Route) -> io::Result<()> {
        let verdict = NfqueueMessage::accept_up_to(self.number, last.0, route);
        self.send(verdict.bytes())
    }

    /// Sends the verdicts and clears the batch.
    ///
    /// # Errors
    /// The socket failed.
    pub(crate) fn judge(&self, verdicts: &mut Verdicts) -> io::Result<()> {
        if verdicts.messages.is_empty() {
            return Ok(());
        }
        let sent = self.send(&verdicts.messages);
        verdicts.messages.clear();
        sent
    }

    /// Binds the first free queue. Each process starts at a different number, because the rules of a fault that is
    /// being cleared briefly still refer to its queue.
    fn bind_free(&self) -> io::Result<u16> {
        let first = std::process::id() as usize % NUMBERS.len();
        for number in NUMBERS.cycle().skip(first).take(NUMBERS.len()) {
            match self.request(&NfqueueMessage::command(number, libc::NFQNL_CFG_CMD_BIND)) {
                Err(error) if taken(&error) => {}
                Err(error) => return Err(error),
                Ok(()) => return Ok(number),
            }
        }
        let message = format!(
            "all packet queues from {} to {} are taken",
            NUMBERS.start,
            NUMBERS.end - 1
        );
        Err(io::Error::new(io::ErrorKind::AddrInUse, message))
    }

    /// Sends a request and waits until the kernel has done it.
    fn request(&self, message: &NfqueueMessage) -> io::Result<()> {
        self.send(message.bytes())?;
        let mut buffer = vec![0; MAX_MESSAGE_BYTES];
        loop {
            let length = recv(self.socket.as_raw_fd(), &mut buffer, MsgFlags::empty())?;
            for answer in answers(&buffer[..length]) {
                match answer {
                    KernelMessage::Done(0) => return Ok(()),
                    KernelMessage::Done(code) => return Err(io::Error::from_raw_os_error(code)),
                    KernelMessage::Packet(..) | KernelMessage::Other => {}
                }
            }
        }
    }

    fn send(&self, messages: &[u8]) -> io::Result<()> {
        send(self.socket.as_raw_fd(), messages, MsgFlags::empty())?;
        Ok(())
    }
}

/// Returns whether the error may mean that another process holds the queue. The error code differs between kernels, and
/// some use the same code as for missing privileges. The caller gives up after trying all queues.
fn taken(error: &io::Error) -> bool {
    matches!(
        error.raw_os_error(),
        Some(libc::EBUSY | libc::EEXIST | libc::EPERM)
    )
}

impl AsFd for Nfqueue {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

/// The receive buffer for netlink messages.
pub(crate) struct PacketBuffer(Box<[u8]>);

impl PacketBuffer {
    pub(crate) fn new() -> PacketBuffer {
        PacketBuffer(vec![0; MAX_MESSAGE_BYTES].into())
    }
}

/// How many packets queue `number` of this thread's network namespace has lost, because it was full or its owner did not
/// read fast enough; `None` when nobody holds it.
///
/// # Errors
/// The kernel has no packet queues, or `/proc` cannot be read.
pub(crate) fn dropped(number: u16) -> io::Result<Option<u64>> {
    let text = std::fs::read_to_string("/proc/thread-self/net/netfilter/nfnetlink_queue")?;
    Ok(find(&text, number))
}

fn find(text: &str, number: u16) -> Option<u64> {
    let fields = |line: &str| -> Vec<u64> {
        let fields = line.split_whitespace();
        fields
            .map(|field| field.parse().unwrap_or_default())
            .collect()
    };
    // Columns: queue, owner, waiting, copy mode, copy range, dropped by the kernel, dropped for the owner, last id, 1.
    let mut rows = text.lines().map(fields);
    let row = rows.find(|row| row.len() >= 8 && row[0] == u64::from(number))?;
    Some(row[5] + row[6])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_drop_count_of_the_given_queue() {
        let text = "28999  12345     0 1     0     7     8       99  1\n29000  23456     3 1     0     1     2     4711  1\n";
        assert_eq!(find(text, 29_000), Some(3));
        assert_eq!(find(text, 29_001), None);
        assert_eq!(find("garbage\n", 0), None);
    }
}
