//! A leader and two followers in a closed loop, whose speed follows the recorded throughput of real clusters on a busy machine.
//!
//! The model records no counters of other programs and no probes, so the diagnosis has to tell noise from harm without their help.

use std::path::Path;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rand_distr::{Distribution, Poisson};
use vocab::ids::{NodeName, Phase};
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::RunDir;
use crate::record::{
    Activity, ErrorKind, EventKind, IntervalRow, MemberObservation, OpKind, PhaseSpan, Traffic,
    TrialEvent,
};
use crate::stats::fault_activity::{CountedIntervals, FaultActivity};
use crate::stats::{CellAnalysis, TimeSlot, TrialAnalysis, TrialData};

const TRACES: &str = include_str!("../../../../tests/integration/support/traces.txt");
const CLIENTS: u32 = 8;
const SAMPLES_PER_SECOND: u64 = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flaw {
    None,
    /// Reads or writes fail until the fault ends.
    OneKindDown,
    /// Reads or writes keep failing after the fault.
    OneKindStaysDown,
    /// The leader's memory grows during the fault, in half of the systems while no write succeeds.
    Leak,
    /// The fault is on the leader, and leaves a tenth of the throughput.
    SlowLeader,
}

pub(super) struct Machine {
    /// The speed in each half second, relative to the mean of its trace.
    traces: Vec<Vec<f64>>,
    run: RunDir,
    /// Supplies the fields that the model does not set.
    template: TrialData,
}

/// The parameters that all trials of a seed share.
struct System {
    flaw: Flaw,
    phases: [(Phase, u64); 3],
    /// The index of the member with the fault. The first member leads.
    slow: usize,
    /// The share of the writes that a slow follower takes.
    slow_pace: f64,
    rps: f64,
    mix: Vec<(OpKind, f64)>,
    failing: Option<OpKind>,
    /// Whether failing requests hold their clients up until a timeout, or are refused at once.
    hangs: bool,
    /// For how many seconds of the fault the flaw stays hidden.
    onset: u64,
    write_bytes: f64,
    /// The bytes that every member retains for each write.
    stored_bytes: f64,
    /// How much garbage a member gathers before it collects it.
    garbage_bytes: f64,
    leak_per_second: f64,
}

fn at(second: u64) -> TrialTime {
    TrialTime::default().plus(Span::seconds(second))
}

impl System {
    fn draw(flaw: Flaw, rng: &mut StdRng) -> System {
        let has_outage = matches!(flaw, Flaw::OneKindDown | Flaw::OneKindStaysDown);
        let writes = rng.random_range(0.1..0.9);
        System {
            flaw,
            phases: [
                (Phase::Baseline, rng.random_range(3..=8)),
                (Phase::Fault, rng.random_range(6..=16)),
                (Phase::Recovery, rng.random_range(5..=10)),
            ],
            slow: match flaw {
                Flaw::SlowLeader => 0,
                Flaw::Leak => 1,
                _ => rng.random_range(0..2),
            },
            slow_pace: [0.0, 0.3, 1.0][rng.random_range(0..3)],
            rps: rng.random_range(100.0..400.0),
            mix: if has_outage || rng.random() {
                vec![(OpKind::Write, writes), (OpKind::Read, 1.0 - writes)]
            } else {
                vec![(OpKind::Write, 1.0)]
            },
            failing: if rng.random() {
                (has_outage || flaw == Flaw::Leak).then_some(OpKind::Write)
            } else {
                has_outage.then_some(OpKind::Read)
            },
            hangs: rng.random(),
            onset: rng.random_range(0..3),
            write_bytes: rng.random_range(1e3..1e4),
            stored_bytes: rng.random_range(0.0..1e3),
            garbage_bytes: rng.random_range(1e5..5e6),
            leak_per_second: rng.random_range(3e6..2e7),
        }
    }

    /// Appends a second of load at this speed of the machine, and returns how many writes succeeded.
    fn serve(
        &self,
        trial: &mut TrialData,
        mut row: IntervalRow,
        speed: f64,
        is_flawed: bool,
        rng: &mut StdRng,
    ) -> u64 {
        let failing = self
            .mix
            .iter()
            .find(|(kind, _)| is_flawed && Some(*kind) == self.failing);
        let rps = match failing {
            Some((_, share)) if self.hangs => f64::from(CLIENTS) / share,
            _ => self.rps * speed,
        };
        let latency_ms = 1e3 * f64::from(CLIENTS) / (self.rps * speed);
        let first = trial.intervals.len();
        for (kind, share) in &self.mix {
            let made = Poisson::new(rps * share).unwrap().sample(rng) as u64;
            row.op = (*kind).into();
            row.ok = if failing.is_some_and(|(down, _)| down == kind) {
                0
            } else {
                made
            };
            row.errors = [(ErrorKind::Timeout, made - row.ok)].into();
            row.figures.p50 = (row.ok > 0).then_some(latency_ms);
            let pooled = trial.latencies.entry((row.phase, row.op)).or_default();
            (0..row.ok).for_each(|_| pooled.record_micros((1e3 * latency_ms) as u64));
            trial.intervals.push(row.clone());
        }
        let mut slot = TimeSlot::of(&trial.intervals[first]);
        trial.intervals[first + 1..]
            .iter()
            .for_each(|row| slot.add(row));
        slot.p50_ms = (slot.ok > 0).then_some(latency_ms);
        slot.p99_ms = slot.p50_ms;
        trial.slots.push(slot);
        trial.intervals[first].ok
    }

