//! The present roles of the members, as they report them.

use std::collections::{BTreeMap, BTreeSet};

use targets::Status;
use vocab::ids::{NodeName, Role};

/// The latest status of each member.
#[derive(Debug, Default)]
pub(crate) struct Roles {
    latest: BTreeMap<NodeName, Status>,
    /// A sequence number for each member's claim to lead. Between members without terms, the later claim wins.
    claims: BTreeMap<NodeName, usize>,
    begun: usize,
    /// The members that did not answer the last poll. Once such a leader is replaced, its old claim no longer counts.
    silent: BTreeSet<NodeName>,
    leader: Option<NodeName>,
    /// The term in which `leader` was last seen to lead.
    term: Option<u64>,
}

/// The cluster is led by another member than before, or by the same one in a later term.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct LeaderChange {
    pub(crate) from: Option<NodeName>,
    pub(crate) to: NodeName,
    pub(crate) term: Option<u64>,
}

impl Roles {
    /// Records a member's status. `None` means that it did not answer; its last known role is kept.
    pub(crate) fn update(
        &mut self,
        node: &NodeName,
        status: Option<Status>,
    ) -> Option<LeaderChange> {
        let Some(status) = status else {
            self.silent.insert(node.clone());
            return None;
        };
        self.silent.remove(node);
        if !leads(&status) {
            self.claims.remove(node);
        } else if !self.claims.contains_key(node) {
            self.begun += 1;
            self.claims.insert(node.clone(), self.begun);
        }
        self.latest.insert(node.clone(), status);
        let leader = self.leading()?.clone();
        let Status { term, role, .. } = self.latest[&leader];
        let before = std::mem::replace(&mut self.term, term);
        // The term of a pilot also rises when the other pilot is replaced.
        let is_reelected = role == Some(Role::Leader) && before.is_some() && term > before;
        if self.leader.as_ref() == Some(&leader) && !is_reelected {
            return None;
        }
        let from = self.leader.replace(leader.clone());
        Some(LeaderChange {
            from,
            to: leader,
            term,
        })
    }

    /// The member that leads, as far as is known.
    pub(crate) fn leader(&self) -> Option<&NodeName> {
        self.leader.as_ref()
    }

    /// The members that say that they lead.
    pub(crate) fn claimants(&self) -> Vec<&NodeName> {
        self.claims.keys().collect()
    }

    /// Returns whether all `members` have reported that they are ready.
    pub(crate) fn ready(&self, members: &[NodeName]) -> bool {
        let is_ready = |node| {
            self.latest
                .get(node)
                .is_some_and(|status: &Status| status.ready)
        };
        members.iter().all(is_ready)
    }

    /// Returns whether all `members` are ready and have a role, and one of them leads.
    pub(crate) fn settled(&self, members: &[NodeName]) -> bool {
        let have_roles = self.latest.values().all(|status| status.role.is_some());
        self.ready(members) && have_roles && self.leading().is_some()
    }

    /// Each of `members` with the role that it last reported. Faults choose their nodes by it.
    pub(crate) fn of(&self, members: &[NodeName]) -> Vec<(NodeName, Option<Role>)> {
        let leading = self.leading();
        let account = |node: &NodeName| {
            let role = self.latest.get(node).and_then(|status| status.role);
            // A deposed leader may not know it yet: only the newest term counts.
            let deposed = role == Some(Role::Leader) && leading != Some(node);
            (node.clone(), role.filter(|_| !deposed))
        };
        members.iter().map(account).collect()
    }

    /// Describes each member's last status, or the reason why it does not respond.
    pub(crate) fn describe(
        &self,
        members: &[NodeName],
        silent: &BTreeMap<&NodeName, String>,
    ) -> String {
        let describe_member = |node: &NodeName| match self.latest.get(node) {
            _ if silent.contains_key(node) => format!("{node}: {}", silent[node]),
            None => format!("{node}: no answer"),
            Some(Status {
                impairment: None,
                role: Some(role),
                ..
            }) => format!("{node}: {role}"),
            Some(_) => format!("{node}: no role"),
        };
        members
            .iter()
            .map(describe_member)
            .collect::<Vec<_>>()
            .join(", ")
    }

