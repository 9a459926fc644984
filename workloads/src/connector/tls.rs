//! Turns the TLS settings into sessions of rustls.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ClientConnection};
use tokio_rustls::TlsConnector;

use super::verifier::Verifier;
use super::{Connector, Denial, Stream, Tls, denied};

impl Connector {
    /// Starts a session for a socket that the caller drives.
    pub(crate) fn tls_session(&self, server: SocketAddr) -> io::Result<ClientConnection> {
        ClientConnection::new(self.tls_config()?, self.server_name(server, None)?)
            .map_err(io::Error::other)
    }

    /// Goes through the handshake of TLS. `host` is the host of a URL, and `protocol` is announced by ALPN.
    pub(crate) async fn encrypt(
        &self,
        stream: Stream,
        host: Option<&str>,
        protocol: Option<&[u8]>,
    ) -> io::Result<Stream> {
        let Stream::Plain(socket) = stream else {
            return Ok(stream);
        };
        let name = self.server_name(socket.peer_addr()?, host)?;
        let mut config = self.tls_config()?;
        if let Some(protocol) = protocol {
            Arc::make_mut(&mut config).alpn_protocols = vec![protocol.to_vec()];
        }
        // The state of a handshake is large, and would otherwise be part of the future of each plain request.
        match Box::pin(TlsConnector::from(config).connect(name, socket)).await {
            Ok(stream) => Ok(Stream::Encrypted(Box::new(stream))),
            Err(error) => Err(match Denial::find(&error) {
                Some(denial) => io::Error::other(denial),
                None => io::Error::new(
                    error.kind(),
                    format!("the server broke off the TLS handshake: {error}"),
                ),
            }),
        }
    }

    fn tls_config(&self) -> io::Result<Arc<ClientConfig>> {
        let build = || config(&self.0.credentials.tls.clone().unwrap_or_default());
        self.0.tls.get_or_init(build).clone().map_err(denied)
    }

    fn server_name(
        &self,
        server: SocketAddr,
        host: Option<&str>,
    ) -> io::Result<ServerName<'static>> {
        let names = self
            .0
            .credentials
            .tls
            .iter()
            .flat_map(|tls| &tls.server_names);
        // A member's pages are on other ports than its clients.
        let named = names
            .filter(|(address, _)| address.ip() == server.ip())
            .min_by_key(|(address, _)| *address != server);
        match named.map(|(_, name)| name.as_str()).or(host) {
            None => Ok(server.ip().into()),
            Some(name) => ServerName::try_from(name.to_owned())
                .map_err(|_| denied(format!("`{name}` cannot be the name in a certificate"))),
        }
    }
}

fn config(tls: &Tls) -> Result<Arc<ClientConfig>, String> {
    #[expect(
        deprecated,
        reason = "ring lacks post-quantum algorithms, but needs only a C compiler"
    )]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let trusted = match &tls.authority {
        Some(text) => certificates(text, "the CA")?,
        None if tls.skips_verification => Vec::new(),
        None => rustls_native_certs::load_native_certs().certs,
    };
    let verifier = Verifier::new(tls, trusted, provider.signature_verification_algorithms);
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("ring supports the default versions")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match &tls.identity {
        None => builder.with_no_client_auth(),
        Some((chain, key)) => {
            let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(
                |_| "the file of the client's key holds no unencrypted key in PEM format",
            )?;
            builder
                .with_client_auth_cert(certificates(chain, "the client certificate")?, key)
                .map_err(|error| {
                    format!("the client certificate and its key cannot be used: {error}")
                })?
        }
    };
    // The clients stand for separate programs, which could not resume each other's sessions.
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

fn certificates(text: &str, what: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    all.ok()
        .filter(|all| !all.is_empty())
        .ok_or_else(|| format!("the file of {what} holds no certificate in PEM format"))
}
