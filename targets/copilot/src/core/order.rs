//! In which order committed entries are executed.
//!
//! The paper's rule: an entry waits for its dependency, unless the two are on a cycle and the entry is the pilot's. In
//! closed form, with `D(k)` the greatest dependency of the copilot's entries up to `k`: entry `i` of the pilot comes
//! before entry `k` of the copilot exactly if `i <= D(k)`. So only the first entries not yet executed of both logs
//! matter, and as soon as both are committed one of them can be executed.

use super::acceptor::Acceptor;
use super::entry::Commit;
use super::types::{Index, PerPilot, PilotRole, View};
use crate::batch::Batch;

impl Acceptor {
    /// The next entry to execute, if there is one now. `is_executed` says whether all commands of an entry's batch are.
    pub fn next_ready(
        &self,
        is_executed: impl Fn(PilotRole, Index, &Batch) -> bool,
    ) -> Option<(PilotRole, Index)> {
        PilotRole::BOTH
            .into_iter()
            .map(|role| (role, self.logs[role].executed.next()))
            .find(|(role, index)| self.is_ready(*role, *index, &is_executed))
    }

    fn is_ready(
        &self,
        role: PilotRole,
        index: Index,
        is_executed: impl Fn(PilotRole, Index, &Batch) -> bool,
    ) -> bool {
        let Some(commit) = self.decision(role, index) else {
            return false;
        };
        commit.choice.dep <= self.logs[role.other()].executed
            || (role == PilotRole::Pilot && self.is_first_on_cycle(index))
            || self.can_eliminate_dependency(role, commit, is_executed)
    }

    /// Whether the copilot's next entry is committed and waits for the pilot's entry `index`.
    fn is_first_on_cycle(&self, index: Index) -> bool {
        let next = self.logs[PilotRole::Copilot].executed.next();
        self.decision(PilotRole::Copilot, next)
            .is_some_and(|commit| self.greatest_dep.max(commit.choice.dep) >= index)
    }

    /// Null-dependency elimination: whether everything that the entry still waits for can only turn out to be batches
    /// whose commands were all executed before, or no-ops. Those entries keep their place and are executed later.
    fn can_eliminate_dependency(
        &self,
        role: PilotRole,
        commit: &Commit,
        is_executed: impl Fn(PilotRole, Index, &Batch) -> bool,
    ) -> bool {
        let Some((view, seen)) = self.majority_seen[role.other()] else {
            return false;
        };
        if seen < commit.choice.dep {
            return false;
        }
        let executed = self.logs[role.other()].executed;
        executed.until(commit.choice.dep).all(|index| {
            match self.only_batch(role.other(), index, view) {
                Some(batch) => is_executed(role.other(), index, batch),
                None => false,
            }
        })
    }

    /// The batch that an entry has if it has any, given that no view after `view` begins before it.
    pub(super) fn only_batch(&self, role: PilotRole, index: Index, view: View) -> Option<&Batch> {
        let entry = self.logs[role].get(index)?;
        entry
            .vote
            .as_ref()
            .filter(|vote| vote.value.origin == view)
            .map(|vote| &vote.value.batch)
    }

    /// The greatest dependency of the copilot's executed entries.
    pub const fn greatest_dep(&self) -> Index {
        self.greatest_dep
    }

    /// Marks the entries that another replica has executed as executed. Returns false if none of them is new.
    ///
    /// All replicas make the same changes in the same order, so of any two states one contains the other's changes.
    /// Each of two replicas may still be ahead in one log, because the entries that a replica did not wait for remain
    /// missing from its log. Those entries change nothing. So once both have the state with more changes, both have in
    /// effect executed everything that either has.
    pub fn install(&mut self, executed: &PerPilot<Index>, greatest_dep: Index) -> bool {
        let mut is_news = false;
        for role in PilotRole::BOTH {
            if executed[role] > self.logs[role].executed {
                self.logs[role].start_after(executed[role]);
                is_news = true;
            }
        }
        self.greatest_dep = self.greatest_dep.max(greatest_dep);
        is_news
    }

    /// Whether an entry is decided.
    pub fn is_decided(&self, role: PilotRole, index: Index) -> bool {
        index <= self.logs[role].base() || self.decision(role, index).is_some()
    }

    /// Returns the decision on an entry, unless it is undecided or truncated.
    pub fn decision(&self, role: PilotRole, index: Index) -> Option<&Commit> {
        self.logs[role].get(index)?.commit.as_ref()
    }

    /// Notes that an entry was executed.
    ///
    /// # Panics
    ///
    /// Panics if the entry is not the next one of its log.
    pub fn executed(&mut self, role: PilotRole, index: Index) {
        assert_eq!(
            index,
            self.logs[role].executed.next(),
            "{}: entries are executed in log order",
            self.me
        );
        if role == PilotRole::Copilot
            && let Some(commit) = self.decision(role, index)
        {
            self.greatest_dep = self.greatest_dep.max(commit.choice.dep);
        }
        self.note_executed_dep(role, index);
        self.logs[role].executed = index;
    }

    /// The first undecided entry of the other log that keeps a decided entry of `role`'s log waiting, and the last one
    /// up to which it waits.
    pub fn blocked_on(&self, role: PilotRole) -> Option<(Index, Index)> {
        let commit = self.decision(role, self.logs[role].executed.next())?;
        let other = &self.logs[role.other()];
        let first = other
            .executed
            .until(commit.choice.dep)
            .find(|index| self.decision(role.other(), *index).is_none())?;
        Some((first, commit.choice.dep))
    }
}
