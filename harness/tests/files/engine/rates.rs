//! How often the verdict of a run is wrong or missing. `docs/evidence/error-rates.md` has the results.

use std::collections::BTreeMap;
use std::fmt;

use experiment::Experiment;
use rand::prelude::*;
use results::stats::{BoundVerdict, Ratio};
use results::{Analysis, Metric, OpKind, Ops};

use super::executor::SimulatedExecutor;
use super::system::{Harm, Model};
use super::{FAULT, experiment, replayed_seed, seeds};

const SEEDS: u64 = 150;

const HARMS: [Harm; 12] = [
    Harm::None,
    Harm::Steady,
    Harm::LateOnset,
    Harm::Bursts,
    Harm::Outage,
    Harm::Failures,
    Harm::Latency,
    Harm::MostTrials,
    Harm::SomeTrials,
    Harm::OneKind,
    Harm::StalledBaseline,
    Harm::DriftingBaseline,
];

/// The share of failures from which a candidate must not pass.
const FAILURE_BOUND: f64 = 0.01;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Question {
    Expectation,
    Comparison,
}

/// An experiment and the system that it measures.
#[derive(Debug)]
struct Scenario {
    question: Question,
    model: Model,
    /// By how many per cent the metric may be worse.
    tolerance: u32,
    /// The amount by which the true value violates the bound, as a share of the bound. It is negative if the bound holds.
    excess: f64,
    /// The number of planned trials, or `None` with `measure`.
    trials: Option<u32>,
    twins: bool,
}

impl Scenario {
    fn draw(question: Question, harm: Harm, seed: u64) -> Scenario {
        let random = &mut StdRng::seed_from_u64((seed << 8) + harm as u64);
        let tolerance = *[10, 20].choose(random).unwrap();
        let share = f64::from(tolerance) / 100.0;
        // The limits of the guaranteed ranges are the hardest cases.
        let excess = *[0.1, 0.15, random.random_range(0.15..0.45)]
            .choose(random)
            .unwrap();
        // A minority of the trials cannot lose more than everything.
        let (tolerance, share, excess) = if harm == Harm::SomeTrials {
            (10, 0.1, f64::min(excess, 0.2))
        } else {
            (tolerance, share, excess)
        };
        let (excess, loss) = match harm {
            Harm::None => (1.0 - 1.0 / (1.0 - share), 0.0),
            Harm::Latency | Harm::OneKind => (excess, 1.0 - 1.0 / ((1.0 + share) * (1.0 + excess))),
            Harm::Failures if question == Question::Comparison => {
                (excess, FAILURE_BOUND * (1.0 + excess))
            }
            _ => (excess, 1.0 - (1.0 - share) * (1.0 - excess)),
        };
        let model = Model {
            seed: random.random::<u32>().into(),
            harm,
            loss,
            is_busy: random.random_bool(1.0 / 3.0),
            jitter: random.random_range(0.005..0.05),
            invalid: *[0.0, 0.0, 0.1].choose(random).unwrap(),
        };
        let trials = *[2, 3, 4, 5, 12, 20].choose(random).unwrap();
        Scenario {
            question,
            model,
            tolerance,
            excess,
            trials: random.random_bool(0.6).then_some(trials),
            twins: question == Question::Comparison && random.random(),
        }
    }

    fn text(&self) -> String {
        let Scenario {
            tolerance, twins, ..
        } = self;
        let question = match (self.question, self.model.harm) {
            (Question::Comparison, _) => format!(
                "phases: {{warmup: 1s, baseline: 2s}}\ncompare: {{tolerance: {tolerance}%, twins: {twins}}}"
            ),
            (_, Harm::Latency) => format!("{FAULT}expect: [{{of: p50, at_most: 1.{tolerance}x}}]"),
            (_, Harm::OneKind) => format!("{FAULT}expect: [{{of: mean, at_most: 1.{tolerance}x}}]"),
            _ => format!(
                "{FAULT}expect: [{{of: throughput, at_least: 0.{}x}}]",
                100 - tolerance
            ),
        };
        let load = match self.model.harm {
            Harm::Latency => "mode: {open: {rate: 2000/s}}",
            Harm::OneKind => "write: 50%",
            _ => "",
        };
        let length = self.trials.map_or(
            "measure: {until: decided, longest: 3m}".to_owned(),
            |trials| format!("trials: {trials}"),
        );
        format!("workload: {{{load}}}\n{question}\n{length}")
    }

    /// The value that the interval should contain, which is the geometric mean of the trials.
    fn true_ratio(&self) -> f64 {
        let Model { harm, loss, .. } = self.model;
        match harm {
            Harm::Latency | Harm::OneKind => 1.0 / (1.0 - loss),
            Harm::MostTrials | Harm::SomeTrials => self.model.typical_ratio(),
            _ => 1.0 - loss,
        }
    }

    fn result(&self, analysis: &Analysis) -> (BoundVerdict, Option<Ratio>) {
        let (metric, ops) = match self.model.harm {
            Harm::Latency => (Metric::P50, Ops::All),
            Harm::OneKind => (Metric::Mean, OpKind::Read.into()),
            _ => (Metric::Throughput, Ops::All),
        };
        let Some(comparison) = analysis.comparisons.first() else {
            // The truth is that of the harmed operations, whereas the result shows the total if their verdicts are the same.
            let cell = &analysis.cells[0];
            let result = &cell.expectations[0];
            return (
                result.verdict,
                cell.comparison(result.expectation.during)
                    .ratio(&metric, ops),
            );
        };
        let harmed = comparison
            .judged()
            .find(|judged| judged.metric == metric && judged.ops == ops);
        (
            comparison.outcome().verdict(),
            harmed.and_then(|judged| judged.ratio),
        )
    }
}

