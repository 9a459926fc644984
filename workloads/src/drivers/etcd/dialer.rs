//! Makes gRPC channels from the connector's streams.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use tonic::codegen::{BoxFuture, Service};
use tonic::transport::{Channel, Endpoint, Uri};

use super::client::{EtcdClient, reason, root};
use super::login::SharedLogin;
use crate::connector::{Connector, Destination, Stream};
use crate::exchange::Exchange;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The name of HTTP/2 in ALPN.
const HTTP2: &[u8] = b"h2";

/// Creates clients that share one login.
#[derive(Debug, Clone)]
pub(super) struct Dialer {
    connector: Connector,
    login: Option<Arc<SharedLogin>>,
}

impl Dialer {
    pub(super) fn new(connector: &Connector) -> Dialer {
        Dialer {
            connector: connector.clone(),
            login: SharedLogin::of(connector).map(Arc::new),
        }
    }

    /// Creates a client that connects on its first call. This must be called within a tokio runtime.
    pub(super) fn lazy(&self, server: SocketAddr) -> EtcdClient {
        EtcdClient::new(lazy_channel(self.connector.to(server)), self.login.clone())
    }

    /// Creates a client that is connected and logged in.
    pub(super) async fn connect(&self, server: SocketAddr) -> Result<EtcdClient, String> {
        let server = self.connector.to(server);
        let endpoint = endpoint(&server);
        let channel = endpoint.connect_with_connector(Streams(server)).await;
        let channel = channel.map_err(|error| root(&error))?;
        let mut client = EtcdClient::new(channel, self.login.clone());
        client.log_in().await.map_err(|status| reason(&status))?;
        Ok(client)
    }
}

pub(super) fn lazy_channel(server: Destination) -> Channel {
    endpoint(&server).connect_with_connector_lazy(Streams(server))
}

/// Tries TLS, if there is any, without gRPC, whose errors do not keep the reason for a refused certificate.
pub(super) async fn try_tls(server: &Destination) -> io::Result<()> {
    const PREFACE_AND_SETTINGS: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    if !server.connector.encrypts() {
        return Ok(());
    }
    let mut exchange = Exchange::over(Stream::open(server, Some(HTTP2)).await?);
    exchange
        .ask(PREFACE_AND_SETTINGS, |bytes| Ok(Some(((), bytes.len()))))
        .await
}

fn endpoint(server: &Destination) -> Endpoint {
    let scheme = if server.connector.encrypts() {
        "https"
    } else {
        "http"
    };
    Endpoint::from_shared(format!("{scheme}://{}", server.address))
        .expect("a socket address makes a valid authority")
}

struct Streams(Destination);

impl Service<Uri> for Streams {
    type Response = TokioIo<Stream>;
    type Error = io::Error;
    type Future = BoxFuture<Self::Response, io::Error>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let server = self.0.clone();
        Box::pin(async move {
            let stream = tokio::time::timeout(CONNECT_TIMEOUT, Stream::open(&server, Some(HTTP2)));
            stream.await?.map(TokioIo::new)
        })
    }
}
