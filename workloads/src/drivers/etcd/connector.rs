use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};

use super::client::{EtcdClient, reason, root};
use super::login::Login;
use crate::credentials::{Credentials, Tls};
use crate::error::LoadError;

/// Creates clients that share the same credentials.
#[derive(Debug, Clone)]
pub(crate) struct Connector {
    /// How long connecting may take.
    timeout: Duration,
    tls: Option<ClientTlsConfig>,
    login: Option<Arc<Login>>,
}

impl Connector {
    /// Creates a connector for clients without credentials.
    pub(super) fn new(timeout: Duration) -> Connector {
        Connector {
            timeout,
            tls: None,
            login: None,
        }
    }

    /// Creates a connector for clients with these credentials.
    ///
    /// # Errors
    ///
    /// A certificate or key is invalid.
    pub(crate) fn with(
        credentials: &Credentials,
        timeout: Duration,
    ) -> Result<Connector, LoadError> {
        let tls = credentials.tls.as_ref().map(tls_config);
        if let Some(tls) = &tls {
            let accepted = Endpoint::from_static("https://localhost").tls_config(tls.clone());
            let refused = |error| format!("the certificates cannot be used: {}", root(&error));
            accepted.map_err(|error| LoadError::Unprepared(refused(error)))?;
        }
        let login = credentials.user.clone().map(Login::new);
        Ok(Connector {
            timeout,
            tls,
            login: login.map(Arc::new),
        })
    }

    /// Creates a client that connects on its first call. This must be called within a tokio runtime.
    pub(super) fn lazy(&self, server: SocketAddr) -> EtcdClient {
        let channel = self.endpoint(server).connect_lazy();
        EtcdClient::new(channel, self.login.clone())
    }

    /// Creates a client that is connected and logged in.
    pub(super) async fn connect(&self, server: SocketAddr) -> Result<EtcdClient, String> {
        let channel = self.endpoint(server).connect().await;
        let channel = channel.map_err(|error| root(&error))?;
        let mut client = EtcdClient::new(channel, self.login.clone());
        client.log_in().await.map_err(|status| reason(&status))?;
        Ok(client)
    }

    fn endpoint(&self, server: SocketAddr) -> Endpoint {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let endpoint = Endpoint::from_shared(format!("{scheme}://{server}"))
            .expect("a socket address makes a valid authority")
            .connect_timeout(self.timeout)
            .tcp_nodelay(true);
        match &self.tls {
            None => endpoint,
            Some(tls) => endpoint
                .tls_config(tls.clone())
                .expect("it was accepted before"),
        }
    }
}

fn tls_config(tls: &Tls) -> ClientTlsConfig {
    let mut config = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&tls.authority));
    if let Some(name) = &tls.server_name {
        config = config.domain_name(name);
    }
    if let Some((certificate, key)) = &tls.identity {
        config = config.identity(Identity::from_pem(certificate, key));
    }
    config
}
