//! The one way to a server, for the load, the read-back, status queries and pages.
//!
//! - `credentials`: what the user gave;
//! - `tls`, `verifier` and `stream`: encryption;
//! - `scram`: the login that several protocols share;
//! - `denial`: tells wrong credentials from a server that is down.

mod credentials;
mod denial;
mod scram;
mod stream;
mod tls;
mod verifier;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::{fmt, io};

use rustls::ClientConfig;
use serde::{Deserialize, Serialize};

pub use self::credentials::{Credentials, Login, Tls};
pub use self::denial::Denial;
pub(crate) use self::denial::denied;
pub(crate) use self::scram::{SCRAM_MECHANISM, Scram};
pub(crate) use self::stream::Stream;

/// An agent receives the same credentials with each poll, and must not derive their keys every second.
static RECENT: Mutex<Vec<Connector>> = Mutex::new(Vec::new());

/// A member's status and its pages may have different credentials, and each trial may have new ones.
const MAX_RECENT: usize = 4;

/// Credentials, and what is costly to derive from them. Clones share both. The default has neither TLS nor a login.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(from = "Credentials", into = "Credentials")]
pub struct Connector(Arc<Shared>);

#[derive(Default)]
struct Shared {
    credentials: Credentials,
    tls: OnceLock<Result<Arc<ClientConfig>, String>>,
    scram_keys: scram::DerivedKeys,
    token: Mutex<Option<String>>,
}

/// A server, and the way to connect to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Destination {
    /// Where the server accepts clients.
    pub address: SocketAddr,
    /// The connections' TLS and login.
    pub connector: Connector,
}

impl Connector {
    /// Returns the way to the server at `address`.
    pub fn to(&self, address: SocketAddr) -> Destination {
        Destination {
            address,
            connector: self.clone(),
        }
    }

    /// Returns the login, whose fields are all empty if there is none.
    pub fn login(&self) -> &Login {
        &self.0.credentials.login
    }

    /// Returns whether connections use TLS.
    pub fn encrypts(&self) -> bool {
        self.0.credentials.tls.is_some()
    }

    /// Returns whether there is neither TLS nor a login.
    pub fn is_plain(&self) -> bool {
        !self.encrypts() && self.login().is_empty()
    }

    /// The error for a login that the server has refused. Without credentials none can be wrong, and the script that starts
    /// the server may have yet to create the default user.
    pub(crate) fn refusal(&self, reason: impl fmt::Display) -> io::Error {
        let how = if self.login().password.is_some() {
            ""
        } else {
            " without a password"
        };
        let text = format!("the server refused the login{how}: {reason}");
        if self.is_plain() {
            io::Error::new(io::ErrorKind::InvalidData, text)
        } else {
            denied(text)
        }
    }

    /// Swaps the token that status queries keep from one connection to the next.
    pub(crate) fn replace_token(&self, new: Option<String>) -> Option<String> {
        let mut token = self.0.token.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut token, new)
    }
}

impl From<Credentials> for Connector {
    fn from(credentials: Credentials) -> Connector {
        if credentials == Credentials::default() {
            return Connector::default();
        }
        let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = recent
            .iter()
            .find(|known| known.0.credentials == credentials)
        {
            return known.clone();
        }
        let new = Connector(Arc::new(Shared {
            credentials,
            ..Shared::default()
        }));
        recent.insert(0, new.clone());
        recent.truncate(MAX_RECENT);
        new
    }
}

impl From<Connector> for Credentials {
    fn from(connector: Connector) -> Credentials {
        connector.0.credentials.clone()
    }
}

impl From<SocketAddr> for Destination {
    fn from(address: SocketAddr) -> Destination {
        Connector::default().to(address)
    }
}

impl PartialEq for Connector {
    fn eq(&self, other: &Connector) -> bool {
        self.0.credentials == other.0.credentials
    }
}

impl Eq for Connector {}

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.credentials.fmt(f)
    }
}
