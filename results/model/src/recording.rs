//! The requests of a simulated trial, as files or as a quick summary.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use std::time::Duration;

use evidence::{
    Metric, PhaseSummary, Quantiles, QuietSeconds, TimeSlot, Timeline, TrialAnalysis, WindowLog,
};
use records::{
    ErrorKind, EventKind, Interval, Ops, PhaseSpan, RequestSlice, RunDir, SparseLatency,
    TrialSetup, TrialWriter, Validity,
};
use verdict::Analysis;
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::fixture;
use crate::simulation::Simulation;

/// An uneventful trial, which supplies all that a summary does not set.
static BLANK: LazyLock<TrialAnalysis> = LazyLock::new(|| {
    let run = fixture::run();
    let mut writer = run
        .trial(fixture::setup("blank", 1), fixture::wall())
        .unwrap();
    writer
        .interval(&fixture::second(Phase::Baseline, 0.0, &[1000; 100]))
        .unwrap();
    writer.finish(Validity::Valid, fixture::wall()).unwrap();
    Analysis::of(&run).unwrap().cells[0].trials[0].clone()
});

/// A simulated trial.
#[derive(Default)]
pub struct Recording {
    /// The requests of each tick and kind of operation.
    pub phases: BTreeMap<Phase, Vec<RequestSlice>>,
    /// The times at which the fault began and ended, in turn.
    pub switches: Vec<Duration>,
    /// The times at which the machine's counters showed other work.
    pub disturbances: Vec<(TrialTime, TrialTime)>,
    /// The windows, if the fault phase was paired.
    pub log: WindowLog,
}

impl Recording {
    /// Writes the files of the trial, in which s1 leads and `slow` has the fault. The caller finishes them.
    pub fn write(&self, run: &RunDir, mut setup: TrialSetup, slow: &str) -> TrialWriter {
        setup.phases = PhaseSpan::in_turn(
            self.phases
                .iter()
                .map(|(phase, slices)| (*phase, length(slices))),
        );
        setup.stopping = self.log.sequential.then_some(Simulation::RULE);
        let mut writer = run.trial(setup, fixture::wall()).unwrap();
        writer.fixed_rate(self.log.fixed_rate);
        let switches = self.switches.iter().zip(
            [EventKind::FaultEffective, EventKind::FaultCleared]
                .iter()
                .cycle(),
        );
        let switches = switches.map(|(at, kind)| (at.as_secs_f64(), *kind, slow));
        for (at, kind, node) in [(0.0, EventKind::LoadStarted, "s1")]
            .into_iter()
            .chain(switches)
        {
            writer
                .event(&fixture::event(at, kind).on(node.parse().unwrap()))
                .unwrap();
        }
        for (phase, second) in self.seconds() {
            for op in BTreeSet::from_iter(second.iter().map(|slice| slice.op)) {
                let mut interval = Interval::new(phase, second[0].start, length(second), op);
                for slice in of_kind(second, op) {
                    interval.ok += slice.ok;
                    *interval.errors.entry(ErrorKind::Overload).or_default() +=
                        slice.errors.unwrap();
                    slice.latencies.add_to(&mut interval.latency);
                }
                writer.interval(&interval).unwrap();
            }
        }
        if !self.log.windows.is_empty() {
            for window in &self.log.windows {
                writer.window(window).unwrap();
            }
            writer.window_requests(&self.log.slices).unwrap();
        }
        writer
    }

    /// Summarises the phases without files and histograms, for simulations of very many trials.
    pub fn summary(&self, setup: TrialSetup) -> TrialAnalysis {
        let mut trial = BLANK.clone();
        trial.phases = self.summaries(&BTreeSet::new());
        let slots = |ops| {
            Vec::from_iter(
                self.seconds()
                    .map(|(phase, second)| slot(phase, second, ops)),
            )
        };
        let kinds = BTreeSet::from_iter(self.phases.values().flatten().map(|slice| slice.op));
        let total = slots(Ops::All);
        let of_kind = |ops| {
            (
                ops,
                if kinds.len() > 1 {
                    slots(ops)
                } else {
                    total.clone()
                },
            )
        };
        let kinds = kinds.iter().copied().map(of_kind).collect();
        trial.timeline = Timeline::new(total, kinds).into();
        let disturbed = QuietSeconds::to_leave_out(&trial.timeline, &self.disturbances);
        trial.quiet = (!disturbed.is_empty()).then(|| QuietSeconds {
            phases: self.summaries(&disturbed),
            disturbed,
        });
        trial.record.setup = setup;
        trial
    }

    /// Summarises each phase, without the seconds whose starts are `left_out`.
    fn summaries(&self, left_out: &BTreeSet<TrialTime>) -> Vec<PhaseSummary> {
        let (blank, mut summaries) = (&BLANK.phases[0], Vec::new());
        let mut phases = BTreeMap::<Phase, Vec<&RequestSlice>>::new();
        for (phase, second) in self.seconds() {
            if !left_out.contains(&second[0].start) {
                phases.entry(phase).or_default().extend(second);
            }
        }
        for (&phase, slices) in &phases {
            let kinds = BTreeSet::from_iter(slices.iter().map(|slice| slice.op));
            let each = kinds.iter().filter(|_| kinds.len() > 1);
            for &ops in [&Ops::All].into_iter().chain(each) {
                let [rps, mean, p50, p99] =
                    [Metric::Throughput, Metric::Mean, Metric::P50, Metric::P99]
                        .map(|metric| plain_value(slices, &metric, ops));
                let (n, not_served) = counts(slices, ops);
                summaries.push(PhaseSummary {
                    phase,
                    ops,
                    n,
                    not_served,
                    rps,
                    errors: Some(not_served),
                    covered: length(slices),
                    mean: Some(mean),
                    of_all: blank.of_all.map(|others| Quantiles { p50, p99, ..others }),
                    latency: None,
                    tail: None,
                    ..blank.clone()
                });
            }
        }
        summaries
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

fn slot(phase: Phase, second: &[RequestSlice], ops: Ops) -> TimeSlot {
    let mut slot = TimeSlot::of(&Interval::new(phase, second[0].start, length(second), ops));
    let (ok, failed) = counts(second, ops);
    (slot.ok, slot.errors) = (ok, Some(failed));
    [slot.p50_ms, slot.p99_ms] = [Metric::P50, Metric::P99]
        .map(|metric| Some(plain_value(second, &metric, ops)).filter(|ms| ms.is_finite()));
    let speeds: Option<f64> = second.iter().map(|slice| slice.cpu_speed).sum();
    slot.speed = speeds.map(|sum| sum / second.len() as f64);
    slot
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
        (ok + slice.ok, failed + slice.errors.unwrap())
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
