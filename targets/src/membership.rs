//! Queries the group to which a member belongs, if its protocol supports that.

use std::net::SocketAddr;

use resp::info_field;
use serde::{Deserialize, Serialize};
use workloads::{Destination, DriverKind, etcd, mongodb, postgres, redis_text};

use crate::StatusError;
use crate::protocols::ProtocolQueries;
use crate::status::MAX_INFO;

/// A member's own view of its group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// A description of the group, which is identical for all its members.
    pub group: String,
    /// Whether the member can never join another group, so that waiting is pointless.
    pub is_final: bool,
    /// The number of shards, if the group is a Redis Cluster.
    pub shards: Option<usize>,
}

impl Membership {
    fn of(group: String) -> Membership {
        Membership {
            group,
            is_final: false,
            shards: None,
        }
    }
}

/// Asks a member for its group, or returns `None` if its protocol has no such query. The caller must apply a timeout.
///
/// # Errors
/// Fails if the member cannot be queried.
pub async fn membership(
    driver: DriverKind,
    member: Destination,
) -> Result<Option<Membership>, StatusError> {
    match ProtocolQueries::of(driver).membership {
        Some(ask) => ask(member).await,
        None => Ok(None),
    }
}

pub(crate) async fn from_redis(member: Destination) -> Result<Option<Membership>, StatusError> {
    let info = redis_text(member.clone(), &["INFO"], MAX_INFO).await?;
    // The built-in systems speak the protocol of Redis Cluster too, but have no replication ID.
    if info_field(&info, "cluster_enabled") == Some("1")
        && info_field(&info, "master_replid").is_some()
    {
        let nodes = redis_text(member, &["CLUSTER", "NODES"], MAX_INFO).await?;
        return Ok(from_cluster_nodes(&nodes));
    }
    Ok(from_info(&info, member.address))
}

pub(crate) async fn from_etcd(member: Destination) -> Result<Option<Membership>, StatusError> {
    let cluster = etcd::member_status(member).await?.cluster;
    Ok(Some(Membership {
        is_final: true,
        ..Membership::of(format!("the cluster {cluster:x}"))
    }))
}

pub(crate) async fn from_mongodb(member: Destination) -> Result<Option<Membership>, StatusError> {
    let primary = mongodb::known_primary(member.clone()).await?;
    Ok(Some(led_by(
        primary.as_deref().unwrap_or_default(),
        member.address,
    )))
}

pub(crate) async fn from_postgres(member: Destination) -> Result<Option<Membership>, StatusError> {
    let system = postgres::system_identifier(member).await?;
    Ok(Some(Membership {
        is_final: true,
        ..Membership::of(format!("the database system {system}"))
    }))
}

/// Members that know no leader must not seem to agree.
fn led_by(leader: &str, member: SocketAddr) -> Membership {
    Membership::of(match leader {
        "" => format!("none, because {member} knows no leader"),
        leader => format!("the group that {leader} leads"),
    })
}

/// A replica of Redis takes over the replication ID of its primary once it has a copy of the data.
fn from_info(info: &str, member: SocketAddr) -> Option<Membership> {
    let field = |name| info_field(info, name);
    match field("pilot_address").or_else(|| field("leader_address")) {
        Some(leader) => Some(led_by(leader, member)),
        None => {
            let id = field("master_replid")?;
            Some(Membership::of(format!("the replication ID {id}")))
        }
    }
}

/// Reads the answer to `CLUSTER NODES`: a line for each node, with its ID first and its slots after eight fields.
fn from_cluster_nodes(nodes: &str) -> Option<Membership> {
    let fields = || nodes.lines().map(str::split_whitespace);
    let lowest = fields().filter_map(|mut node| node.next()).min()?;
    let shards = fields().filter_map(|mut node| node.nth(8)).count();
    Some(Membership {
        shards: Some(shards),
        ..Membership::of(format!("the Redis Cluster of node {lowest}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn info_names_the_group() {
        let member = "10.0.0.3:6379".parse().unwrap();
        let group = |info| from_info(info, member).map(|membership| membership.group);
        for (info, expected) in [
            (
                "role:slave\r\nmaster_replid:8c1f\r\nmaster_replid2:0000\r\n",
                "the replication ID 8c1f",
            ),
            (
                "leader:2\r\nleader_address:10.0.0.2:6379\r\n",
                "the group that 10.0.0.2:6379 leads",
            ),
            (
                "leader_address:10.0.0.2:6379\r\npilot_address:10.0.0.1:6379\r\n",
                "the group that 10.0.0.1:6379 leads",
            ),
            (
                "leader:\r\nleader_address:\r\n",
                "none, because 10.0.0.3:6379 knows no leader",
            ),
        ] {
            assert_eq!(group(info).as_deref(), Some(expected));
        }
        assert_eq!(group("role:master\r\n"), None);
    }

    #[test]
    fn only_nodes_with_slots_are_shards() {
        let nodes = "e7d1 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-8191\n\
                     07c3 10.0.0.3:6379@16379 slave e7d1 0 1426238317239 1 connected\n\
                     67ed 10.0.0.2:6379@16379 master - 0 1426238316232 2 connected 8192-9000 9002-16383\n";
        let membership = from_cluster_nodes(nodes).unwrap();
        assert_eq!(membership.group, "the Redis Cluster of node 07c3");
        assert_eq!(membership.shards, Some(2));
    }
}
