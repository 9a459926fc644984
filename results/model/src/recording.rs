//! The requests of a simulated trial, as the records that a real trial leaves.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use std::time::Duration;

use evidence::{Metric, TrialAnalysis, TrialData};
use records::{
    Environment, ErrorKind, EventKind, FailureDetail, Interval, IntervalRow, LatencyFigures,
    NodeSample, Ops, PhaseSpan, RunDir, SampleScope, SparseLatency, TrialContents, TrialEvent,
    TrialRecord, TrialSetup, TrialState, TrialWriter, Validity,
};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::fixture;
use crate::tick::RequestSlice;

static ENVIRONMENT: LazyLock<Environment> = LazyLock::new(fixture::with_one_node);

/// A simulated trial.
#[derive(Default)]
pub struct Recording {
    /// The requests of each tick and kind of operation.
    pub phases: BTreeMap<Phase, Vec<RequestSlice>>,
    /// The times at which the fault began and ended, in turn.
    pub switches: Vec<Duration>,
    /// The starts of the ticks in which the machine's counters showed other work.
    pub disturbed: BTreeSet<TrialTime>,
    /// Whether the load had a fixed rate.
    pub fixed_rate: bool,
}

impl Recording {
    /// Writes the files of the trial, in which s1 leads and `slow` has the fault. The caller finishes them.
    pub fn write(&self, run: &RunDir, mut setup: TrialSetup, slow: &str) -> TrialWriter {
        setup.phases = self.spans();
        let mut writer = run.trial(setup, fixture::wall()).unwrap();
        writer.fixed_rate(self.fixed_rate);
        for event in self.events(slow) {
            writer.event(&event).unwrap();
        }
        for (row, latencies) in self.intervals() {
            let mut interval = Interval {
                ok: row.ok,
                errors: row.errors,
                ..Interval::new(row.phase, row.start, row.length, row.op)
            };
            latencies.add_to(&mut interval.latency);
            writer.interval(&interval).unwrap();
        }
        writer
    }

    /// Returns the records of a valid trial in memory, with the counters of a node that has no fault.
    pub fn contents(&self, mut setup: TrialSetup) -> TrialContents {
        setup.phases = self.spans();
        let mut trial = TrialContents::new(TrialRecord {
            fixed_rate: self.fixed_rate,
            fault_phases: self
                .switches
                .first()
                .map(|_| Phase::Fault)
                .into_iter()
                .collect(),
            state: TrialState::Complete {
                validity: Validity::Valid,
                ended: fixture::wall(),
            },
            ..TrialRecord::new(setup, fixture::wall())
        });
        for (row, latencies) in self.intervals() {
            trial.latencies.insert((row.start, row.op), latencies);
            trial.intervals.push(row);
        }
        (trial.events, trial.samples) = (self.events("s2"), self.samples());
        trial
    }

    fn spans(&self) -> Vec<PhaseSpan> {
        let phases = self.phases.iter();
        PhaseSpan::in_turn(phases.map(|(phase, slices)| (*phase, length(slices))))
    }

    fn events(&self, slow: &str) -> Vec<TrialEvent> {
        let kinds = [EventKind::FaultEffective, EventKind::FaultCleared];
        let switches = self.switches.iter().zip(kinds.iter().cycle());
        let switches = switches.map(|(at, kind)| (at.as_secs_f64(), *kind, slow));
        let all = [(0.0, EventKind::LoadStarted, "s1")]
            .into_iter()
            .chain(switches);
        Vec::from_iter(
            all.map(|(at, kind, node)| fixture::event(at, kind).on(node.parse().unwrap())),
        )
    }

    fn intervals(&self) -> impl Iterator<Item = (IntervalRow, SparseLatency)> {
        self.seconds().flat_map(|(phase, second)| {
            let kinds = BTreeSet::from_iter(second.iter().map(|slice| slice.op));
            kinds.into_iter().map(move |op| {
                let (ok, failed) = counts(second, op);
                let each = of_kind(second, op).flat_map(|slice| slice.latencies.counts());
                let row = IntervalRow {
                    phase,
                    start: second[0].start,
                    length: length(second),
                    op,
                    ok,
                    errors: [(ErrorKind::Overload, failed)].into(),
                    failures: FailureDetail::Reasons,
                    late: 0,
                    dropped: 0,
                    latency: (),
                    figures: LatencyFigures::default(),
                    fastest_ms: None,
                    answered: None,
                    demand: None,
                };
                (row, SparseLatency::from_counts(each.collect()))
            })
        })
    }

