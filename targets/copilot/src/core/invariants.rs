//! The invariants of the protocol, as far as one replica can see them.
//!
//! They are checked in every build, each in constant time for an entry. A replica that finds one broken panics: the group
//! can go on without it, whereas it would answer clients from a state that the others do not share.

use super::acceptor::Acceptor;
use super::entry::{Choice, Vote};
use super::types::{Ballot, Index, PilotRole, View};

impl Acceptor {
    /// A pilot makes one proposal at an index, and none before the beginning of its view.
    pub(super) fn assert_may_vote(&self, role: PilotRole, index: Index, view: View, dep: Index) {
        let me = self.me;
        assert!(
            index >= view.start,
            "{me}: {role} {index} is proposed before the beginning of {view}"
        );
        let earlier = self.logs[role]
            .get(index)
            .and_then(|entry| entry.vote.as_ref());
        let differs = |vote: &Vote| vote.value.origin == view && vote.proposed != dep;
        assert!(
            !earlier.is_some_and(differs),
            "{me}: {role} {index} is proposed twice in {view}"
        );
    }

    /// A ballot has one choice.
    pub(super) fn assert_may_accept(
        &self,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
        choice: &Choice,
    ) {
        let entry = self.logs[role].get(index);
        let earlier = entry.and_then(|entry| entry.accepted.as_ref());
        assert!(
            earlier.is_none_or(|(at, known)| *at != ballot || known.is_same(choice)),
            "{}: {role} {index} has two choices at {ballot}",
            self.me
        );
    }

    /// An entry is decided once, and of two entries in different logs at least one depends on the other. Only the first
    /// entry after the dependency is looked at, which is the one that conflicts when two proposals cross.
    pub(super) fn assert_may_commit(&self, role: PilotRole, index: Index, choice: &Choice) {
        let me = self.me;
        let known = self.decision(role, index);
        assert!(
            known.is_none_or(|known| known.choice.is_same(choice)),
            "{me}: {role} {index} is decided in two ways"
        );
        let (other, next) = (role.other(), choice.dep.next());
        let misses_it = |theirs: &Choice| theirs.value.is_some() && theirs.dep < index;
        let theirs = self.decision(other, next);
        assert!(
            choice.value.is_none() || !theirs.is_some_and(|commit| misses_it(&commit.choice)),
            "{me}: {role} {index} and {other} {next} are decided, and neither depends on the other"
        );
    }

    /// A view has one beginning, which lies after all that earlier views have committed.
    pub(super) fn assert_may_enter(&self, role: PilotRole, view: View) {
        let (me, current) = (self.me, self.views[role].current);
        if view.name() == current.name() {
            return assert_eq!(view, current, "{me}: a view of the {role} begins twice");
        }
        if self.quorums.needs_validation() {
            // A still later view may have validated an earlier view's proposal there, and its decision may arrive first.
            return;
        }
        for index in view.start.previous().until(self.logs[role].known()) {
            let decided = self.decision(role, index);
            let value = decided.and_then(|commit| commit.choice.value.as_ref());
            assert!(
                value.is_none_or(|value| value.origin >= view),
                "{me}: {view} begins before {role} {index}, which an earlier view has committed"
            );
        }
    }
}
