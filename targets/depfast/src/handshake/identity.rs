//! What a node says about itself, and its encoding.

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Bytes, BytesMut};

use crate::id::NodeId;
use crate::wire::{Wire, fields};

/// How many logs a node remembers. Beyond this it forgets those of former members.
const MAX_LOGS: usize = 128;

/// One log of a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Incarnation {
    /// A random number that identifies the log. Zero stands for a log without an ID.
    pub id: u64,
    /// Orders the logs of one member. A log takes the place of those with a smaller epoch.
    pub epoch: u64,
}

fields!(Incarnation: id, epoch);

impl Incarnation {
    /// Whether the log has an ID.
    pub const fn has_id(self) -> bool {
        self.id != 0
    }
}

/// What a node tells its peers about itself. With the default value, only the two node IDs are checked.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// The name of the protocol.
    pub protocol: String,
    /// The version of the protocol, which must be equal at both ends.
    pub version: u32,
    /// The settings that must agree, by name. A setting that only one side has is not compared.
    pub settings: BTreeMap<String, String>,
    /// The members of the group, including this node. A node that waits to be added has none.
    pub members: BTreeSet<NodeId>,
    /// This node's log. It must be durable before it is announced.
    pub log: Incarnation,
    /// Whether the log holds the state of some group. The node can then not be added to another one.
    pub has_history: bool,
    /// The logs by which this node knows the others. The handshake adds to them, and the node should store them.
    pub peer_logs: BTreeMap<NodeId, Incarnation>,
    /// Whether this node's log is meant to take the place of a lost one. The handshake raises its epoch as needed.
    pub is_replacement: bool,
    /// The node that this one is adding to the group, and the ID of its log, which is zero until they have met. That
    /// node may talk to this one even if it is known by another log.
    pub invited: Option<(NodeId, u64)>,
    /// The least epoch with which a log can take the place of one that has an ID. This is a rule of the protocol, so it is not
    /// sent to peers.
    pub least_successor_epoch: u64,
}

impl Default for Identity {
    fn default() -> Self {
        Self::new("", 0)
    }
}

impl Identity {
    /// Describes a node that speaks this version of a protocol, and has no settings, members or log yet.
    pub fn new(protocol: &str, version: u32) -> Self {
        Self {
            protocol: protocol.to_owned(),
            version,
            settings: BTreeMap::new(),
            members: BTreeSet::new(),
            log: Incarnation::default(),
            has_history: false,
            peer_logs: BTreeMap::new(),
            is_replacement: false,
            invited: None,
            least_successor_epoch: 0,
        }
    }

    /// Notes a peer's log if it is the first one, or takes the place of the known one.
    pub fn learn(&mut self, peer: NodeId, log: Incarnation) {
        match self.peer_logs.get(&peer) {
            Some(known) if known.epoch >= log.epoch => return,
            None if self.peer_logs.len() >= MAX_LOGS => {
                let former = self.peer_logs.keys().copied().find(|id| !self.lists(*id));
                let Some(former) = former.filter(|_| self.lists(peer)) else {
                    return;
                };
                self.peer_logs.remove(&former);
            }
            _ => {}
        }
        self.peer_logs.insert(peer, log);
    }

    pub(super) fn lists(&self, id: NodeId) -> bool {
        self.members.contains(&id) || self.invited.is_some_and(|(invited, _)| invited == id)
    }
}

/// A node with its identity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Party {
    pub(super) id: NodeId,
    pub(super) identity: Identity,
}

impl Party {
    /// The log of a node, which may be this one, if its ID is known.
    pub(super) fn log_of(&self, id: NodeId) -> Option<Incarnation> {
        let own = (id == self.id).then_some(self.identity.log);
        let log = own.or_else(|| self.identity.peer_logs.get(&id).copied());
        log.filter(|log| log.has_id())
    }

    /// Whether the node knows the logs of most members. A node without members belongs to the first group that it meets.
    pub(super) fn is_established(&self) -> bool {
        let Identity {
            members, peer_logs, ..
        } = &self.identity;
        if members.is_empty() {
            return !peer_logs.is_empty();
        }
        2 * members.iter().filter_map(|id| self.log_of(*id)).count() > members.len()
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The layout is the same in every release, so that any two can say why they refuse each other. It has the version twice.
impl Wire for Party {
    fn put(&self, out: &mut BytesMut) {
        let bytes = |text: &String| Bytes::from(text.clone());
        let said = &self.identity;
        let settings = said
            .settings
            .iter()
            .map(|(name, value)| (bytes(name), bytes(value)));
        (
            self.id,
            bytes(&said.protocol),
            (said.version, said.version),
            Vec::from_iter(settings),
        )
            .put(out);
        (
            Vec::from_iter(said.members.clone()),
            said.log,
            Vec::from_iter(said.peer_logs.clone()),
        )
            .put(out);
        (said.is_replacement, said.invited, said.has_history).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let id = Wire::take(from)?;
        let identity = Identity {
            protocol: text(&Bytes::take(from)?),
            version: <(u32, u32)>::take(from)?.1,
            settings: (Vec::<(Bytes, Bytes)>::take(from)?.iter())
                .map(|(name, value)| (text(name), text(value)))
                .collect(),
            members: BTreeSet::from_iter(Vec::take(from)?),
            log: Wire::take(from)?,
            peer_logs: BTreeMap::from_iter(Vec::take(from)?),
            is_replacement: Wire::take(from)?,
            invited: Wire::take(from)?,
            has_history: Wire::take(from)?,
            least_successor_epoch: 0,
        };
        Some(Self { id, identity })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    const LOG: Incarnation = Incarnation { id: 7, epoch: 1 };

    #[test]
    fn former_members_make_room_for_current_ones() {
        let mut identity = Identity::default();
        identity.members.extend([NodeId(0), NodeId(999)]);
        for id in 0..1000 {
            identity.learn(NodeId(id), LOG);
        }
        assert_eq!(identity.peer_logs.len(), MAX_LOGS);
        assert!(
            identity
                .members
                .iter()
                .all(|id| identity.peer_logs.contains_key(id))
        );
    }

    /// `DEPFAST_SEEDS` sets the number of damaged copies.
    #[test]
    fn a_damaged_hello_is_refused_or_read_consistently() {
        let mut identity = Identity::new("store", 2);
        identity.settings.insert("size".into(), "3".into());
        identity.members.insert(NodeId(2));
        identity.learn(NodeId(2), LOG);
        identity.invited = Some((NodeId(3), 9));
        let party = Party {
            id: NodeId(1),
            identity,
        };
        let whole = party.encode();
        assert_eq!(Party::decode(whole.clone()), Some(party));
        assert!((0..whole.len()).all(|end| Party::decode(whole.slice(..end)).is_none()));
        let seeds = std::env::var("DEPFAST_SEEDS").map_or(5000, |count| count.parse().unwrap());
        for seed in 0..seeds {
            let (mut rng, mut bytes) = (Rng::new(seed), whole.to_vec());
            for _ in 0..rng.below(1..4) {
                bytes[rng.below(0..whole.len() as u64) as usize] = rng.next_u64().to_le_bytes()[0];
            }
            if let Some(read) = Party::take(&mut bytes.into()) {
                assert_eq!(Party::decode(read.encode()), Some(read));
            }
        }
    }
}
