//! The members of the group.
//!
//! Members change one at a time, so that any majority before a change and any majority after it have a member in common
//! and no joint phase is needed: groups here have three to seven members, and an operator replaces one at a time anyway.
//! A change is an entry of the log and is in force from the moment it is appended (Raft dissertation, section 4.1). A
//! leader accepts one only when the one before is committed and when it has committed an entry of its own term.
//!
//! A member whose removal is not committed may have the only log that can win an election, so it still campaigns (section
//! 4.2.2). It needs a majority of the new group and does not count itself, like a leader that removes itself, so the majorities
//! overlap as before. It steps down as soon as it has committed the removal.
//!
//! A membership is in force on a replica even while that replica is far behind. A learner that replayed the log would pass
//! through the memberships of a predecessor with its ID, and could elect itself in one of them. So a learner gets no entry up to
//! the latest change, but a snapshot that covers it. The first membership that names the learner is then its own addition.
//!
//! The log decides *who* is a member, but its addresses may be out of date. Those with which the replica was started take
//! precedence until that member is removed. Majorities are counted by number, so they do not depend on this.
//!
//! A command line may be out of date too, for example after a member was replaced under its ID at another address. So a replica
//! passes such an address on, in a change or a snapshot, only once it has reached the member there. Otherwise one leader's old
//! command would take from all others the addresses at which they know each other, and they could not elect its successor.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::config::MemberEndpoints;
use crate::storage::Batch;
use crate::types::{LogIndex, ReplicaId};

/// The members and their addresses.
pub(crate) type GroupMembers = Rc<BTreeMap<ReplicaId, MemberEndpoints>>;

/// The first byte of a membership entry. No entry of the state machine begins with it.
const MEMBERS: u8 = 0;

/// The members at each point of the log.
#[derive(Debug)]
pub(crate) struct Membership {
    /// The groups, each with the index of the entry that set it. The last one is in force, and the list is never empty.
    groups: Vec<(LogIndex, Group)>,
    /// The addresses that replace those in the log and in snapshots.
    configured: BTreeMap<ReplicaId, MemberEndpoints>,
}

#[derive(Debug)]
struct Group {
    /// The members at the addresses that this replica uses.
    members: GroupMembers,
    /// The same members as the log or the snapshot has them.
    logged: BTreeMap<ReplicaId, MemberEndpoints>,
}

impl Membership {
    /// Creates the membership of a log in which `group` is in force at `index`.
    pub(crate) fn new(index: LogIndex, group: BTreeMap<ReplicaId, MemberEndpoints>) -> Self {
        let group = Group {
            members: Rc::new(group.clone()),
            logged: group,
        };
        Self {
            groups: vec![(index, group)],
            configured: BTreeMap::new(),
        }
    }

    /// Uses these addresses for the members that they name, also in the groups that follow.
    pub(crate) fn set_addresses(&mut self, configured: BTreeMap<ReplicaId, MemberEndpoints>) {
        self.configured = configured;
        let groups = self
            .groups
            .iter()
            .map(|(at, group)| (*at, self.resolve(&group.logged)));
        self.groups = groups.collect();
        self.forget_removed();
    }

    /// A member that was removed may be added again at any address.
    fn forget_removed(&mut self) {
        let group = GroupMembers::clone(self.group());
        self.configured.retain(|id, _| group.contains_key(id));
    }

    fn resolve(&self, group: &BTreeMap<ReplicaId, MemberEndpoints>) -> Group {
        let resolve = |(id, logged): (&ReplicaId, &MemberEndpoints)| {
            (*id, self.configured.get(id).unwrap_or(logged).clone())
        };
        Group {
            members: Rc::new(group.iter().map(resolve).collect()),
            logged: group.clone(),
        }
    }

    /// Forgets the groups that were replaced before `index`.
    pub(crate) fn compact(&mut self, index: LogIndex) {
        let past = self.groups.partition_point(|(at, _)| *at <= index);
        self.groups.drain(..past.saturating_sub(1));
        self.groups[0].0 = self.groups[0].0.max(index);
    }

    /// Resets the membership to that of a snapshot that ends at `index`, keeping the changes between there and `last`,
    /// the end of the log.
    pub(crate) fn install(
        &mut self,
        index: LogIndex,
        group: &BTreeMap<ReplicaId, MemberEndpoints>,
        last: LogIndex,
    ) {
        self.groups.retain(|(at, _)| *at > index && *at <= last);
        self.groups.insert(0, (index, self.resolve(group)));
        self.forget_removed();
    }

