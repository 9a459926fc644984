//! TLS on a non-blocking socket. The poller reports only changes, so each direction goes on until the socket would block.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;

use rustls::ClientConnection;

use super::buffers::Buffers;

#[derive(Debug)]
pub(crate) struct TlsSocket {
    stream: TcpStream,
    session: ClientConnection,
}

impl TlsSocket {
    pub(super) fn new(stream: TcpStream, session: ClientConnection) -> TlsSocket {
        TlsSocket { stream, session }
    }

    pub(super) fn is_secure(&self) -> bool {
        !self.session.is_handshaking()
    }

    /// Like a plain socket, it leaves room in `buffer` only if nothing more has arrived.
    pub(super) fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.read_some(&mut buffer[filled..]) {
                Err(error) if filled == 0 => return Err(error),
                // The answers that came before a failure still count, and the next use meets the failure again.
                Ok(0) | Err(_) => break,
                Ok(count) => filled += count,
            }
        }
        Ok(filled)
    }

    fn read_some(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match self.session.reader().read(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(0),
                read => return read,
            }
            self.session.read_tls(&mut self.stream)?;
            self.session
                .process_new_packets()
                .map_err(io::Error::other)?;
        }
    }

    pub(super) fn write(&mut self, buffers: &mut Buffers) -> io::Result<()> {
        loop {
            if !buffers.unwritten().is_empty() {
                let count = self.session.writer().write(buffers.unwritten())?;
                buffers.wrote(count);
            }
            if !self.session.wants_write() {
                return Ok(());
            }
            self.session.write_tls(&mut self.stream)?;
        }
    }
}
