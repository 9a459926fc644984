use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use resp::info_field;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use vocab::ids::Role;
use workloads::zookeeper::ServerMode;
use workloads::{Denial, Destination, etcd, mongodb, redis_text, zookeeper};

/// The status that a member reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The member's current role, or `None` while it has none, such as during an election.
    pub role: Option<Role>,
    /// Term, epoch or view, if the system has one.
    pub term: Option<u64>,
    /// Whether the member serves clients, directly or by redirecting them to a leader.
    pub ready: bool,
    /// A problem other than slowness, such as a full store, together with its remedy.
    #[serde(default, rename = "hindrance")]
    pub impairment: Option<String>,
}

/// The remedy for a full disk.
pub const FULL_DISK_REMEDY: &str = "give the nodes larger disks, or write fewer or smaller values";

/// A status query failed.
#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize)]
pub enum StatusError {
    /// The connection could not be established, or was lost.
    #[error("no answer: {0}")]
    Unreachable(String),
    /// The response is not valid for this target.
    #[error("unexpected answer: {0}")]
    Unexpected(String),
    /// The login or a certificate was not accepted.
    #[error("{0}")]
    Denied(String),
    /// The member did not respond in time.
    #[error("no answer within {0:?}")]
    TimedOut(Duration),
}

impl From<io::Error> for StatusError {
    fn from(error: io::Error) -> StatusError {
        if let Some(denial) = Denial::find(&error) {
            return StatusError::Denied(denial.to_string());
        }
        match error.kind() {
            ErrorKind::InvalidData => StatusError::Unexpected(error.to_string()),
            _ => StatusError::Unreachable(error.to_string()),
        }
    }
}

/// Queries a member that reports only its role. A member without a role counts as ready to join a group.
pub(crate) async fn from_role(
    role: impl Future<Output = io::Result<Option<Role>>>,
) -> Result<Status, StatusError> {
    Ok(Status {
        role: role.await?,
        term: None,
        ready: true,
        impairment: None,
    })
}

/// The maximum size of an INFO reply in bytes. Real replies are far shorter.
pub(crate) const MAX_INFO: usize = 1 << 20;

/// The maximum size of other replies in bytes. A member's waits take a few kilobytes, and there are at most about fifty
/// alerts.
const MAX_ANSWER: usize = 1 << 18;

/// The raw replies in which a DepFast member reports its waits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waits {
    /// The answer to `DF.TRACE`.
    pub trace: String,
    /// The answer to `DF.ALERTS`.
    pub alerts: String,
}

/// Asks a member that is built on DepFast for whom it has waited, and what its detectors have found.
///
/// # Errors
/// Fails if the member cannot be queried or does not support these commands.
pub async fn waits(address: SocketAddr) -> Result<Waits, StatusError> {
    Ok(Waits {
        trace: redis_text(address.into(), &["DF.TRACE"], MAX_ANSWER).await?,
        alerts: redis_text(address.into(), &["DF.ALERTS"], MAX_ANSWER).await?,
    })
}

/// Asks a member that speaks the Redis protocol.
pub(crate) async fn from_info(member: Destination) -> Result<Status, StatusError> {
    parse_info(&redis_text(member, &["INFO"], MAX_INFO).await?)
}

/// Connects to a member.
pub(crate) async fn connect(address: SocketAddr) -> Result<TcpStream, StatusError> {
    let stream = TcpStream::connect(address).await;
    stream.map_err(|error| StatusError::Unreachable(error.to_string()))
}

/// Asks an etcd member.
pub(crate) async fn from_etcd(member: Destination) -> Result<Status, StatusError> {
    let status = etcd::member_status(member).await?;
    let role = status.leader.map(|_| {
        if status.is_leader() {
            Role::Leader
        } else {
            Role::Follower
        }
    });
    Ok(Status {
        role,
        term: Some(status.term),
        ready: role.is_some(),
        impairment: status.alarms.first().map(|alarm| describe_alarm(alarm)),
    })
}

/// Asks a member of ZooKeeper.
pub(crate) async fn from_zookeeper(member: Destination) -> Result<Status, StatusError> {
    let status = zookeeper::member_status(member).await;
    let status = status?;
    let role = status.mode.map(|mode| match mode {
        ServerMode::Leader | ServerMode::Standalone => Role::Leader,
        ServerMode::Follower | ServerMode::Observer => Role::Follower,
    });
    Ok(Status {
        role,
        term: status.epoch,
        ready: role.is_some(),
        impairment: None,
    })
}

pub(crate) async fn from_mongodb(member: Destination) -> Result<Status, StatusError> {
    let (role, term) = mongodb::role_and_term(member).await?;
    Ok(Status {
        role,
        term,
        ready: true,
        impairment: None,
    })
}

/// Explains an etcd alarm.
fn describe_alarm(alarm: &str) -> String {
    match alarm {
        "NOSPACE" => "alarm NOSPACE: the store has reached its quota and takes no more writes; write fewer or smaller \
                      values, or for a shorter time"
            .to_owned(),
        other => format!("alarm {other}"),
    }
}

/// Reads the answer to the Redis command INFO: `role:`, `term:`, and the disk status of the built-in systems.
fn parse_info(info: &str) -> Result<Status, StatusError> {
    let field = |name| info_field(info, name);
    let role = match field("role") {
        Some("leader" | "master") => Some(Role::Leader),
        Some("follower" | "slave") => Some(Role::Follower),
        Some("pilot") => Some(Role::Pilot),
        Some("copilot") => Some(Role::Copilot),
        Some(_) => None,
        None => return Err(StatusError::Unexpected("INFO without a role".into())),
    };
    let term = field("term").and_then(|term| term.parse().ok());
    Ok(Status {
        role,
        term,
        ready: role.is_some(),
        impairment: (field("disk_full") == Some("1"))
            .then(|| format!("disk full; {FULL_DISK_REMEDY}")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn info_names_role_and_term() {
        for (info, role, term) in [
            (
                "# Replication\r\nrole:leader\r\nterm:7\r\n",
                Some(Role::Leader),
                Some(7),
            ),
            ("role:candidate\r\nterm:8\r\n", None, Some(8)),
            ("role:master\r\n", Some(Role::Leader), None),
        ] {
            let expected = Status {
                role,
                term,
                ready: role.is_some(),
                impairment: None,
            };
            assert_eq!(parse_info(info).unwrap(), expected);
        }
        let full = "role:follower\r\nterm:7\r\n# Persistence\r\ndisk_full:1\r\n";
        let full = parse_info(full).unwrap();
        assert_eq!(
            full.impairment,
            Some(format!("disk full; {FULL_DISK_REMEDY}"))
        );
        assert!(parse_info("nothing").is_err());
    }
}
