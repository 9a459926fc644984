//! The placeholder with which a restarted pilot replaces a proposal that it may have lost.
//!
//! # The problem
//!
//! A pilot sends a proposal while it is still flushing it, so that a write takes the time of one flush and not of two. A
//! crash can therefore leave other replicas with a proposal that its own pilot does not remember. That matters because a
//! recovery that does not hear from the pilot counts the pilot as a voter without asking (see [`choose`](super::choose)).
//!
//! # What a recovery needs from that vote
//!
//! It needs two things. The pilot must raise the dependency of every entry of the other log that conflicts with the
//! proposal, and it must tell every candidate for its role to begin after the proposal. A placeholder at the proposal's
//! index does both: its dependency is the least there is, so it conflicts with all that the proposal conflicted with, and it
//! makes the log as long as it was. It is the first thing that a restarted replica logs, so it is durable before any answer.
//!
//! # A placeholder stands wherever one is needed
//!
//! A proposal at index `i` leaves before its own flush only if the pilot's proposal at `i - 1`, of the same view, is durable.
//! A crash keeps a prefix of the log file. If the proposal at `i` was sent and is lost, that prefix ends between the two
//! proposals. All that time the replica was the pilot of that view and its log ended at `i - 1`, or it would not have proposed
//! at `i`. So the restarted replica finds itself named as the pilot, and the index after its log is `i`. The proposal at
//! `i + 1` was not sent, because the one at `i` was not durable.
//!
//! # A placeholder does no harm wherever it stands
//!
//! A replica cannot tell whether it has lost a proposal, so most placeholders stand for nothing. One can even stand on an
//! entry that an earlier pilot has committed: a successor that lags learns of its own view from the others, and restarts. So
//! everything that reads a vote must be safe with a placeholder at any index:
//!
//! - It overwrites nothing, because it is put after the end of the log.
//! - It raises the dependencies of votes and proposals in the other log. A greater dependency only makes an entry wait for
//!   more, and a pilot recovers the entries that its log waits for.
//! - It makes later views begin later, and their pilots recover every entry before their beginning.
//! - Its batch is never decided or taken for an entry's only batch, because both need the view of a real proposal.
//! - A recovery treats it as no vote at all. Its replica has sent no vote for that entry, so this is the truth. If the replica
//!   is the pilot that lost the proposal, it has not decided the entry either, since it decides only after the flush.
//!
//! The last point must not be left to the order of views: the view of a placeholder names its replica, and sorts after the
//! first view of a pilot with a lower number.

use super::acceptor::Acceptor;
use super::entry::{Value, Vote};
use super::types::{Index, PilotRole, ReplicaId, View};
use crate::batch::Batch;

impl Vote {
    /// Stands for a proposal that `pilot` may have sent, and lost in a crash. Log files hold it in this form.
    pub const fn placeholder(pilot: ReplicaId) -> Self {
        let origin = View {
            number: 0,
            pilot,
            start: Index::ZERO,
        };
        Self {
            value: Value {
                origin,
                batch: Batch::empty(),
            },
            // This differs from `dep`, so that the vote agrees to nothing.
            proposed: Index(1),
            dep: Index::ZERO,
        }
    }

    /// Whether this is a placeholder. No real view begins before the first index.
    pub fn is_placeholder(&self) -> bool {
        self.value.origin.start == Index::ZERO
    }
}

impl Acceptor {
    /// Puts a placeholder after the log of each role whose pilot this replica was. It must be called after a restart, before
    /// anything else changes.
    pub fn assume_lost_proposal(&mut self) {
        for role in PilotRole::BOTH {
            if self.views[role].current.pilot == self.me {
                let index = self.logs[role].last().next();
                self.record_vote(role, index, Vote::placeholder(self.me));
            }
        }
    }
}
