use vocab::time::TrialTime;
use vocab::units::Span;

use super::analysis::TrialAnalysis;
use super::downtime::{Downtime, length};
use super::fault_activity::FaultActivity;
use super::phase::Quantiles;
use super::ratio::Ratio;
use super::trial_data::TimeSlot;
use crate::record::{EventKind, Latency, TrialEvent};

/// A window without the faults and the one with them that follows it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowPair {
    /// Which, from 1.
    pub number: u32,
    /// When the first window started.
    pub start: TrialTime,
    /// When the second one ended.
    pub end: TrialTime,
    /// Without the faults.
    pub free: WindowSummary,
    /// With them.
    pub fault: WindowSummary,
}

/// What the clients saw in one window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WindowSummary {
    /// Operations that succeeded.
    pub n: u64,
    /// Operations that did not; `None` if the program that made the load does not tell, as for all below.
    pub errors: Option<u64>,
    /// Open loop: operations never sent.
    pub dropped: Option<u64>,
    /// The time that its intervals cover.
    pub covered: Span,
    /// Successful operations per second of that time.
    pub rps: f64,
    /// 99th percentile of latency in milliseconds of those that succeeded; `None` when nothing did, too.
    pub p99: Option<f64>,
    /// 99th percentile of latency in milliseconds of all requests; infinite when that is of one that was not served.
    pub p99_of_all: Option<f64>,
}

/// The pairs of a cell's valid trials together, faulty over fault-free.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct PairedRatios {
    /// How many pairs there are.
    pub pairs: usize,
    /// Of throughput.
    pub rps: Option<Ratio>,
    /// Of the 99th percentile of latency.
    pub p99: Option<Ratio>,
}

impl PairedRatios {
    /// Of all pairs of these trials; `None` without any.
    pub(super) fn of<'a>(trials: impl Iterator<Item = &'a TrialAnalysis>) -> Option<PairedRatios> {
        let pairs = trials.flat_map(|trial| {
            let disturbed = &trial.interference.pairs;
            let pairs = trial.pairs.iter();
            pairs.map(move |pair| (pair, disturbed.contains(&pair.number)))
        });
        let pairs: Vec<(&WindowPair, bool)> = pairs.collect();
        let ratio = |pick: fn(&WindowSummary) -> Option<f64>| {
            Ratio::of(pairs.iter().map(|(pair, disturbed)| {
                let values = pick(&pair.fault).zip(pick(&pair.free));
                (values, *disturbed)
            }))
        };
        (!pairs.is_empty()).then(|| PairedRatios {
            pairs: pairs.len(),
            rps: ratio(|window| Some(window.rps)),
            p99: ratio(|window| window.p99_of_all),
        })
    }
}

/// The windows of a trial, while its intervals are read.
pub(super) struct Windows {
    windows: Vec<MeasuredWindow>,
    fault_activity: FaultActivity,
}

struct MeasuredWindow {
    pair: u32,
    faulty: bool,
    start: TrialTime,
    end: TrialTime,
    latency: Latency,
}

impl Windows {
    /// As the events tell; the last one ends with the fault phase, at `end`.
    pub(super) fn of(
        events: &[TrialEvent],
        end: Option<TrialTime>,
        fault_activity: FaultActivity,
    ) -> Windows {
        let starts = events
            .iter()
            .filter(|event| event.kind == EventKind::WindowStarted)
            .filter_map(|event| {
                let (kind, pair) = event.detail.split_once(' ')?;
                Some((event.at, kind == "fault", pair.parse().ok()?))
            });
        let mut windows: Vec<MeasuredWindow> = Vec::new();
        for (start, faulty, pair) in starts {
            if let Some(before) = windows.last_mut() {
                before.end = start;
            }
            windows.push(MeasuredWindow {
                pair,
                faulty,
                start,
                end: end.unwrap_or(start),
                latency: Latency::new(),
            });
        }
        Windows {
            windows,
            fault_activity,
        }
    }

    /// Adds the latencies of an interval to the window that it shows.
    pub(super) fn add(&mut self, start: TrialTime, length: Span, latency: &Latency) {
        let fault_activity = &self.fault_activity;
        let mut windows = self.windows.iter_mut();
        if let Some(window) = windows.find(|window| window.holds(start, length, fault_activity)) {
            window.latency.merge(latency);
        }
    }

    /// The pairs of which both windows were measured.
    pub(super) fn pairs(&self, slots: &[TimeSlot]) -> Vec<WindowPair> {
        let faulty = self.windows.iter().filter(|one| one.faulty);
        let pairs = faulty.filter_map(|fault| {
            let mut free = self.windows.iter().filter(|one| !one.faulty);
            let free = free.find(|free| free.pair == fault.pair)?;
            Some(WindowPair {
                number: fault.pair,
                start: free.start,
                end: fault.end,
                free: free.summary(slots, &self.fault_activity)?,
                fault: fault.summary(slots, &self.fault_activity)?,
            })
        });
        pairs.collect()
    }
}

impl MeasuredWindow {
    /// Whether the middle of an interval lies in the window, and the faults were in force in it or not, as the window
    /// has it.
    fn holds(&self, start: TrialTime, length: Span, fault_activity: &FaultActivity) -> bool {
        let middle = middle(start, length);
        self.start <= middle
            && middle < self.end
            && fault_activity.shows(start, length, self.faulty)
    }

    fn summary(&self, slots: &[TimeSlot], fault_activity: &FaultActivity) -> Option<WindowSummary> {
        let inside = slots
            .iter()
            .filter(|slot| self.holds(slot.start, slot.length, fault_activity));
        let inside: Vec<&TimeSlot> = inside.collect();
        let covered = length(inside.iter());
        let n = inside.iter().map(|slot| slot.ok).sum::<u64>();
        let errors = inside.iter().map(|slot| slot.errors).sum::<Option<u64>>();
        let dropped = inside.iter().map(|slot| slot.dropped).sum::<Option<u64>>();
        let failed = errors.unwrap_or(0) + dropped.unwrap_or(0);
        let not_served = Downtime::of(&inside).not_served(n, failed);
        let is_known = n == 0 || (errors.is_some() && !self.latency.is_empty());
        (!covered.is_zero()).then(|| WindowSummary {
            n,
            errors,
            dropped,
            covered: covered.into(),
            rps: n as f64 / covered.as_secs_f64(),
            p99: self.latency.quantile_ms(0.99),
            p99_of_all: is_known.then(|| Quantiles::of_all(&self.latency, not_served).p99),
        })
    }
}

/// The middle of an interval: its start may differ from that of its window by some milliseconds.
fn middle(start: TrialTime, length: Span) -> TrialTime {
    let half = i64::try_from(length.duration().as_nanos() / 2).unwrap_or(i64::MAX);
    TrialTime::from_nanos(start.nanos().saturating_add(half))
}
