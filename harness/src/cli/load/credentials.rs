use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use vocab::problem::{FieldPath, Problem};
use workloads::{Credentials, DriverKind, Login, Tls};

use crate::cli::CliError;

/// The TLS and login options of a load.
#[derive(Debug, Args)]
#[command(next_help_heading = "Logins and TLS", group = ArgGroup::new("encryption").args(["tls", "cacert", "insecure"]).multiple(true))]
pub(super) struct CredentialOptions {
    /// Use TLS, and verify the servers with the CAs that this machine trusts.
    #[arg(long)]
    tls: bool,
    /// Use TLS, and verify the servers with the CA certificate in this file.
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// Use TLS, and accept any certificate.
    #[arg(long, conflicts_with = "cacert")]
    insecure: bool,
    /// The name in the servers' certificates, if it differs from their address.
    #[arg(long, value_name = "NAME", requires = "encryption")]
    server_name: Option<String>,
    /// The certificate of this client.
    #[arg(long, value_name = "FILE", requires_all = ["encryption", "key"])]
    cert: Option<PathBuf>,
    /// The private key of the client certificate.
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// The user to log in as.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// A file with the user's password in its first line.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// For PostgreSQL, MySQL and MongoDB: the database in which the load writes to `kv`.
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
}

impl CredentialOptions {
    pub(super) fn encrypts(&self) -> bool {
        self.tls || self.insecure || self.cacert.is_some()
    }

    /// Reads the files, and checks that the load can use all that was given.
    pub(super) fn read(
        &self,
        driver: DriverKind,
        has_sessions: bool,
    ) -> Result<Credentials, CliError> {
        let text = |file: &Option<PathBuf>| file.as_deref().map(read).transpose();
        let tls = Tls {
            authority: text(&self.cacert)?,
            identity: text(&self.cert)?.zip(text(&self.key)?),
            server_names: Vec::new(),
            accepts_address: self.server_name.is_none(),
            skips_verification: self.insecure,
        };
        let login = Login {
            user: self.user.clone(),
            password: text(&self.password_file)?.as_deref().map(first_line),
            database: self.database.clone(),
        };
        // A server may repeat them in its errors.
        for secret in login.password.iter().chain(&login.basic_token()) {
            clusters::secrets::register(secret);
        }
        let is_plain = !self.encrypts() && login.is_empty();
        let problem = if !is_plain && (has_sessions || !driver.has_logins()) {
            Some(
                "sessions and the drivers of research systems have neither logins nor TLS"
                    .to_owned(),
            )
        } else {
            driver.login_problem(&login).map(|(_, problem)| problem)
        };
        match problem {
            Some(message) => Err(CliError::Option(Problem {
                at: FieldPath::root().key("driver"),
                message,
                help: None,
            })),
            None => Ok(Credentials {
                tls: self.encrypts().then_some(tls),
                login,
            }),
        }
    }

    /// Pairs each address with the name in its certificate. `names` are the same servers as `HOST:PORT`.
    pub(super) fn server_names(
        &self,
        addresses: &[SocketAddr],
        names: &[String],
    ) -> Vec<(SocketAddr, String)> {
        let names = names.iter().map(|name| {
            let (host, _port) = name.rsplit_once(':').unwrap_or_default();
            let host = host.trim_matches(['[', ']']);
            self.server_name.as_deref().unwrap_or(host).to_owned()
        });
        addresses.iter().copied().zip(names).collect()
    }
}

fn first_line(text: &str) -> String {
    let mut lines = text.trim_start_matches('\u{feff}').lines();
    lines.next().unwrap_or_default().to_owned()
}

fn read(file: &Path) -> Result<String, CliError> {
    let text = std::fs::read_to_string(file);
    text.map_err(CliError::system(format!("read {}", file.display())))
}
