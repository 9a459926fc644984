//! The rules that keep reads current, checked against the times at which followers have confirmed a leader.
//!
//! A stale read needs a rare coincidence even when one of these rules is broken, so clients alone would seldom notice.

use std::collections::BTreeMap;

use depfast::Instant;
use depfast_raft::ReplicaId;

use crate::cluster::ELECTION_TIMEOUT;

/// For each follower, when it has answered an append, and when the latest append that it had answered by then was sent.
#[derive(Default)]
pub(crate) struct Confirmations(BTreeMap<ReplicaId, Vec<(Instant, Instant)>>);

impl Confirmations {
    pub(crate) fn add(&mut self, follower: ReplicaId, sent: Instant, answered: Instant) {
        let answers = self.0.entry(follower).or_default();
        answers.push((
            answered,
            answers.last().map_or(sent, |last| last.1.max(sent)),
        ));
    }

    /// Whether a lease may rely on this replica to refuse its vote. The margin allows for the rates of the clocks.
    pub(crate) fn is_bound(&self, id: ReplicaId, now: Instant) -> bool {
        let latest = self.0.get(&id).and_then(|answers| answers.last());
        latest.is_some_and(|(_, sent)| now.since(*sent) < ELECTION_TIMEOUT * 19 / 20)
    }

    /// How many followers were sent an append and have answered it between two times, given in nanoseconds.
    pub(crate) fn count_between(&self, from: u64, to: u64) -> usize {
        let has_confirmed = |answers: &&Vec<(Instant, Instant)>| {
            let in_time = answers.partition_point(|(answered, _)| answered.as_nanos() <= to);
            answers[..in_time]
                .last()
                .is_some_and(|(_, sent)| sent.as_nanos() >= from)
        };
        self.0.values().filter(has_confirmed).count()
    }
}
