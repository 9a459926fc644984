//! The acceptor: the rules by which one replica votes, accepts, promises and decides.

use super::choose::PrepareReport;
use super::entry::{Choice, Commit, Entry, Value, Vote};
use super::executed_deps::ExecutedDeps;
use super::log::Log;
use super::record::Record;
use super::reply::{AcceptReply, FastReply, Rejection};
use super::types::{Ballot, FastQuorum, Index, PerPilot, PilotRole, Quorums, ReplicaId, View};
use super::view::ViewState;
use crate::batch::Batch;
use crate::mutation::Mutation;

/// The protocol state of one replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Acceptor {
    pub(super) me: ReplicaId,
    pub(super) quorums: Quorums,
    pub(super) logs: PerPilot<Log>,
    pub(super) views: PerPilot<ViewState>,
    /// The greatest dependency of the copilot's executed entries.
    pub(super) greatest_dep: Index,
    /// For each log, a view and the index up to which a majority has seen the log in that view. No later view begins
    /// before that index.
    pub(super) majority_seen: PerPilot<Option<(View, Index)>>,
    pub(super) last_own_proposal: PerPilot<Index>,
    pub(super) executed_deps: PerPilot<ExecutedDeps>,
    mutation: Option<Mutation>,
    /// The changes that are not in the log file yet, or `None` for an in-memory replica.
    pub(super) journal: Option<Vec<Record>>,
}

/// A proposal of a pilot, with its own vote.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Proposal {
    /// The position of the entry in its pilot's log.
    pub index: Index,
    /// The pilot's own vote, which holds the proposed batch and dependency.
    pub vote: Vote,
    /// The view of the other role in which the pilot knows the dependency.
    pub dep_view: View,
}

impl Acceptor {
    /// Creates the state of a new replica. The first two of `members` are pilot and copilot.
    ///
    /// # Panics
    ///
    /// Panics if there are fewer than two members.
    pub fn new(me: ReplicaId, members: &[ReplicaId], keeps_journal: bool) -> Self {
        let [pilot, copilot, ..] = members else {
            panic!("a group has three members or more")
        };
        Self {
            me,
            quorums: Quorums::new(members.len()),
            logs: PerPilot::default(),
            views: PerPilot::new(|role| {
                ViewState::first(match role {
                    PilotRole::Pilot => *pilot,
                    PilotRole::Copilot => *copilot,
                })
            }),
            greatest_dep: Index::ZERO,
            majority_seen: PerPilot::default(),
            last_own_proposal: PerPilot::default(),
            executed_deps: PerPilot::default(),
            mutation: None,
            journal: keeps_journal.then(Vec::new),
        }
    }

    /// Sets the fast quorum of a new replica.
    ///
    /// # Panics
    ///
    /// Panics if the fast quorum is a majority and the group has more than five members.
    #[must_use]
    pub fn with_fast_quorum(mut self, fast_quorum: FastQuorum) -> Self {
        self.quorums.fast_quorum = fast_quorum;
        assert!(
            !self.quorums.needs_validation() || self.quorums.members == 5,
            "validation is safe only with five members"
        );
        self
    }

    /// Sets the violation that the replica commits on purpose.
    #[cfg(feature = "mutations")]
    pub const fn set_mutation(&mut self, mutation: Option<Mutation>) {
        self.mutation = mutation;
    }

    pub(super) fn mutates(&self, mutation: Mutation) -> bool {
        cfg!(feature = "mutations") && self.mutation == Some(mutation)
    }

    /// The number that identifies the replica within its group.
    pub const fn me(&self) -> ReplicaId {
        self.me
    }

    /// Returns the group's quorum sizes.
    pub const fn quorums(&self) -> Quorums {
        self.quorums
    }

    /// Returns the log of a role.
    pub fn log(&self, role: PilotRole) -> &Log {
        &self.logs[role]
    }

    /// Returns the current and the promised view of a role.
    pub fn view_state(&self, role: PilotRole) -> &ViewState {
        &self.views[role]
    }

