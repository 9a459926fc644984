//! The times at which followers have confirmed a leader, against which leases and reads are checked.
//!
//! A stale read needs a rare coincidence even when one of their rules is broken, so clients alone would seldom notice.

use std::collections::BTreeMap;

use depfast::Instant;
use depfast_raft::{ReplicaId, Term};

use super::cluster::ELECTION_TIMEOUT;

/// For each follower and term, when it has answered an append, and when the latest append that it had answered by then was sent.
#[derive(Default)]
pub(crate) struct Confirmations(BTreeMap<(ReplicaId, Term), Vec<(Instant, Instant)>>);

impl Confirmations {
    pub(crate) fn add(
        &mut self,
        follower: ReplicaId,
        term: Term,
        sent: Instant,
        answered: Instant,
    ) {
        let answers = self.0.entry((follower, term)).or_default();
        answers.push((
            answered,
            answers.last().map_or(sent, |last| last.1.max(sent)),
        ));
    }

    /// Whether the lease of `term` may rely on this replica to refuse its vote. The margin allows for the rates of the clocks.
    pub(crate) fn is_bound_in(&self, id: ReplicaId, term: Term, now: Instant) -> bool {
        let latest = self.0.get(&(id, term)).and_then(|answers| answers.last());
        latest.is_some_and(|(_, sent)| now.since(*sent) < ELECTION_TIMEOUT * 19 / 20)
    }

    /// Whether any lease may rely on this replica to refuse its vote.
    pub(crate) fn is_bound(&self, id: ReplicaId, now: Instant) -> bool {
        self.0
            .keys()
            .any(|(follower, term)| *follower == id && self.is_bound_in(id, *term, now))
    }

    /// Whether a follower was sent an append and has answered it between two times, given in nanoseconds.
    pub(crate) fn has_confirmed(&self, id: ReplicaId, term: Term, (from, to): (u64, u64)) -> bool {
        self.0.get(&(id, term)).is_some_and(|answers| {
            let in_time = answers.partition_point(|(answered, _)| answered.as_nanos() <= to);
            answers[..in_time]
                .last()
                .is_some_and(|(_, sent)| sent.as_nanos() >= from)
        })
    }
}
