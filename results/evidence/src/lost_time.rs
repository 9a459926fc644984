//! Time in which depbench was restarting its clients. It counts neither for nor against the target.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Included};
use std::ops::Range;
use std::time::Duration;

use records::{ErrorKind, EventKind, IntervalRow, TrialEvent, tolerated_overhang};
use vocab::time::TrialTime;

use crate::rule::Rule;

/// The intervals that were left out, in the order of time.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct LostTime(Vec<Range<TrialTime>>);

fn overlap(a: &Range<TrialTime>, b: &Range<TrialTime>) -> Duration {
    let nanos = a
        .end
        .min(b.end)
        .nanos()
        .saturating_sub(a.start.max(b.start).nanos());
    Duration::from_nanos(nanos.max(0) as u64)
}

/// The times between two intervals with failures of the target, in which nothing succeeded and no fault ended.
fn continued_outages(rows: &[IntervalRow], events: &[TrialEvent]) -> Vec<Range<TrialTime>> {
    // An adapter that exits or cannot start causes these errors by itself.
    let is_of_target =
        |kind: &ErrorKind| !matches!(kind, ErrorKind::Connection | ErrorKind::Protocol);
    let has_failed = |row: &&IntervalRow| {
        row.errors
            .iter()
            .any(|(kind, count)| *count > 0 && is_of_target(kind))
    };
    let failures = BTreeSet::from_iter(rows.iter().filter(has_failed).map(|row| row.start));
    let successes = rows.iter().filter(|row| row.ok > 0).map(|row| row.start);
    let ends = events
        .iter()
        .filter(|event| event.kind == EventKind::FaultCleared);
    let breaks = BTreeSet::from_iter(successes.chain(ends.map(|event| event.at)));
    let pairs = failures.iter().zip(failures.iter().skip(1));
    pairs
        .filter(|(first, next)| {
            breaks
                .range((Excluded(**first), Included(**next)))
                .next()
                .is_none()
        })
        .map(|(first, next)| *first..*next)
        .collect()
}

impl LostTime {
    /// Removes the intervals that lacked clients. Those with failures stay: the timeouts that led to a restart are the target's.
    /// So do those within an outage that the restarted clients found unchanged.
    pub(crate) fn extract(rows: &mut Vec<IntervalRow>, events: &[TrialEvent]) -> LostTime {
        // Sorting may pair the start of one worker's gap with the end of another's, which covers the same time.
        let [starts, ends] = [EventKind::ClientsMissing, EventKind::ClientsBack].map(|kind| {
            let mut times = Vec::from_iter(
                events
                    .iter()
                    .filter(|event| event.kind == kind)
                    .map(|event| event.at),
            );
            times.sort_unstable();
            times
        });
        let gaps = Vec::from_iter(starts.into_iter().zip(ends).map(|(start, end)| start..end));
        let failed = BTreeSet::from_iter(
            rows.iter()
                .filter(|row| row.error_count() > 0)
                .map(|row| row.start),
        );
        let outages = continued_outages(rows, events);
        let time = |row: &IntervalRow| row.start..row.start.plus(row.length);
        let lost = rows.extract_if(.., |row| {
            let tolerated = tolerated_overhang(row.length.duration());
            Rule::LostClients.applies()
                && !failed.contains(&row.start)
                && gaps.iter().any(|gap| overlap(gap, &time(row)) > tolerated)
                && !outages.iter().any(|outage| outage.contains(&row.start))
        });
        let mut lost = Vec::from_iter(lost.map(|row| time(&row)));
        lost.sort_by_key(|time| time.start);
        lost.dedup();
        LostTime(lost)
    }

    pub(crate) fn total(&self) -> Duration {
        self.0.iter().map(|lost| overlap(lost, lost)).sum()
    }

    /// How much of this time was lost.
    pub(crate) fn within(&self, time: &Range<TrialTime>) -> Duration {
        self.0.iter().map(|lost| overlap(lost, time)).sum()
    }

    /// The parts of a time, in seconds, that were not lost.
    pub(crate) fn remainder(&self, mut seconds: Range<f64>) -> Vec<Range<f64>> {
        let mut parts = Vec::new();
        for lost in &self.0 {
            parts.push(seconds.start..seconds.end.min(lost.start.seconds()));
            seconds.start = seconds.start.max(lost.end.seconds());
        }
        parts.push(seconds);
        parts.retain(|part| !part.is_empty());
        parts
    }
}
