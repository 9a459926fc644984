//! Finds the primary in Redis replication without cluster mode, where replicas reject writes but do not redirect clients.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use resp::info_field;

use super::redis_text;
use crate::connector::Destination;
use crate::error::LoadError;
use crate::exchange::Blocking;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;

/// The timeout for querying a server's replication role.
const ROLE_QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// The limit in bytes. Real replies are far shorter.
const MAX_INFO: usize = 1 << 20;

/// Keeps track of the primary, if the load is to go there and the first server that answers has a role.
pub(super) fn watch_primary(job: &LoadJob) -> Result<Option<LeaderWatch>, LoadError> {
    if !job.to_leader {
        return Ok(None);
    }
    let blocking = Blocking::new()?;
    let ask = |server: &SocketAddr| {
        blocking
            .within(
                ROLE_QUERY_TIMEOUT,
                replication_role(job.settings.connector.to(*server)),
            )
            .ok()
    };
    let leads = async |server| match replication_role(server).await? {
        Some(ReplicationRole::Replica(primary)) => {
            Err(io::Error::other(format!("it is a replica of {primary}")))
        }
        role => Ok(role == Some(ReplicationRole::Primary)),
    };
    let role = job.servers.iter().find_map(ask).flatten();
    role.map(|_| LeaderWatch::start(job, leads)).transpose()
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum ReplicationRole {
    Primary,
    /// A replica of the primary at this `host:port`.
    Replica(String),
}

/// Asks a server for its role. It has none if it is part of a cluster, or another system that speaks the protocol: those name
/// their leader by `-MOVED`. The caller must apply a timeout.
async fn replication_role(server: Destination) -> io::Result<Option<ReplicationRole>> {
    Ok(role(&redis_text(server, &["INFO"], MAX_INFO).await?))
}

fn role(info: &str) -> Option<ReplicationRole> {
    let field = |name| info_field(info, name);
    if field("cluster_enabled") == Some("1") {
        return None;
    }
    match field("role")? {
        "master" => field("connected_slaves").map(|_| ReplicationRole::Primary),
        "slave" => {
            let (host, port) = (field("master_host")?, field("master_port")?);
            Some(ReplicationRole::Replica(format!("{host}:{port}")))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_that_redirect_have_no_replication_role() {
        let primary = "# Replication\r\nrole:master\r\nconnected_slaves:1\r\n\r\n# Cluster\r\ncluster_enabled:0\r\n";
        assert_eq!(role(primary), Some(ReplicationRole::Primary));
        assert_eq!(role(&primary.replace("enabled:0", "enabled:1")), None);
        assert_eq!(role("# Replication\r\nrole:leader\r\nterm:7\r\n"), None);
    }
}
