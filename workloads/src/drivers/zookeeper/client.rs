use std::io;
use std::time::Duration;

use super::messages::{self, describe};
use super::session::ZookeeperSession;
use super::wire::{JuteReader, MalformedJute, first_message};
use crate::connector::Destination;
use crate::exchange::{Blocking, Exchange};

/// A session for one request at a time, before and after the load.
#[derive(Debug)]
pub(super) struct ZookeeperClient {
    exchange: Exchange,
    blocking: Blocking,
    limit: Duration,
    number: i32,
}

/// A reply, with its error code (0 on success) and the raw message, whose format depends on the request.
pub(super) struct ZookeeperReply {
    pub(super) error: i32,
    received: Vec<u8>,
}

impl ZookeeperClient {
    /// Opens a session. `limit` is the timeout for that, and for each later answer.
    pub(super) fn connect(server: Destination, limit: Duration) -> io::Result<ZookeeperClient> {
        let blocking = Blocking::new()?;
        let (exchange, _) = blocking.within(limit, Exchange::open::<ZookeeperSession>(server))?;
        Ok(ZookeeperClient {
            exchange,
            blocking,
            limit,
            number: 0,
        })
    }

    /// Sends the request that `encode` appends under the number it is given, and waits for the answer.
    pub(super) fn ask(
        &mut self,
        encode: impl FnOnce(&mut Vec<u8>, i32),
    ) -> io::Result<ZookeeperReply> {
        self.number += 1;
        let mut request = Vec::new();
        encode(&mut request, self.number);
        loop {
            let answer = self.exchange.ask(&request, whole_message);
            let received = self.blocking.within(self.limit, answer)?;
            request.clear();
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

fn whole_message(bytes: &[u8]) -> io::Result<Option<(Vec<u8>, usize)>> {
    let message = first_message(bytes).map_err(invalid)?;
    Ok(message.map(|(_, length)| (bytes[..length].to_vec(), length)))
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
