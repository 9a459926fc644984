//! Builds the log of a trial's windows from its files.
//!
//! Version 0.1.0 stored neither the windows nor their requests, and 0.2.0 only the windows. What is missing is rebuilt from
//! events and intervals, where a request counts in the window in which it ended.

use std::collections::BTreeMap;
use std::time::Duration;

use records::{
    EventKind, IntervalRow, Latency, Ops, RequestSlice, ResultsError, TrialDir, TrialEvent,
    WindowRecord, WindowSeries,
};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::{WindowLog, summarise_window};
use crate::fault_activity::FaultActivity;

/// Members are asked for their roles only once a second, so an election may be noticed this long after the last window.
const ELECTION_DELAY: Span = Span::seconds(2);

/// The log of a trial, while its intervals are read.
pub(crate) struct LogBuilder {
    log: WindowLog,
    has_summaries: bool,
    has_slices: bool,
    fault_activity: FaultActivity,
}

impl LogBuilder {
    /// Reads the stored windows and requests. `end` is the end of the fault phase.
    pub(crate) fn of(
        dir: &TrialDir,
        events: &[TrialEvent],
        end: Option<TrialTime>,
        fault_activity: FaultActivity,
    ) -> Result<LogBuilder, ResultsError> {
        let (stored, mut slices) = (dir.windows()?, dir.window_requests()?);
        let has_summaries = stored.is_some();
        let mut windows = stored.unwrap_or_else(|| from_events(events, end));
        // A spreadsheet may have sorted the rows.
        windows.sort_by_key(|window| window.start);
        slices.sort_by_key(|slice| slice.start);
        let first = windows.iter().find(|window| window.faulty);
        let span = first
            .zip(windows.last())
            .map(|(first, last)| first.start..last.end().plus(ELECTION_DELAY));
        let mut elections = events
            .iter()
            .filter(|event| event.kind == EventKind::LeaderChanged);
        Ok(LogBuilder {
            has_summaries,
            has_slices: !slices.is_empty(),
            log: WindowLog {
                leader_changed: span
                    .is_some_and(|span| elections.any(|event| span.contains(&event.at))),
                windows,
                slices,
                fixed_rate: dir.record().fixed_rate,
                sequential: dir.record().setup.stopping.is_some(),
            },
            fault_activity,
        })
    }

    pub(crate) fn add(&mut self, row: &IntervalRow, latency: &Latency) {
        let windows = &self.log.windows;
        if self.has_slices || windows.is_empty() {
            return;
        }
        let slice = RequestSlice::of(row, latency);
        let middle = slice.middle();
        let is_measured = |window: &WindowRecord| match window.measured {
            Some(_) if window.faulty && window.series == WindowSeries::Held => true,
            // The measured part of a window is its end.
            Some(seen) => middle.plus(seen.covered) >= window.end() || slice.end() >= window.end(),
            None => {
                !self.has_summaries
                    && self
                        .fault_activity
                        .shows(row.start, row.length, window.faulty)
            }
        };
        let window = windows.get(windows.partition_point(|window| window.end() <= middle));
        if row.phase == Phase::Baseline
            || window.is_some_and(|window| window.start <= middle && is_measured(window))
        {
            self.log.slices.push(slice);
        }
    }

    /// The latencies of the requests that began under the faults; empty unless the trial stored them.
    pub(crate) fn fault_latencies(&self) -> BTreeMap<(Phase, Ops), Latency> {
        let mut latencies = BTreeMap::new();
        for window in self
            .log
            .windows
            .iter()
            .filter(|window| self.has_slices && window.faulty)
        {
            for slice in self.log.between((window.start, window.end())) {
                slice
                    .latencies
                    .add_to(latencies.entry((Phase::Fault, slice.op)).or_default());
            }
        }
        latencies
    }

    pub(crate) fn finish(mut self) -> WindowLog {
        for index in 0..self.log.windows.len() {
            let window = self.log.windows[index];
            // Version 0.2.0 summarised only the last quarter of a hold.
            let is_partial =
                !self.has_slices && window.faulty && window.series == WindowSeries::Held;
            if !self.has_summaries || is_partial {
                self.log.windows[index].measured =
                    summarise_window(self.log.between((window.start, window.end())));
            }
        }
        self.log
    }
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
