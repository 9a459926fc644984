//! The field `tls` of a target.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};

/// How clients use TLS. The files are in PEM format. Those below `{data}` are read from the members in each trial, and all others
/// from the machine on which you start depbench. A relative path starts at the experiment file, and a file may have up to 16 KiB.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TlsSpec {
    /// The file of the CA that signed the members' certificates, or of a self-signed certificate itself.
    /// By default, each node trusts its system's CAs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The file of the clients' certificate. If it is below `{data}`, the load uses that of the first member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cert: Option<String>,
    /// The file of the clients' private key, which must not be encrypted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The name in a member's certificate, such as `db{index}.example.com`. The default is its address.
    /// It must be a subject alternative name, because the common name does not count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
    /// Whether the members' certificates are verified. The default is true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verify: Option<bool>,
}

impl TlsSpec {
    /// Returns the fields that may have placeholders, with their names.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let all = [
            ("ca", &self.ca),
            ("cert", &self.cert),
            ("key", &self.key),
            ("server_name", &self.server_name),
        ];
        all.into_iter()
            .filter_map(|(field, text)| Some((field, text.as_deref()?)))
    }

    pub(crate) fn filled(&self, fill: impl Fn(&str) -> String) -> TlsSpec {
        TlsSpec {
            ca: self.ca.as_deref().map(&fill),
            cert: self.cert.as_deref().map(&fill),
            key: self.key.as_deref().map(&fill),
            server_name: self.server_name.as_deref().map(&fill),
            verify: self.verify,
        }
    }
}

impl Validate for TlsSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.cert.is_some() != self.key.is_some() {
            problems.add_with_help(
                at.clone(),
                "a client certificate needs both `cert` and `key`",
                "if one file holds both, name it twice",
            );
        }
        for (field, _) in self.texts().filter(|(_, text)| text.contains('\n')) {
            problems.add(
                at.key(field),
                "expected a name on one line, and not the content of a file",
            );
        }
    }
}
