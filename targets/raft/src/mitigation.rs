//! A slow leader hands over to a follower that has shown that it would be faster.
//!
//! # The problem
//!
//! Quorums tolerate a slow follower, but not a slow leader. Yet a leader cannot tell by itself whether a change would help:
//! its writes are just as slow if all disks or links are, and it is short of CPU time whenever the load is high. Nor can it
//! compare itself with what a follower measures in passing, because a follower has less to do.
//!
//! # The rule
//!
//! The leader keeps measuring the *delay* of its writes ([`delay`]). If that exceeds [`MIN_DELAY`], it asks one follower
//! to *rehearse* its job ([`rehearsal`]). It hands over if its own delay, both before and after, is [`MIN_SPEEDUP`] times that
//! of the rehearsal. Every resource enters both figures:
//!
//! | resource | the leader's delay | the rehearsal |
//! |---|---|---|
//! | network | Its batches wait for a majority. | The follower sends as many bytes to a majority without the leader. |
//! | disk | Its batches wait for the followers' flushes. Its own flushes count if they are slow. | Each member of that majority answers as late as its flushes end. |
//! | CPU | The time in which it works or waits for a CPU is left out, unless it is starved and the follower has far more. | The follower proves that by using as much. |
//! | memory | Nothing is left out while it is paging. | A follower that is paging declines. |
//!
//! A backlogged leader's delay has no bound, so any follower that completes a rehearsal is faster. A full disk needs no
//! rehearsal, because every reply tells whether the follower has space.
//!
//! # Why the leadership does not go round
//!
//! A rehearsal meets whatever slows all members: it uses the same disks and the same kind of links as a write, and it needs
//! more CPU time than the leader gets. What it cannot reproduce, the work for the clients, is left out of the leader's
//! delay. Equal members therefore differ by less than the factor that a hand-over requires, and a new leader needs no period
//! of grace. The successor's majority excludes the old leader, so it does not depend on the member that it replaces.
//!
//! A wrong decision costs a change of leader, but never safety: the successor is elected as after any transfer.

mod commits;
mod delay;
mod rehearsal;
mod retries;
mod usage;

use std::rc::Rc;
use std::time::Duration;

use depfast::ValueEvent;
use depfast::detect::{Alert, Finding};

use crate::replica::Raft;
use crate::storage::DiskSpace;
use crate::types::{ReplicaId, Term};
pub(crate) use commits::CommitTimes;
use delay::Delays;
use rehearsal::{MAX_REHEARSAL_TIME, Report, Task};
use retries::Retries;

/// A shorter delay is not worth a change of leader, which interrupts the clients for longer than that.
const MIN_DELAY: Duration = Duration::from_millis(5);
/// The factor by which a successor must be faster. Equal members can differ by a factor of two, because a batch may wait for
/// the flush before its own, and a rehearsal waits for only one.
const MIN_SPEEDUP: u32 = 3;
/// The leader samples its delay at this interval.
const PERIOD: Duration = Duration::from_millis(100);

impl Raft {
    /// Transfers the leadership when a follower would be faster.
    pub(crate) async fn watch_own_health_while_leading(self: Rc<Self>, term: Term) {
        let (mut delays, mut retries) = (Delays::new(&self), Retries::default());
        loop {
            self.env.timeout("own health", PERIOD).await;
            if delays.sample(&self, term).is_none() {
                return;
            }
            if self.is_full_alone(term) {
                self.transfer_in(term, None).await;
                // If the transfer has failed, the reads that it has held up are served before the next attempt.
                let pause = self.timing.election_timeout.end;
                self.env.timeout("own health", pause).await;
                continue;
            }
            let Some((delay, task)) = delays.at_worst() else {
                continue;
            };
            if delay < MIN_DELAY || !retries.is_due(self.env.now(), delay) {
                continue;
            }
            let began = self.env.now();
            if let Some(first) = retries.choose(|asked| self.likely_successor(term, asked))
                && let Some((follower, report)) =
                    self.first_report(first, task, &mut delays, term).await
                && let Some(own) = delays.compared_with(report, began)
                // A hiccup of all members may begin too late for the rehearsal to meet it, but then not before it.
                && self.is_outdone(own.min(delay), follower, report)
            {
                return self.give_way_to(term, follower).await;
            }
            retries.note_attempt(self.env.now(), delay);
        }
    }

    /// Has `first` rehearse, and keeps sampling until there is a report.
    ///
    /// One follower rehearses at a time, so that the others keep the quorum fast. But a leader's bad network can stall a
    /// single connection for seconds, so the next follower is asked as well if the latest has fallen silent.
    async fn first_report(
        &self,
        first: ReplicaId,
        task: Task,
        delays: &mut Delays,
        term: Term,
    ) -> Option<(ReplicaId, Report)> {
        let (answer, mut asked) = (ValueEvent::new(&self.env, None), vec![first]);
        self.ask_to_rehearse(first, task, &answer);
        let deadline = self.env.now() + MAX_REHEARSAL_TIME + self.timing.election_timeout.end;
        while answer.with(Option::is_none) && self.env.now() < deadline {
            if asked.iter().all(|id| self.has_fallen_silent(term, *id))
                && let Some(next) = self.likely_successor(term, &asked)
            {
                self.ask_to_rehearse(next, task, &answer);
                asked.push(next);
            }
            let answered = answer.wait("successor's rehearsal", Option::is_some);
            let _either_way = self.env.within("own health", PERIOD, answered).await;
            delays.sample(self, term)?;
        }
        let (follower, report) = answer.get()?;
        Some((follower, report?))
    }

    /// Applies the rule to the leader's `own` delay, and raises an alert if `follower` should lead.
    fn is_outdone(&self, own: Duration, follower: ReplicaId, report: Report) -> bool {
        let threshold = MIN_DELAY.max(report.delay() * MIN_SPEEDUP);
        if own <= threshold {
            return false;
        }
        let finding = Finding {
            label: format!("delay of a write, compared with {follower} as the leader"),
            measured: own.as_secs_f64(),
            threshold: threshold.as_secs_f64(),
        };
        let alert = Alert::new(self.env.now(), "mitigation", finding);
        self.env.alerts().raise(alert);
        true
    }

    /// Whether this leader refuses writes that a majority of others could store.
    fn is_full_alone(&self, term: Term) -> bool {
        let mut state = self.state.borrow_mut();
        let group = self.group.borrow();
        self.wal.space().get() == DiskSpace::Full
            && state
                .leader_state(term)
                .is_some_and(|leading| leading.followers_with_space(&group) > group.len() / 2)
    }
}
