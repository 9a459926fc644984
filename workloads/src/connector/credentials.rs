use std::fmt;
use std::net::SocketAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The login and the TLS settings of clients. The default is a plain connection without a login.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Credentials {
    /// The TLS settings, if connections are encrypted.
    pub tls: Option<Tls>,
    /// Who the clients are.
    pub login: Login,
}

/// Certificates and keys, as the text of PEM files.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The authorities that signed the servers' certificates. The default is those that this machine trusts.
    pub authority: Option<String>,
    /// The client's own certificate and its key.
    pub identity: Option<(String, String)>,
    /// The name in each server's certificate. The certificate of any other server must contain its address.
    pub server_names: Vec<(SocketAddr, String)>,
    /// Whether the certificate of a named server may contain its address instead.
    pub accepts_address: bool,
    /// Whether any certificate is accepted.
    pub skips_verification: bool,
}

/// How clients log in.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Login {
    /// The name of the user. The default depends on the driver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The password, or a reference such as `{secret:NAME}`. It stays out of the results either way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// The database in which the load writes to `kv`. For PostgreSQL it must exist, and the default is the user's name. For MySQL it
    /// is created if necessary, and the default is `depbench`. For MongoDB it also holds the user; by default the user is in `admin`
    /// and the data in `depbench`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
}

impl Login {
    /// Returns whether no field is set.
    pub fn is_empty(&self) -> bool {
        *self == Login::default()
    }

    /// Returns the user and the password, unless both are missing.
    pub(crate) fn pair<'a>(&'a self, default_user: &'a str) -> Option<(&'a str, &'a str)> {
        self.user.as_ref().or(self.password.as_ref())?;
        Some((
            self.user.as_deref().unwrap_or(default_user),
            self.password.as_deref().unwrap_or_default(),
        ))
    }

    /// Returns what follows `Basic` in HTTP's header `Authorization`.
    pub fn basic_token(&self) -> Option<String> {
        let (user, password) = self.pair("")?;
        Some(STANDARD.encode(format!("{user}:{password}")))
    }
}

/// Omits the key.
impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_struct("Tls");
        text.field("server_names", &self.server_names);
        text.finish_non_exhaustive()
    }
}

/// Omits the password.
impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_struct("Login");
        text.field("user", &self.user).finish_non_exhaustive()
    }
}