    /// The group in force.
    pub(crate) fn group(&self) -> &GroupMembers {
        &self.groups.last().expect("never empty").1.members
    }

    /// An index at which the group in force already holds. It is that of the latest change, unless a snapshot covers that.
    pub(crate) fn since(&self) -> LogIndex {
        self.groups.last().expect("never empty").0
    }

    /// Whether exactly these members make up a group that may still be in force.
    pub(crate) fn has_group(&self, ids: &[ReplicaId]) -> bool {
        let mut groups = self.groups.iter();
        groups.any(|(_, group)| group.members.keys().eq(ids))
    }

    /// Whether a replica is a member that votes.
    pub(crate) fn is_voter(&self, id: ReplicaId) -> bool {
        self.group().contains_key(&id)
    }

    /// Whether the latest change removes this replica, and lies beyond `commit`.
    pub(crate) fn is_leaving(&self, id: ReplicaId, commit: LogIndex) -> bool {
        matches!(&self.groups[..], [.., (_, before), (at, after)]
            if *at > commit && before.members.contains_key(&id) && !after.members.contains_key(&id))
    }

    /// Applies the membership changes in a batch; returns whether there were any.
    pub(crate) fn add_changes_in(&mut self, batch: &Batch) -> bool {
        let before = self.groups.len();
        for (index, entry) in (batch.first().0..).map(LogIndex).zip(batch.entries()) {
            let known = index <= self.groups[0].0;
            if let Some(group) = decode(entry).filter(|_| !known) {
                self.groups.push((index, self.resolve(&group)));
                self.forget_removed();
            }
        }
        self.groups.len() > before
    }

    /// Reverts the changes at `index` and after it; returns whether there were any.
    pub(crate) fn truncate_from(&mut self, index: LogIndex) -> bool {
        let before = self.groups.len();
        let first = self.groups.remove(0);
        self.groups.retain(|(at, _)| *at < index);
        self.groups.insert(0, first);
        self.groups.len() < before
    }

    /// The group in force at `index`.
    pub(crate) fn group_at(&self, index: LogIndex) -> &GroupMembers {
        &self.in_force_at(index).members
    }

    fn in_force_at(&self, index: LogIndex) -> &Group {
        let at = self.groups.iter().rev().find(|(at, _)| *at <= index);
        &at.unwrap_or(&self.groups[0]).1
    }

    /// The group in force at `index` as other replicas may learn it. A member keeps its logged addresses unless the one that this
    /// replica uses `is_confirmed`.
    pub(crate) fn to_pass_on(
        &self,
        index: LogIndex,
        is_confirmed: impl Fn(ReplicaId, &str) -> bool,
    ) -> BTreeMap<ReplicaId, MemberEndpoints> {
        let Group { members, logged } = self.in_force_at(index);
        let confirmed = members
            .iter()
            .filter(|(id, used)| is_confirmed(**id, &used.peer));
        let all = logged.iter().chain(confirmed);
        all.map(|(id, member)| (*id, member.clone())).collect()
    }

    /// Every member of any group that may still be in force.
    pub(crate) fn all_members(&self) -> BTreeMap<ReplicaId, MemberEndpoints> {
        let groups = self
            .groups
            .iter()
            .flat_map(|(_, group)| group.members.iter());
        groups.map(|(id, member)| (*id, member.clone())).collect()
    }
}

/// Appends the entry that sets the members.
pub(crate) fn encode(group: &BTreeMap<ReplicaId, MemberEndpoints>, entry: &mut BytesMut) {
    entry.put_u8(MEMBERS);
    for (id, member) in group {
        entry.put_u32_le(id.0);
        for address in [&member.peer, &member.client] {
            let length = u16::try_from(address.len()).expect("addresses are short");
            entry.put_u16_le(length);
            entry.put_slice(address.as_bytes());
        }
    }
}

/// Decodes a membership entry. Returns `None` for any other entry.
pub(crate) fn decode(entry: &[u8]) -> Option<BTreeMap<ReplicaId, MemberEndpoints>> {
    let (MEMBERS, mut rest) = entry.split_first().map(|(kind, rest)| (*kind, rest))? else {
        return None;
    };
    let mut group = BTreeMap::new();
    while !rest.is_empty() {
        let id = ReplicaId(rest.try_get_u32_le().ok()?);
        let (peer, client) = (take_text(&mut rest)?, take_text(&mut rest)?);
        group.insert(id, MemberEndpoints { peer, client });
    }
    Some(group)
}

