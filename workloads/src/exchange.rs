//! Sequential requests outside the load, for querying a status, creating a table or reading values back.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Runtime;

use crate::connector::{Destination, Stream};
use crate::pipelined::WireProtocol;

/// The limit in bytes. A longer message is assumed to belong to another protocol.
const MAX_MESSAGE_BYTES: usize = 64 << 20;

/// A connection on which each request waits for its answer. Callers must apply a timeout.
#[derive(Debug)]
pub(crate) struct Exchange {
    stream: Stream,
    received: Vec<u8>,
}

impl Exchange {
    /// Connects for a protocol in which TLS, if there is any, comes first. It does not log in.
    pub(crate) async fn connect(server: Destination) -> io::Result<Exchange> {
        Ok(Exchange::over(Stream::open(&server, None).await?))
    }

    pub(crate) fn over(stream: Stream) -> Exchange {
        let received = Vec::new();
        Exchange { stream, received }
    }

    /// Connects, and starts TLS, if there is any, in the way of a protocol.
    pub(crate) async fn before_login(
        server: Destination,
        protocol: &mut dyn WireProtocol,
    ) -> io::Result<Exchange> {
        let Destination { address, connector } = server;
        let mut exchange = Exchange::over(Stream::plain(address).await?);
        if connector.encrypts() {
            let mut out = Vec::new();
            while !protocol.request_tls(&mut out) {
                exchange.advance(protocol, &mut out).await?;
            }
            exchange.send(&out).await?;
            exchange = Exchange::over(connector.encrypt(exchange.stream, None, None).await?);
        }
        Ok(exchange)
    }

    /// Connects, and goes through the handshake of a protocol, which includes the login.
    pub(crate) async fn open<P: WireProtocol>(server: Destination) -> io::Result<(Exchange, P)> {
        let mut protocol = P::new(&server.connector, None);
        Ok((Exchange::log_in(server, &mut protocol).await?, protocol))
    }

    /// Like [`Exchange::open`], for a protocol that the caller has created.
    pub(crate) async fn log_in(
        server: Destination,
        protocol: &mut dyn WireProtocol,
    ) -> io::Result<Exchange> {
        let mut exchange = Exchange::before_login(server, protocol).await?;
        let mut out = Vec::new();
        protocol.greet(&mut out);
        while !protocol.is_open() {
            protocol.respond(&mut out);
            exchange.advance(protocol, &mut out).await?;
        }
        Ok(exchange)
    }

    /// Sends and empties `out`, and passes the next message of a handshake to the protocol.
    async fn advance(
        &mut self,
        protocol: &mut dyn WireProtocol,
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        let read = |bytes: &[u8]| {
            let message = protocol.read(bytes, None).map_err(invalid)?;
            Ok(message.map(|message| ((), message.length)))
        };
        self.ask(&std::mem::take(out), read).await
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stream.write_all(bytes).await?;
        self.stream.flush().await
    }

    /// Sends `request`, and reads until `parse` returns a complete message and its length.
    pub(crate) async fn ask<T>(
        &mut self,
        request: &[u8],
        mut parse: impl FnMut(&[u8]) -> io::Result<Option<(T, usize)>>,
    ) -> io::Result<T> {
        if let Err(broken) = self.send(request).await {
            // A server that refuses a certificate says so before it closes the connection.
            let said = self.stream.read_buf(&mut self.received).await;
            return Err(said.err().unwrap_or(broken));
        }
        loop {
            if !self.received.is_empty()
                && let Some((found, length)) = parse(&self.received)?
            {
                self.received.drain(..length);
                return Ok(found);
            }
            if self.stream.read_buf(&mut self.received).await? == 0 {
                let closed = "the server closed the connection";
                return Err(io::Error::new(io::ErrorKind::UnexpectedEof, closed));
            }
        }
    }
}

/// Runs exchanges for code that is not asynchronous.
#[derive(Debug)]
pub(crate) struct Blocking(Runtime);

impl Blocking {
    pub(crate) fn new() -> io::Result<Blocking> {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        Ok(Blocking(builder.enable_all().build()?))
    }

    pub(crate) fn within<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        self.0
            .block_on(async { tokio::time::timeout(limit, work).await? })
    }
}

/// The error for bytes that do not belong to the protocol.
pub(crate) fn invalid(what: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

/// The error for an answer while no request is in flight.
pub(crate) fn unsolicited() -> io::Error {
    invalid("an answer without a request")
}

/// The little-endian length at `offset`, once it has arrived.
pub(crate) fn length_at(bytes: &[u8], offset: usize) -> io::Result<Option<usize>> {
    let length = bytes.get(offset..).and_then(<[u8]>::first_chunk);
    match length.map(|length| u32::from_le_bytes(*length) as usize) {
        Some(length) if length > MAX_MESSAGE_BYTES => Err(invalid(format!(
            "a message of {length} bytes: the server speaks another protocol"
        ))),
        length => Ok(length),
    }
}

/// Writes the length of `out[from..]` as a little-endian `u32` at offset `at`.
pub(crate) fn set_length(out: &mut [u8], at: usize, from: usize) {
    let length = (out.len() - from) as u32;
    out[at..at + 4].copy_from_slice(&length.to_le_bytes());
}
