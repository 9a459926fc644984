//! Which server is the primary, in Redis's replication without a cluster. Its replicas refuse writes, but send nobody on.

use std::io;
use std::net::SocketAddr;

use resp::{Reply, encode, info_field, parse_reply};

use super::reply_text;
use crate::exchange::{Exchange, invalid};

/// What a server is in such a replication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ReplicationRole {
    Primary,
    /// With the `host:port` of its primary.
    Replica(String),
}

/// Asks a server for its role. It has none if it is part of a cluster, or another system that speaks the protocol: those
/// name their leader by `-MOVED`. Bounded in time by the caller.
pub(crate) async fn replication_role(server: SocketAddr) -> io::Result<Option<ReplicationRole>> {
    let mut request = Vec::new();
    encode::command(&mut request, [b"INFO"]);
    let parse = |bytes: &[u8]| match parse_reply(bytes).map_err(invalid)? {
        None => Ok(None),
        Some((Reply::Bulk(info), length)) => {
            Ok(Some((role(&String::from_utf8_lossy(info)), length)))
        }
        Some((other, _)) => Err(invalid(reply_text(&other))),
    };
    Exchange::connect(server).await?.ask(&request, parse).await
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
    fn servers_that_redirect_have_no_role_here() {
        let primary = "# Replication\r\nrole:master\r\nconnected_slaves:1\r\n\r\n# Cluster\r\ncluster_enabled:0\r\n";
        assert_eq!(role(primary), Some(ReplicationRole::Primary));
        assert_eq!(role(&primary.replace("enabled:0", "enabled:1")), None);
        assert_eq!(role("# Replication\r\nrole:leader\r\nterm:7\r\n"), None);
    }
}
