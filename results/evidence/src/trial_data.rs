//! Loads the records of a trial, and selects those that count.

mod leaders;
mod turns;

pub use turns::Turn;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use records::{
    CanaryReading, EventKind, IntervalRow, InvalidCause, Latency, MemberObservation, NodeSample,
    Ops, OwnMetric, PhaseSpan, ProbeReading, ResultsError, TrialDir, TrialEvent, TrialRecord,
    TrialState, Validity, WaitGraph,
};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use crate::fault_activity::{CountedIntervals, FaultActivity};
use crate::gauge::Gauge;
use crate::lost_time::LostTime;
use crate::paired::{LogBuilder, Reading, WindowLog, WindowPair, side_of};
use crate::summary::{SteadyTail, TailBuilder};
use crate::timeline::{TimeSlot, Timeline};

/// All recorded data of a trial, with latencies merged by phase.
#[derive(Debug, Clone)]
pub struct TrialData {
    /// The content of `trial.json`, except that a trial without a usable baseline is invalid here even if it was stored as valid.
    pub record: TrialRecord,
    /// The intervals of load by kind of operation.
    pub intervals: Vec<IntervalRow>,
    /// What the clients saw, second by second.
    pub timeline: Timeline,
    /// Latencies by phase and kind of operation, of the intervals that count.
    pub latencies: BTreeMap<(Phase, Ops), Latency>,
    /// The pairs of windows, if the fault phase is paired.
    pub pairs: Vec<WindowPair>,
    pub(crate) log: WindowLog,
    /// The result of the windows for each metric.
    pub(crate) readings: Vec<Reading>,
    /// The results of a fault that is applied to each follower in turn. The first is the worst, and only its intervals count.
    pub turns: Vec<Turn>,
    /// The events recorded during the trial.
    pub events: Vec<TrialEvent>,
    /// The samples of nodes and processes.
    pub samples: Vec<NodeSample>,
    /// The samples of the trial that ran at the same time on a twin cluster, if any.
    pub(crate) twin_samples: Vec<NodeSample>,
    /// The readings of probes.
    pub probes: Vec<ProbeReading>,
    /// The flush times and CPU waits of the servers.
    pub canary: Vec<CanaryReading>,
    /// The observed activity of the members.
    pub observations: Vec<MemberObservation>,
    /// The metrics that the members reported about themselves.
    pub own_metrics: Vec<OwnMetric>,
    /// Which members have waited for which, if the target reports that.
    pub waits: Option<WaitGraph>,
    /// The lowest latency in milliseconds of each interval that has a distribution.
    fastest: BTreeMap<(TrialTime, Ops), f64>,
    pub(crate) tails: BTreeMap<Phase, SteadyTail>,
    pub(crate) counted: CountedIntervals,
}

