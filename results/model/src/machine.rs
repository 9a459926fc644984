//! The speed of a simulated machine over time.

use std::sync::LazyLock;

use rand::RngExt;
use rand::rngs::StdRng;
use rand_distr::StandardNormal;

/// The number of half seconds that are generated. The sequence then repeats.
const STEPS: usize = 500;

/// The recorded throughputs of real stores, each relative to its mean.
static TRACES: LazyLock<Vec<Vec<f64>>> = LazyLock::new(|| {
    let text = include_str!("traces.txt");
    let trace = |block: &str| {
        let words = block.lines().skip(1).flat_map(str::split_whitespace);
        let values: Vec<f64> = words.map(|word| word.parse().unwrap()).collect();
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        values
            .iter()
            .map(|value| (value / mean).max(0.02))
            .collect()
    };
    text.split("\n\n").skip(1).map(trace).collect()
});

/// How the speed of a machine varies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Machine {
    /// A machine whose speed varies by 2 %.
    Quiet,
    /// A machine whose speed varies by 8 %.
    Shared,
    /// A background job takes 40 % of the machine for 2 to 6 s, after pauses of 5 to 15 s.
    Neighbour,
    /// A recording of a machine that was also running compilers. Its speed varies by over 40 %.
    Overloaded,
}

impl Machine {
    /// All machines, the quietest first.
    pub const ALL: [Machine; 4] = [
        Machine::Quiet,
        Machine::Shared,
        Machine::Neighbour,
        Machine::Overloaded,
    ];

    /// Returns the machine's speed in each half second.
    pub fn speeds(self, random: &mut StdRng) -> Vec<f64> {
        let mut speeds = match self {
            Machine::Quiet => drifting(0.02, random),
            Machine::Shared => drifting(0.08, random),
            Machine::Neighbour => {
                let mut shares = Vec::new();
                while shares.len() < STEPS {
                    shares.extend(vec![1.0; random.random_range(10..=30)]);
                    shares.extend(vec![0.6; random.random_range(4..=12)]);
                }
                drifting(0.04, random)
                    .iter()
                    .zip(shares)
                    .map(|(speed, share)| speed * share)
                    .collect()
            }
            Machine::Overloaded => TRACES[random.random_range(0..TRACES.len())].clone(),
        };
        let from = random.random_range(0..speeds.len());
        speeds.rotate_left(from);
        speeds
    }
}

/// An imperfect measurement of a machine's speed.
#[derive(Debug, Clone)]
pub struct Gauge {
    /// Changes that the gauge sees in each half second, but that do not affect the store.
    pub unrelated: Vec<f64>,
    /// The factors by which the fault itself changes a reading, and by which the harmed store does.
    pub bias: [f64; 2],
}

impl Gauge {
    /// The standard deviation of the reading for one tick, as measured on a shared virtual machine.
    const NOISE: f64 = 0.06;

    /// Draws a gauge. A fault moves it by up to a tenth, as a busy hyperthread would, and a harm by up to half as much.
    pub fn draw(random: &mut StdRng) -> Gauge {
        Gauge {
            unrelated: drifting(random.random_range(0.0..0.05), random),
            bias: [0.1, 0.05].map(|most: f64| random.random_range(-most..most).exp()),
        }
    }

    /// `state` says whether the fault is active, and whether the store is harmed.
    pub(crate) fn read(
        &self,
        speed: f64,
        step: usize,
        state: [bool; 2],
        random: &mut StdRng,
    ) -> f64 {
        let biases = self.bias.iter().zip(state);
        let bias: f64 = biases
            .filter_map(|(bias, applies)| applies.then_some(bias))
            .product();
        let noise = (Gauge::NOISE * random.sample::<f64, _>(StandardNormal)).exp();
        speed * self.unrelated[step % self.unrelated.len()] * bias * noise
    }
}

/// Half of the variance is new in every step, and half fades within a few seconds.
fn drifting(deviation: f64, random: &mut StdRng) -> Vec<f64> {
    let mut normal = || random.sample::<f64, _>(StandardNormal);
    let mut drift = normal();
    let step = |_| {
        drift = 0.8 * drift + 0.6 * normal();
        (deviation * (drift + normal()) / 2_f64.sqrt()).exp()
    };
    (0..STEPS).map(step).collect()
}
