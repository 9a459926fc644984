use std::collections::BTreeMap;
use std::time::Duration;

use vocab::ids::{NodeName, Phase};
use vocab::time::TrialTime;
use vocab::units::Span;

use super::baseline;
use super::fault_activity::{CountedIntervals, FaultActivity};
use super::lost_time::LostTime;
use super::paired::{LogBuilder, Reading, WindowChoice, WindowPair};
use super::tail::{SteadyTail, TailBuilder};
use super::turns::Turn;
use crate::disk::TrialDir;
use crate::error::ResultsError;
use crate::record::{
    EventKind, Interval, IntervalRow, InvalidCause, Latency, NodeSample, Ops, PhaseSpan,
    ProbeReading, TrialEvent, TrialRecord, TrialState, Validity, WaitGraph,
};

/// All recorded data of a trial, with latencies merged by phase.
#[derive(Debug, Clone)]
pub struct TrialData {
    /// The content of `trial.json`, except that a trial without a usable baseline is invalid here even if it was stored as valid.
    pub record: TrialRecord,
    /// The intervals of load by kind of operation.
    pub intervals: Vec<IntervalRow>,
    /// The intervals of load, all kinds of operation together, in the order of time.
    pub slots: Vec<TimeSlot>,
    /// Latencies by phase and kind of operation, of the intervals that count.
    pub latencies: BTreeMap<(Phase, Ops), Latency>,
    /// Which windows give the answer, if the fault phase is paired.
    pub windows: Option<WindowChoice>,
    /// The pairs of those windows.
    pub pairs: Vec<WindowPair>,
    /// The longest measured window with the faults.
    pub(super) longest_window: Option<Span>,
    /// The result of the windows for each metric.
    pub(super) readings: Vec<Reading>,
    /// The results of a fault that is applied to each follower in turn. The first is the worst, and only its intervals count.
    pub turns: Vec<Turn>,
    /// The events recorded during the trial.
    pub events: Vec<TrialEvent>,
    /// The samples of nodes and processes.
    pub samples: Vec<NodeSample>,
    /// The samples of the trial that ran at the same time on a twin cluster, if any.
    pub(super) twin_samples: Vec<NodeSample>,
    /// The readings of probes.
    pub probes: Vec<ProbeReading>,
    /// The flush times and CPU waits of the servers.
    pub canary: Vec<crate::record::CanaryReading>,
    /// The observed activity of the members.
    pub observations: Vec<crate::record::MemberObservation>,
    /// The metrics that the members reported about themselves.
    pub own_metrics: Vec<crate::record::OwnMetric>,
    /// Which members have waited for which, if the target reports that.
    pub waits: Option<WaitGraph>,
    /// The median latency in milliseconds of each interval that has a distribution.
    pub(super) medians: BTreeMap<(TrialTime, Ops), f64>,
    pub(super) tails: BTreeMap<Phase, SteadyTail>,
    pub(super) counted: CountedIntervals,
    /// The time without clients, which has neither intervals nor slots here.
    pub(super) lost: LostTime,
}

/// A stretch of load, usually a second, all kinds of operation together.
#[derive(Debug, Clone, PartialEq)]
pub struct TimeSlot {
    /// The phase that contains the slot.
    pub phase: Phase,
    /// The start time, relative to the start of the load.
    pub start: TrialTime,
    /// The duration of the slot.
    pub length: Span,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that failed, or `None` if they are not reported.
    pub errors: Option<u64>,
    /// Operations of an open loop that were never sent, or `None` if they are not reported.
    pub dropped: Option<u64>,
    /// The median latency in milliseconds, or `None` if nothing succeeded or it is not reported.
    pub p50_ms: Option<f64>,
    /// The p99 latency in milliseconds, or `None` if nothing succeeded or it is not reported.
    pub p99_ms: Option<f64>,
    /// The mean latency in milliseconds, if a load program reported it.
    pub mean_ms: Option<f64>,
}

impl TimeSlot {
    /// Creates a slot from its first kind of operation. Percentiles that come from a distribution are set later.
    pub(super) fn of<L>(interval: &Interval<L>) -> TimeSlot {
        TimeSlot {
            phase: interval.phase,
            start: interval.start,
            length: interval.length,
            ok: interval.ok,
            errors: interval.known_errors(),
            dropped: interval.known_dropped(),
            p50_ms: interval.figures.p50,
            p99_ms: interval.figures.p99,
            mean_ms: interval.figures.mean,
        }
    }

