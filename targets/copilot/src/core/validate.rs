//! Validation: how a recovery stays safe when three of five replicas are a fast quorum.
//!
//! # The problem
//!
//! A recovery is in *doubt* if it has three reports, none from the proposer, no acceptance, and exactly one agreeing vote. The
//! proposer, that voter and the *fifth* replica may have committed the proposal, so a no-op may lose a write. But the fifth
//! replica and the other two reporters may as well have committed a conflicting entry, so the proposal is not safe either. A
//! fourth report settles this, but never comes if two replicas are down.
//!
//! # The algorithm
//!
//! The recovery asks all replicas for the entries that conflict with the proposal.
//!
//! 1. A replica durably records a *fence* before it answers. A fence counts like a vote when the replica looks for conflicts,
//!    but is never reported as one.
//! 2. If a conflicting entry is committed, the recovery chooses a no-op.
//! 3. If the fifth replica has proposed a conflicting entry, which makes it a *rival*, the recovery chooses a no-op.
//! 4. Otherwise it chooses the proposal, once a majority has answered and all entries that they name are decided. It recovers
//!    those entries itself if it has to.
//! 5. A replica neither proposes nor agrees to a dependency before its own last proposal in the other log, whatever has become
//!    of that proposal.
//!
//! # Why conflicting entries are never both committed
//!
//! For every choice with commands, a majority holds a vote or a fence with that dependency or an earlier one, until each
//! learns the decision. No view change discards these, because a view begins after whatever a majority has voted on or
//! promised for. The majorities of two choices share a replica. If its second record is a vote, that vote covers the first
//! entry. If it is a fence, the answer names the first entry, and rules 2 and 4 choose the proposal only after that entry was
//! decided without a conflict.
//!
//! # Why no commit is lost
//!
//! The reports rule out a choice at a lower ballot, as in Paxos, except for a fast commit with the fifth replica's vote. Under
//! rule 2 there can be none, by the previous section. Under rule 3, suppose that there is one. If the fifth replica voted
//! before it proposed, it still knew the entry, so its proposal depends on it and is no conflict. If it proposed first, rule 5
//! kept it from agreeing. Rule 5 must therefore outlast everything:
//!
//! - A checkpoint records the last own proposal, and a placeholder counts for one that a crash has lost.
//! - A replacement takes the end of the longest log among all its peers for its last proposal. They ignore its predecessor from
//!   then on, so no later proposal of that one can be reported. What the predecessor has helped to commit, the replacement
//!   knows before it proposes (`replica/replace.rs`).
//!
//! # Why recoveries do not wait for each other for ever
//!
//! With four replicas up, a fourth report ends every doubt. With three, let a doubtful proposal wait for another doubtful one.
//! Both proposers are down, and a live replica holds the agreeing vote for each. If the two conflict, their proposers differ by
//! rule 5, so rule 3 applies. If not, the second depends on the first, and waits only for later entries than that. A chain of
//! waits thus moves forward in both logs, and ends.
//!
//! # Truncation
//!
//! A replica may have executed and forgotten the entries that it is asked about. Either guess would be unsafe, so it keeps
//! their [dependencies](super::ExecutedDeps), also in checkpoints and snapshots, and answers exactly.
//!
//! # Earlier views
//!
//! A validation can choose a proposal that only a minority saw in its own view. A view in between may have begun at its index
//! or before, and proposed other commands there. Those were not committed, or a report would show them. But null-dependency
//! elimination takes them for the only possible ones once a majority [has seen](Acceptor::has_seen) the index. A replica
//! therefore claims that only if it has a decision or that view's proposal at each index from the view's start. One of that
//! majority reports to every recovery in a later view, which then disregards the earlier proposal.

use super::acceptor::Acceptor;
use super::entry::Choice;
use super::record::Record;
use super::reply::Rejection;
use super::types::{Ballot, Index, PilotRole, ReplicaId};
use crate::mutation::Mutation;

/// A proposal that may have been committed on the fast path, and may as well conflict with a committed entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Doubt {
    /// The commands and the dependency that were proposed.
    pub proposal: Choice,
    /// The proposer and the replicas that have reported.
    pub(super) known_voters: Vec<ReplicaId>,
}

/// One replica's report of the entries that conflict with a proposal.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Conflicts {
    /// Whether a conflicting entry is committed.
    pub committed: bool,
    /// The conflicting entries whose decision the replica does not know.
    pub undecided: Vec<Index>,
    /// The replicas that have proposed the conflicting entries.
    pub proposers: Vec<ReplicaId>,
}

/// The result of a validation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// This choice is safe.
    Chosen(Choice),
    /// These entries of the other log must be decided first, or more replicas must answer.
    Pending(Vec<Index>),
}

