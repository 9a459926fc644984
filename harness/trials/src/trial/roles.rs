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
    /// The number of leaders, if the system has several. Their claims and terms are then independent of each other.
    shards: Option<usize>,
}

/// A change in who leads.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum LeaderChange {
    /// A member has begun to lead, or leads in a later term. With shards, it is not known whom it has replaced.
    Elected {
        from: Option<NodeName>,
        to: NodeName,
        term: Option<u64>,
    },
    /// One of several leaders says that it no longer leads.
    SteppedDown,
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
        let previous = self.latest.insert(node.clone(), status);
        if self.shards.is_some() {
            return self.change_of_shard(node, &previous?);
        }
        let leader = self.leading()?.clone();
        let Status { term, role, .. } = self.latest[&leader];
        let before = std::mem::replace(&mut self.term, term);
        // The term of a pilot also rises when the other pilot is replaced.
        let is_reelected = role == Some(Role::Leader) && before.is_some() && term > before;
        if self.leader.as_ref() == Some(&leader) && !is_reelected {
            return None;
        }
        let from = self.leader.replace(leader.clone());
        Some(LeaderChange::Elected {
            from,
            to: leader,
            term,
        })
    }

    fn change_of_shard(&self, node: &NodeName, before: &Status) -> Option<LeaderChange> {
        let now = &self.latest[node];
        let from = match (leads(before), leads(now)) {
            (true, false) => return Some(LeaderChange::SteppedDown),
            (false, true) => None,
            (true, true) if before.term.is_some() && now.term > before.term => Some(node.clone()),
            _ => return None,
        };
        Some(LeaderChange::Elected {
            from,
            to: node.clone(),
            term: now.term,
        })
    }

    /// Takes the present claims as lasting. If there are several, each of these members leads a shard.
    pub(crate) fn accept_shards(&mut self) {
        self.shards = Some(self.claims.len()).filter(|count| *count > 1);
    }

    /// The member that leads, as far as is known, or the first of several.
    pub(crate) fn leader(&self) -> Option<&NodeName> {
        match self.shards {
            Some(_) => self.claims.keys().find(|node| !self.is_deposed(node)),
            None => self.leader.as_ref(),
        }
    }

    /// Whether a member that claims to lead has been replaced, which it may not know yet.
    fn is_deposed(&self, node: &NodeName) -> bool {
        match self.shards {
            Some(shards) => self.claims.len() > shards && self.silent.contains(node),
            None => self.leading() != Some(node),
        }
    }

    /// The members that say that they lead.
    pub(crate) fn claimants(&self) -> Vec<&NodeName> {
        self.claims.keys().collect()
    }

    /// Whether exactly one of the members that still answer says that it leads.
    pub(crate) fn has_one_leader(&self) -> bool {
        let claims = self.claims.keys();
        claims.filter(|node| !self.silent.contains(node)).count() == 1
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

    /// Returns whether all `members` are ready and have a role.
    pub(crate) fn assigned(&self, members: &[NodeName]) -> bool {
        self.ready(members) && self.latest.values().all(|status| status.role.is_some())
    }

    /// Returns whether all `members` are ready and have a role, and one of them leads.
    pub(crate) fn settled(&self, members: &[NodeName]) -> bool {
        self.assigned(members) && self.leading().is_some()
    }

    /// Each of `members` with the role that it last reported. Faults choose their nodes by it.
    pub(crate) fn of(&self, members: &[NodeName]) -> Vec<(NodeName, Option<Role>)> {
        let account = |node: &NodeName| {
            let role = self.latest.get(node).and_then(|status| status.role);
            let deposed = role == Some(Role::Leader) && self.is_deposed(node);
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
    status.role.is_some_and(Role::leads)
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

    fn elected(from: Option<&str>, to: &str, term: Option<u64>) -> LeaderChange {
        LeaderChange::Elected {
            from: from.map(node),
            to: node(to),
            term,
        }
    }

    #[test]
    fn the_leaders_of_shards_come_and_go_independently() {
        let mut roles = Roles::default();
        let members = ["s1", "s2", "s3"].map(node);
        let [s1, s2, s3] = &members;
        let leading = |roles: &Roles| {
            Vec::from_iter(
                roles
                    .of(&members)
                    .iter()
                    .map(|(_, role)| *role == Some(Role::Leader)),
            )
        };
        roles.update(s1, status(Role::Leader, 1));
        roles.update(s2, status(Role::Leader, 5));
        roles.update(s3, status(Role::Follower, 1));
        roles.accept_shards();
        roles.update(s1, None);
        assert_eq!(leading(&roles), [true, true, false]);
        assert_eq!(
            roles.update(s3, status(Role::Leader, 2)),
            Some(elected(None, "s3", Some(2)))
        );
        assert_eq!(leading(&roles), [false, true, true]);
        assert_eq!(roles.update(s2, status(Role::Leader, 5)), None);
        assert_eq!(
            roles.update(s2, status(Role::Leader, 6)),
            Some(elected(Some("s2"), "s2", Some(6)))
        );
        assert_eq!(
            roles.update(s1, status(Role::Follower, 2)),
            Some(LeaderChange::SteppedDown)
        );
    }

    #[test]
    fn a_deposed_leader_does_not_count() {
        let mut roles = Roles::default();
        let change = roles.update(&node("s1"), status(Role::Leader, 1)).unwrap();
        assert_eq!(change, elected(None, "s1", Some(1)));
        roles.update(&node("s2"), status(Role::Follower, 1));
        let change = roles.update(&node("s2"), status(Role::Leader, 2)).unwrap();
        assert_eq!(change, elected(Some("s1"), "s2", Some(2)));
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
        assert_eq!(change, elected(Some("s1"), "s1", Some(7)));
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
        assert_eq!(change, elected(Some("s2"), "s1", None));
        // Once resumed, the old leader takes a moment to learn of the new one.
        assert_eq!(roles.update(&node("s2"), claims(Role::Leader)), None);
        assert_eq!(roles.update(&node("s2"), claims(Role::Follower)), None);
        let change = roles.update(&node("s2"), claims(Role::Leader)).unwrap();
        assert_eq!(change, elected(Some("s1"), "s2", None));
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
