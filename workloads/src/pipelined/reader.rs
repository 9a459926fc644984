use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use super::{NewProtocol, ServerAnswer, WireProtocol, boxed};
use crate::connector::{Connector, Destination};
use crate::driver::KeyReader;
use crate::exchange::{Blocking, Exchange, invalid};
use crate::load::{Access, Found};

/// Limits each attempt, so that one unresponsive member cannot use up the whole timeout.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads one value at a time, and switches to the next member after a failure.
#[derive(Debug)]
pub(crate) struct PipelinedReader<'s> {
    servers: &'s [SocketAddr],
    connector: Connector,
    at: usize,
    open: Option<(Exchange, Box<dyn WireProtocol>)>,
    new_protocol: NewProtocol,
    blocking: Blocking,
}

impl<'s> PipelinedReader<'s> {
    pub(crate) fn new<P: WireProtocol>(
        servers: &'s [SocketAddr],
        connector: &Connector,
    ) -> io::Result<PipelinedReader<'s>> {
        Ok(PipelinedReader {
            servers,
            connector: connector.clone(),
            at: 0,
            open: None,
            new_protocol: boxed::<P>,
            blocking: Blocking::new()?,
        })
    }
}

impl KeyReader for PipelinedReader<'_> {
    fn server(&mut self) -> SocketAddr {
        self.servers[self.at]
    }

    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String> {
        let server = self.servers[self.at];
        let found = self.blocking.within(limit.min(ATTEMPT_TIMEOUT), async {
            let (mut exchange, mut protocol) = match self.open.take() {
                Some(open) => open,
                None => {
                    let mut protocol = (self.new_protocol)(&self.connector, None);
                    (
                        Exchange::log_in(self.connector.to(server), &mut *protocol).await?,
                        protocol,
                    )
                }
            };
            let value = read(&mut exchange, &mut *protocol, key).await?;
            self.open = Some((exchange, protocol));
            Ok(value)
        });
        found.map_err(|error| {
            self.at = (self.at + 1) % self.servers.len();
            format!("{server}: {error}")
        })
    }
}

/// Succeeds if a server answers a read on a new connection.
pub(crate) async fn serves<P: WireProtocol>(server: Destination) -> io::Result<()> {
    let (mut exchange, mut protocol) = Exchange::open::<P>(server).await?;
    read(&mut exchange, &mut protocol, b"probe").await.map(drop)
}

async fn read(
    exchange: &mut Exchange,
    protocol: &mut dyn WireProtocol,
    key: &[u8],
) -> io::Result<Option<Found>> {
    let mut out = Vec::new();
    protocol.request(&mut out, Access::Read, key, &[]);
    loop {
        let parse = |bytes: &[u8]| {
            let Some(message) = protocol.read(bytes, Some(Access::Read)).map_err(invalid)? else {
                return Ok(None);
            };
            match message.answer {
                None => Ok(Some((None, message.length))),
                Some(ServerAnswer::Done(value)) => Ok(Some((Some(value), message.length))),
                Some(ServerAnswer::Refused(_, text)) => {
                    Err(io::Error::other(String::from_utf8_lossy(text)))
                }
                Some(ServerAnswer::Moved(to)) => Err(io::Error::other(format!("moved to {to}"))),
            }
        };
        match exchange.ask(&std::mem::take(&mut out), parse).await? {
            Some(value) => return Ok(value),
            None => protocol.respond(&mut out),
        }
    }
}
