//! The longest time in which no request of some kind succeeded.

use std::collections::BTreeMap;
use std::ops::Range;

use records::IntervalRow;
use vocab::ids::Phase;

use crate::operation::OperationSeries;
use crate::scale::MIN_DUE_REQUESTS;
use crate::trial_data::TrialData;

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
    pub(crate) fn by_phase(trial: &TrialData) -> BTreeMap<Phase, LongestOutage> {
        let mut found = BTreeMap::<_, LongestOutage>::new();
        for series in OperationSeries::all(trial) {
            for rows in series.rows.chunk_by(|row, next| row.phase == next.phase) {
                found
                    .entry(rows[0].phase)
                    .or_default()
                    .add(trial, &series, rows);
            }
        }
        found
    }

    /// Adds the rows of one kind of operation in the phase.
    fn add(&mut self, trial: &TrialData, series: &OperationSeries<'_>, rows: &[&IntervalRow]) {
        let span = |row: &IntervalRow| (row.start.seconds(), row.start.plus(row.length).seconds());
        let (begin, end) = (span(rows[0]).0, span(rows[rows.len() - 1]).1);
        // A gap of this length occurs by chance, because no request happens to be due.
        let idle = MIN_DUE_REQUESTS / series.baseline_rps;
        let mut note = |gap: Range<f64>, possible: f64| {
            let with_clients = trial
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
            let slowest = row.figures.max.filter(|_| row.known_errors() == Some(0));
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