    /// Proposes a batch and votes for it. Returns `None` unless this replica is the active pilot of the role's current
    /// view.
    pub fn propose(&mut self, role: PilotRole, batch: Batch) -> Option<Proposal> {
        let view_state = self.views[role];
        if view_state.current.pilot != self.me || !view_state.is_active() {
            return None;
        }
        let index = self.first_free(role);
        let dep = self.logs[role.other()]
            .known()
            .max(self.last_own_proposal[role.other()]);
        let vote = Vote {
            value: Value {
                origin: view_state.current,
                batch,
            },
            proposed: dep,
            dep,
        };
        self.record_vote(role, index, vote.clone())?;
        Some(Proposal {
            index,
            vote,
            dep_view: self.views[role.other()].current,
        })
    }

    /// Answers a pilot's proposal of `value` with dependency `dep` (FastAccept).
    ///
    /// # Errors
    ///
    /// Rejects the request if the view is over, the entry is decided, or a higher ballot was promised.
    pub fn fast_accept(
        &mut self,
        role: PilotRole,
        index: Index,
        value: Value,
        dep: Index,
        dep_view: View,
    ) -> Result<FastReply, Rejection> {
        self.assert_may_vote(role, index, value.origin, dep);
        let ballot = Ballot::initial(value.origin);
        let entry = self.entry_for(role, index, ballot)?;
        let repeated = entry
            .vote
            .as_ref()
            .filter(|vote| vote.value.origin == value.origin)
            .map(|vote| vote.dep);
        if let Some((accepted, _)) = &entry.accepted
            && *accepted >= ballot
            && repeated.is_none()
        {
            return Err(Rejection::Promised(*accepted));
        }
        let answered = repeated.unwrap_or_else(|| {
            let vote = Vote {
                value,
                proposed: dep,
                dep: self.compatible_dep(role, index, dep),
            };
            let answered = vote.dep;
            self.record_vote(role, index, vote);
            answered
        });
        let dep_seen = self.has_seen(role.other(), dep, dep_view);
        Ok(FastReply {
            dep: answered,
            dep_seen,
        })
    }

    /// The proposed dependency, or the last entry of the other log that conflicts with it.
    fn compatible_dep(&self, role: PilotRole, index: Index, dep: Index) -> Index {
        let other = &self.logs[role.other()];
        let conflicts = |later: &Index| {
            let recorded = other.get(*later).and_then(Entry::recorded_dep);
            recorded.is_some_and(|recorded| recorded < index)
        };
        // Truncated entries are not known to be compatible.
        let floor = dep.max(other.base());
        // Rule 5 of `validate.rs`.
        let floor = floor.max(self.last_own_proposal[role.other()]);
        floor
            .until(other.known())
            .rev()
            .find(conflicts)
            .unwrap_or(floor)
    }

    /// Whether this replica knows index `dep` of a role's log in exactly this view, so that no later view can begin
    /// before it.
    pub fn has_seen(&self, role: PilotRole, dep: Index, view: View) -> bool {
        let view_state = &self.views[role];
        view_state.is_active()
            && view_state.current == view
            && self.logs[role].known() >= dep
            && self.excludes_earlier_views(role, dep)
    }

    /// Accepts a choice (Accept).
    ///
    /// # Errors
    ///
    /// Rejects the request for the same reasons as [`fast_accept`](Self::fast_accept).
    pub fn accept(
        &mut self,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
        choice: Choice,
        dep_view: View,
    ) -> Result<AcceptReply, Rejection> {
        let dep_seen = self.has_seen(role.other(), choice.dep, dep_view);
        self.entry_for(role, index, ballot)?;
        self.assert_may_accept(role, index, ballot, &choice);
        self.record_acceptance(role, index, ballot, choice);
        Ok(AcceptReply { dep_seen })
    }

    /// Promises to reject lower ballots for an entry, and reports the replica's vote and acceptance (Prepare).
    ///
    /// # Errors
    ///
    /// Rejects the request if the view is over or a higher ballot was promised.
    pub fn prepare(
        &mut self,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
    ) -> Result<PrepareReport, Rejection> {
        let entry = self.entry_for(role, index, ballot)?;
        let fresh = entry.promised != Some(ballot);
        entry.promised = Some(ballot);
        let report = PrepareReport {
            accepted: entry.accepted.clone(),
            vote: entry.vote.clone(),
        };
        if fresh {
            self.note(|| Record::Promised(role, index, ballot));
        }
        Ok(report)
    }

