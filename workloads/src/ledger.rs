//! A trickle of writes beside the load, each to a key of its own, that are all read back.
//!
//! The load overwrites its keys, which hides a loss. These keys are never written again, so one read of each counts the losses.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use history::{Input, Operation, Output};
use records::CheckedWrite;
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::{Share, Span};

use crate::{Keys, LoadJob, PhaseSegment, WorkerIndex, Workload};

/// These keys lie far beyond those of any load, and still have no more digits.
pub(crate) const FIRST_KEY: u64 = 999_000_000_000;

/// The pause between two writes. A loss of fewer writes than the load makes in this time may go unnoticed.
const MIN_PAUSE: Span = Span::millis(100);

/// A long trial has longer pauses, so that reading back takes only seconds.
const PLANNED_WRITES: u32 = 2000;

/// The workers are stopped when their work is done, and end by themselves this long after the load should have.
const LIFETIME_MARGIN: Span = Span::seconds(3600);

const READERS: NonZeroU32 = NonZeroU32::new(8).expect("8 is not zero");

/// Returns the job that writes beside this load. It connects as a client of the load does.
pub fn writer(load: &LoadJob) -> LoadJob {
    let pause = (length(load) / PLANNED_WRITES).max(MIN_PAUSE.duration());
    let workload = Workload {
        clients: NonZeroU32::MIN,
        think: Some(Span::millis(1)),
        sticky: load.workload.sticky,
        ..requests(load, u32::MAX.into())
    };
    LoadJob {
        rest: Some(pause.into()),
        ..job(load, workload)
    }
}

fn length(load: &LoadJob) -> std::time::Duration {
    let lengths = load.segments.iter().map(|segment| segment.length);
    lengths.chain(load.overtime).map(Span::duration).sum()
}

fn requests(load: &LoadJob, keys: u64) -> Workload {
    Workload {
        connections: NonZeroU32::MIN,
        keys: Keys::Sequential { count: keys },
        timeout: load.workload.timeout,
        exactly_once: load.workload.exactly_once,
        ..Workload::default()
    }
}

fn job(load: &LoadJob, workload: Workload) -> LoadJob {
    let length = (length(load) + LIFETIME_MARGIN.duration()).into();
    LoadJob {
        workload,
        segments: vec![PhaseSegment {
            phase: Phase::Baseline,
            length,
        }],
        overtime: None,
        hold: false,
        worker: WorkerIndex::default(),
        is_ledger: true,
        ..load.clone()
    }
}

/// The acknowledged writes by their keys.
#[derive(Debug, Default)]
pub struct Ledger(BTreeMap<u64, Operation>);

/// What the service, or one member, has answered for each key of a [`Ledger`].
#[derive(Debug, Default)]
pub struct Reading {
    /// For a key that was missing, this has when that was last seen.
    known: BTreeMap<u64, Option<TrialTime>>,
    /// The keys that were missing once. The write may still have been on its way to a follower.
    doubted: BTreeMap<u64, TrialTime>,
}

impl Ledger {
    /// Adds an operation of the [`writer`].
    pub fn add(&mut self, write: Operation) {
        if write.output == Output::Ok {
            self.0.insert(write.key, write);
        }
    }

    /// Whether no write has been acknowledged.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the job that reads all keys again and again, at the servers of this load.
    pub fn reader(&self, load: &LoadJob) -> LoadJob {
        let last = self.0.keys().next_back().unwrap_or(&FIRST_KEY);
        let count = last - FIRST_KEY + 1;
        let workload = Workload {
            clients: if count == 1 { NonZeroU32::MIN } else { READERS },
            write: Share::from_fraction(0.0).expect("it is from 0 to 1"),
            // A redirect must not make the next member miss this key.
            retries: Some(3),
            timeout: load.workload.timeout.min(Span::seconds(3)),
            ..requests(load, count)
        };
        job(load, workload)
    }

    /// Adds an operation of a [`Ledger::reader`], and returns whether it has settled a key.
    pub fn note(&self, reading: &mut Reading, read: &Operation) -> bool {
        let (Some(write), Output::Value(value)) = (self.0.get(&read.key), read.output) else {
            return false;
        };
        let is_missing = value.map(Input::Write) != Some(write.input);
        let doubted = is_missing.then(|| *reading.doubted.entry(read.key).or_insert(read.returned));
        let is_sure = doubted.is_none_or(|since| since < read.invoked);
        let is_new = is_sure && !reading.known.contains_key(&read.key);
        if is_new {
            reading
                .known
                .insert(read.key, doubted.map(|_| read.invoked));
        }
        is_new
    }

