//! Decides whether two nodes may work together. Both ends come to the same result from the same two identities.

use super::identity::{Incarnation, Party};
use super::mismatch::Mismatch;
use crate::id::NodeId;

/// One check of the handshake. A simulation can [leave it out](crate::sim::Sim::skip_check).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Check {
    /// Each end is the node that the other one meant.
    Ids,
    /// The protocol, its version and the settings are shared.
    Settings,
    /// Each end has the log by which the other one knows it.
    Logs,
    /// Both ends belong to one group.
    Group,
    /// Nodes that have no group yet were configured with the same members. This is a part of [`Check::Group`].
    Founders,
}

/// The two ends of a connection.
#[derive(Clone, Copy)]
pub(super) struct Meeting<'a> {
    pub(super) own: &'a Party,
    pub(super) peer: &'a Party,
    /// The node that this end meant, and the one that the peer meant.
    pub(super) meant: (NodeId, NodeId),
    /// The node that opened the connection.
    pub(super) dialler: NodeId,
    pub(super) skipped: Option<Check>,
}

impl Meeting<'_> {
    pub(super) fn check(&self) -> Result<(), Mismatch> {
        let found = [
            (Check::Ids, self.wrong_node()),
            (Check::Settings, self.wrong_setting()),
            (
                Check::Group,
                self.are_rivals().then_some(Mismatch::OtherGroup),
            ),
            (Check::Logs, self.on_both_sides(Self::wrong_log)),
            (Check::Group, self.on_both_sides(Self::stranger)),
            (Check::Logs, self.on_both_sides(Self::passed_over)),
        ];
        let mut applied = found
            .into_iter()
            .filter(|(check, _)| self.skipped != Some(*check));
        applied
            .find_map(|(_, mismatch)| mismatch)
            .map_or(Ok(()), Err)
    }

    /// Whether both ends know each other by their present logs, if at all. Until then a message may be meant for a
    /// predecessor.
    pub(super) fn is_current(&self) -> bool {
        self.skipped == Some(Check::Logs) || self.on_both_sides(Self::other_log).is_none()
    }

    /// This end's log, with the epoch that it has once the peer has admitted it.
    pub(super) fn own_log(&self) -> Incarnation {
        let (own, peer) = (&self.own.identity, &self.peer.identity);
        let known = peer.peer_logs.get(&self.own.id).map_or(0, |known| {
            if known.id == own.log.id {
                known.epoch
            } else if own.is_replacement {
                known.epoch.saturating_add(1)
            } else {
                0
            }
        });
        let epoch = own.log.epoch.max(known);
        Incarnation { epoch, ..own.log }
    }

    /// An invitation is for the first log that is found at the given address, and not for any other node with the same ID.
    fn is_invited(&self) -> bool {
        let fits = |(id, log)| id == self.own.id && [0, self.own.identity.log.id].contains(&log);
        self.dialler == self.peer.id && self.peer.identity.invited.is_some_and(fits)
    }

    fn on_both_sides<T>(&self, find: impl Fn(&Self) -> Option<T>) -> Option<T> {
        find(self).or_else(|| find(&self.reversed()))
    }

    const fn reversed(&self) -> Self {
        Self {
            own: self.peer,
            peer: self.own,
            meant: (self.meant.1, self.meant.0),
            ..*self
        }
    }

    fn wrong_node(&self) -> Option<Mismatch> {
        if self.meant.0 != self.peer.id {
            Some(Mismatch::WrongPeer {
                found: self.peer.id,
            })
        } else if self.meant.1 != self.own.id || self.peer.id == self.own.id {
            Some(Mismatch::WrongRecipient {
                meant: self.meant.1,
            })
        } else {
            None
        }
    }

    fn wrong_setting(&self) -> Option<Mismatch> {
        let (own, peer) = (&self.own.identity, &self.peer.identity);
        let differs = |name: &str, own: &str, theirs: &str| {
            (own != theirs).then(|| Mismatch::Setting {
                name: name.to_owned(),
                own: own.to_owned(),
                theirs: theirs.to_owned(),
            })
        };
        let version = (own.version != peer.version).then_some(Mismatch::Version {
            is_older: peer.version < own.version,
        });
        let mut settings = own.settings.iter();
        differs("the protocol", &own.protocol, &peer.protocol)
            .or(version)
            .or_else(|| {
                settings.find_map(|(name, own)| differs(name, own, peer.settings.get(name)?))
            })
    }

    /// The log by which the peer knows this end, if this end has another one.
    fn other_log(&self) -> Option<Incarnation> {
        let known = self.peer.identity.peer_logs.get(&self.own.id).copied();
        known.filter(|known| known.id != self.own.identity.log.id && !self.is_invited())
    }

    fn wrong_log(&self) -> Option<Mismatch> {
        let (member, epoch) = (self.own.id, self.own_log().epoch);
        let is_successor = [self.own, self.peer]
            .iter()
            .all(|end| epoch >= end.identity.least_successor_epoch);
        let stays = |known: &Incarnation| known.epoch >= epoch || (known.has_id() && !is_successor);
        let known = self.other_log().filter(stays)?;
        let is_member = self.peer.identity.members.contains(&member);
        Some(match (is_member, self.are_related()) {
            (false, false) => Mismatch::OtherGroup,
            // It is being added under the ID of a former member.
            (false, true) => Mismatch::Unconfirmed { member },
            (true, true) if known.epoch > epoch => Mismatch::Replaced { member },
            (true, _) => Mismatch::LostLog { member, known },
        })
    }

    /// While a node is being added, only the invited log answers for its ID. The replies of a predecessor that is still
    /// running would otherwise count as its progress.
    fn passed_over(&self) -> Option<Mismatch> {
        let (member, log) = self.peer.identity.invited?;
        (member == self.own.id && log != self.own.identity.log.id && !self.is_invited())
            .then_some(Mismatch::Unconfirmed { member })
    }

    /// Whether this end has nothing but its configuration to show that it belongs with the peer, and that does not fit. Two
    /// lists of founders would allow two majorities.
    fn has_other_members(&self) -> bool {
        let (own, peer) = (&self.own.identity, &self.peer.identity);
        let fits = if own.members.is_empty() {
            peer.members.is_empty() || peer.invited.is_some_and(|(id, _)| id == self.own.id)
        } else {
            peer.members.is_empty() || peer.members == own.members
        };
        own.log.has_id() && own.log.epoch == 0 && !fits && self.skipped != Some(Check::Founders)
    }

    /// The logs of the nodes that both ends know.
    fn common_logs(&self) -> impl Iterator<Item = (NodeId, Incarnation, Incarnation)> {
        let ids = self.own.identity.peer_logs.keys().chain([&self.own.id]);
        ids.filter_map(|id| Some((*id, self.own.log_of(*id)?, self.peer.log_of(*id)?)))
    }

    fn are_related(&self) -> bool {
        self.common_logs()
            .any(|(_, own, theirs)| own.id == theirs.id)
    }

    /// Whether each end has a group in which another log holds the other end's place.
    fn are_rivals(&self) -> bool {
        let is_displaced =
            |side: &Self| side.peer.log_of(side.own.id).is_some() && side.peer.is_established();
        !self.are_related() && is_displaced(self) && is_displaced(&self.reversed())
    }

    /// Why the peer cannot take this end into its group, if they know no log in common.
    fn stranger(&self) -> Option<Mismatch> {
        if self.are_related() {
            return None;
        }
        let (own, peer) = (self.own, self.peer);
        let mut third = self
            .common_logs()
            .filter(|(id, ..)| ![own.id, peer.id].contains(id));
        let has_members = !own.identity.members.is_empty();
        let is_joining = !has_members || !peer.identity.members.contains(&own.id);
        let is_taken = own.identity.has_history || (has_members && !own.identity.lists(peer.id));
        if (is_joining && peer.identity.lists(own.id) && is_taken)
            || self.has_other_members()
            || third.any(|(_, own, theirs)| own.epoch == theirs.epoch)
            || (peer.is_established() && !peer.identity.lists(own.id))
        {
            return Some(Mismatch::OtherGroup);
        }
        // Only the address shows that a new log was meant for this group.
        let supersedes = peer
            .log_of(own.id)
            .is_some_and(|known| known.epoch < self.own_log().epoch);
        // A peer that has not found its group yet may have lost its log too.
        let is_early = own.identity.is_replacement && !peer.is_established();
        ((supersedes && self.dialler != peer.id) || is_early)
            .then_some(Mismatch::Unconfirmed { member: own.id })
    }
}
