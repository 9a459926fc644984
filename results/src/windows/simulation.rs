//! Measures how often the verdicts of paired windows are right, using model systems whose true behaviour is known.
//!
//! `DEPBENCH_SEEDS` sets the number of seeds and `DEPBENCH_FROM` the first one. `DEPBENCH_SEED` replays one and prints it.

mod executor;
mod machine;
mod system;

use std::fmt;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rand_distr::StandardNormal;

use self::executor::Executor;
use self::machine::Machine;
use self::system::{Harm, Model};
use crate::expect::Expectation;
use crate::metric::Metric;
use crate::record::Ops;
use crate::stats::{BoundVerdict, Outlasting, Ratio, Reading};

/// The truth is itself computed from a finite number of requests, and is good to this factor.
const TRUTH_ERROR: f64 = 1.01;

fn setting(name: &str) -> Option<u64> {
    Some(std::env::var(name).ok()?.parse().expect("a number"))
}

fn executor(seed: u64, harm: Harm, machine: Machine) -> Executor {
    let mut random = StdRng::seed_from_u64(seed);
    Executor {
        model: Model::draw(harm, &mut random),
        speeds: machine.speeds(&mut random),
        random,
        now: 0,
    }
}

/// The expectation that allows a metric to get worse by this factor, or this share of failures.
fn allowing(metric: &Metric, harm: f64) -> Expectation {
    let bound = match metric {
        Metric::Throughput => format!(r#""at_least": "{:.4}x""#, 1.0 / harm),
        Metric::Errors => format!(r#""at_most": "{:.4}%""#, 100.0 * harm),
        _ => format!(r#""at_most": "{harm:.4}x""#),
    };
    serde_json::from_str(&format!(r#"{{"of": "{metric}", {bound}}}"#)).unwrap()
}

fn covers(ratio: Option<Ratio>, truth: [f64; 2]) -> bool {
    let interval = ratio.and_then(|ratio| ratio.interval);
    interval
        .is_some_and(|(low, high)| low / TRUTH_ERROR <= truth[1] && truth[0] <= high * TRUTH_ERROR)
}

#[derive(Debug)]
struct Outcome {
    seed: u64,
    harm: Harm,
    machine: Machine,
    /// By what factor the true harm exceeds the bound. It is below 1 for a sound system.
    excess: f64,
    verdict: BoundVerdict,
    /// Whether a pass comes with the remark that the holds were too noisy to prove it.
    is_unconfirmed: bool,
    is_covered: bool,
    seconds: u32,
}

fn simulate(seed: u64) -> Outcome {
    let harm = Harm::ALL[seed as usize % Harm::ALL.len()];
    let machine = Machine::ALL[seed as usize / Harm::ALL.len() % Machine::ALL.len()];
    let mut executor = executor(seed, harm, machine);
    let (metric, truth) = (executor.model.metric.clone(), executor.truth());
    let [least, most] = [0, 1].map(|end| {
        let harms = truth.iter().map(|(_, ratios)| {
            if metric.more_is_better() {
                1.0 / ratios[1 - end]
            } else {
                ratios[end]
            }
        });
        harms.fold(0.0, f64::max)
    });
    // The bound lies a tenth to a factor of two from the truth, and always allows some harm.
    let room = if metric == Metric::Errors {
        2.0
    } else {
        (least / 1.05).min(2.0)
    };
    let is_broken = room > 1.1 && executor.random.random_bool(0.6);
    let excess = if is_broken {
        1.1 * (room / 1.1).powf(executor.random.random())
    } else {
        1.0 / (1.1 * (2.0 / 1.1_f64).powf(executor.random.random()))
    };
    let expected = allowing(&metric, if is_broken { least } else { most } / excess);

    let log = executor.paired_trial(&expected);
    let checks = expected.checks(&log.judged_ops()).into_iter();
    let readings = checks.map(|(ops, bound)| (log.reading(&metric, ops).unwrap(), bound));
    let (reading, bound) = readings
        .rev()
        .max_by_key(|(reading, bound)| bound.judge(reading.ratio))
        .unwrap();
    let is_decided = |ratio| bound.judge(ratio) != BoundVerdict::Undecided;
    let mut ratio = reading.ratio;
    let mut ops = reading.ops;
    if !is_decided(ratio)
        && reading
            .choice
            .outlasted
            .is_some_and(Outlasting::needs_trials)
    {
        // No model harms another kind more than the writes.
        let writes = truth[1].0;
        if let Some(of_trials) = executor.whole_trials(writes, is_decided) {
            (ratio, ops) = (Some(of_trials), writes);
        }
    }
    if setting("DEPBENCH_SEED").is_some() {
        println!(
            "{:?}\ntruth: {truth:.3?}\nexpected: {expected}\n{reading:.3?}\nin the end: {ratio:.3?}",
            executor.model
        );
    }
    Outcome {
        seed,
        harm,
        machine,
        excess,
        verdict: bound.judge(ratio),
        is_unconfirmed: ratio == reading.ratio && reading.leaves_open(bound),
        is_covered: covers(ratio, truth.iter().find(|(of, _)| *of == ops).unwrap().1),
        seconds: executor.now / 10,
    }
}

/// Percentages of a set of outcomes.
struct Rates {
    wrong_passes: f64,
    silent_passes: f64,
    wrong_failures: f64,
    coverage: f64,
    decided: f64,
    mean_seconds: u32,
    wrong_seeds: Vec<u64>,
}

impl Rates {
    fn of<'a>(outcomes: impl Iterator<Item = &'a Outcome>) -> Rates {
        let outcomes = Vec::from_iter(outcomes);
        let percent = |among: fn(&Outcome) -> bool, counts: fn(&Outcome) -> bool| {
            let among = Vec::from_iter(outcomes.iter().filter(|outcome| among(outcome)));
            100.0 * among.iter().filter(|outcome| counts(outcome)).count() as f64
                / among.len().max(1) as f64
        };
        let is_wrong = |outcome: &Outcome| {
            outcome.verdict
                == if outcome.excess > 1.0 {
                    BoundVerdict::Inside
                } else {
                    BoundVerdict::Outside
                }
        };
        Rates {
            wrong_passes: percent(|outcome| outcome.excess > 1.0, is_wrong),
            silent_passes: percent(
                |outcome| outcome.excess > 1.0,
                |outcome| outcome.verdict == BoundVerdict::Inside && !outcome.is_unconfirmed,
            ),
            wrong_failures: percent(|outcome| outcome.excess < 1.0, is_wrong),
            coverage: percent(|_| true, |outcome| outcome.is_covered),
            decided: percent(
                |outcome| outcome.excess.ln().abs() >= 1.15_f64.ln(),
                |outcome| outcome.verdict != BoundVerdict::Undecided,
            ),
            mean_seconds: outcomes.iter().map(|outcome| outcome.seconds).sum::<u32>()
                / outcomes.len().max(1) as u32,
            wrong_seeds: outcomes
                .iter()
                .filter(|outcome| is_wrong(outcome))
                .map(|outcome| outcome.seed)
                .take(4)
                .collect(),
        }
    }
}

impl fmt::Display for Rates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "wrong passes {:4.1} % ({:4.1} % without a remark), wrong failures {:4.1} %, coverage {:5.1} %, decided {:5.1} %, {:3} s, wrong seeds {:?}",
            self.wrong_passes,
            self.silent_passes,
            self.wrong_failures,
            self.coverage,
            self.decided,
            self.mean_seconds,
            self.wrong_seeds
        )
    }
}

#[test]
fn verdicts_match_the_truth() {
    if let Some(seed) = setting("DEPBENCH_SEED") {
        return println!("{:?}", simulate(seed));
    }
    let first = setting("DEPBENCH_FROM").unwrap_or(0);
    let outcomes =
        Vec::from_iter((first..first + setting("DEPBENCH_SEEDS").unwrap_or(2000)).map(simulate));
    for machine in Machine::ALL {
        let here = || outcomes.iter().filter(|outcome| outcome.machine == machine);
        println!("{:<14} {}", format!("{machine:?}"), Rates::of(here()));
        for harm in Harm::ALL {
            println!(
                "  {:<12} {}",
                format!("{harm:?}"),
                Rates::of(here().filter(|outcome| outcome.harm == harm))
            );
        }
    }
    for machine in Machine::ALL {
        let rates = Rates::of(outcomes.iter().filter(|outcome| outcome.machine == machine));
        // On noisy machines, three minutes allow too few holds to meet the limits for quiet ones.
        let (wrong_passes, wrong_failures, coverage, decided) = match machine {
            Machine::Quiet | Machine::Shared => (1.0, 2.0, 94.0, 90.0),
            Machine::Neighbour => (3.0, 2.0, 87.0, 83.0),
            Machine::Overloaded => (7.0, 3.0, 84.0, 70.0),
        };
        assert!(
            rates.wrong_passes <= wrong_passes
                && rates.wrong_failures <= wrong_failures
                && rates.coverage >= coverage
                && rates.decided >= decided,
            "{machine:?}: {rates}"
        );
    }
    for harm in Harm::ALL {
        let rates = Rates::of(
            outcomes
                .iter()
                .filter(|outcome| outcome.harm == harm && outcome.machine <= Machine::Shared),
        );
        // The default seeds have about fifty broken systems of each kind, so these limits allow for chance.
        // The interval of a brief harm is often that of the short windows, which overstate it, while the verdict waits for the hold.
        let coverage = if harm == Harm::Brief { 75.0 } else { 92.0 };
        assert!(
            rates.wrong_passes.max(rates.wrong_failures) <= 3.0
                && rates.coverage >= coverage
                && rates.decided >= 85.0,
            "{harm:?}: {rates}"
        );
    }
}

#[test]
fn a_cold_baseline_does_not_hide_late_harm() {
    for seed in 0..20 {
        let mut executor = executor(seed, Harm::LateOnset, Machine::Quiet);
        executor.model.metric = Metric::Mean;
        let expected = allowing(&Metric::Mean, executor.truth()[0].1[0] / 1.1);
        executor.speeds[..14].fill(0.5);
        let ratio = executor
            .paired_trial(&expected)
            .reading(&Metric::Mean, Ops::All)
            .unwrap()
            .ratio;
        assert!(
            expected
                .bounds()
                .all(|bound| bound.judge(ratio) != BoundVerdict::Inside),
            "seed {seed}: {ratio:?}"
        );
    }
}

#[test]
fn intervals_of_few_trials_cover_the_differences_between_starts() {
    const SEEDS: u64 = 400;
    let is_covered = |seed: &u64| {
        let mut executor = executor(*seed, Harm::Steady, Machine::Shared);
        executor.model.injection = 0;
        let typical = executor.model.slowdown;
        let trial = |_| {
            executor.model.slowdown =
                typical * (0.05 * executor.random.sample::<f64, _>(StandardNormal)).exp();
            // This bound is broken at the first look, which keeps the trials short.
            executor
                .paired_trial(&allowing(&Metric::P50, 0.5))
                .reading(&Metric::P50, Ops::All)
                .unwrap()
        };
        let trials = Vec::from_iter((0..2 + seed % 4).map(trial));
        covers(
            Reading::over_trials(&Vec::from_iter(&trials))
                .unwrap()
                .ratio,
            [typical; 2],
        )
    };
    let coverage = 100.0 * (0..SEEDS).filter(is_covered).count() as f64 / SEEDS as f64;
    println!("coverage with two to five trials: {coverage:.1} %");
    assert!(coverage >= 94.0, "{coverage}");
}
