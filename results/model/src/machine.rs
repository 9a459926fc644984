//! The speed of a simulated machine over time.
//!
//! A machine either replays a recording of a real store, or has invented noise of about the same size.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use rand::RngExt;
use rand::rngs::StdRng;
use rand_distr::StandardNormal;

/// The number of half seconds that are invented. The sequence then repeats.
const STEPS: usize = 500;

/// What a machine does in half a second.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Step {
    /// The throughput of a healthy store, relative to its mean while it is not disturbed.
    pub(crate) speed: f64,
    /// Whether the machine's counters show other work.
    pub(crate) is_disturbed: bool,
}

/// The recordings by their names. `traces.txt` describes its own format.
static TRACES: LazyLock<BTreeMap<&str, Vec<Step>>> = LazyLock::new(|| {
    let steps = |word: &str| {
        let whole_second = word.trim_end_matches('!').strip_suffix('s');
        let step = Step {
            speed: whole_second.unwrap_or(word).parse().unwrap(),
            is_disturbed: word.ends_with('!'),
        };
        std::iter::repeat_n(step, 1 + usize::from(whole_second.is_some()))
    };
    let trace = |block: &'static str| {
        let (name, words) = block.strip_prefix("# ").unwrap().split_once('\n').unwrap();
        let mut steps = Vec::from_iter(words.split_whitespace().flat_map(steps));
        let quiet = || steps.iter().filter(|step| !step.is_disturbed);
        let mean = quiet().map(|step| step.speed).sum::<f64>() / quiet().count() as f64;
        for step in &mut steps {
            step.speed = (step.speed / mean).max(0.02);
        }
        (name, steps)
    };
    let blocks = include_str!("traces.txt").split("\n\n");
    blocks.skip(1).map(trace).collect()
});

/// How the speed of a machine varies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Machine {
    /// A machine whose speed varies by 2 %. It has no recording.
    Quiet,
    /// An idle virtual machine, whose speed varies by 8 to 10 %.
    Shared,
    /// A background job runs for 2 to 6 s, after pauses of 5 to 15 s. It takes 40 % of the invented machine, and
    /// `scripts/noisy-neighbour.sh` took about three quarters of the recorded one.
    Neighbour,
    /// A machine that was also running compilers, with nodes of the default weight. Its speed varies by over 40 %.
    /// No second is quiet enough to stand out.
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
        let speeds = match self {
            Machine::Quiet => drifting(0.02, random),
            Machine::Shared => drifting(0.08, random),
            Machine::Neighbour => {
                let mut shares = Vec::new();
                while shares.len() < STEPS {
                    shares.extend(vec![1.0; random.random_range(10..=30)]);
                    shares.extend(vec![0.6; random.random_range(4..=12)]);
                }
                let speeds = drifting(0.04, random).into_iter().zip(shares);
                speeds.map(|(speed, share)| speed * share).collect()
            }
            Machine::Overloaded => overloaded(random).iter().map(|step| step.speed).collect(),
        };
        rotated(speeds, random)
    }

    /// Returns the steps of the machine's recording, starting at a random one.
    pub(crate) fn recording(self, random: &mut StdRng) -> Vec<Step> {
        let exact = |speed| Step {
            speed,
            is_disturbed: false,
        };
        let steps = match self {
            Machine::Quiet => drifting(0.02, random).into_iter().map(exact).collect(),
            Machine::Shared => TRACES["idle depfast-raft"].clone(),
            Machine::Neighbour => TRACES["depfast-raft beside the neighbour"].clone(),
            Machine::Overloaded => overloaded(random).to_vec(),
        };
        rotated(steps, random)
    }
}

fn overloaded(random: &mut StdRng) -> &'static [Step] {
    let names = ["overloaded depfast-raft", "overloaded etcd"];
    &TRACES[names[random.random_range(0..names.len())]]
}

fn rotated<T>(mut steps: Vec<T>, random: &mut StdRng) -> Vec<T> {
    let from = random.random_range(0..steps.len());
    steps.rotate_left(from);
    steps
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
