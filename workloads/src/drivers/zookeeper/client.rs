use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use super::messages::{self, describe};
use super::session::TIMEOUT;
use super::wire::{JuteReader, MalformedJute, first_message};

/// A session for one request at a time, before and after the load.
#[derive(Debug)]
pub(super) struct ZookeeperClient {
    stream: TcpStream,
    number: i32,
}

/// A reply, with its error code (0 on success) and the raw message, whose format depends on the request.
pub(super) struct ZookeeperReply {
    pub(super) error: i32,
    received: Vec<u8>,
}

impl ZookeeperClient {
    /// Opens a session. `limit` is the timeout of each socket operation, both now and in later requests.
    pub(super) fn connect(server: SocketAddr, limit: Duration) -> io::Result<ZookeeperClient> {
        let mut stream = TcpStream::connect_timeout(&server, limit)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(limit))?;
        stream.set_write_timeout(Some(limit))?;
        let mut request = Vec::new();
        messages::connect(&mut request, TIMEOUT);
        stream.write_all(&request)?;
        let received = receive(&mut stream)?;
        messages::session_timeout(content(&received)?).map_err(invalid)?;
        Ok(ZookeeperClient { stream, number: 0 })
    }

    /// Sends the request that `encode` appends under the number it is given, and waits for the answer.
    pub(super) fn ask(
        &mut self,
        encode: impl FnOnce(&mut Vec<u8>, i32),
    ) -> io::Result<ZookeeperReply> {
        self.number += 1;
        let mut request = Vec::new();
        encode(&mut request, self.number);
        self.stream.write_all(&request)?;
        loop {
            let received = receive(&mut self.stream)?;
            let header = messages::reply_header(&mut content(&received)?).map_err(invalid)?;
            if header.number == self.number {
                let error = header.error;
                return Ok(ZookeeperReply { error, received });
            }
        }
    }
}

impl ZookeeperReply {
    /// Returns the body that follows the header.
    pub(super) fn content(&self) -> io::Result<JuteReader<'_>> {
        let mut content = content(&self.received)?;
        messages::reply_header(&mut content).map_err(invalid)?;
        Ok(content)
    }
}

/// Reads one whole message.
fn receive(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut received = vec![0; 4];
    stream.read_exact(&mut received)?;
    // Reject an invalid length prefix.
    first_message(&received).map_err(invalid)?;
    let length = u32::from_be_bytes([received[0], received[1], received[2], received[3]]);
    received.resize(4 + length as usize, 0);
    stream.read_exact(&mut received[4..])?;
    Ok(received)
}

fn content(received: &[u8]) -> io::Result<JuteReader<'_>> {
    let message = first_message(received).map_err(invalid)?;
    message
        .map(|(content, _)| content)
        .ok_or_else(|| invalid(MalformedJute::Short))
}

pub(super) fn invalid(malformed: MalformedJute) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, malformed)
}

/// Converts the error code of a rejected request.
pub(super) fn refused(error: i32) -> io::Error {
    io::Error::other(describe(error).1)
}
