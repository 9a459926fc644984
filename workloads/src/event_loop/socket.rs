use std::io::{self, Read, Write};
use std::mem;
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsRawFd;

use nix::errno::Errno;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, SockaddrStorage, connect, socket};
use vocab::time::Monotonic;

use super::buffers::Buffers;
use super::poller::Poller;
use super::tls_socket::TlsSocket;

/// A non-blocking TCP socket and the state of its connection.
#[derive(Debug)]
pub(crate) enum Socket {
    Disconnected {
        /// When to connect.
        retry_at: Monotonic,
    },
    Connecting {
        stream: TcpStream,
        give_up: Monotonic,
    },
    Connected {
        stream: TcpStream,
    },
    Encrypted(Box<TlsSocket>),
}

impl Socket {
    /// Starts to connect.
    pub(crate) fn connect(
        server: SocketAddr,
        give_up: Monotonic,
        poller: &Poller,
        token: usize,
    ) -> io::Result<Socket> {
        let family = match server {
            SocketAddr::V4(_) => AddressFamily::Inet,
            SocketAddr::V6(_) => AddressFamily::Inet6,
        };
        let flags = SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC;
        let descriptor = socket(family, SockType::Stream, flags, None)?;
        let stream = TcpStream::from(descriptor);
        stream.set_nodelay(true)?;
        match connect(stream.as_raw_fd(), &SockaddrStorage::from(server)) {
            Ok(()) | Err(Errno::EINPROGRESS) => {}
            Err(errno) => return Err(errno.into()),
        }
        poller.watch(&stream, token)?;
        Ok(Socket::Connecting { stream, give_up })
    }

    /// Moves to the connected state if the connection attempt has succeeded.
    ///
    /// # Errors
    /// Fails if the attempt failed or timed out, after which the socket is unusable.
    pub(crate) fn finish_connecting(&mut self, now: Monotonic) -> io::Result<()> {
        let Socket::Connecting { stream, give_up } = self else {
            return Ok(());
        };
        if let Some(error) = stream.take_error()? {
            return Err(error);
        }
        if stream.peer_addr().is_err() {
            return if now >= *give_up {
                Err(io::ErrorKind::TimedOut.into())
            } else {
                Ok(())
            };
        }
        let retry_at = now;
        if let Socket::Connecting { stream, .. } =
            mem::replace(self, Socket::Disconnected { retry_at })
        {
            *self = Socket::Connected { stream };
        }
        Ok(())
    }

    pub(crate) fn is_connected(&self) -> bool {
        matches!(self, Socket::Connected { .. } | Socket::Encrypted(_))
    }

    /// Encrypts all that follows on a connected socket.
    pub(crate) fn start_tls(&mut self, session: rustls::ClientConnection, now: Monotonic) {
        if let Socket::Connected { stream } =
            mem::replace(self, Socket::Disconnected { retry_at: now })
        {
            *self = Socket::Encrypted(Box::new(TlsSocket::new(stream, session)));
        }
    }

    /// Returns whether the handshake of TLS is complete.
    pub(crate) fn is_secure(&self) -> bool {
        matches!(self, Socket::Encrypted(socket) if socket.is_secure())
    }

    /// Reads the available bytes. Returns an empty slice if there are none.
    pub(crate) fn read<'b>(&mut self, buffer: &'b mut [u8]) -> io::Result<&'b [u8]> {
        let read = match self {
            Socket::Connected { stream } => stream.read(buffer),
            Socket::Encrypted(socket) => socket.read(buffer),
            _ => return Ok(&[]),
        };
        match read {
            Ok(0) => Err(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                "closed by the server",
            )),
            Ok(count) => Ok(&buffer[..count]),
            Err(error) if is_transient(&error) => Ok(&[]),
            Err(error) => Err(error),
        }
    }

    /// Writes as much of `buffers` as possible without blocking.
    pub(crate) fn write(&mut self, buffers: &mut Buffers) -> io::Result<()> {
        let written = match self {
            Socket::Connected { stream } if !buffers.unwritten().is_empty() => stream
                .write(buffers.unwritten())
                .map(|count| buffers.wrote(count)),
            Socket::Encrypted(socket) => socket.write(buffers),
            _ => return Ok(()),
        };
        match written {
            Err(error) if is_transient(&error) => Ok(()),
            written => written,
        }
    }
}

fn is_transient(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted
    )
}
