//! The members that are in force after each entry, worked out from the entries without asking a replica.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Buf;
use depfast_raft::{LogIndex, Raft, ReplicaId, Term};
use kv::Replica;

pub(crate) type Group = Rc<BTreeSet<ReplicaId>>;
pub(crate) type EntryId = (LogIndex, Term);

#[derive(Default)]
pub(crate) struct Groups(BTreeMap<EntryId, Group>);

impl Groups {
    pub(crate) fn after(&self, entry: EntryId) -> Option<&Group> {
        self.0.get(&entry)
    }

    pub(crate) fn add(&mut self, id: EntryId, previous: Term, entry: &[u8]) {
        let inherited = || self.after((id.0.previous(), previous)).cloned();
        if let Some(group) = decode(entry).or_else(inherited) {
            self.0.insert(id, group);
        }
    }

    /// A replica has the members that its log names, whatever was truncated, compacted or installed on the way.
    pub(crate) fn check(&mut self, id: ReplicaId, raft: &Raft) -> Result<(), String> {
        let (members, end) = (
            members_of(raft),
            (LogIndex(raft.status().last), raft.last_term()),
        );
        // A replica that joins does not know the founders.
        if members.is_empty()
            || *self.0.entry(end).or_insert_with(|| Rc::clone(&members)) == members
        {
            return Ok(());
        }
        Err(format!(
            "membership: {id} has {members:?} after {}, not {:?}",
            end.0, self.0[&end]
        ))
    }
}

pub(crate) fn members_of(raft: &Raft) -> Group {
    let voters = raft.members().into_iter().filter(|member| member.voter);
    Rc::new(voters.map(|member| member.id).collect())
}

pub(crate) fn is_majority(group: &Group, mut counts: impl FnMut(ReplicaId) -> bool) -> bool {
    group.iter().filter(|id| counts(**id)).count() > group.len() / 2
}

fn decode(entry: &[u8]) -> Option<Group> {
    let (mut rest, mut group) = (entry.strip_prefix(&[0])?, BTreeSet::new());
    while !rest.is_empty() {
        group.insert(ReplicaId(rest.get_u32_le()));
        for _address in 0..2 {
            let length = rest.get_u16_le();
            rest.advance(length.into());
        }
    }
    Some(Rc::new(group))
}
