//! The connection to a machine: one `ssh` that is started here, with the user's configuration, and shared by all channels.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use openssh::{Error, Session};
use tempfile::TempDir;
use tokio::process::Command;

use crate::cluster::spec::{HostKeys, SshLogin, SshNode, SshSpec};

/// How long a machine may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// After this many unanswered keepalives ssh closes the connection.
const KEEPALIVES_PER_LEASE: u32 = 3;

/// How often an idle connection is used while others are still being made; ssh closes idle ones.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Options that override the user's configuration. That configuration should only determine how to reach a machine. Its
/// other options are for interactive use: some can be used by one connection only (forwardings), others hide why a
/// connection fails.
const FORCED_OPTIONS: &[&str] = &[
    "BatchMode=yes",
    // A master that is idle must not outlive a killed controller for long.
    "ControlPersist=20s",
    "ClearAllForwardings=yes",
    "Tunnel=no",
    "PermitLocalCommand=no",
    "LogLevel=INFO",
    "VisualHostKey=no",
];

/// How many lines of a jump host's or proxy's output a message quotes.
const QUOTED_LINES: usize = 3;

/// Connects to a machine. Its socket is created under `control`, and the connection ends with the session.
pub(super) async fn connect(
    spec: &SshSpec,
    node: &SshNode,
    login: &SshLogin,
    control: &Path,
) -> Result<Session, Error> {
    let dir = tempfile::Builder::new().prefix("ssh-").tempdir_in(control);
    let dir = dir.map_err(Error::Master)?;
    let [log, others] = ["log", "others"].map(|name| dir.path().join(name));
    let mut ssh = Command::new("ssh");
    // `Session` expects the socket at this path.
    ssh.arg("-S").arg(dir.path().join("master"));
    ssh.args(["-M", "-f", "-N", "-E"]).arg(&log);
    for option in options(spec) {
        ssh.args(["-o", &option]);
    }
    if let Some(port) = login.port {
        ssh.args(["-p", &port.to_string()]);
    }
    if let Some(user) = &login.user {
        ssh.args(["-l", user]);
    }
    if let Some(identity) = &login.identity {
        ssh.args(["-o", "IdentitiesOnly=yes", "-i"]).arg(identity);
    }
    if let Some(config) = &spec.config {
        ssh.arg("-F").arg(config);
    }
    ssh.args(["--", node.destination()])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        // Proxy commands write their errors here.
        .stderr(File::create(&others).map_err(Error::Master)?)
        .kill_on_drop(true);
    // Once connected, ssh continues in the background.
    let ended = ssh.status().await.map_err(Error::Connect)?;
    if ended.success() {
        Ok(Session::new_native_mux(dir))
    } else {
        Err(refusal(&dir, [&log, &others]))
    }
}

/// All options that override the user's configuration.
fn options(spec: &SshSpec) -> Vec<String> {
    let mut options: Vec<String> = FORCED_OPTIONS
        .iter()
        .map(|option| (*option).to_owned())
        .collect();
    let interval = keepalive_seconds(spec.lease.duration());
    options.push(format!("ConnectTimeout={}", CONNECT_TIMEOUT.as_secs()));
    options.push(format!("ServerAliveInterval={interval}"));
    options.push(format!("ServerAliveCountMax={KEEPALIVES_PER_LEASE}"));
    // Without `host_keys`, the user's configuration applies, which checks keys by default.
    options.extend(spec.host_keys.map(|keys| match keys {
        HostKeys::Strict => "StrictHostKeyChecking=yes".to_owned(),
        HostKeys::AcceptNew => "StrictHostKeyChecking=accept-new".to_owned(),
    }));
    options
}

/// The time between keepalives in whole seconds, which is what ssh accepts. Rounded up, because the connection must not end
/// before the lease.
fn keepalive_seconds(lease: Duration) -> u64 {
    let exact = lease / KEEPALIVES_PER_LEASE;
    exact.as_secs() + u64::from(exact.subsec_nanos() > 0)
}

/// Builds the error for a failed connection. It borrows the directory, so that it exists until its files are read.
fn refusal(_dir: &TempDir, files: [&Path; 2]) -> Error {
    let [log, others] = files.map(|file| fs::read(file).unwrap_or_default());
    let [log, others] = [&log, &others].map(|said| String::from_utf8_lossy(said));
    Error::Connect(io::Error::other(reason(&log, &others)))
}

/// The messages of ssh, after those of its proxy if the proxy failed.
fn reason(log: &str, others: &str) -> String {
    let explains =
        |line: &&str| !line.is_empty() && !line.starts_with("Warning: Permanently added ");
    let [mut log, others] =
        [log, others].map(|said| Vec::from_iter(said.lines().map(str::trim).filter(explains)));
    if log.is_empty() || log.iter().any(|line| line.contains("UNKNOWN port")) {
        let last = others.len().saturating_sub(QUOTED_LINES);
        log.splice(..0, others[last..].iter().copied());
    }
    log.join("\n").trim_start_matches("ssh: ").to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_outlives_stalls_shorter_than_the_lease() {
        for (lease, interval) in [(3000, 1), (3001, 2), (8000, 3), (15000, 5), (300_000, 100)] {
            let between = keepalive_seconds(Duration::from_millis(lease));
            assert_eq!(between, interval, "{lease} ms");
        }
    }

    #[test]
    fn quotes_ssh_and_proxy_errors() {
        let refused = "Warning: Permanently added 'h1' (ED25519) to the list of known hosts.\r\nroot@h1: Permission denied (publickey).\r\n";
        assert_eq!(
            reason(refused, "Authorized use only.\n"),
            "root@h1: Permission denied (publickey)."
        );
        let behind = "kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port 65535\r\n";
        let told = reason(behind, "\nHost key verification failed.\r\n");
        assert!(
            told.starts_with("Host key verification failed.\nkex_exchange"),
            "{told}"
        );
        assert_eq!(reason("", "no such proxy\n"), "no such proxy");
        assert_eq!(reason("ssh: no way\n", ""), "no way");
    }
}