    /// The node uses one of its machine's two CPUs, and other work takes the other one. It is sampled twice a second.
    fn samples(&self) -> Vec<NodeSample> {
        let node = ENVIRONMENT.nodes[0].node.clone();
        let mut sample = NodeSample::new(TrialTime::default(), node, SampleScope::Node);
        let ticks = self
            .phases
            .values()
            .flat_map(|slices| of_kind(slices, slices[0].op));
        let (mut samples, mut totals) = (Vec::new(), [0.0; 2]);
        let mut ticks = ticks.peekable();
        loop {
            let [own, machine] = totals.map(|total| Some(total as u64));
            (
                sample.cpu_ns,
                sample.machine_cpu_ns,
                sample.machine_steal_ns,
            ) = (own, machine, Some(0));
            samples.push(sample.clone());
            let due = sample.at.plus(Span::millis(500));
            if ticks.peek().is_none() {
                return samples;
            }
            while let Some(tick) = ticks.next_if(|tick| tick.start < due) {
                let nanos = 1e9 * tick.length.as_secs_f64();
                totals[0] += nanos;
                totals[1] += nanos * (1.0 + f64::from(self.disturbed.contains(&tick.start)));
                sample.at = tick.end();
            }
        }
    }

    /// Returns the requests of each second with its phase.
    pub fn seconds(&self) -> impl Iterator<Item = (Phase, &[RequestSlice])> {
        self.phases.iter().flat_map(|(phase, slices)| {
            let seconds =
                slices.chunk_by(|a, b| a.start.seconds() as u64 == b.start.seconds() as u64);
            seconds.map(|second| (*phase, second))
        })
    }
}

/// Analyses a simulated trial as a real one is analysed.
pub fn analyse(trial: TrialContents) -> TrialAnalysis {
    TrialAnalysis::of(&TrialData::of(trial), &ENVIRONMENT)
}

/// Each tick has one slice for each kind of operation.
fn length(slices: &[impl Borrow<RequestSlice>]) -> Span {
    let ticks = of_kind(slices, slices[0].borrow().op);
    ticks
        .map(|slice| slice.length.duration())
        .sum::<Duration>()
        .into()
}

fn of_kind(slices: &[impl Borrow<RequestSlice>], ops: Ops) -> impl Iterator<Item = &RequestSlice> {
    slices
        .iter()
        .map(Borrow::borrow)
        .filter(move |slice| ops == Ops::All || slice.op == ops)
}

fn counts(slices: &[impl Borrow<RequestSlice>], ops: Ops) -> (u64, u64) {
    of_kind(slices, ops).fold((0, 0), |(ok, failed), slice| {
        (ok + slice.ok, failed + slice.errors)
    })
}

/// A metric of the requests of some ticks, computed without the code under test.
pub fn plain_value(slices: &[impl Borrow<RequestSlice>], metric: &Metric, ops: Ops) -> f64 {
    let (ok, failed) = counts(slices, ops);
    let latencies = of_kind(slices, ops).map(|slice| &slice.latencies);
    match metric {
        Metric::Throughput => ok as f64 / length(slices).as_secs_f64(),
        Metric::Mean => latencies.map(SparseLatency::total_ms).sum::<f64>() / ok as f64,
        Metric::Errors => failed as f64 / (ok + failed) as f64,
        _ => {
            let rank = (if *metric == Metric::P50 { 50 } else { 99 } * (ok + failed)).div_ceil(100);
            SparseLatency::pooled_at_rank(&Vec::from_iter(latencies), rank.max(1))
                .map_or(f64::INFINITY, |micros| f64::from(micros) / 1e3)
        }
    }
}
