//! The term, the vote and the log that a replica recovers from its files.

use bytes::Bytes;
use kv::wal::DamageKind;

use super::log::Log;
use super::record::{HardState, LogStart, Record};
use super::wal::Lsn;
use crate::types::{LogIndex, Term};

/// The state that a replica recovers from its log.
#[derive(Debug, Default)]
pub struct Recovered {
    /// The last term and vote that were logged.
    pub hard_state: HardState,
    /// The last manifest that was logged. It is empty if there is none.
    pub manifest: Bytes,
    /// The entries that remain after all logged truncations were replayed.
    pub log: Log,
    /// Whether the term before the first entry is unknown, because the earlier segments were removed.
    is_start_term_unknown: bool,
}

impl Recovered {
    /// Replays the next record, which ends at `end`, and keeps at most `budget` bytes of entries in memory.
    pub(super) fn take(&mut self, record: Record, end: Lsn, budget: usize) {
        match record {
            Record::HardState(state) => self.hard_state = state,
            Record::Summary(summary) => {
                (self.hard_state, self.manifest) = (summary.hard_state, summary.manifest);
                if summary.last > self.log.last() {
                    self.skip_to(summary.last);
                }
            }
            Record::Start(start) => self.reset_log(start, false),
            Record::Entries(batch) => {
                let follows = self.log.first_index()..=self.log.last().next();
                if follows.contains(&batch.first()) {
                    self.log.truncate_from(batch.first());
                } else {
                    // Either this is the oldest retained entry, or the entries retained before it were uncommitted and
                    // have been replaced.
                    self.skip_to(batch.first().previous());
                }
                self.log.append(batch, end);
                self.log.shrink(end, budget);
            }
        }
    }

    /// Goes on after an entry whose record is gone.
    fn skip_to(&mut self, after: LogIndex) {
        let term = Term::default();
        self.reset_log(LogStart { after, term }, true);
    }

    fn reset_log(&mut self, start: LogStart, is_start_term_unknown: bool) {
        self.log = Log::starting(start);
        self.is_start_term_unknown = is_start_term_unknown;
    }

    /// Aligns the log with the snapshot, if there is one. Entries that contradict the snapshot were never committed: the
    /// snapshot came from a leader, and the replica stopped before it could log that. The log then starts afresh, and the
    /// caller must record that. The snapshot must be known to be this log's own.
    ///
    /// # Errors
    ///
    /// Fails if there is a gap between the snapshot and the log.
    pub(crate) fn continue_from(
        &mut self,
        snapshot: LogStart,
    ) -> Result<LogContinuation, DamageKind> {
        let start = self.log.start();
        if start.after > snapshot.after {
            return Err(DamageKind::Gap {
                snapshot: snapshot.after.0,
                first: self.log.first_index().0,
            });
        }
        let mut continued = LogContinuation::Retained;
        if start.after == snapshot.after && self.is_start_term_unknown {
            self.log.set_start_term(snapshot.term);
        } else if self.log.term_at(snapshot.after) == Some(snapshot.term) {
            self.log.compact(snapshot.after);
        } else {
            self.reset_log(snapshot, false);
            continued = LogContinuation::Reset;
        }
        self.is_start_term_unknown = false;
        Ok(continued)
    }
}

/// How a log continues a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogContinuation {
    /// The recovered entries are kept.
    Retained,
    /// The recovered entries are discarded, and the log restarts after the snapshot.
    Reset,
}

#[cfg(test)]
mod tests {
    use super::super::batch::batch;
    use super::*;
    use crate::storage::Summary;

    /// Replays batches, given as term, first index and last index, and aligns the log with a snapshot.
    fn replay(
        batches: &[(u64, u64, u64)],
        snapshot: (u64, u64),
    ) -> Result<(u64, Vec<u64>), DamageKind> {
        let (mut found, mut end) = (Recovered::default(), Lsn::default());
        for (term, first, last) in batches {
            let entries = vec![""; (last + 1 - first) as usize];
            let batch = batch(*term, *first, &entries);
            end = Lsn(end.0 + batch.bytes().len() as u64);
            found.take(Record::Entries(batch), end, usize::MAX);
        }
        let (after, term) = (LogIndex(snapshot.0), Term(snapshot.1));
        found.continue_from(LogStart { after, term })?;
        assert_eq!(found.log.term_at(after), Some(term));
        let mut terms = Vec::new();
        found
            .log
            .visit(LogIndex::ZERO, |_, term, _| terms.push(term.0));
        Ok((found.log.start().after.0, terms))
    }

    #[test]
    fn later_entries_replace_earlier_ones() {
        let batches = [(1, 1, 3), (2, 3, 4), (3, 4, 4)];
        assert_eq!(replay(&batches, (0, 0)), Ok((0, vec![1, 1, 2, 3])));
    }

    #[test]
    fn a_log_continues_the_snapshot() {
        let batches = [(1, 1, 3), (2, 4, 5)];
        assert_eq!(replay(&batches, (2, 1)), Ok((2, vec![1, 2, 2])));
        assert_eq!(replay(&batches, (5, 2)), Ok((5, vec![])));
        // The snapshot was received but not yet recorded in the log, so conflicting entries are discarded.
        assert_eq!(replay(&batches, (9, 3)), Ok((9, vec![])));
        assert_eq!(replay(&batches, (4, 3)), Ok((4, vec![])));
    }

    #[test]
    fn recovers_a_log_whose_first_entries_were_removed() {
        assert_eq!(
            replay(&[(1, 3, 4), (2, 5, 5)], (2, 1)),
            Ok((2, vec![1, 1, 2]))
        );
        // The oldest kept entries had been replaced by earlier positions.
        assert_eq!(replay(&[(1, 7, 9), (2, 4, 5)], (3, 1)), Ok((3, vec![2, 2])));
        assert_eq!(replay(&[(1, 7, 9), (2, 4, 5)], (4, 2)), Ok((4, vec![2])));
        let gap = |snapshot, first| Err(DamageKind::Gap { snapshot, first });
        assert_eq!(replay(&[(1, 4, 5)], (2, 1)), gap(2, 4));
        assert_eq!(replay(&[(1, 1, 5), (1, 7, 9)], (5, 1)), gap(5, 7));
        assert_eq!(replay(&[(1, 2, 5)], (0, 0)), gap(0, 2));
    }

    #[test]
    fn a_log_without_entries_names_the_snapshot_that_it_needs() {
        let continue_from = |after| {
            let mut found = Recovered::default();
            let summary = Summary {
                last: LogIndex(9),
                ..Summary::default()
            };
            found.take(Record::Summary(summary), Lsn(1), 0);
            found.continue_from(LogStart {
                after: LogIndex(after),
                term: Term(2),
            })
        };
        assert_eq!(continue_from(9), Ok(LogContinuation::Retained));
        assert_eq!(
            continue_from(8),
            Err(DamageKind::Gap {
                snapshot: 8,
                first: 10
            })
        );
    }

    #[test]
    fn a_received_snapshot_starts_the_log_anew() {
        let mut found = Recovered::default();
        found.take(Record::Entries(batch(1, 1, &[""; 9])), Lsn(1), 0);
        let start = LogStart {
            after: LogIndex(5),
            term: Term(2),
        };
        found.take(Record::Start(start), Lsn(2), 0);
        found.take(Record::Entries(batch(3, 6, &[""])), Lsn(3), 0);
        assert_eq!(found.continue_from(start), Ok(LogContinuation::Retained));
        assert_eq!((found.log.start(), found.log.last()), (start, LogIndex(6)));
    }
}
