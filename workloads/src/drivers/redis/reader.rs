use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use resp::{ErrorReply, Reply, encode, parse_reply};

use super::{Resp, reply_text};
use crate::connector::Connector;
use crate::driver::KeyReader;
use crate::event_loop::members::MemberAddresses;
use crate::exchange::{Blocking, Exchange};
use crate::load::{Found, read_value};

/// Reads values one by one, following `-MOVED`.
#[derive(Debug)]
pub(crate) struct RedisReader<'s> {
    members: MemberAddresses<'s>,
    server: SocketAddr,
    connector: Connector,
    exchange: Option<Exchange>,
    blocking: Blocking,
}

impl<'s> RedisReader<'s> {
    pub(crate) fn new(
        servers: &'s [SocketAddr],
        connector: &Connector,
    ) -> io::Result<RedisReader<'s>> {
        Ok(RedisReader {
            members: MemberAddresses::new(servers),
            server: servers[0],
            connector: connector.clone(),
            exchange: None,
            blocking: Blocking::new()?,
        })
    }

    /// Sends a GET and returns the complete reply.
    fn ask(&mut self, key: &[u8], limit: Duration) -> io::Result<Vec<u8>> {
        let mut request = Vec::new();
        encode::command(&mut request, [b"GET", key]);
        let whole = |bytes: &[u8]| {
            let reply = parse_reply(bytes).map_err(io::Error::other)?;
            Ok(reply.map(|(_, length)| (bytes[..length].to_vec(), length)))
        };
        self.blocking.within(limit, async {
            let mut exchange = match self.exchange.take() {
                Some(exchange) => exchange,
                None => {
                    Exchange::open::<Resp>(self.connector.to(self.server))
                        .await?
                        .0
                }
            };
            let answer = exchange.ask(&request, whole).await?;
            self.exchange = Some(exchange);
            Ok(answer)
        })
    }

    fn go_to(&mut self, server: SocketAddr) {
        self.server = server;
        self.exchange = None;
    }
}

impl KeyReader for RedisReader<'_> {
    fn server(&mut self) -> SocketAddr {
        self.server
    }

    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String> {
        let server = self.server;
        // One unresponsive member must not use up the whole timeout.
        let limit = limit.min(Duration::from_secs(1));
        let answer = self.ask(key, limit);
        let failure = match &answer {
            Err(error) => error.to_string(),
            Ok(answer) => match parse_reply(answer) {
                Ok(Some((Reply::Bulk(value), _))) => return Ok(Some(read_value(value))),
                Ok(Some((Reply::Nil, _))) => return Ok(None),
                Ok(Some((Reply::Error(text), _))) => {
                    if let ErrorReply::Moved { address, .. } = ErrorReply::read(text)
                        && let Some(address) = self.members.resolve(address)
                    {
                        self.go_to(address);
                        return Err(format!("{server}: moved to {address}"));
                    }
                    String::from_utf8_lossy(text).into_owned()
                }
                Ok(Some((other, _))) => format!("unexpected answer: {}", reply_text(&other)),
                Ok(None) => "the answer is incomplete".to_owned(),
                Err(malformed) => malformed.to_string(),
            },
        };
        self.go_to(self.members.after(server));
        Err(format!("{server}: {failure}"))
    }
}
