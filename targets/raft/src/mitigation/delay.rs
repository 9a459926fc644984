//! The delay of a leader's writes, as a median over its latest samples.

use std::collections::VecDeque;
use std::time::Duration;

use depfast::Instant;
use kv::health::{MAX_PAGE_FAULT_RATE, SLOW_FLUSH};

use super::commits::CommitTime;
use super::rehearsal::{MAX_PROBE_BYTES, Report, Task};
use super::usage::{Reading, Usage};
use crate::replica::Raft;
use crate::storage::Lsn;
use crate::types::Term;

/// The median covers samples of this total length, so a hiccup of half of it is ignored.
const WINDOW: Duration = Duration::from_millis(500);
/// The CPU time that a batch is assumed to need. A starved leader delays its clients mostly before their requests are in a
/// batch, where nothing measures them. With this value, any starved leader reaches [`MIN_DELAY`](super::MIN_DELAY).
const BATCH_WORK: Duration = Duration::from_millis(1);
/// Stands for a delay without a bound. It exceeds every timeout, and can still be multiplied.
const UNBOUNDED: Duration = Duration::from_secs(3600);

struct Sample {
    end: Instant,
    usage: Usage,
    commit: CommitTime,
    /// How long the leader's own flushes take.
    flush: Duration,
    bytes_in_flight: usize,
}

impl Sample {
    /// Returns the delay that a successor would avoid, given whether that one has far more CPU time.
    fn delay(&self, has_more_cpu: bool) -> Duration {
        let starved = self.usage.starved_share().filter(|_| has_more_cpu);
        if let Some(share) = starved {
            let work = Duration::try_from_secs_f64(BATCH_WORK.as_secs_f64() / share);
            return self.commit.whole.max(self.flush) + work.unwrap_or(UNBOUNDED);
        }
        let commit = if self.usage.pages_more_than(MAX_PAGE_FAULT_RATE) {
            self.commit.whole
        } else {
            self.commit.idle
        };
        // A rehearsal sends only a part of large batches, so it is compared with the same part of their time.
        let part = MAX_PROBE_BYTES as f64 / self.bytes_in_flight.max(MAX_PROBE_BYTES) as f64;
        // The followers commit without the leader's disk, so that matters only if it may fall behind.
        let flush = Some(self.flush.saturating_sub(self.usage.lost()));
        let flush = flush.filter(|flush| *flush > SLOW_FLUSH);
        commit.mul_f64(part).max(flush.unwrap_or_default())
    }
}

/// A leader's latest samples. Periods in which it had nothing to do are left out, so that rare requests count too.
pub(super) struct Delays {
    samples: VecDeque<Sample>,
    reading: Reading,
    durable: Lsn,
}

impl Delays {
    pub(super) fn new(raft: &Raft) -> Self {
        Self {
            samples: VecDeque::new(),
            reading: Reading::now(&raft.env),
            durable: raft.wal.durable().get(),
        }
    }

    /// Samples the time since the previous call. Returns `None` if the replica does not lead in `term` any more.
    pub(super) fn sample(&mut self, raft: &Raft, term: Term) -> Option<()> {
        let mut state = raft.state.borrow_mut();
        let leading = state.leader_state(term)?;
        let oldest = leading.oldest_in_flight();
        let commit = leading.commit_times.take(&raft.env, oldest);
        let (reading, durable) = (Reading::now(&raft.env), raft.wal.durable().get());
        let usage = reading.since(self.reading);
        let flush = if raft.is_backlogged() {
            Some(UNBOUNDED)
        } else {
            (durable > self.durable || !raft.wal.is_durable()).then(|| raft.wal.flush_time())
        };
        (self.reading, self.durable) = (reading, durable);
        if commit.is_some() || flush.is_some() || usage.starved_share().is_some() {
            self.samples.push_back(Sample {
                end: reading.at,
                usage,
                commit: commit.unwrap_or_default(),
                flush: flush.unwrap_or_default(),
                bytes_in_flight: leading.bytes_in_flight(),
            });
            while length(self.samples.iter().skip(1)) >= WINDOW {
                self.samples.pop_front();
            }
        }
        Some(())
    }

    /// Returns the delay that the best possible successor would avoid, and what it must rehearse to show that.
    pub(super) fn at_worst(&self) -> Option<(Duration, Task)> {
        let median = self.median(true)?;
        let bytes = self.samples.iter().map(|sample| sample.bytes_in_flight);
        let task = Task::new(bytes.max()?, median.usage.starved_share());
        Some((median.delay(true), task))
    }

    /// Returns the delay that the author of `report` would avoid, unless the leader has been idle since it `asked` for that.
    pub(super) fn compared_with(&self, report: Report, asked: Instant) -> Option<Duration> {
        self.samples.back().filter(|latest| latest.end > asked)?;
        let median = self.median(report.has_more_cpu)?;
        Some(median.delay(report.has_more_cpu))
    }

    fn median(&self, has_more_cpu: bool) -> Option<&Sample> {
        (length(self.samples.iter()) >= WINDOW).then_some(())?;
        weighted_median(Vec::from_iter(&self.samples), |sample| {
            (sample.delay(has_more_cpu), sample.usage.length)
        })
    }
}

/// Returns the sample with the median delay, given each one's delay and length. A sample counts by its length, because a slow
/// replica takes few of them.
pub(super) fn weighted_median<T>(
    mut samples: Vec<T>,
    measure: impl Fn(&T) -> (Duration, Duration),
) -> Option<T> {
    samples.sort_by_key(|sample| measure(sample).0);
    let total: Duration = samples.iter().map(|sample| measure(sample).1).sum();
    let mut covered = Duration::ZERO;
    samples.into_iter().find(|sample| {
        covered += measure(sample).1;
        covered >= total / 2
    })
}

fn length<'a>(samples: impl Iterator<Item = &'a Sample>) -> Duration {
    samples.map(|sample| sample.usage.length).sum()
}