impl TrialData {
    /// Reads the files of a trial.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn load(dir: &TrialDir) -> Result<TrialData, ResultsError> {
        let whole = TrialData::read(dir, Vec::new(), &BTreeSet::new())?;
        match Turn::all(&whole) {
            turns if turns.is_empty() => Ok(whole),
            turns => TrialData::read(dir, turns, &BTreeSet::new()),
        }
    }

    /// Reads the files, without counting the intervals whose starts are in `left_out`.
    pub(crate) fn read(
        dir: &TrialDir,
        turns: Vec<Turn>,
        left_out: &BTreeSet<TrialTime>,
    ) -> Result<TrialData, ResultsError> {
        let mut intervals = dir.intervals()?;
        let events = dir.events()?;
        let lost = LostTime::extract(&mut intervals, &events);
        let mut slots = slots(&intervals);
        let mut latencies = BTreeMap::new();
        let of_fault = slots.values().filter(|slot| slot.phase == Phase::Fault);
        let fault_end = of_fault.map(TimeSlot::end).max();
        let fault_activity = FaultActivity::of(&events, turns.first().map(|turn| &turn.node));
        let mut counted = CountedIntervals::of(dir.record(), &intervals, &fault_activity);
        counted.left_out.extend(left_out);
        let mut log = LogBuilder::of(dir, &events, fault_end, fault_activity)?;
        let mut next = 0;
        let mut fastest = BTreeMap::new();
        let mut of_kinds = Vec::from_iter(intervals.iter().map(TimeSlot::of));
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
            fastest.extend(latency.quantile_ms(0.0).map(|ms| ((row.start, op), ms)));
            let slot = &mut of_kinds[at];
            slot.p50_ms = slot.p50_ms.or_else(|| latency.quantile_ms(0.50));
            slot.p99_ms = slot.p99_ms.or_else(|| latency.quantile_ms(0.99));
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
        latencies.extend(log.fault_latencies());
        let mut log = log.finish();
        lost.discard_windows(&mut log.windows);
        let samples = dir.samples()?;
        let gauge = Gauge::of(&samples, &events);
        let slots = slots.into_values().map(|mut slot| {
            slot.speed = gauge.speed(slot.start, slot.end());
            slot.is_counted = counted.holds(slot.start);
            slot
        });
        let cleared = events
            .iter()
            .filter(|event| event.kind == EventKind::FaultCleared);
        let timeline = Timeline {
            lost,
            cleared: cleared.map(|event| event.at).max(),
            ..Timeline::new(slots.collect(), by_kind(&intervals, of_kinds))
                .with_health_checks(&dir.health_checks()?)
        };
        Ok(TrialData {
            record: judged(dir.record().clone(), &timeline, &counted, &turns, &log),
            pairs: log.pairs(),
            readings: log.readings(),
            log,
            turns,
            timeline,
            intervals,
            latencies,
            events,
            samples,
            twin_samples: dir.twin_samples()?,
            probes: dir.probes()?,
            canary: dir.canary()?,
            observations: dir.observations()?,
            own_metrics: dir.own_metrics()?,
            waits: dir.waits()?,
            fastest,
            tails: tails
                .into_iter()
                .filter_map(|(phase, tail)| Some((phase, tail.finish()?)))
                .collect(),
            counted,
        })
    }

    /// Returns the start of a phase's first slot and the end of its last.
    pub(crate) fn span_of(&self, phase: Phase) -> Option<crate::counters::TimeRange> {
        let slots = || self.slots().iter().filter(|slot| slot.phase == phase);
        let start = slots().map(|slot| slot.start).min();
        start.zip(slots().map(TimeSlot::end).max())
    }

    /// The intervals of load, all kinds of operation together, in the order of time.
    pub fn slots(&self) -> &[TimeSlot] {
        &self.timeline.total.slots
    }

    /// The shortest time from sending to success in an interval. Earlier versions timed requests only from when they were due,
    /// which is the same unless they had to queue.
    pub(crate) fn fastest_ms(&self, row: &IntervalRow) -> Option<f64> {
        let has_no_queue = row.known_late() == Some(0) && row.dropped == 0;
        let lowest = self.fastest.get(&(row.start, row.op)).copied();
        row.fastest_ms.or(lowest.filter(|_| has_no_queue))
    }

    /// Returns the planned time range of a phase. The intervals of a load program may begin later and end earlier.
    pub(crate) fn planned(&self, phase: Phase) -> Option<PhaseSpan> {
        let mut spans = self.record.setup.phases.iter().copied();
        spans.find(|span| span.phase == phase)
    }

    /// Whether most of a phase was lost. The rest would flatter a system whose stall caused the restarts.
    pub(crate) fn lacked_clients(&self, phase: Phase) -> bool {
        self.planned(phase).is_some_and(|span| {
            2 * self.timeline.lost.within(&(span.start..span.end())) > span.length.duration()
        })
    }

    /// The latencies that belong to [`crate::TrialAnalysis::compared`], for all kinds of operation together.
    pub fn compared_latency(&self, phase: Phase) -> Latency {
        if let Some(requests) =
            side_of(phase).and_then(|side| self.log.requests(&self.readings, Ops::All, side))
        {
            return requests.served;
        }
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
    timeline: &Timeline,
    counted: &CountedIntervals,
    turns: &[Turn],
    log: &WindowLog,
) -> TrialRecord {
    if let TrialState::Complete { validity, .. } = &mut record.state
        && *validity == Validity::Valid
    {
        if let Some(reason) = crate::baseline::unusable_reason(&timeline.total) {
            *validity = Validity::invalid(InvalidCause::Unhealthy, reason);
        } else if let Some(phase) = counted.missed_phase() {
            let reason =
                format!("the faults that were planned for the {phase} phase were not active in it");
            *validity = Validity::invalid(InvalidCause::FaultLate, reason);
        } else if log.has_nothing_measured() {
            let reason = "injecting or clearing the faults took up so much of every window that \
                          nothing could be compared; lengthen the windows";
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

/// Sorts the slot of each interval into the series of its kind of operation.
fn by_kind(intervals: &[IntervalRow], slots: Vec<TimeSlot>) -> BTreeMap<Ops, Vec<TimeSlot>> {
    let mut kinds: BTreeMap<Ops, Vec<TimeSlot>> = BTreeMap::new();
    for (row, slot) in intervals.iter().zip(slots) {
        kinds.entry(row.op).or_default().push(slot);
    }
    for slots in kinds.values_mut() {
        slots.sort_by_key(|slot| slot.start);
    }
    kinds
}