impl Acceptor {
    /// Records a fence for a proposal with dependency `dep`, and reports what conflicts with it (Validate).
    ///
    /// # Errors
    ///
    /// Rejects the request for the same reasons as [`prepare`](Self::prepare).
    pub fn validate(
        &mut self,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
        dep: Index,
    ) -> Result<Conflicts, Rejection> {
        self.prepare(role, index, ballot)?;
        if !self.mutates(Mutation::NoFence) {
            self.record_fence(role, index, dep);
        }
        Ok(self.conflicts(role, index, dep))
    }

    /// Returns the entries that conflict with a proposal at an index that this replica has not executed.
    pub fn conflicts(&self, role: PilotRole, index: Index, dep: Index) -> Conflicts {
        let other = &self.logs[role.other()];
        let mut found = Conflicts {
            committed: self.executed_deps[role.other()].conflicts_with(index, dep),
            ..Conflicts::default()
        };
        for later in dep.max(other.base()).until(other.known()) {
            let entry = other.get(later);
            let Some(entry) =
                entry.filter(|entry| entry.recorded_dep().is_some_and(|dep| dep < index))
            else {
                continue;
            };
            if entry.commit.is_some() {
                found.committed = true;
                continue;
            }
            found.undecided.push(later);
            if let Some(vote) = &entry.vote
                && !vote.is_placeholder()
                && vote.proposed < index
                && !found.proposers.contains(&vote.value.origin.pilot)
            {
                found.proposers.push(vote.value.origin.pilot);
            }
        }
        found
    }

    /// Applies rules 2 to 4 to the answers so far, and to the decisions that this replica knows now.
    pub fn resolve(
        &self,
        role: PilotRole,
        index: Index,
        doubt: &Doubt,
        answers: &[(ReplicaId, Conflicts)],
    ) -> Resolution {
        let own = self.conflicts(role, index, doubt.proposal.dep);
        let answers = answers.iter().map(|(_, conflicts)| conflicts);
        let is_refuted = own.committed || answers.clone().any(|answer| answer.committed);
        let is_fifth =
            |id| !doubt.known_voters.contains(id) || self.mutates(Mutation::AnyProposerIsRival);
        let has_rival = answers
            .clone()
            .flat_map(|answer| &answer.proposers)
            .any(is_fifth);
        if (is_refuted && !self.mutates(Mutation::IgnoreCommittedConflicts))
            || (has_rival && !self.mutates(Mutation::IgnoreRivals))
        {
            return Resolution::Chosen(Choice::NOOP);
        }
        let has_majority = answers.len() >= self.quorums.majority();
        let mut pending = Vec::from_iter(answers.flat_map(|answer| &answer.undecided).copied());
        pending.retain(|index| !self.is_decided(role.other(), *index));
        if has_majority && (pending.is_empty() || self.mutates(Mutation::IgnoreUndecidedConflicts))
        {
            return Resolution::Chosen(doubt.proposal.clone());
        }
        pending.sort_unstable();
        pending.dedup();
        Resolution::Pending(pending)
    }

    pub(super) fn record_fence(&mut self, role: PilotRole, index: Index, dep: Index) {
        if let Some(entry) = self.logs[role].get_or_make(index)
            && entry.fence.is_none_or(|fence| dep < fence)
        {
            entry.fence = Some(dep);
            self.logs[role].entry_changed(index);
            self.note(|| Record::Fenced(role, index, dep));
        }
    }

    /// The last index at which this member may have proposed. It stays zero in a group that needs no validation.
    pub fn last_own_proposal(&self, role: PilotRole) -> Index {
        self.last_own_proposal[role]
    }

    pub(super) fn note_own_proposal(&mut self, role: PilotRole, index: Index) {
        if self.quorums.needs_validation() && !self.mutates(Mutation::ForgetOwnProposals) {
            self.last_own_proposal[role] = self.last_own_proposal[role].max(index);
        }
    }

    /// Notes that the member which this replica replaces may have proposed up to `index`.
    pub fn inherit_proposals(&mut self, role: PilotRole, index: Index) {
        if !self.mutates(Mutation::ForgetPredecessorProposals) {
            self.note_own_proposal(role, index);
            self.note(|| Record::ProposedUpTo(role, index));
        }
    }

    /// Whether this replica's reports keep a validation from choosing an earlier view's proposal between the start of the
    /// current view and `last`.
    pub(super) fn excludes_earlier_views(&self, role: PilotRole, last: Index) -> bool {
        let (log, view) = (&self.logs[role], self.views[role].current);
        if !self.quorums.needs_validation()
            || view.number == 0
            || self.mutates(Mutation::SeeAcrossGaps)
        {
            return true;
        }
        let mut open = log.committed().max(view.start.previous()).until(last);
        open.all(|index| {
            self.is_decided(role, index) || self.only_batch(role, index, view).is_some()
        })
    }
}
