use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::time::timeout;

use super::client::{EtcdClient, reason};
use super::dialer::Dialer;
use crate::connector::Connector;
use crate::driver::KeyReader;
use crate::load::{Found, read_value};

/// Limits each attempt, so that one unresponsive member cannot use up the whole timeout.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads one value at a time, and switches to the next member after a failure.
#[derive(Debug)]
pub(crate) struct EtcdReader<'s> {
    servers: &'s [SocketAddr],
    at: usize,
    dialer: Dialer,
    client: EtcdClient,
    runtime: Runtime,
}

impl<'s> EtcdReader<'s> {
    pub(crate) fn new(
        servers: &'s [SocketAddr],
        connector: &Connector,
    ) -> io::Result<EtcdReader<'s>> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let dialer = Dialer::new(connector);
        let client = {
            let _inside = runtime.enter();
            dialer.lazy(servers[0])
        };
        Ok(EtcdReader {
            servers,
            at: 0,
            dialer,
            client,
            runtime,
        })
    }
}

impl KeyReader for EtcdReader<'_> {
    fn server(&mut self) -> SocketAddr {
        self.servers[self.at]
    }

    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String> {
        let EtcdReader {
            runtime, client, ..
        } = self;
        let limit = limit.min(ATTEMPT_TIMEOUT);
        let answer = runtime.block_on(async { timeout(limit, client.get(key.to_vec())).await });
        let failure = match answer {
            Ok(Ok(value)) => return Ok(value.as_deref().map(read_value)),
            Ok(Err(status)) => reason(&status),
            Err(_) => format!("no answer within {limit:?}"),
        };
        let server = self.servers[self.at];
        self.at = (self.at + 1) % self.servers.len();
        let _inside = self.runtime.enter();
        self.client = self.dialer.lazy(self.servers[self.at]);
        Err(format!("{server}: {failure}"))
    }
}