    fn leading(&self) -> Option<&NodeName> {
        let claims = self.claims.iter();
        claims
            .filter(|(node, _)| !self.silent.contains(node) || self.leader() == Some(node))
            .max_by_key(|(node, begun)| (self.latest[*node].term, *begun))
            .map(|(node, _)| node)
    }
}

/// Returns whether the member reports a role that orders the writes.
fn leads(status: &Status) -> bool {
    matches!(status.role, Some(Role::Leader | Role::Pilot))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str) -> NodeName {
        name.parse().unwrap()
    }

    fn status(role: Role, term: u64) -> Option<Status> {
        Some(Status {
            impairment: None,
            role: Some(role),
            term: Some(term),
            ready: true,
        })
    }

    #[test]
    fn a_deposed_leader_does_not_count() {
        let mut roles = Roles::default();
        let change = roles.update(&node("s1"), status(Role::Leader, 1)).unwrap();
        assert_eq!((change.from, change.to), (None, node("s1")));
        roles.update(&node("s2"), status(Role::Follower, 1));
        let change = roles.update(&node("s2"), status(Role::Leader, 2)).unwrap();
        assert_eq!(
            (change.from, change.to, change.term),
            (Some(node("s1")), node("s2"), Some(2))
        );
        let now = roles.of(&[node("s1"), node("s2")]);
        assert_eq!(now, [(node("s1"), None), (node("s2"), Some(Role::Leader))]);
    }

    #[test]
    fn a_dead_leader_does_not_return_when_its_successor_resigns() {
        let mut roles = Roles::default();
        roles.update(&node("s1"), status(Role::Leader, 1));
        roles.update(&node("s1"), None);
        roles.update(&node("s2"), status(Role::Leader, 2));
        assert_eq!(roles.update(&node("s2"), status(Role::Follower, 3)), None);
    }

    #[test]
    fn an_election_counts_even_if_the_same_member_wins() {
        let mut roles = Roles::default();
        roles.update(&node("s1"), status(Role::Leader, 2));
        assert_eq!(roles.update(&node("s2"), status(Role::Follower, 6)), None);
        let change = roles.update(&node("s1"), status(Role::Leader, 7)).unwrap();
        assert_eq!((change.from, change.to), (Some(node("s1")), node("s1")));
        assert_eq!(roles.update(&node("s1"), status(Role::Leader, 7)), None);
    }

    /// A paused member cannot report that it no longer leads.
    #[test]
    fn without_terms_the_newest_leader_counts() {
        let mut roles = Roles::default();
        let claims = |role| {
            let status = status(role, 0);
            status.map(|status| Status {
                term: None,
                ..status
            })
        };
        roles.update(&node("s2"), claims(Role::Leader));
        roles.update(&node("s1"), claims(Role::Follower));
        let change = roles.update(&node("s1"), claims(Role::Leader)).unwrap();
        assert_eq!((change.from, change.to), (Some(node("s2")), node("s1")));
        // Once resumed, the old leader takes a moment to learn of the new one.
        assert_eq!(roles.update(&node("s2"), claims(Role::Leader)), None);
        assert_eq!(roles.update(&node("s2"), claims(Role::Follower)), None);
        let change = roles.update(&node("s2"), claims(Role::Leader)).unwrap();
        assert_eq!(change.to, node("s2"));
    }

    #[test]
    fn a_silent_member_keeps_its_role_but_is_not_settled() {
        let mut roles = Roles::default();
        let members = [node("s1"), node("s2")];
        roles.update(&members[0], status(Role::Leader, 1));
        assert!(!roles.settled(&members));
        roles.update(&members[1], status(Role::Follower, 1));
        assert!(roles.settled(&members));
        assert_eq!(roles.update(&members[1], None), None);
        assert_eq!(roles.of(&members)[1].1, Some(Role::Follower));
    }
}
