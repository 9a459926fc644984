//! Adds up a node's TCP connections by the member at their other end.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use node::connections::{Connection, ConnectionId, Connections};
use node::procfs::ThreadState;
use records::{Activity, Traffic};
use vocab::ids::NodeName;

use crate::agent::wire::Observe;

/// The bytes of all connections are counted, but only the queues of the busiest ones with each member are sampled.
const SAMPLED_PER_MEMBER: usize = 4;

pub(super) struct TrafficMeter {
    connections: Connections,
    order: Observe,
    /// The connections as they were at the last count.
    known: HashMap<ConnectionId, Connection>,
    sampled: BTreeMap<NodeName, Vec<ConnectionId>>,
}

impl TrafficMeter {
    /// Returns `None` if there are no other members to distinguish, or if the kernel has no socket diagnostics.
    pub(super) fn open(order: Observe) -> Option<TrafficMeter> {
        Some(TrafficMeter {
            connections: Connections::open()
                .ok()
                .filter(|_| !order.members.is_empty())?,
            order,
            known: HashMap::new(),
            sampled: BTreeMap::new(),
        })
    }

    /// Records the current socket queues, and which of them the threads wait for.
    pub(super) fn sample(&mut self, threads: &[ThreadState], activity: &mut Activity) {
        for (member, ids) in &self.sampled {
            let now = Vec::from_iter(ids.iter().filter_map(|id| self.connections.one(*id)));
            let all = || now.iter();
            let traffic = activity.members.entry(member.clone()).or_default();
            traffic.undelivered_sum += all().map(|socket| socket.undelivered).sum::<u64>();
            traffic.unread_sum += all().map(|socket| socket.unread).sum::<u64>();
            traffic.full += u64::from(all().any(|socket| socket.is_full));
            traffic.blocked += u64::from(all().any(|socket| {
                socket.is_full && threads.contains(&ThreadState::Sending(socket.inode))
            }));
            let heard = all()
                .map(|socket| socket.since_received_ms)
                .min()
                .unwrap_or(0);
            let is_asked = all().any(|socket| socket.since_sent_ms <= heard)
                && all().all(|socket| socket.unread == 0);
            traffic.silent += u64::from(is_asked && heard >= Traffic::SILENCE_MS);
        }
    }

    /// Records the bytes transferred since the last call. The last bytes of a connection that has ended meanwhile are
    /// missed.
    pub(super) fn count(&mut self, activity: &mut Activity) {
        let Ok(all) = self.connections.all() else {
            return;
        };
        let mut by_member: BTreeMap<&NodeName, Vec<(u64, ConnectionId)>> = BTreeMap::new();
        for now in &all {
            let before = self.known.get(&now.id);
            let sent = now
                .sent
                .saturating_sub(before.map_or(0, |before| before.sent));
            let received = now
                .received
                .saturating_sub(before.map_or(0, |before| before.received));
            if let Some(member) = self.order.members.get(&now.peer) {
                let traffic = activity.members.entry(member.clone()).or_default();
                traffic.sent_bytes += sent;
                traffic.received_bytes += received;
                by_member
                    .entry(member)
                    .or_default()
                    .push((sent + received + now.undelivered + now.unread, now.id));
            } else if self.order.clients.contains(&now.peer) {
                activity.from_clients_bytes += received;
            }
        }
        self.sampled.clear();
        for (member, mut connections) in by_member {
            connections.sort_by_key(|(bytes, _)| Reverse(*bytes));
            let busiest = connections.iter().take(SAMPLED_PER_MEMBER);
            self.sampled
                .insert(member.clone(), busiest.map(|(_, id)| *id).collect());
        }
        self.known = all
            .into_iter()
            .map(|connection| (connection.id, connection))
            .collect();
    }
}
