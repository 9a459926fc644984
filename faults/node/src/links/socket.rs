use std::fmt;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::atomic::{AtomicU32, Ordering};

use nix::errno::Errno;
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, send, setsockopt, socket,
    sockopt,
};
use nix::sys::time::{TimeVal, TimeValLike};

use crate::netlink::{Message, attributes, split};

/// A route netlink socket that sends one request at a time.
#[derive(Debug)]
pub(super) struct RouteSocket {
    fd: OwnedFd,
    sequence: AtomicU32,
}

/// An error code from the kernel, with its extended message if there is one.
#[derive(Debug)]
pub(super) struct NetlinkError {
    pub(super) errno: i32,
    words: String,
}

impl fmt::Display for NetlinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", io::Error::from_raw_os_error(self.errno))?;
        match self.words.as_str() {
            "" => Ok(()),
            words => write!(f, ": {words}"),
        }
    }
}

impl std::error::Error for NetlinkError {}

impl RouteSocket {
    pub(super) fn open() -> io::Result<RouteSocket> {
        let fd = socket(
            AddressFamily::Netlink,
            SockType::Raw,
            SockFlag::SOCK_CLOEXEC,
            SockProtocol::NetlinkRoute,
        )?;
        // The kernel answers within the call; the limit only keeps a bug from hanging an agent.
        setsockopt(&fd, sockopt::ReceiveTimeout, &TimeVal::seconds(5))?;
        let on: libc::c_int = 1;
        // SAFETY: the option's value is an integer that outlives the call.
        let set = unsafe {
            libc::setsockopt(
                fd.as_raw_fd(),
                libc::SOL_NETLINK,
                // This asks for extended error messages.
                libc::NETLINK_EXT_ACK,
                (&raw const on).cast(),
                size_of_val(&on) as libc::socklen_t,
            )
        };
        Errno::result(set)?;
        Ok(RouteSocket {
            fd,
            sequence: AtomicU32::new(1),
        })
    }

    /// Sends a request and waits for its acknowledgement. Returns the payload of the last reply before it, if any.
    pub(super) fn ask(&self, mut message: Message) -> io::Result<Vec<u8>> {
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        message.set_sequence(sequence);
        send(self.fd.as_raw_fd(), message.bytes(), MsgFlags::empty())?;
        let mut answer = Vec::new();
        let mut buffer = vec![0; 64 * 1024];
        loop {
            let length = match recv(self.fd.as_raw_fd(), &mut buffer, MsgFlags::empty()) {
                Err(nix::errno::Errno::EINTR) => continue,
                received => received?,
            };
            let mut rest = &buffer[..length];
            while let Some((kind, number, payload, after)) = split(rest) {
                rest = after;
                if number != sequence {
                    continue;
                }
                match i32::from(kind) {
                    libc::NLMSG_ERROR => return acknowledged(payload).map(|()| answer),
                    _ => answer = payload.to_vec(),
                }
            }
        }
    }
}

fn acknowledged(payload: &[u8]) -> io::Result<()> {
    let code = payload
        .get(..4)
        .and_then(|bytes| bytes.try_into().ok())
        .map_or(0, i32::from_ne_bytes);
    if code == 0 {
        return Ok(());
    }
    let words = words(payload).unwrap_or_default();
    let refusal = NetlinkError {
        errno: code.saturating_neg(),
        words,
    };
    Err(io::Error::other(refusal))
}

/// Returns the extended error message, which is the attribute of type 1 after the echoed request.
fn words(payload: &[u8]) -> Option<String> {
    const MESSAGE: u16 = 1;
    let request = payload.get(4..)?;
    let echoed = u32::from_ne_bytes(request.get(..4)?.try_into().ok()?) as usize;
    let (_, words) = attributes(request.get(echoed.next_multiple_of(4)..)?)
        .find(|(kind, _)| *kind == MESSAGE)?;
    Some(
        String::from_utf8_lossy(words)
            .trim_end_matches('\0')
            .to_owned(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn arbitrary_replies_do_not_panic(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..200)) {
            let mut rest = bytes.as_slice();
            while let Some((_, _, payload, after)) = split(rest) {
                let _ = acknowledged(payload);
                super::super::message::link_index(payload);
                rest = after;
            }
            let _ = acknowledged(&bytes);
        }
    }
}
