//! The invariants of Raft (figure 3 of the paper), as far as one replica can see them.
//!
//! They are checked in every build, at most once for a batch or a message. A replica that finds one broken panics: the group can go on
//! without it, whereas it would answer clients from a state that the others do not share.

use crate::replica::Raft;
use crate::state::RaftState;
use crate::storage::Batch;
use crate::types::{LogIndex, ReplicaId, Term};

impl Raft {
    /// Election safety: a term has at most one leader.
    pub(crate) fn assert_only_leader(&self, state: &RaftState, leader: ReplicaId, term: Term) {
        if let Some(known) = state.leader.filter(|_| term == state.term()) {
            assert!(
                known == leader,
                "election safety: {} knows that {known} and {leader} both lead {term}",
                self.me
            );
        }
    }

    /// Leader completeness: no leader contradicts an entry that is committed.
    pub(crate) fn assert_uncommitted(&self, state: &RaftState, contradicted: LogIndex) {
        assert!(
            contradicted > state.commit,
            "leader completeness: the leader of {} contradicts {contradicted}, which {} has committed",
            state.term(),
            self.me
        );
    }

    /// Log matching: a log has no gaps, and its terms neither decrease nor exceed the replica's own.
    pub(crate) fn assert_continues_log(&self, state: &RaftState, batch: &Batch) {
        let (last, last_term) = (state.log.last(), state.log.last_term());
        let (first, term) = (batch.first(), batch.term());
        assert!(
            first == last.next() && last_term <= term && term <= state.term(),
            "log matching: in {}, {} appends {first} of {term} to {last} of {last_term}",
            state.term(),
            self.me
        );
    }

    /// Majorities overlap: a leader changes the members only after it has committed their last change, and in its own term.
    pub(crate) fn assert_may_change_members(&self, state: &RaftState) {
        let group_at = |index| state.membership.group_at(index);
        assert!(
            state.log.term_at(state.commit) == Some(state.term())
                && group_at(state.commit) == group_at(state.log.last()),
            "membership: {} begins a change while another may be under way",
            self.me
        );
    }

    /// State machine safety: an entry that is applied is the committed one. By log matching, so are all before it.
    pub(crate) fn assert_committed(&self, state: &RaftState, index: LogIndex, term: Term) {
        assert!(
            index <= state.commit && state.log.term_at(index) == Some(term),
            "state machine safety: {} applies {index} of {term}, which is not the committed entry",
            self.me
        );
    }

    /// State machine safety: only entries that were applied are forgotten.
    pub(crate) fn assert_applied(&self, state: &RaftState, compacted: LogIndex) {
        assert!(
            compacted <= state.applied,
            "state machine safety: {} compacts up to {compacted}, but has applied only {}",
            self.me,
            state.applied
        );
    }

    /// State machine safety: a leader applies its own entries right after all that come before them.
    pub(crate) fn assert_applies_in_order(&self, state: &RaftState, batch: Option<&Batch>) {
        if let Some(first) = batch.map(Batch::first) {
            assert!(
                first == state.applied.next(),
                "state machine safety: {} applies {first} after {}",
                self.me,
                state.applied
            );
        }
    }
}
