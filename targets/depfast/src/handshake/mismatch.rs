//! Why a peer is refused, in words that name the repair.

use super::identity::Incarnation;
use crate::id::NodeId;

const UPGRADE: &str =
    "All members must run the same version: stop the group, upgrade all members, and start it";

/// Why two nodes may not work together.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mismatch {
    /// Another node listens at the peer's address.
    WrongPeer {
        /// The node that listens there.
        found: NodeId,
    },
    /// The peer takes this node for another one.
    WrongRecipient {
        /// The node that the peer meant to reach.
        meant: NodeId,
    },
    /// The peer sends no hello that this node can read.
    NoHandshake,
    /// The nodes speak different versions of the protocol.
    Version {
        /// Whether the peer has the older version.
        is_older: bool,
    },
    /// The protocol or one of its settings differs.
    Setting {
        /// The name of the setting.
        name: String,
        /// Its value at this node.
        own: String,
        /// Its value at the peer.
        theirs: String,
    },
    /// One of the two nodes does not have the log by which the other one knows it.
    LostLog {
        /// The node whose log is wrong.
        member: NodeId,
        /// The log that it should have.
        known: Incarnation,
    },
    /// One of the two nodes has a log of this group whose place a later one has taken.
    Replaced {
        /// The node with the earlier log.
        member: NodeId,
    },
    /// The nodes belong to different groups.
    OtherGroup,
    /// A new log claims a member's place, and the group has yet to find it at that member's address.
    Unconfirmed {
        /// The node with the new log.
        member: NodeId,
    },
}

impl Mismatch {
    /// Returns the reason and the repair, to follow the words "refuses member `peer`, because".
    pub(super) fn explain(&self, NodeId(peer): NodeId) -> String {
        match self {
            Self::WrongPeer { found: NodeId(found) } => format!(
                "member {found} listens at that address. Correct the address of member {peer}, or replace that member if it is gone"
            ),
            Self::WrongRecipient { meant: NodeId(meant) } => format!(
                "it expects member {meant} at this address. Give it the right address of member {meant}, or replace that member if it is gone"
            ),
            Self::NoHandshake => format!("it sends no handshake, so it runs an older version or another program. Check the address. {UPGRADE}"),
            Self::Version { is_older: true } => format!("it runs an older version. {UPGRADE}"),
            Self::Version { is_older: false } => format!("it runs a newer version. {UPGRADE}"),
            Self::Setting { name, own, theirs } => format!(
                "{name} is `{:.200}` there and `{own}` here. Check the addresses, and start all members of a group with the same settings",
                theirs.escape_debug().to_string()
            ),
            Self::LostLog { member: NodeId(member), .. } => format!(
                "member {member} does not have the log by which it is known. Check that no address leads to another group, and check its data directory. If the log is gone, replace member {member}"
            ),
            Self::Replaced { member: NodeId(member) } => format!(
                "member {member} has been replaced and runs on its earlier log. Stop that process, or start it with the data directory of the replacement"
            ),
            Self::OtherGroup => "they are not in the same group. Check the addresses and the data directories of both, and give all founders of a group the same members. Any later member must start with an empty directory, and wait until the group adds it".to_owned(),
            Self::Unconfirmed { member: NodeId(member) } => format!(
                "member {member} has a new log, and the group has not reached it at its address. Check that all members are running and have the same addresses"
            ),
        }
    }
}