    /// Whether a reading has settled every key.
    pub fn is_read(&self, reading: &Reading) -> bool {
        reading.known.len() == self.0.len()
    }

    /// Returns what became of each write. If the `service` may return stale values, a write is lost only if all of its `members`
    /// lack it.
    pub fn outcomes(&self, service: &Reading, members: Option<&[Reading]>) -> Vec<CheckedWrite> {
        Vec::from_iter(self.0.values().map(|write| {
            let is_kept = |reading: &Reading| reading.is_kept(write.key);
            let is_kept = match (is_kept(service), members) {
                (Some(false), Some(members)) => {
                    let each = Vec::from_iter(members.iter().map(is_kept));
                    let is_anywhere = each.contains(&Some(true));
                    (is_anywhere || !each.contains(&None)).then_some(is_anywhere)
                }
                (found, _) => found,
            };
            CheckedWrite {
                key: write.key,
                acknowledged: write.returned,
                is_kept,
            }
        }))
    }

    /// Returns the age of the oldest write that the `service` has and a `member` lacks, which is zero if it has them all. The
    /// result is `None` if the member did not answer for all of them.
    pub fn lag(&self, service: &Reading, member: &Reading) -> Option<Span> {
        let kept = self.0.values();
        let mut kept = kept.filter(|write| service.is_kept(write.key) != Some(false));
        let oldest = kept.find_map(|write| {
            let age = (*member.known.get(&write.key)?)?.nanos() - write.returned.nanos();
            Some(std::time::Duration::from_nanos(age.max(0) as u64).into())
        });
        oldest.or(self.is_read(member).then_some(Span::ZERO))
    }
}

impl Reading {
    fn is_kept(&self, key: u64) -> Option<bool> {
        self.known.get(&key).map(Option::is_none)
    }

    /// Whether some write was missing.
    pub fn has_missing(&self) -> bool {
        self.known.values().any(Option::is_some)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: i64) -> TrialTime {
        TrialTime::from_nanos(seconds * 1_000_000_000)
    }

    /// Key n is written in second n.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::default();
        (0..3)
            .for_each(|key| ledger.add(Operation::write(0, key, key).took(at(0), at(key as i64))));
        ledger.add(Operation::unknown_write(0, 3, 3));
        ledger
    }

    /// Each key is found (`+`), missing twice (`-`), missing once (`1`) or never read.
    fn reading(answers: &str) -> Reading {
        let mut reading = Reading::default();
        for (key, answer) in (0..).zip(answers.chars()) {
            let values = match answer {
                '+' => vec![Some(key)],
                '-' => vec![None; 2],
                '1' => vec![None],
                _ => Vec::new(),
            };
            for (second, value) in (9..).zip(values) {
                let read = Operation::read(0, key, value).took(at(second), at(second));
                ledger().note(&mut reading, &read);
            }
        }
        reading
    }

    #[test]
    fn only_a_consistent_read_proves_a_loss() {
        let outcomes = |service, members: Option<[&str; 2]>| {
            let members = members.map(|all| all.map(reading));
            let writes = ledger().outcomes(&reading(service), members.as_ref().map(|all| &all[..]));
            Vec::from_iter(writes.iter().map(|write| write.is_kept))
        };
        let expected = [Some(true), Some(false), None];
        assert_eq!(outcomes("+-1-", None), expected);
        assert_eq!(outcomes("---", Some(["---", "+-?"])), expected);
    }

    #[test]
    fn the_lag_is_the_age_of_the_oldest_write_that_only_the_member_lacks() {
        let lag = |service, member| ledger().lag(&reading(service), &reading(member));
        assert_eq!(lag("+++", "+++"), Some(Span::ZERO));
        assert_eq!(lag("+++", "+-+"), Some(Span::seconds(9)));
        assert_eq!(lag("+-+", "+-+"), Some(Span::ZERO));
        assert_eq!(lag("+++", "+?+"), None);
    }
}
