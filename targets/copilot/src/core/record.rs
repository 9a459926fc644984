//! The records of the log file, one for each change of the protocol state, and their replay.
//!
//! # A batch is logged once
//!
//! An acceptance or a decision is logged in brief if the entry's vote or its last acceptance has the same batch. That is safe because
//! replay finds the entry as it was when the record was made:
//!
//! - Each change of an entry has a record, and any number of crashes keeps a prefix of the records.
//! - A checkpoint holds all entries that are not executed, in full. An executed entry is decided, and gets no further record.
//! - After a snapshot was installed, the old file may get records that it cannot replay, because they are too far beyond its entries.
//!   None of them counted as durable, so they are passed over.

use super::acceptor::Acceptor;
use super::entry::{BriefChoice, Choice, Commit, Entry, Vote};
use super::types::{Ballot, Index, PerPilot, PilotRole, ReplicaId, View};
use super::view::ViewState;

/// A change of a replica's state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Record {
    /// The replica voted on a proposal.
    Voted(PilotRole, Index, Vote),
    /// The replica accepted a choice at this ballot.
    Accepted(PilotRole, Index, Ballot, Choice),
    /// The replica promised to reject lower ballots.
    Promised(PilotRole, Index, Ballot),
    /// The replica learned a decision.
    Committed(PilotRole, Index, Commit),
    /// The replica promised to take no part in earlier views.
    ViewPromised(PilotRole, u64, ReplicaId),
    /// The replica entered a later view of this role.
    ViewEntered(PilotRole, View),
    /// The replica validated a proposal with this dependency.
    Fenced(PilotRole, Index, Index),
    /// The member may have proposed up to this index, although its log file holds no such vote.
    ProposedUpTo(PilotRole, Index),
    /// The replica accepted a choice whose batch it held.
    BrieflyAccepted(PilotRole, Index, Ballot, BriefChoice),
    /// The replica learned a decision whose batch it held. The view is [`Commit::dep_seen`].
    BrieflyCommitted(PilotRole, Index, BriefChoice, Option<View>),
}

impl Acceptor {
    /// Removes and returns the changes since the previous call.
    pub fn take_journal(&mut self) -> Vec<Record> {
        self.journal
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default()
    }

    /// Whether the journal holds changes that have not been taken yet.
    pub fn has_unlogged_changes(&self) -> bool {
        self.journal
            .as_ref()
            .is_some_and(|journal| !journal.is_empty())
    }

    pub(super) fn note(&mut self, record: impl FnOnce() -> Record) {
        if let Some(journal) = &mut self.journal {
            journal.push(record());
        }
    }

    /// Returns the records that rebuild this state from one that knows only the executed entries.
    pub fn records_after_executed(&self) -> Vec<Record> {
        let mut records = Vec::new();
        for role in PilotRole::BOTH {
            let log = &self.logs[role];
            let proposed = self.last_own_proposal[role];
            records
                .extend((proposed > Index::ZERO).then_some(Record::ProposedUpTo(role, proposed)));
            for index in log.executed().until(log.last()) {
                let Some(entry) = log.get(index) else {
                    continue;
                };
                let Entry {
                    promised,
                    vote,
                    accepted,
                    commit,
                    fence,
                } = entry.clone();
                records.extend(fence.map(|dep| Record::Fenced(role, index, dep)));
                records.extend(vote.map(|vote| Record::Voted(role, index, vote)));
                let accepted =
                    accepted.map(|(ballot, choice)| Record::Accepted(role, index, ballot, choice));
                records.extend(accepted);
                // An acceptance implies a promise too, but possibly of a lower ballot.
                records.extend(promised.map(|ballot| Record::Promised(role, index, ballot)));
                records.extend(commit.map(|commit| Record::Committed(role, index, commit)));
            }
        }
        records
    }

    /// Starts from a state in which everything up to `executed` was executed.
    pub fn restore(
        &mut self,
        views: &PerPilot<ViewState>,
        executed: &PerPilot<Index>,
        greatest_dep: Index,
    ) {
        self.views = views.clone();
        self.install(executed, greatest_dep);
    }

    /// The whole choice for an entry, if this replica holds its batch.
    pub fn complete(&self, role: PilotRole, index: Index, brief: BriefChoice) -> Option<Choice> {
        self.logs[role].get(index)?.complete(brief)
    }

    /// Applies a logged record. Records are replayed in order, so views and votes never regress.
    pub fn replay(&mut self, record: Record) {
        let journal = self.journal.take();
        match record {
            Record::Voted(role, index, vote) => {
                self.record_vote(role, index, vote);
            }
            Record::Accepted(role, index, ballot, choice) => {
                self.record_acceptance(role, index, ballot, choice);
            }
            Record::Promised(role, index, ballot) => {
                if let Some(entry) = self.logs[role].get_or_make(index) {
                    entry.promised = Some(ballot);
                }
            }
            Record::Committed(role, index, commit) => {
                self.commit(role, index, commit);
            }
            Record::BrieflyAccepted(role, index, ballot, brief) => {
                if let Some(choice) = self.complete(role, index, brief) {
                    self.record_acceptance(role, index, ballot, choice);
                }
            }
            Record::BrieflyCommitted(role, index, brief, dep_seen) => {
                if let Some(choice) = self.complete(role, index, brief) {
                    self.commit(role, index, Commit { choice, dep_seen });
                }
            }
            Record::ViewPromised(role, number, pilot) => {
                self.views[role].promised = (number, pilot);
            }
            Record::ViewEntered(role, view) => {
                let _known_already = self.enter(role, view);
            }
            Record::Fenced(role, index, dep) => self.record_fence(role, index, dep),
            Record::ProposedUpTo(role, index) => self.note_own_proposal(role, index),
        }
        self.journal = journal;
    }
}