    /// Returns the members' activity in one second, without their memory usage.
    fn activities(
        &self,
        nodes: &[NodeName; 3],
        phase: Phase,
        speed: f64,
        writes: u64,
    ) -> [Activity; 3] {
        let mut members = [0.3, 0.15, 0.15].map(|cpus| Activity {
            length_ns: 1_000_000_000,
            cpu_ns: (1e9 * cpus * speed) as u64,
            samples: SAMPLES_PER_SECOND,
            ..Activity::default()
        });
        let bytes = writes as f64 * self.write_bytes;
        members[0].from_clients_bytes = bytes as u64;
        for follower in [1, 2] {
            let is_slow = phase == Phase::Fault && follower == self.slow;
            let taken = (bytes * if is_slow { self.slow_pace } else { 1.0 }) as u64;
            let sent = Traffic {
                sent_bytes: taken,
                silent: SAMPLES_PER_SECOND * u64::from(is_slow),
                ..Traffic::default()
            };
            members[0].members.insert(nodes[follower].clone(), sent);
            let received = Traffic {
                received_bytes: taken,
                ..Traffic::default()
            };
            members[follower].members.insert(nodes[0].clone(), received);
        }
        members
    }
}

impl Machine {
    pub(super) fn recorded() -> Machine {
        let traces = TRACES.split("\n\n").skip(1).map(|trace| {
            let rates = trace.lines().skip(1).flat_map(str::split_whitespace);
            let rates = Vec::from_iter(rates.map(|rate| rate.parse::<f64>().unwrap()));
            let mean = rates.iter().sum::<f64>() / rates.len() as f64;
            rates.iter().map(|rate| rate / mean).collect()
        });
        let run = RunDir::open(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/version-0.1.0"))
            .unwrap();
        let mut template = TrialData::load(&run.trials().unwrap()[0]).unwrap();
        template.slots.clear();
        template.latencies.clear();
        template.tails.clear();
        template.medians.clear();
        template.samples.clear();
        template.record.clients = Some(CLIENTS);
        Machine {
            traces: traces.collect(),
            run,
            template,
        }
    }

    /// Most cells have a single trial, which is the hardest case.
    pub(super) fn run(&self, flaw: Flaw, seed: u64) -> CellAnalysis {
        let rng = &mut StdRng::seed_from_u64(seed);
        let system = System::draw(flaw, rng);
        let count = if rng.random_bool(0.9) {
            1
        } else {
            rng.random_range(2..=3)
        };
        let trials = (0..count)
            .map(|_| TrialAnalysis::of(&self.trial(&system, rng), self.run.environment()));
        CellAnalysis::new(&self.template.record.setup, trials.collect())
    }

    fn trial(&self, system: &System, rng: &mut StdRng) -> TrialData {
        let nodes: [NodeName; 3] = ["s1", "s2", "s3"].map(|name| name.parse().unwrap());
        let mut trial = self.template.clone();
        let row = std::mem::take(&mut trial.intervals).swap_remove(0);
        trial.record.setup.phases = PhaseSpan::in_turn(
            system
                .phases
                .map(|(phase, length)| (phase, Span::seconds(length))),
        );
        let [(_, injected), (_, held), _] = system.phases;
        let events = [
            (0, EventKind::LoadStarted, 0),
            (injected, EventKind::FaultEffective, system.slow),
            (injected + held, EventKind::FaultCleared, system.slow),
        ];
        let began = trial.record.began;
        trial.events = events
            .map(|(second, kind, on)| {
                TrialEvent::new(at(second), began, kind).on(nodes[on].clone())
            })
            .into();

        let trace = &self.traces[rng.random_range(0..self.traces.len())];
        let mut noise = trace.iter().cycle().skip(rng.random_range(0..trace.len()));
        let mut kept = [rng.random_range(1e7..1e8); 3];
        let mut garbage = [(); 3].map(|()| rng.random_range(0.0..system.garbage_bytes));
        let seconds = system
            .phases
            .iter()
            .flat_map(|(phase, length)| (0..*length).map(|_| *phase));
        for (second, phase) in (0..).zip(seconds) {
            let is_flawed = second >= injected + system.onset
                && (phase == Phase::Fault || system.flaw == Flaw::OneKindStaysDown);
            let mut speed = noise.by_ref().take(2).sum::<f64>() / 2.0;
            match system.flaw {
                Flaw::SlowLeader if is_flawed => speed /= 10.0,
                Flaw::Leak if is_flawed => kept[0] += system.leak_per_second * speed,
                _ => {}
            }
            let row = IntervalRow {
                phase,
                start: at(second),
                length: Span::seconds(1),
                late: 0,
                dropped: 0,
                ..row.clone()
            };
            let writes = system.serve(&mut trial, row, speed, is_flawed, rng);
            for (index, mut activity) in system
                .activities(&nodes, phase, speed, writes)
                .into_iter()
                .enumerate()
            {
                kept[index] += writes as f64 * system.stored_bytes;
                garbage[index] =
                    (garbage[index] + writes as f64 * system.write_bytes) % system.garbage_bytes;
                activity.memory_bytes = (kept[index] + garbage[index]) as u64;
                trial.observations.push(MemberObservation {
                    at: at(second + 1),
                    node: nodes[index].clone(),
                    activity,
                });
            }
        }
        trial.counted = CountedIntervals::of(
            &trial.record,
            &trial.intervals,
            &FaultActivity::of(&trial.events, None),
        );
        trial
    }
}