    /// Adds another kind of operation.
    pub(super) fn add<L>(&mut self, interval: &Interval<L>) {
        let total = |mean: Option<f64>, ok: u64| {
            if ok == 0 {
                Some(0.0)
            } else {
                Some(mean? * ok as f64)
            }
        };
        let total: Option<f64> = [
            total(self.mean_ms, self.ok),
            total(interval.figures.mean, interval.ok),
        ]
        .into_iter()
        .sum();
        self.ok += interval.ok;
        self.mean_ms = total
            .filter(|_| self.ok > 0)
            .map(|total| total / self.ok as f64);
        self.errors = [self.errors, interval.known_errors()].into_iter().sum();
        self.dropped = [self.dropped, interval.known_dropped()].into_iter().sum();
        // The percentiles of different kinds cannot be merged.
        (self.p50_ms, self.p99_ms) = (None, None);
    }

    /// Successful operations per second.
    pub fn rps(&self) -> f64 {
        self.ok as f64 / self.length.as_secs_f64().max(1e-9)
    }

    /// Returns the end time.
    pub fn end(&self) -> TrialTime {
        self.start.plus(self.length)
    }
}

impl TrialData {
    /// Reads the files of a trial.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn load(dir: &TrialDir) -> Result<TrialData, ResultsError> {
        let whole = TrialData::read(dir, Vec::new())?;
        match Turn::all(&whole) {
            turns if turns.is_empty() => Ok(whole),
            turns => TrialData::read(dir, turns),
        }
    }

    fn read(dir: &TrialDir, turns: Vec<Turn>) -> Result<TrialData, ResultsError> {
        let mut intervals = dir.intervals()?;
        let events = dir.events()?;
        let lost = LostTime::extract(&mut intervals, &events);
        let mut slots = slots(&intervals);
        let mut latencies = BTreeMap::new();
        let of_fault = slots.values().filter(|slot| slot.phase == Phase::Fault);
        let fault_end = of_fault.map(TimeSlot::end).max();
        let fault_activity = FaultActivity::of(&events, turns.first().map(|turn| &turn.node));
        let counted = CountedIntervals::of(dir.record(), &intervals, &fault_activity);
        let mut log = LogBuilder::of(dir, &events, fault_end, fault_activity)?;
        let mut next = 0;
        let mut medians = BTreeMap::new();
        // Distributions are too large to keep one for each slot. A slot's kinds of operation are consecutive, so one at
        // a time is enough.
        let (mut slot_start, mut slot_latency) = (None, Latency::new());
        let mut tails: BTreeMap<Phase, TailBuilder> = BTreeMap::new();
        let mut end_slot = |slot: Option<&TimeSlot>, latency: &Latency| {
            if let Some(slot) = slot.filter(|slot| counted.holds(slot.start)) {
                tails.entry(slot.phase).or_default().add(slot, latency);
            }
        };
        dir.each_latency(|phase, start, op, latency| {
            let Some(at) = row_of(&intervals, next, phase, start, op) else {
                return;
            };
            next = at + 1;
            let row = &intervals[at];
            let own = fault_end.and_then(|end| move_to_fault(&mut latencies, row, &latency, end));
            medians.extend(latency.quantile_ms(0.50).map(|p50| ((row.start, op), p50)));
            if counted.holds(row.start) {
                let merged = latencies.entry((phase, op)).or_insert_with(Latency::new);
                merged.merge(own.as_ref().unwrap_or(&latency));
            }
            log.add(row, &latency);
            let before = slot_start.replace(row.start);
            if before == Some(row.start) {
                slot_latency.merge(&latency);
            } else {
                end_slot(before.and_then(|start| slots.get(&start)), &slot_latency);
                slot_latency = latency;
            }
            // Without a distribution, keep the percentiles that the load program reported.
            if let Some(slot) = slots
                .get_mut(&row.start)
                .filter(|_| !slot_latency.is_empty())
            {
                slot.p50_ms = slot_latency.quantile_ms(0.50);
                slot.p99_ms = slot_latency.quantile_ms(0.99);
            }
        })?;
        end_slot(
            slot_start.and_then(|start| slots.get(&start)),
            &slot_latency,
        );
        let slots: Vec<TimeSlot> = slots.into_values().collect();
        latencies.extend(log.fault_latencies());
        let mut log = log.finish();
        lost.discard_windows(&mut log.windows);
        let readings = log.readings();
        let windows = readings.first().map(|throughput| throughput.choice);
        Ok(TrialData {
            record: judged(dir.record().clone(), &slots, &counted, &turns),
            windows,
            longest_window: log
                .windows
                .iter()
                .filter(|window| window.faulty && window.measured.is_some())
                .map(|window| window.length)
                .max(),
            pairs: windows
                .map(|choice| log.pairs(choice.series))
                .unwrap_or_default(),
            readings,
            turns,
            slots,
            intervals,
            latencies,
            events,
            samples: dir.samples()?,
            twin_samples: dir.twin_samples()?,
            probes: dir.probes()?,
            canary: dir.canary()?,
            observations: dir.observations()?,
            own_metrics: dir.own_metrics()?,
            waits: dir.waits()?,
            medians,
            tails: tails
                .into_iter()
                .filter_map(|(phase, tail)| Some((phase, tail.finish()?)))
                .collect(),
            counted,
            lost,
        })
    }

    /// The median latency of one of its intervals, as a load program reported it or by its distribution.
    pub(super) fn p50_ms(&self, row: &IntervalRow) -> Option<f64> {
        row.figures
            .p50
            .or_else(|| self.medians.get(&(row.start, row.op)).copied())
    }

    /// Returns the planned time range of a phase. The intervals of a load program may begin later and end earlier.
    pub(super) fn planned(&self, phase: Phase) -> Option<PhaseSpan> {
        let mut spans = self.record.setup.phases.iter().copied();
        spans.find(|span| span.phase == phase)
    }

    /// Whether most of a phase was lost. The rest would flatter a system whose stall caused the restarts.
    pub(super) fn lacked_clients(&self, phase: Phase) -> bool {
        self.planned(phase).is_some_and(|span| {
            2 * self.lost.within(&(span.start..span.end())) > span.length.duration()
        })
    }

    /// Each leader in turn, with the second since which it is known to lead.
    pub fn leaders(&self) -> Vec<(f64, &NodeName)> {
        let changes = self.events.iter().filter(|event| {
            matches!(
                event.kind,
                EventKind::LoadStarted | EventKind::LeaderChanged
            )
        });
        changes
            .filter_map(|event| Some((event.at.seconds(), event.node.as_ref()?)))
            .collect()
    }

    pub(super) fn leader_at(&self, seconds: f64) -> Option<&NodeName> {
        self.leaders()
            .into_iter()
            .rfind(|(since, _)| *since <= seconds)
            .map(|(_, leader)| leader)
    }

    /// The latencies of a phase, all kinds of operation together.
    pub fn phase_latency(&self, phase: Phase) -> Latency {
        let mut all = Latency::new();
        for ((of, _), latency) in &self.latencies {
            if *of == phase {
                all.merge(latency);
            }
        }
        all
    }
}

