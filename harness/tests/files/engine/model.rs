//! Model systems and machines.

use std::sync::LazyLock;

use rand::prelude::*;
use rand_distr::{Binomial, StandardNormal};

/// The model advances in steps of this many seconds, which is the resolution of the recorded noise.
pub(crate) const STEP: f64 = 0.5;

/// The requests per second of a healthy system.
pub(crate) const CAPACITY: f64 = 2000.0;

/// The latencies of a healthy system, for writes and for reads.
const LATENCIES_MS: [f64; 2] = [10.0, 0.2];

/// Every system fails this share of its requests, which is one in every few trials.
const STRAY_FAILURES: f64 = 5e-5;

/// The speeds of real machines, relative to their mean.
static TRACES: LazyLock<Vec<Vec<f64>>> = LazyLock::new(|| {
    let text = include_str!("../../../../results/tests/integration/support/traces.txt");
    let traces = text.split("\n\n").map(|trace| {
        let lines = trace.lines().filter(|line| !line.starts_with('#'));
        let rates: Vec<f64> = lines
            .flat_map(str::split_whitespace)
            .map(|rate| rate.parse().unwrap())
            .collect();
        let mean = rates.iter().sum::<f64>() / rates.len() as f64;
        Vec::from_iter(rates.iter().map(|rate| rate / mean))
    });
    traces.filter(|trace| !trace.is_empty()).collect()
});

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

/// The results of one kind of operation in a phase.
#[derive(Clone, Copy)]
pub(crate) struct Served {
    pub(crate) ok: u64,
    pub(crate) failed: u64,
    pub(crate) latency_ms: f64,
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

    pub(crate) fn draw_jitter(&self, random: &mut SmallRng) -> f64 {
        (self.jitter * random.sample::<f64, _>(StandardNormal)).exp()
    }

    /// The loss of a freshly started system.
    pub(crate) fn draw_loss(&self, random: &mut SmallRng) -> f64 {
        match (self.harm, self.harm.hit_chance()) {
            (_, Some(chance)) if random.random_bool(chance) => self.loss / chance,
            (_, Some(_)) => 0.0,
            (Harm::Outage, _) => self.loss * random.random_range(0.8..1.2),
            _ => self.loss,
        }
    }

    /// The median throughput ratio of many trials with the phases of [`super::FAULT`].
    pub(crate) fn median_ratio(&self) -> f64 {
        let random = &mut SmallRng::seed_from_u64(self.seed);
        let mut ratios = Vec::from_iter((0..401).map(|first| {
            let loss = self.draw_loss(random);
            let mut rate = |first, steps, loss| {
                self.serve(first, steps, 1.0, loss, random)[0].ok as f64 / steps as f64
            };
            rate(first + 6, 8, loss) / rate(first, 6, 0.0)
        }));
        *ratios.select_nth_unstable_by(200, f64::total_cmp).1
    }

    fn machine_speed(&self, step: usize) -> f64 {
        if !self.is_busy {
            return 1.0;
        }
        // A prime, so that seeds begin all over the trace.
        let offset = self.seed as usize * 7919;
        let trace = &TRACES[offset % TRACES.len()];
        trace[(offset / TRACES.len() + step) % trace.len()]
    }

    /// Simulates a phase of `steps` steps, starting at step `first` of the run. Returns the writes, and then any reads.
    pub(crate) fn serve(
        &self,
        first: usize,
        steps: usize,
        speed: f64,
        loss: f64,
        random: &mut SmallRng,
    ) -> Vec<Served> {
        let lost = |step: usize, random: &mut SmallRng| match self.harm {
            Harm::None | Harm::Failures | Harm::OneKind => 0.0,
            Harm::Steady | Harm::Latency | Harm::MostTrials | Harm::SomeTrials => loss,
            Harm::LateOnset if step < steps / 4 => 0.0,
            Harm::LateOnset => loss / 0.75,
            Harm::Bursts => loss * if random.random() { 1.5 } else { 0.5 },
            Harm::Outage => (loss * steps as f64 - step as f64).clamp(0.0, 1.0),
        };
        let work: f64 = (0..steps)
            .map(|step| self.machine_speed(first + step) * (1.0 - lost(step, random)))
            .sum();
        let speed = speed * self.draw_jitter(random) * work / steps as f64;
        let [write, read] = LATENCIES_MS;
        let (pace, latencies) = match self.harm {
            Harm::Latency => (1.0, vec![write]),
            Harm::OneKind => {
                let read = read / (1.0 - loss);
                (speed * write / (write + read), vec![write, read])
            }
            _ => (speed, vec![write]),
        };
        let requests = (CAPACITY * pace * steps as f64 * STEP) as u64;
        let failing = STRAY_FAILURES
            + if self.harm == Harm::Failures {
                loss
            } else {
                0.0
            };
        let served = latencies.into_iter().map(|latency| {
            let failed = random.sample(Binomial::new(requests, failing).unwrap());
            Served {
                ok: requests - failed,
                failed,
                latency_ms: latency / speed,
            }
        });
        served.collect()
    }
}
