//! Runs trials of a store in virtual time, with the real schedule and meter of paired windows.

use std::time::Duration;

use evidence::Metric;
use rand::prelude::*;
use records::{Goal, Ops, RequestSlice, StoppingRule};
use verdict::Expectation;
use verdict::windows::{Schedule, WindowLengths, WindowMeter, WindowPlan};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::fixture::seconds;
use crate::machine::{Gauge, Machine};
use crate::recording::{Recording, plain_value};
use crate::store::{Running, Start, Store};

/// A store on a machine.
pub struct Simulation {
    /// The store that each trial starts anew.
    pub store: Store,
    /// The speed of the machine in each half second. The sequence repeats.
    pub speeds: Vec<f64>,
    /// Whether the machine's counters show other work in each of those half seconds. If this is empty, they never do.
    pub disturbed: Vec<bool>,
    /// What measures that speed, if anything does.
    pub gauge: Option<Gauge>,
    /// When its windows stop.
    pub rule: StoppingRule,
    /// The source of all chance.
    pub random: StdRng,
    /// The time since the first trial began.
    pub now: Duration,
}

impl Simulation {
    /// The default length of a hold.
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
            gauge: None,
            rule: Simulation::RULE,
            random,
            now: Duration::ZERO,
        }
    }

    /// Replays the recording of a machine: its speed, its gauge, and the disturbances that its counters showed.
    pub fn replay(&mut self, machine: Machine) {
        let steps = machine.recording(&mut self.random);
        self.speeds = steps.iter().map(|step| step.speed).collect();
        self.disturbed = steps.iter().map(|step| step.is_disturbed).collect();
        self.gauge = Some(Gauge {
            errors: steps.iter().map(|step| step.gauge / step.speed).collect(),
            noise: 0.0,
            bias: [1.0; 2],
        });
    }

    fn tick(&mut self, running: &mut Running, faulty: bool, factor: f64) -> Vec<RequestSlice> {
        let [first, length] =
            [self.now, self.store.tick].map(|time| time.as_millis() as usize / 500);
        let steps =
            (first..first + length.max(1)).map(|step| self.speeds[step % self.speeds.len()]);
        let speed = factor * steps.sum::<f64>() / length.max(1) as f64;
        self.now += self.store.tick;
        let mut ended = running.tick(&self.store, faulty, speed, &mut self.random);
        let state = [faulty, running.is_harmed()];
        let cpu_speed = self
            .gauge
            .as_ref()
            .map(|gauge| gauge.read(speed, first, state, &mut self.random));
        for slice in &mut ended {
            slice.cpu_speed = cpu_speed;
        }
        ended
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

    /// Runs a trial in windows of half a second, until the expectation is decided.
    pub fn paired_trial(&mut self, baseline: Duration, expected: &Expectation) -> Recording {
        let (tick, injection) = (self.store.tick, self.store.injection);
        let window = (5 * tick, tick);
        let schedule = Schedule {
            plan: WindowPlan {
                pairs: 10,
                given: WindowLengths {
                    on: window,
                    off: window,
                },
                hold: Some(Simulation::HOLD),
            },
            rule: Some(self.rule),
            expected: std::slice::from_ref(expected),
        };
        let (mut running, mut recording) = (Running::default(), Recording::default());
        let mut meter = WindowMeter::new(true, self.store.is_open_loop, 50 * tick);
        let mut run = |this: &mut Simulation, meter: &mut WindowMeter, phase, faulty, until| {
            let mut switched = running.age;
            if meter.switching(faulty, switched) {
                switched += tick * if faulty { injection } else { 0 };
                meter.switched(faulty, switched);
                recording.switches.push(switched);
            }
            while running.age < until {
                let is_active = faulty && running.age >= switched;
                for ended in this.tick(&mut running, is_active, 1.0) {
                    recording
                        .phases
                        .entry(phase)
                        .or_default()
                        .push(ended.clone());
                    meter.requests(phase, ended, 0);
                }
            }
            until
        };
        let mut at = run(self, &mut meter, Phase::Baseline, false, baseline);
        let (end, mut pairs) = (at + Simulation::RULE.longest.duration(), 0);
        while let Some(step) = schedule.next(meter.log(), end.saturating_sub(at)) {
            let windows = step.windows(at, &mut pairs, || self.random.random());
            meter.plan(&windows);
            for window in windows {
                at = run(self, &mut meter, Phase::Fault, window.faulty, window.end());
            }
            assert!(at <= end, "the schedule exceeds its time");
            at = run(self, &mut meter, Phase::Fault, false, at + 2 * tick);
        }
        Recording {
            log: meter.log().clone(),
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