/// Moves the requests of a later interval to the fault phase if they certainly began before its `end`, and returns the others;
/// `None` if none did. A fault phase that served nobody has already counted them as not served.
fn move_to_fault(
    latencies: &mut BTreeMap<(Phase, Ops), Latency>,
    row: &IntervalRow,
    latency: &Latency,
    end: TrialTime,
) -> Option<Latency> {
    let since = Duration::from_nanos(row.start.plus(row.length).nanos().abs_diff(end.nanos()));
    if row.phase != Phase::Recovery || latency.max_ms()? <= since.as_secs_f64() * 1e3 {
        return None;
    }
    let [own, earlier] = latency.split_at(since);
    if let Some(fault) = latencies
        .get_mut(&(Phase::Fault, row.op))
        .filter(|fault| !fault.is_empty())
    {
        fault.merge(&earlier);
    }
    Some(own)
}

/// Finds the row that matches a line of `latency.hlog`. The search starts at `next`, because both files have the same
/// order unless `intervals.csv` was edited.
fn row_of(
    rows: &[IntervalRow],
    next: usize,
    phase: Phase,
    start: TrialTime,
    op: Ops,
) -> Option<usize> {
    let is_match = |row: &IntervalRow| {
        let apart = row.start.nanos().max(0).abs_diff(start.nanos());
        row.phase == phase && row.op == op && apart <= 1_000_000
    };
    let mut places = (next..rows.len()).chain(0..next.min(rows.len()));
    places.find(|at| is_match(&rows[*at]))
}

fn judged(
    mut record: TrialRecord,
    slots: &[TimeSlot],
    counted: &CountedIntervals,
    turns: &[Turn],
) -> TrialRecord {
    if let TrialState::Complete { validity, .. } = &mut record.state
        && *validity == Validity::Valid
    {
        if let Some(reason) = baseline::unusable_reason(slots) {
            *validity = Validity::invalid(InvalidCause::Unhealthy, reason);
        } else if let Some(phase) = counted.missed_phase() {
            let reason =
                format!("the faults that were planned for the {phase} phase were not active in it");
            *validity = Validity::invalid(InvalidCause::FaultLate, reason);
        } else if record.takes_turns && turns.is_empty() {
            let reason = "the turn of a follower was too short to be measured".to_owned();
            *validity = Validity::invalid(InvalidCause::FaultLate, reason);
        }
    }
    record
}

/// Merges the intervals of all kinds of operation into slots. Percentiles that come from a distribution are set later.
fn slots(intervals: &[IntervalRow]) -> BTreeMap<TrialTime, TimeSlot> {
    let mut slots = BTreeMap::new();
    for interval in intervals {
        slots
            .entry(interval.start)
            .and_modify(|slot: &mut TimeSlot| slot.add(interval))
            .or_insert_with(|| TimeSlot::of(interval));
    }
    slots
}
