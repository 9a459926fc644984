//! The longest outage of each phase, timed by the moments of single answers instead of by whole slots.

use std::collections::BTreeMap;
use std::ops::Range;

use vocab::ids::Phase;

use super::{Series, TimeSlot, Timeline};
use crate::scale::MIN_DUE_REQUESTS;

/// An outage that has lasted for this many seconds when its phase ends may go on for ever.
const MIN_OPEN_SECONDS: f64 = 1.0;

/// The limits between which the longest outage of a phase lies, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct LongestOutage {
    /// The longest outage that was seen.
    pub(crate) seen: f64,
    /// The longest outage that the records cannot rule out.
    pub(crate) possible: f64,
}

impl LongestOutage {
    pub(crate) fn by_phase(timeline: &Timeline) -> BTreeMap<Phase, LongestOutage> {
        let mut found = BTreeMap::<_, LongestOutage>::new();
        for series in &timeline.kinds {
            for rows in series.slots.chunk_by(|row, next| row.phase == next.phase) {
                let longest = found.entry(rows[0].phase).or_default();
                longest.add(timeline, series, rows);
            }
        }
        found
    }

    /// Adds the slots of one kind of operation in the phase.
    fn add(&mut self, timeline: &Timeline, series: &Series, rows: &[TimeSlot]) {
        let span = |row: &TimeSlot| (row.start.seconds(), row.end().seconds());
        let (begin, end) = (span(&rows[0]).0, span(&rows[rows.len() - 1]).1);
        // A gap of this length occurs by chance, because no request happens to be due.
        let idle = MIN_DUE_REQUESTS / series.normal.rps;
        let mut note = |gap: Range<f64>, possible: f64| {
            let with_clients = timeline
                .lost
                .remainder(gap)
                .into_iter()
                .map(|part| part.end - part.start);
            let seen = with_clients
                .filter(|length| *length >= idle)
                .fold(0.0, f64::max);
            self.seen = self.seen.max(1e3 * seen);
            self.possible = self.possible.max(1e3 * possible);
        };
        // The previous success lies between these two times.
        let (mut earliest, mut latest) = (begin, begin);
        for row in rows.iter().filter(|row| row.ok > 0) {
            let exact = row
                .answered
                .map(|(first, last)| (first.seconds(), last.seconds()));
            let (first, last) = exact.unwrap_or(span(row));
            // A gap within an interval either fails a request or holds one up.
            let slowest = row.max_ms.filter(|_| row.errors == Some(0));
            let within = slowest
                .map_or(f64::INFINITY, |ms| ms / 1e3 + idle)
                .min(last - first);
            note(
                latest..first,
                within.max(exact.map_or(last, |_| first) - earliest),
            );
            (earliest, latest) = (exact.map_or(first, |_| last), last);
        }
        let is_open = end - latest >= idle.max(MIN_OPEN_SECONDS);
        note(
            latest..end,
            if is_open {
                f64::INFINITY
            } else {
                end - earliest
            },
        );
    }
}
