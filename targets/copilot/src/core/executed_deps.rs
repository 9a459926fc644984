//! The dependencies of executed entries, which a validation needs even after the entries were truncated.

use std::collections::VecDeque;

use super::acceptor::Acceptor;
use super::types::{Index, PerPilot, PilotRole};
use crate::mutation::Mutation;

/// The indexes and dependencies of executed entries with commands in one log, both ascending.
///
/// An entry is left out if a later one conflicts with every unexecuted entry that it conflicts with. That leaves one for each
/// unexecuted index of the other log at most, and one more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ExecutedDeps(pub(crate) VecDeque<(Index, Index)>);

impl ExecutedDeps {
    fn push(&mut self, index: Index, dep: Index, other_executed: Index) {
        while self.0.back().is_some_and(|(_, earlier)| *earlier >= dep) {
            self.0.pop_back();
        }
        self.0.push_back((index, dep));
        while self.0.get(1).is_some_and(|(_, dep)| *dep <= other_executed) {
            self.0.pop_front();
        }
    }

    /// Whether an executed entry conflicts with an unexecuted one of the other log, which has this index and dependency.
    pub(super) fn conflicts_with(&self, index: Index, dep: Index) -> bool {
        let first_uncovered = self.0.iter().find(|(executed, _)| *executed > dep);
        first_uncovered.is_some_and(|(_, its_dep)| *its_dep < index)
    }
}

impl Acceptor {
    /// The dependencies that a snapshot must include. There are none in a group that needs no validation.
    pub const fn executed_deps(&self) -> &PerPilot<ExecutedDeps> {
        &self.executed_deps
    }

    /// Adopts the dependencies of a snapshot that was just [installed](Self::install), for each log in which it is further.
    pub fn install_deps(&mut self, deps: &PerPilot<ExecutedDeps>) {
        for role in PilotRole::BOTH {
            if deps[role].0.back() > self.executed_deps[role].0.back() {
                self.executed_deps[role].clone_from(&deps[role]);
            }
        }
    }

    pub(super) fn note_executed_dep(&mut self, role: PilotRole, index: Index) {
        if self.quorums.needs_validation()
            && !self.mutates(Mutation::ForgetTruncatedDeps)
            && let Some(dep) = self.logs[role]
                .get(index)
                .and_then(super::Entry::recorded_dep)
        {
            self.executed_deps[role].push(index, dep, self.logs[role.other()].executed);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn finds_the_same_conflicts_as_the_whole_log(deps in prop::collection::vec(0..12_u64, 0..12), executed in 0..12_u64) {
            let mut kept = ExecutedDeps::default();
            for (index, dep) in (1..).zip(&deps) {
                kept.push(Index(index), Index(*dep), Index(executed));
            }
            prop_assert!(kept.0.len() as u64 <= 12 - executed);
            for index in executed + 1..14 {
                for dep in 0..14 {
                    let expected = deps.iter().skip(dep).any(|other_dep| *other_dep < index);
                    prop_assert_eq!(kept.conflicts_with(Index(index), Index(dep as u64)), expected);
                }
            }
        }
    }
}
