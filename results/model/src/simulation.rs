//! Runs trials of a store in virtual time.

use std::time::Duration;

use evidence::Metric;
use rand::prelude::*;
use records::{Goal, Ops, StoppingRule};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::fixture::seconds;
use crate::machine::Machine;
use crate::recording::{Recording, plain_value};
use crate::store::{Running, Start, Store};
use crate::tick::RequestSlice;

/// A store on a machine.
pub struct Simulation {
    /// The store that each trial starts anew.
    pub store: Store,
    /// The speed of the machine in each half second. The sequence repeats.
    pub speeds: Vec<f64>,
    /// Whether the machine's counters show other work in each of those half seconds. If this is empty, they never do.
    pub disturbed: Vec<bool>,
    /// The source of all chance.
    pub random: StdRng,
    /// The time since the first trial began.
    pub now: Duration,
}

impl Simulation {
    /// The length of the longer fault that precedes a pass.
    pub const HOLD: Duration = Duration::from_secs(20);

    /// The default rule of `measure`.
    pub const RULE: StoppingRule = StoppingRule {
        until: Goal::Decided,
        longest: Span::seconds(180),
        total: None,
    };

    /// Puts a store on a machine.
    pub fn new(store: Store, machine: Machine, mut random: StdRng) -> Simulation {
        Simulation {
            store,
            speeds: machine.speeds(&mut random),
            disturbed: Vec::new(),
            random,
            now: Duration::ZERO,
        }
    }

    /// Replays the recording of a machine: its speed, and the disturbances that its counters showed.
    pub fn replay(&mut self, machine: Machine) {
        let steps = machine.recording(&mut self.random);
        self.speeds = steps.iter().map(|step| step.speed).collect();
        self.disturbed = steps.iter().map(|step| step.is_disturbed).collect();
    }

    fn tick(&mut self, running: &mut Running, faulty: bool, factor: f64) -> Vec<RequestSlice> {
        let [first, length] =
            [self.now, self.store.tick].map(|time| time.as_millis() as usize / 500);
        let steps =
            (first..first + length.max(1)).map(|step| self.speeds[step % self.speeds.len()]);
        let speed = factor * steps.sum::<f64>() / length.max(1) as f64;
        self.now += self.store.tick;
        running.tick(&self.store, faulty, speed, &mut self.random)
    }

    /// Runs a whole trial. For each phase, `conditions` says whether the store is under its fault, and gives a factor for its speed.
    pub fn trial(
        &mut self,
        phases: &[(Phase, Span)],
        mut conditions: impl FnMut(Phase) -> (bool, f64),
    ) -> Recording {
        let (mut running, mut recording) = (Running::default(), Recording::default());
        for &(phase, length) in phases {
            let ((faulty, factor), end) = (conditions(phase), running.age + length.duration());
            if phase == Phase::Fault && faulty {
                recording.switches.extend([running.age, end]);
            }
            while running.age < end {
                let step = self.now.as_millis() as usize / 500;
                if self.disturbed.get(step % self.speeds.len()) == Some(&true) {
                    recording
                        .disturbed
                        .insert(seconds(running.age.as_secs_f64()));
                }
                recording.phases.entry(phase).or_default().extend(self.tick(
                    &mut running,
                    faulty,
                    factor,
                ));
            }
        }
        Recording {
            fixed_rate: self.store.is_open_loop,
            ..recording
        }
    }

    /// The true ratio of a hold, for all operations together and for each kind. The noise of a machine is part of its tail
    /// latency, so the ratio with the noise and that without it both count as true. The lower one comes first.
    pub fn truth(&mut self, metric: &Metric) -> Vec<(Ops, [f64; 2])> {
        self.truth_of(metric, Simulation::HOLD, None)
    }

    /// Like [`Simulation::truth`], for a fault of some `length`. If the length of a `baseline` is given, returns the average value
    /// after it on this machine instead of a ratio.
    pub fn truth_of(
        &mut self,
        metric: &Metric,
        length: Duration,
        baseline: Option<Duration>,
    ) -> Vec<(Ops, [f64; 2])> {
        let is_absolute = baseline.is_some();
        // Both sides get the same random numbers, and so many requests that chance hardly moves their metrics.
        let seed = self.random.random();
        let store = Store {
            rate: 1e6,
            is_regular: true,
            start: if is_absolute {
                self.store.start.clone()
            } else {
                Start::Steady
            },
            ..self.store.clone()
        };
        let noisy = (is_absolute || metric.quantile().is_some()).then_some(&self.speeds[..]);
        let holds = Vec::from_iter(
            noisy
                .into_iter()
                .chain((!is_absolute).then_some(&[1.0][..]))
                .map(|speeds| {
                    [true, false].map(|faulty| {
                        let (mut running, random) =
                            (Running::default(), &mut StdRng::seed_from_u64(seed));
                        running.age = baseline.unwrap_or_default();
                        let ticks = 0..length.div_duration_f64(store.tick) as usize;
                        Vec::from_iter(ticks.flat_map(|tick| {
                            running.tick(&store, faulty, speeds[tick * 37 % speeds.len()], random)
                        }))
                    })
                }),
        );
        let kinds = store.mix.iter().map(|(op, ..)| Ops::Only(*op));
        Vec::from_iter([Ops::All].into_iter().chain(kinds).map(|ops| {
            let ratios = holds.iter().map(|[held, free]| match metric {
                Metric::Throughput if is_absolute => {
                    plain_value(held, metric, Ops::All) * self.store.rate / store.rate
                }
                _ if is_absolute || *metric == Metric::Errors => plain_value(held, metric, ops),
                _ => plain_value(held, metric, ops) / plain_value(free, metric, ops),
            });
            let ratios = MedianRange::of(ratios).unwrap();
            (ops, [ratios.min, ratios.max])
        }))
    }
}