    /// Returns the undecided entry that a request refers to, unless its ballot must be rejected.
    fn entry_for(
        &mut self,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
    ) -> Result<&mut Entry, Rejection> {
        self.enter(role, ballot.view)?;
        let base = self.logs[role].base();
        let Some(entry) = self.logs[role].get_or_make(index) else {
            return Err(Rejection::Forgotten(base));
        };
        if let Some(commit) = &entry.commit {
            return Err(Rejection::Committed(commit.clone()));
        }
        match entry.promised {
            Some(promised) if promised > ballot => Err(Rejection::Promised(promised)),
            _ => Ok(entry),
        }
    }

    /// A ballot of this replica for the next attempt at an entry, higher than all that it knows.
    pub fn next_ballot(&self, role: PilotRole, index: Index) -> Ballot {
        let view = self.views[role].current;
        let promised = self.logs[role]
            .get(index)
            .and_then(|entry| entry.promised)
            .filter(|promised| promised.view == view);
        Ballot {
            view,
            round: promised.map_or(1, |promised| promised.round + 1),
            proposer: self.me,
        }
    }

    /// Whether the pilot of `view` may still decide its proposal by itself, because no other replica has tried to
    /// decide it.
    pub fn is_uncontested(&self, role: PilotRole, index: Index, view: View) -> bool {
        let initial = Ballot::initial(view);
        let view_state = &self.views[role];
        let entry = self.logs[role].get(index);
        view_state.is_active()
            && view_state.current == view
            && entry.is_some_and(|entry| {
                entry.commit.is_none() && entry.promised.is_none_or(|promised| promised <= initial)
            })
    }

    /// Records a decision. Returns whether it was new to this replica.
    pub fn commit(&mut self, role: PilotRole, index: Index, commit: Commit) -> bool {
        self.assert_may_commit(role, index, &commit.choice);
        let Some(entry) = self.logs[role].get_or_make(index) else {
            return false;
        };
        if entry.commit.is_some() {
            return false;
        }
        let brief = entry.abbreviate(&commit.choice);
        entry.commit = Some(commit.clone());
        self.note_seen(role.other(), &commit);
        self.logs[role].entry_changed(index);
        self.note(|| match brief {
            Some(brief) => Record::BrieflyCommitted(role, index, brief, commit.dep_seen),
            None => Record::Committed(role, index, commit),
        });
        true
    }

    fn note_seen(&mut self, role: PilotRole, commit: &Commit) {
        let Some(view) = commit.dep_seen else { return };
        let found = (view, commit.choice.dep);
        let seen = &mut self.majority_seen[role];
        if seen.is_none_or(|known| known < found) {
            *seen = Some(found);
        }
    }

    pub(super) fn record_vote(&mut self, role: PilotRole, index: Index, vote: Vote) -> Option<()> {
        self.logs[role].get_or_make(index)?.vote = Some(vote.clone());
        if vote.value.origin.pilot == self.me {
            self.note_own_proposal(role, index);
        }
        self.logs[role].entry_changed(index);
        self.note(|| Record::Voted(role, index, vote));
        Some(())
    }

    pub(super) fn record_acceptance(
        &mut self,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
        choice: Choice,
    ) {
        if let Some(entry) = self.logs[role].get_or_make(index) {
            let brief = entry.abbreviate(&choice);
            entry.promised = Some(ballot);
            entry.accepted = Some((ballot, choice.clone()));
            self.logs[role].entry_changed(index);
            self.note(|| match brief {
                Some(brief) => Record::BrieflyAccepted(role, index, ballot, brief),
                None => Record::Accepted(role, index, ballot, choice),
            });
        }
    }

    /// Forgets executed entries up to `index`.
    pub fn truncate(&mut self, role: PilotRole, index: Index) {
        self.logs[role].truncate(index);
    }
}
