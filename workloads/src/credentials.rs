use std::fmt;

use serde::{Deserialize, Serialize};

/// The authentication and TLS settings of an etcd client. The default is a plain connection without authentication.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Credentials {
    /// The TLS settings, if connections are encrypted.
    pub tls: Option<Tls>,
    /// The user to authenticate as.
    pub user: Option<User>,
}

/// Certificates and keys, as the text of PEM files.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The certificate of the authority that signed the servers' certificates.
    pub authority: String,
    /// The name in the servers' certificates, if they do not contain the servers' addresses.
    pub server_name: Option<String>,
    /// The client's own certificate and its key.
    pub identity: Option<(String, String)>,
}

/// A user of etcd.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// The user name to log in with.
    pub name: String,
    /// The password, which `Debug` does not print.
    pub password: String,
}

/// Omits the key.
impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_struct("Tls");
        text.field("server_name", &self.server_name);
        text.finish_non_exhaustive()
    }
}

/// Omits the password.
impl fmt::Debug for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_struct("User");
        text.field("name", &self.name).finish_non_exhaustive()
    }
}
