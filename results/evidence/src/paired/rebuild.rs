//! Builds the log of a trial's windows from its files.
//!
//! Version 0.1.0 stored neither the windows nor their requests, and 0.2.0 only the windows. What is missing is rebuilt from
//! events and intervals, where a request counts in the window in which it ended.

use std::collections::BTreeMap;
use std::time::Duration;

use records::{
    EventKind, Latency, Ops, RequestSlice, TrialContents, TrialEvent, WindowRecord, WindowSeries,
};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::{WindowLog, summarise_window};
use crate::fault_activity::FaultActivity;

/// Members are asked for their roles only once a second, so an election may be noticed this long after the last window.
const ELECTION_DELAY: Span = Span::seconds(2);

impl WindowLog {
    /// Takes the stored windows and their requests out of a trial.
    pub(crate) fn take_from(trial: &mut TrialContents, activity: &FaultActivity) -> WindowLog {
        let (stored, mut slices) = (
            trial.windows.take(),
            std::mem::take(&mut trial.window_requests),
        );
        let (has_summaries, has_slices) = (stored.is_some(), !slices.is_empty());
        let of_fault = trial
            .intervals
            .iter()
            .filter(|row| row.phase == Phase::Fault);
        let end = of_fault.map(|row| row.start.plus(row.length)).max();
        let mut windows = stored.unwrap_or_else(|| from_events(&trial.events, end));
        // A spreadsheet may have sorted the rows.
        windows.sort_by_key(|window| window.start);
        slices.sort_by_key(|slice| slice.start);
        if !has_slices && !windows.is_empty() {
            slices = from_intervals(trial, &windows, (!has_summaries).then_some(activity));
        }
        let first = windows.iter().find(|window| window.faulty);
        let span = first
            .zip(windows.last())
            .map(|(first, last)| first.start..last.end().plus(ELECTION_DELAY));
        let events = trial.events.iter();
        let mut elections = events.filter(|event| event.kind == EventKind::LeaderChanged);
        let mut log = WindowLog {
            leader_changed: span
                .is_some_and(|span| elections.any(|event| span.contains(&event.at))),
            windows,
            slices,
            fixed_rate: trial.record.fixed_rate,
            sequential: trial.record.setup.stopping.is_some(),
        };
        for index in 0..log.windows.len() {
            let window = log.windows[index];
            // Version 0.2.0 summarised only the last quarter of a hold.
            let is_partial = !has_slices && window.faulty && window.series == WindowSeries::Held;
            if !has_summaries || is_partial {
                log.windows[index].measured =
                    summarise_window(log.between((window.start, window.end())));
            }
        }
        log
    }

    /// The latencies of the requests that began under the faults.
    pub(crate) fn fault_latencies(&self) -> BTreeMap<(Phase, Ops), Latency> {
        let mut latencies = BTreeMap::new();
        for window in self.windows.iter().filter(|window| window.faulty) {
            for slice in self.between((window.start, window.end())) {
                let all = latencies.entry((Phase::Fault, slice.op)).or_default();
                slice.latencies.add_to(all);
            }
        }
        latencies
    }
}

/// Makes slices of the intervals in the baseline and in the measured parts of the windows. If the windows have no summaries, the
/// `activity` of the faults shows those parts.
fn from_intervals(
    trial: &TrialContents,
    windows: &[WindowRecord],
    activity: Option<&FaultActivity>,
) -> Vec<RequestSlice> {
    let slices = trial.intervals.iter().filter_map(|row| {
        let mut latency = Latency::new();
        trial
            .latencies
            .get(&(row.start, row.op))?
            .add_to(&mut latency);
        let slice = RequestSlice::of(row, &latency);
        let middle = slice.middle();
        let is_measured = |window: &WindowRecord| match window.measured {
            Some(_) if window.faulty && window.series == WindowSeries::Held => true,
            // The measured part of a window is its end.
            Some(seen) => middle.plus(seen.covered) >= window.end() || slice.end() >= window.end(),
            None => {
                activity.is_some_and(|faults| faults.shows(row.start, row.length, window.faulty))
            }
        };
        let window = windows.get(windows.partition_point(|window| window.end() <= middle));
        let counts = window.is_some_and(|window| window.start <= middle && is_measured(window));
        (counts || row.phase == Phase::Baseline).then_some(slice)
    });
    slices.collect()
}

fn from_events(events: &[TrialEvent], end: Option<TrialTime>) -> Vec<WindowRecord> {
    let starts = Vec::from_iter(
        events
            .iter()
            .filter(|event| event.kind == EventKind::WindowStarted),
    );
    let ends = starts.iter().skip(1).map(|event| event.at).chain(end);
    let windows = starts.iter().zip(ends).filter_map(|(event, end)| {
        let (kind, pair) = event.detail.split_once(' ')?;
        let nanos = u64::try_from(end.nanos().checked_sub(event.at.nanos())?).ok()?;
        Some(WindowRecord {
            series: WindowSeries::Given,
            pair: Some(pair.parse().ok()?),
            faulty: kind == "fault",
            start: event.at,
            length: Duration::from_nanos(nanos).into(),
            measured: None,
            washout_p99: None,
        })
    });
    windows.collect()
}
