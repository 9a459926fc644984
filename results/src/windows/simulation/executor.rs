//! Runs the real schedule, meter and judge against a model, in virtual time.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::StdRng;
use vocab::ids::Phase;
use vocab::units::Span;

use super::system::{Model, System, plain_value};
use crate::expect::Expectation;
use crate::metric::Metric;
use crate::record::{Ops, RequestSlice};
use crate::stats::ratio::TrialPair;
use crate::stats::{Looks, Ratio, WindowLog};
use crate::stopping::{Goal, StoppingRule};
use crate::windows::{Schedule, WindowLengths, WindowMeter, WindowPlan};

const TICK: Duration = Duration::from_millis(100);

/// The lengths in ticks that `depbench init` writes, and the time for starting servers and warming them up.
const BASELINE: u32 = 30;
const HOLD: u32 = 200;
const MAX_TICKS: u32 = 1800;
const START: u32 = 30;

pub(super) struct Executor {
    pub(super) model: Model,
    pub(super) speeds: Vec<f64>,
    pub(super) random: StdRng,
    /// The ticks since the first trial began.
    pub(super) now: u32,
}

impl Executor {
    fn tick(&mut self, system: &mut System<'_>, faulty: bool) -> Vec<RequestSlice> {
        let speed = self.speeds[self.now as usize / 5 % self.speeds.len()];
        self.now += 1;
        system.tick(self.now - 1, faulty, speed, &mut self.random)
    }

    /// One trial in windows of half a second, until the expectation is decided.
    pub(super) fn paired_trial(&mut self, expected: &Expectation) -> WindowLog {
        let window = (5 * TICK, TICK);
        let schedule = Schedule {
            plan: WindowPlan {
                pairs: 10,
                given: WindowLengths {
                    on: window,
                    off: window,
                },
                hold: Some(HOLD * TICK),
            },
            rule: Some(StoppingRule {
                until: Goal::Decided,
                longest: Span::from(MAX_TICKS * TICK),
                total: None,
            }),
            expected: std::slice::from_ref(expected),
        };
        let model = self.model.clone();
        let (mut system, mut meter) = (
            System::start(&model, false),
            WindowMeter::new(true, 50 * TICK),
        );
        let mut run =
            |this: &mut Executor, meter: &mut WindowMeter, phase, faulty, until: Duration| {
                let mut switched = this.now;
                if meter.switching(faulty, this.now * TICK) {
                    switched += if faulty { model.injection } else { 0 };
                    meter.switched(faulty, switched * TICK);
                }
                while this.now * TICK < until {
                    for ended in this.tick(&mut system, faulty && this.now >= switched) {
                        meter.requests(phase, ended, 0);
                    }
                }
            };
        run(
            self,
            &mut meter,
            Phase::Baseline,
            false,
            (self.now + BASELINE) * TICK,
        );
        let (end, mut pairs) = (self.now + MAX_TICKS, 0);
        while let Some(step) = schedule.next(meter.log(), end.saturating_sub(self.now) * TICK) {
            let windows = step.windows(self.now * TICK, &mut pairs, || self.random.random());
            meter.plan(&windows);
            for window in windows {
                run(self, &mut meter, Phase::Fault, window.faulty, window.end());
            }
            assert!(self.now <= end, "the schedule exceeds its time");
            run(self, &mut meter, Phase::Fault, false, (self.now + 2) * TICK);
        }
        meter.log().clone()
    }

    /// The ratio of whole trials on fresh servers, until it `is_decided` or the time is up.
    pub(super) fn whole_trials(
        &mut self,
        ops: Ops,
        is_decided: impl Fn(Option<Ratio>) -> bool,
    ) -> Option<Ratio> {
        let (model, looks) = (self.model.clone(), Looks::of_trials(true));
        let (mut trials, mut ratio) = (Vec::new(), None);
        while self.now + START + HOLD <= MAX_TICKS
            && !(looks.is_due(trials.len()) && is_decided(ratio))
        {
            self.now += START;
            let mut system = System::start(&model, false);
            let [baseline, fault] = [(BASELINE, false), (HOLD, true)].map(|(ticks, faulty)| {
                Vec::from_iter((0..ticks).flat_map(|_| self.tick(&mut system, faulty)))
            });
            trials.push(Some(TrialPair {
                values: values(&model.metric, ops, [&fault, &baseline]),
                noise: [0.0; 2],
            }));
            ratio = Ratio::of_trials(trials.iter().copied(), &model.metric, looks);
        }
        ratio.filter(|ratio| ratio.count > 1)
    }

    /// The true ratio of a hold, for all operations together and for each kind. The noise of a machine is part of its tail
    /// latency, so the ratio with the noise and that without it both count as true. The lower one comes first.
    pub(super) fn truth(&mut self) -> Vec<(Ops, [f64; 2])> {
        let speeds = self.speeds.clone();
        let steady = self.ratios_at(&[1.0]);
        let noisy = if matches!(self.model.metric, Metric::P50 | Metric::P99) {
            self.ratios_at(&speeds)
        } else {
            steady.clone()
        };
        let both = steady.into_iter().zip(noisy);
        both.map(|((ops, steady), (_, noisy))| (ops, [steady.min(noisy), steady.max(noisy)]))
            .collect()
    }

    /// Computes the ratios with the same random numbers with and without the fault.
    fn ratios_at(&mut self, speeds: &[f64]) -> Vec<(Ops, f64)> {
        let seed = self.random.random();
        let [held, free] = [true, false].map(|faulty| {
            let mut random: StdRng = rand::SeedableRng::seed_from_u64(seed);
            let model = self.model.at_scale();
            let mut system = System::start(&model, true);
            let speed = |tick: u32| speeds[tick as usize * 37 % speeds.len()];
            Vec::from_iter(
                (0..HOLD).flat_map(|tick| system.tick(tick, faulty, speed(tick), &mut random)),
            )
        });
        let kinds = self.model.mix.iter().map(|(op, _)| Ops::Only(*op));
        let ratio = |ops| {
            let [value, reference] = values(&self.model.metric, ops, [&held, &free]);
            (ops, value / reference)
        };
        [Ops::All].into_iter().chain(kinds).map(ratio).collect()
    }
}

fn values(metric: &Metric, ops: Ops, sides: [&[RequestSlice]; 2]) -> [f64; 2] {
    let [value, reference] = sides.map(|slices| {
        let chosen = slices
            .iter()
            .filter(|slice| ops == Ops::All || slice.op == ops);
        plain_value(&Vec::from_iter(chosen.cloned()), metric)
    });
    [
        value,
        if *metric == Metric::Errors {
            1.0
        } else {
            reference
        },
    ]
}