/// Whether an entry is the protocol's own and not the state machine's.
pub(crate) fn is_internal(entry: &[u8]) -> bool {
    matches!(entry.first(), None | Some(&MEMBERS))
}

fn take_text(bytes: &mut &[u8]) -> Option<String> {
    let length = usize::from(bytes.try_get_u16_le().ok()?);
    let (text, rest) = bytes.split_at_checked(length)?;
    *bytes = rest;
    String::from_utf8(text.to_vec()).ok()
}

/// Encodes the members for a snapshot.
pub(crate) fn to_bytes(group: &BTreeMap<ReplicaId, MemberEndpoints>) -> Bytes {
    let mut bytes = BytesMut::new();
    encode(group, &mut bytes);
    bytes.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::BatchBuilder;
    use crate::types::Term;

    fn group(ids: &[u32]) -> BTreeMap<ReplicaId, MemberEndpoints> {
        let member = |id: &u32| MemberEndpoints {
            peer: format!("p{id}:1"),
            client: format!("c{id}:2"),
        };
        ids.iter().map(|id| (ReplicaId(*id), member(id))).collect()
    }

    #[test]
    fn the_latest_group_of_the_log_is_in_force() {
        let mut membership = Membership::new(LogIndex::ZERO, group(&[1, 2, 3]));
        let mut builder = BatchBuilder::default();
        builder.push(|entry| entry.put_u8(7));
        builder.push(|entry| encode(&group(&[1, 2, 3, 4]), entry));
        builder.push(|_empty| {});
        builder.push(|entry| encode(&group(&[1, 2, 4]), entry));
        let batch = builder.finish(Term(1), LogIndex(10));
        assert!(membership.add_changes_in(&batch));
        assert_eq!(**membership.group(), group(&[1, 2, 4]));
        assert_eq!(**membership.group_at(LogIndex(12)), group(&[1, 2, 3, 4]));
        assert_eq!(membership.all_members().len(), 4);
        assert!(membership.truncate_from(LogIndex(13)));
        assert_eq!(**membership.group(), group(&[1, 2, 3, 4]));
        assert!(membership.truncate_from(LogIndex(1)));
        assert_eq!(**membership.group(), group(&[1, 2, 3]));
        assert!(!membership.truncate_from(LogIndex(1)));

        assert!(membership.add_changes_in(&batch));
        membership.compact(LogIndex(12));
        assert_eq!(**membership.group_at(LogIndex(12)), group(&[1, 2, 3, 4]));
        assert_eq!(**membership.group(), group(&[1, 2, 4]));
        membership.install(LogIndex(12), &group(&[1, 2]), LogIndex(13));
        assert_eq!(**membership.group_at(LogIndex(12)), group(&[1, 2]));
        assert_eq!(**membership.group(), group(&[1, 2, 4]));
        membership.install(LogIndex(20), &group(&[1]), LogIndex(20));
        assert_eq!(**membership.group(), group(&[1]));
        assert!(
            !membership.add_changes_in(&batch),
            "what a snapshot covers is known"
        );
    }

    #[test]
    fn a_configured_address_holds_until_its_member_is_removed() {
        let mut moved = group(&[1, 2]);
        moved.get_mut(&ReplicaId(2)).unwrap().peer = "elsewhere:1".into();
        let mut membership = Membership::new(LogIndex(1), group(&[1, 2]));
        membership.set_addresses(moved.clone());
        assert_eq!(**membership.group(), moved);
        membership.install(LogIndex(5), &group(&[1, 2]), LogIndex(5));
        assert_eq!(**membership.group(), moved);
        let passed_on =
            [false, true].map(|is_reached| membership.to_pass_on(LogIndex(5), |_, _| is_reached));
        assert_eq!(passed_on, [group(&[1, 2]), moved]);
        let mut builder = BatchBuilder::default();
        builder.push(|entry| encode(&group(&[1]), entry));
        builder.push(|entry| encode(&group(&[1, 2]), entry));
        membership.add_changes_in(&builder.finish(Term(1), LogIndex(6)));
        assert_eq!(**membership.group(), group(&[1, 2]));
    }

    #[test]
    fn rejects_a_damaged_membership_entry() {
        let whole = to_bytes(&group(&[1, 2]));
        assert_eq!(decode(&whole), Some(group(&[1, 2])));
        for cut in 2..whole.len() {
            let found = decode(&whole[..cut]);
            assert!(
                found.is_none_or(|found| found == group(&[1])),
                "cut at {cut}"
            );
        }
        assert_eq!(decode(&[]), None);
        assert_eq!(decode(&[1, 2]), None);
    }
}