/// How often something went wrong.
#[derive(Default)]
struct Rate {
    runs: usize,
    bad_seeds: Vec<u64>,
}

impl Rate {
    fn count(&mut self, seed: u64, is_bad: bool) {
        self.runs += 1;
        self.bad_seeds.extend(is_bad.then_some(seed));
    }

    /// Allows two standard errors for the choice of seeds, so more seeds make the test stricter.
    fn exceeds(&self, limit: f64) -> bool {
        let expected = limit * self.runs as f64;
        self.bad_seeds.len() as f64 > expected + 2.0 * (expected * (1.0 - limit)).sqrt()
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:.1} % of {}",
            100.0 * self.bad_seeds.len() as f64 / self.runs as f64,
            self.runs
        )
    }
}

/// A way in which a run's result can be wrong or missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mistake {
    FalsePass,
    FalsePassOfFewTrials,

    FalseFailure,
    Uncovered,
    UncoveredByFewTrials,
    Undecided,
    /// The sides ran one after the other on a busy machine, whose speed changed by more than the harm meanwhile.
    UndecidedWhenBusy,
    /// No trial met the harm, which no judge can know. That is excused only if the harm is rare or few trials were planned.
    HarmNeverMet,
}

impl Mistake {
    /// The rates without a limit are only reported.
    fn limit(self, harm: Harm) -> Option<f64> {
        match self {
            Mistake::FalsePass | Mistake::FalsePassOfFewTrials => Some(0.01),
            Mistake::FalseFailure => Some(0.02),
            // The ratio to a baseline that flatters the system is wrong, so all that can be asked is that it does not pass.
            _ if matches!(harm, Harm::StalledBaseline | Harm::DriftingBaseline) => None,
            Mistake::Uncovered | Mistake::UncoveredByFewTrials => Some(0.06),
            Mistake::Undecided => harm.hit_chance().is_none().then_some(0.1),
            Mistake::UndecidedWhenBusy | Mistake::HarmNeverMet => None,
        }
    }
}

/// Runs a scenario, and calls `count` with each possible mistake and whether it occurred.
fn simulate(scenario: &Scenario, experiment: &Experiment, mut count: impl FnMut(Mistake, bool)) {
    let model = scenario.model;
    let mut executor = SimulatedExecutor::new(experiment, model);
    let outcomes = executor.finish().unwrap();
    let (verdict, ratio) = scenario.result(outcomes.analysis().unwrap());
    if replayed_seed().is_some() {
        println!(
            "{scenario:?}\n  truth {:.3}: {verdict:?}, {ratio:.3?}",
            scenario.true_ratio()
        );
    }
    let is_few = scenario.trials.is_some_and(|trials| trials <= 5);
    if model.harm == Harm::SomeTrials || (model.harm == Harm::MostTrials && is_few) {
        let is_met = executor.hits.contains(&true);
        count(Mistake::HarmNeverMet, !is_met);
        if !is_met {
            return;
        }
    }
    match model.harm {
        Harm::None => count(Mistake::FalseFailure, verdict == BoundVerdict::Outside),

        _ if is_few => count(
            Mistake::FalsePassOfFewTrials,
            verdict == BoundVerdict::Inside,
        ),
        _ => count(Mistake::FalsePass, verdict == BoundVerdict::Inside),
    }
    // Trials that all met the harm cannot tell that others would not.
    let is_representative = model.harm.hit_chance().is_none() || executor.hits.contains(&false);
    if let Some((low, high)) = ratio
        .and_then(|ratio| ratio.interval)
        .filter(|_| is_representative)
    {
        let mistake = if is_few {
            Mistake::UncoveredByFewTrials
        } else {
            Mistake::Uncovered
        };
        count(mistake, !(low..=high).contains(&scenario.true_ratio()));
    }
    if scenario.trials.is_none() && scenario.excess.abs() >= 0.15 {
        assert!(executor.elapsed_seconds() <= 180.0, "{scenario:?}");
        let mistake = if model.is_busy && !scenario.twins {
            Mistake::UndecidedWhenBusy
        } else {
            Mistake::Undecided
        };
        count(mistake, verdict == BoundVerdict::Undecided);
    }
}

fn assert_rates(question: Question) {
    let (mut experiments, mut exceeded) = (BTreeMap::new(), Vec::new());
    for harm in HARMS {
        let mut rates = BTreeMap::<Mistake, Rate>::new();
        for seed in seeds(SEEDS) {
            let scenario = Scenario::draw(question, harm, seed);
            let experiment = experiments
                .entry(scenario.text())
                .or_insert_with_key(|text| experiment(text));
            experiment.spec.seed = seed;
            simulate(&scenario, experiment, |mistake, happened| {
                rates.entry(mistake).or_default().count(seed, happened);
            });
        }
        let shown = Vec::from_iter(
            rates
                .iter()
                .map(|(mistake, rate)| format!("{mistake:?} {rate}")),
        );
        println!("{question:?}, {harm:?}: {}", shown.join(", "));
        for (mistake, rate) in rates {
            if mistake.limit(harm).is_some_and(|limit| rate.exceeds(limit)) {
                exceeded.push(format!(
                    "{harm:?}: {mistake:?} {rate}, such as DEPBENCH_SEED={}",
                    rate.bad_seeds[0]
                ));
            }
        }
    }
    assert!(exceeded.is_empty(), "{exceeded:#?}");
}

#[test]
fn expectations_are_rarely_wrong_or_undecided() {
    assert_rates(Question::Expectation);
}

#[test]
fn comparisons_are_rarely_wrong_or_undecided() {
    assert_rates(Question::Comparison);
}
