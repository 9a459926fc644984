//! Sets up the model of a store so that it loses a given share of its speed, and varies from start to start.

use std::time::Duration;

use model::{Machine, Recording, Simulation, Start, Store, plain_value};
use rand::prelude::*;
use rand_distr::StandardNormal;
use results::{Metric, OpKind, Ops};
use vocab::ids::Phase;
use vocab::units::Span;

/// The requests per second of a healthy system.
pub(crate) const CAPACITY: f64 = 2000.0;

/// Every system fails this share of its requests, which is one in every few trials.
const STRAY_FAILURES: f64 = 5e-5;

/// How a fault, or a candidate, hurts the clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Harm {
    /// The system is sound.
    None,
    /// A closed loop is slower throughout.
    Steady,
    /// A closed loop is slower only after the first quarter of the phase.
    LateOnset,
    /// A closed loop is much slower in a random half of the steps than in the others.
    Bursts,
    /// The system stops once, for a random time.
    Outage,
    /// Requests fail, but latency is unaffected.
    Failures,
    /// An open loop keeps its throughput, and its latency rises.
    Latency,
    /// Reads are slower, in a mix whose time is nearly all spent on writes.
    OneKind,
    /// A closed loop is slower after most starts, and not at all after the others.
    MostTrials,
    /// A closed loop is much slower after a minority of the starts.
    SomeTrials,
    /// A closed loop is slower throughout, and has stalled for a second of its baseline.
    StalledBaseline,
    /// A closed loop is slower throughout, and is still warming up.
    DriftingBaseline,
}

impl Harm {
    /// Returns the probability that the harm affects a trial, or `None` if it affects every trial.
    pub(crate) fn hit_chance(self) -> Option<f64> {
        match self {
            Harm::MostTrials => Some(0.6),
            Harm::SomeTrials => Some(0.3),
            _ => None,
        }
    }
}

/// A system on its machine.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Model {
    pub(crate) seed: u64,
    pub(crate) harm: Harm,
    /// The share of the speed, or of the requests, that the harm takes on average.
    pub(crate) loss: f64,
    /// Whether the machine's speed follows a recorded trace.
    pub(crate) is_busy: bool,
    /// The standard deviation of the speed between starts, and again between phases.
    pub(crate) jitter: f64,
    /// The chance that a trial is invalid.
    pub(crate) invalid: f64,
}

impl Model {
    pub(crate) fn quiet(seed: u64, harm: Harm, loss: f64) -> Model {
        Model {
            seed,
            harm,
            loss,
            is_busy: false,
            jitter: 0.01,
            invalid: 0.0,
        }
    }

    pub(crate) fn draw_jitter(&self, random: &mut StdRng) -> f64 {
        (self.jitter * random.sample::<f64, _>(StandardNormal)).exp()
    }

    /// The loss of a freshly started system.
    pub(crate) fn draw_loss(&self, random: &mut StdRng) -> f64 {
        match (self.harm, self.harm.hit_chance()) {
            (_, Some(chance)) if random.random_bool(chance) => self.loss / chance,
            (_, Some(_)) => 0.0,
            (Harm::Outage, _) => self.loss * random.random_range(0.8..1.2),
            _ => self.loss,
        }
    }

    /// The geometric mean of the throughput ratios of many trials with the phases of [`super::FAULT`].
    pub(crate) fn typical_ratio(&self) -> f64 {
        let random = &mut StdRng::seed_from_u64(self.seed);
        let logs = Vec::from_iter((0..401).map(|first| {
            let phases = [
                (Phase::Baseline, Span::seconds(3)),
                (Phase::Fault, Span::seconds(4)),
            ];
            let trial = self.trial(
                Duration::from_millis(500 * first),
                &phases,
                self.draw_loss(random),
                false,
                random,
            );
            let [baseline, fault] = phases.map(|(phase, _)| {
                plain_value(&trial.phases[&phase], &Metric::Throughput, Ops::All)
            });
            (fault / baseline).ln()
        }));
        (logs.iter().sum::<f64>() / logs.len() as f64).exp()
    }

    /// Simulates a trial that begins `now`. A candidate has its loss in every phase.
    pub(crate) fn trial(
        &self,
        now: Duration,
        phases: &[(Phase, Span)],
        loss: f64,
        is_candidate: bool,
        random: &mut StdRng,
    ) -> Recording {
        let ticks = if self.harm == Harm::Outage { 40 } else { 4 };
        let lengths = phases.iter().filter(|(phase, _)| *phase != Phase::Recovery);
        let mut store = Store {
            tick: lengths.map(|(_, length)| length.duration()).max().unwrap() / ticks,
            slowdown: 1.0 / (1.0 - loss),
            failing: [STRAY_FAILURES; 2],
            ..Store::sound(CAPACITY)
        };
        match self.harm {
            Harm::Steady | Harm::MostTrials | Harm::SomeTrials => {}
            Harm::None => store.slowdown = 1.0,
            Harm::LateOnset => (store.onset, store.slowdown) = (1, 1.0 / (1.0 - loss / 0.75)),
            Harm::Bursts => (store.tick, store.unevenness) = (Duration::from_millis(500), 0.5),
            Harm::Outage => {
                (store.outage, store.slowdown) = (1..1 + (loss * 40.0).round() as u32, 1.0);
            }
            Harm::Failures => (store.failing[1], store.slowdown) = (STRAY_FAILURES + loss, 1.0),
            Harm::Latency => store.is_open_loop = true,
            Harm::OneKind => {
                (store.mix, store.spared) = (
                    vec![(OpKind::Write, 0.5, 10.0), (OpKind::Read, 0.5, 0.2)],
                    Some(OpKind::Write),
                );
            }
            Harm::StalledBaseline => store.start = Start::Stalled(1.0..2.0),
            Harm::DriftingBaseline => {
                store.start = Start::Drifting(0.5, (3 + self.seed % 10) as f64);
            }
        }
        let speeds = if self.is_busy {
            Machine::Overloaded.speeds(&mut StdRng::seed_from_u64(self.seed))
        } else {
            vec![1.0]
        };
        let speed = self.draw_jitter(random);
        let mut simulation = Simulation {
            disturbed: Vec::new(),
            store,
            speeds,
            random: StdRng::from_rng(random),
            now,
        };
        simulation.trial(phases, |phase| {
            (
                is_candidate || phase == Phase::Fault,
                speed * self.draw_jitter(random),
            )
        })
    }
}
