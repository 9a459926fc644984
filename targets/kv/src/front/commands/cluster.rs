//! Presents the group as a Redis Cluster with one shard. The leader is the master and owns every slot, and the other members
//! are its replicas.

use std::fmt::Write;

use bytes::BytesMut;
use depfast::NodeId;
use resp::{RespVersion, SLOTS, encode};

use super::data::Args;
use super::{Connection, FrontEnd, Ticket, fields};
use crate::replica::ReplicaStatus;

/// `CLUSTER SLOTS | SHARDS | NODES | INFO | MYID | KEYSLOT key | COUNTKEYSINSLOT slot | RESET …`
pub(super) fn cluster(connection: &Connection, args: Args<'_>, ticket: Ticket) {
    let group = ClusterLayout::of(connection.front());
    match (args[1].to_ascii_uppercase().as_slice(), &args[2..]) {
        (b"SLOTS", []) => ticket.answer(|out| group.slots(out)),
        (b"SHARDS", []) => ticket.answer_as(|out, protocol| group.shards(out, protocol)),
        (b"NODES", []) => ticket.text(&group.nodes()),
        (b"INFO", []) => ticket.text(&group.info()),
        (b"MYID", []) => ticket.text(&name(group.status.id)),
        (b"KEYSLOT", [key]) => {
            let slot = resp::slot(key);
            ticket.answer(|out| encode::integer(out, i64::from(slot)));
        }
        _ => ticket.fail("ERR CLUSTER takes SLOTS, SHARDS, NODES, INFO, MYID or KEYSLOT <key>"),
    }
}

/// A member and where clients reach it.
struct ClusterNode {
    id: NodeId,
    host: String,
    port: i64,
}

struct ClusterLayout {
    status: ReplicaStatus,
    /// Whether the leader is known.
    is_led: bool,
    /// The leader, or this member if no leader is known. Client libraries abandon a cluster whose slots have no owner,
    /// but they all retry after `-CLUSTERDOWN`.
    master: NodeId,
    /// The members of the shard, with the master first.
    places: Vec<ClusterNode>,
}

impl ClusterLayout {
    fn of(front: &FrontEnd) -> Self {
        let status = front.replica.status();
        let leader = front.replica.pilots()[0].or(status.leader);
        let master = leader.unwrap_or(status.id);
        let mut places: Vec<_> = front
            .members()
            .into_iter()
            .filter_map(|(id, address)| {
                let (host, port) = address.rsplit_once(':')?;
                Some(ClusterNode {
                    id,
                    host: host.trim_matches(['[', ']']).to_owned(),
                    port: port.parse().ok()?,
                })
            })
            .collect();
        places.sort_by_key(|place| (place.id != master, place.id));
        Self {
            status,
            is_led: leader.is_some(),
            master,
            places,
        }
    }

    fn role(&self, id: NodeId) -> &'static str {
        if id == self.master {
            "master"
        } else {
            "replica"
        }
    }

    fn slots(&self, out: &mut BytesMut) {
        encode::array(out, 1);
        encode::array(out, 2 + self.places.len());
        encode::integer(out, 0);
        encode::integer(out, i64::from(SLOTS) - 1);
        for place in &self.places {
            encode::array(out, 4);
            encode::bulk(out, place.host.as_bytes());
            encode::integer(out, place.port);
            encode::bulk(out, name(place.id).as_bytes());
            encode::array(out, 0);
        }
    }

    fn shards(&self, out: &mut BytesMut, protocol: RespVersion) {
        encode::array(out, 1);
        encode::map(out, 2, protocol);
        encode::bulk(out, b"slots");
        encode::array(out, 2);
        encode::integer(out, 0);
        encode::integer(out, i64::from(SLOTS) - 1);
        encode::bulk(out, b"nodes");
        encode::array(out, self.places.len());
        for place in &self.places {
            encode::map(out, 7, protocol);
            let id = name(place.id);
            let text = [
                ("id", &id[..]),
                ("ip", &place.host),
                ("endpoint", &place.host),
                ("role", self.role(place.id)),
                ("health", "online"),
            ];
            fields(out, &text);
            let applied = i64::try_from(self.status.applied).unwrap_or(i64::MAX);
            for (field, value) in [("port", place.port), ("replication-offset", applied)] {
                encode::bulk(out, field.as_bytes());
                encode::integer(out, value);
            }
        }
    }

    /// Returns one line per member, in the format of Redis's `nodes.conf`. The master is listed twice, because
    /// `redis-benchmark --cluster` rejects a cluster with one master.
    fn nodes(&self) -> String {
        let mut text = String::new();
        for ClusterNode { id, host, port } in &self.places {
            let myself = if *id == self.status.id { "myself," } else { "" };
            let (role, master) = if *id == self.master {
                ("master", "-".to_owned())
            } else {
                ("slave", name(self.master))
            };
            let mut line = |name: String, flags: &str, slots: &str| {
                writeln!(
                    text,
                    "{name} {host}:{port}@{port} {flags} {master} 0 0 {term} connected{slots}",
                    term = self.status.term,
                )
                .expect("a string takes all text");
            };
            if role == "master" {
                line(name(*id), &[myself, role].concat(), " 0-16383");
                line(second_name(*id), role, " 0-16383");
            } else {
                line(name(*id), &[myself, role].concat(), "");
            }
        }
        text
    }

    fn info(&self) -> String {
        let (state, slots) = if self.is_led {
            ("ok", SLOTS)
        } else {
            ("fail", 0)
        };
        format!(
            "cluster_state:{state}\r\ncluster_slots_assigned:{slots}\r\ncluster_slots_ok:{slots}\r\n\
             cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{nodes}\r\ncluster_size:1\r\n\
             cluster_current_epoch:{term}\r\ncluster_my_epoch:{term}\r\n",
            nodes = self.places.len(),
            term = self.status.term,
        )
    }
}

/// Returns a member's Redis Cluster node ID, which has 40 hexadecimal digits.
fn name(id: NodeId) -> String {
    format!("{:040x}", id.0)
}

fn second_name(id: NodeId) -> String {
    format!("f{:039x}", id.0)
}
