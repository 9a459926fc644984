//! Measures how often the verdicts of paired windows are right, using model systems whose true behaviour is known.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use depbench_model::{
    Harm, Machine, Probe, Recording, Simulation, Store, fixture, replayed_seed, seeds,
};
use evidence::{CellEvidence, Looks, Metric, Ratio, TrialAnalysis};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rand_distr::StandardNormal;
use records::TrialSetup;
use verdict::Limit;
use verdict::{BoundVerdict, Expectation, Judgement, Reason};
use vocab::ids::Phase;
use vocab::units::Rate;
use vocab::units::Span;

/// The truth is itself computed from a finite number of requests, and is good to this factor.
const TRUTH_ERROR: f64 = 1.01;

/// The default length of a baseline.
const BASELINE: Span = Span::seconds(10);

/// The time for starting servers and warming them up.
const START: Duration = Duration::from_secs(3);

fn simulation(seed: u64, harm: Harm, machine: Machine) -> (Simulation, Metric) {
    let mut random = StdRng::seed_from_u64(seed);
    let (store, metric) = harm.draw(&mut random);
    (Simulation::new(store, machine, random), metric)
}

fn setup(number: usize) -> TrialSetup {
    TrialSetup {
        stopping: Some(Simulation::RULE),
        ..fixture::setup("model", number as u32)
    }
}

fn paired_trial(simulation: &mut Simulation, expected: &Expectation) -> TrialAnalysis {
    let log = simulation.paired_trial(BASELINE.duration(), expected).log;
    let mut trial = Recording::default().summary(setup(0));
    for metric in BTreeSet::from([&Metric::Throughput, &expected.of]) {
        trial.readings.extend(
            log.judged_ops()
                .into_iter()
                .filter_map(|ops| log.reading(metric, ops)),
        );
    }
    trial.windows = Some(trial.readings[0].choice);
    trial.log = log.into();
    trial
}

fn judged(trials: &[TrialAnalysis], expected: &Expectation) -> Judgement {
    expected
        .judge(&CellEvidence::new(&setup(0), trials.to_vec()))
        .unwrap()
        .judgement
}

/// Measures in windows, and then in whole trials if those are needed and there is time.
fn measure(simulation: &mut Simulation, expected: &Expectation) -> Judgement {
    let mut trials = vec![paired_trial(simulation, expected)];
    if replayed_seed().is_some() {
        println!(
            "{:?}\n{expected}\n{:.3?}",
            simulation.store, trials[0].readings
        );
    }
    let needs_trials = matches!(judged(&trials, expected).reason, Some(Reason::Windows(doubt)) if doubt.needs_trials());
    while needs_trials
        && simulation.now + START + Simulation::HOLD <= Simulation::RULE.longest.duration()
        && !(Looks::of_trials(true).is_due(trials.len() - 1)
            && judged(&trials, expected).verdict != BoundVerdict::Undecided)
    {
        simulation.now += START;
        let phases = [
            (Phase::Baseline, BASELINE),
            (Phase::Fault, Simulation::HOLD.into()),
        ];
        trials.push(
            simulation
                .trial(&phases, |phase| (phase == Phase::Fault, 1.0))
                .summary(setup(trials.len())),
        );
    }
    judged(&trials, expected)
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
    is_covered: bool,
    seconds: u32,
}

fn conditions(seed: u64) -> (Harm, Machine) {
    let harm = Harm::ALL[seed as usize % Harm::ALL.len()];
    (
        harm,
        Machine::ALL[seed as usize / Harm::ALL.len() % Machine::ALL.len()],
    )
}

fn simulate(seed: u64, is_absolute: bool) -> Outcome {
    let (harm, machine) = conditions(seed);
    simulate_on(machine, harm, seed, is_absolute)
}

fn simulate_on(machine: Machine, harm: Harm, seed: u64, is_absolute: bool) -> Outcome {
    let (simulation, metric) = simulation(seed, harm, machine);
    outcome_of(simulation, &metric, (machine, harm, seed), is_absolute)
}

/// Simulates a machine whose speed is probed. In half of the stores, that speed stops mattering once they are harmed.
fn simulate_probed(seed: u64) -> Outcome {
    let (harm, machine) = conditions(seed);
    let (mut simulation, metric) = simulation(seed, harm, machine);
    // The truth of such a store is that of a machine with the speed 1.
    let mean = simulation.speeds.iter().sum::<f64>() / simulation.speeds.len() as f64;
    simulation
        .speeds
        .iter_mut()
        .for_each(|speed| *speed /= mean);
    simulation.store.waits_when_harmed = simulation.random.random();
    simulation.probe = Some(Probe::draw(&mut simulation.random));
    outcome_of(simulation, &metric, (machine, harm, seed), false)
}

fn outcome_of(
    mut simulation: Simulation,
    metric: &Metric,
    (machine, harm, seed): (Machine, Harm, u64),
    is_absolute: bool,
) -> Outcome {
    let truth = simulation.truth_of(metric, is_absolute);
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
    let room = if is_absolute || *metric == Metric::Errors {
        2.0
    } else {
        (least / 1.05).min(2.0)
    };
    let is_broken = room > 1.1 && simulation.random.random_bool(0.6);
    let excess = if is_broken {
        1.1 * (room / 1.1).powf(simulation.random.random())
    } else {
        1.0 / (1.1 * (2.0 / 1.1_f64).powf(simulation.random.random()))
    };
    let allowed = if is_broken { least } else { most } / excess;
    let mut expected = allowing(metric, allowed);
    match metric {
        Metric::Throughput if is_absolute => {
            expected.at_least = Some(Limit::Rate(Rate::whole(1.0 / allowed)));
        }
        _ if is_absolute && *metric != Metric::Errors => {
            expected.at_most = Some(Limit::Time(Duration::from_secs_f64(allowed / 1e3).into()));
        }
        _ => {}
    }

    let Judgement {
        verdict,
        ops,
        ratio,
        ..
    } = measure(&mut simulation, &expected);
    Outcome {
        seed,
        harm,
        machine,
        excess,
        verdict,
        is_covered: covers(ratio, truth.iter().find(|(of, _)| *of == ops).unwrap().1),
        seconds: simulation.now.as_secs() as u32,
    }
}

/// Percentages of a set of outcomes.
struct Rates {
    wrong_passes: f64,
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
            "wrong passes {:4.1} %, wrong failures {:4.1} %, coverage {:5.1} %, decided {:5.1} %, {:3} s, wrong seeds {:?}",
            self.wrong_passes,
            self.wrong_failures,
            self.coverage,
            self.decided,
            self.mean_seconds,
            self.wrong_seeds
        )
    }
}

/// The hardest figure to judge has every truth exactly on its bound. Any of its comparisons could then bring about a "no".
#[test]
fn a_figure_whose_claims_just_hold_is_rarely_contradicted() {
    const COMPARISONS: usize = 20;
    let compare = |seed| {
        let (mut simulation, _) = simulation(seed, Harm::Steady, Machine::Shared);
        simulation.rule.until = records::Goal::Claims;
        let truth = simulation.truth_of(&Metric::Throughput, false)[0].1[0];
        let found = measure(&mut simulation, &allowing(&Metric::Throughput, 1.0 / truth));
        let widened = found
            .ratio
            .and_then(|ratio| ratio.among(COMPARISONS).interval);
        let stands_out = widened.is_some_and(|(_, high)| high < truth);
        [
            found.verdict,
            if stands_out {
                found.verdict
            } else {
                BoundVerdict::Undecided
            },
        ]
    };
    let verdicts = Vec::from_iter(seeds(200).map(compare));
    let [alone, corrected] = [0, 1].map(|form| {
        let figures = verdicts.chunks(COMPARISONS);
        figures
            .filter(|figure| {
                figure
                    .iter()
                    .any(|found| found[form] == BoundVerdict::Outside)
            })
            .count()
    });
    let confirmed = verdicts
        .iter()
        .filter(|[own, _]| *own == BoundVerdict::Inside)
        .count();
    let figures = verdicts.len() / COMPARISONS;
    println!(
        "of {figures} figures, {corrected} say no ({alone} without the correction); {confirmed} comparisons were confirmed"
    );
    assert!(20 * corrected <= figures && 20 * confirmed <= verdicts.len());
}

#[test]
fn verdicts_match_the_truth() {
    if let Some(seed) = replayed_seed() {
        return println!("{:?}", simulate(seed, false));
    }
    let outcomes = Vec::from_iter(seeds(2800).map(|seed| simulate(seed, false)));
    for machine in Machine::ALL {
        let here = || outcomes.iter().filter(|outcome| outcome.machine == machine);
        println!("{:<14} {}", format!("{machine:?}"), Rates::of(here()));
        for harm in Harm::ALL {
            println!(
                "  {:<17} {}",
                format!("{harm:?}"),
                Rates::of(here().filter(|outcome| outcome.harm == harm))
            );
        }
    }
    for machine in Machine::ALL {
        let rates = Rates::of(outcomes.iter().filter(|outcome| outcome.machine == machine));
        // On noisy machines, three minutes allow too few holds to meet the limits for quiet ones.
        let (coverage, decided) = match machine {
            Machine::Quiet | Machine::Shared => (94.0, 90.0),
            Machine::Neighbour => (92.0, 80.0),
            Machine::Overloaded => (92.0, 60.0),
        };
        assert!(
            rates.wrong_passes <= 1.0
                && rates.wrong_failures <= 2.0
                && rates.coverage >= coverage
                && rates.decided >= decided,
            "{machine:?}: {rates}"
        );
    }
    for harm in Harm::ALL {
        let everywhere = Rates::of(outcomes.iter().filter(|outcome| outcome.harm == harm));
        assert!(everywhere.wrong_passes <= 1.0, "{harm:?}: {everywhere}");
        let rates = Rates::of(
            outcomes
                .iter()
                .filter(|outcome| outcome.harm == harm && outcome.machine <= Machine::Shared),
        );
        // The default seeds have about fifty sound systems of each kind, so these limits allow for chance.
        // The interval of a brief harm is often that of the short windows, which overstate it, while the verdict waits for the hold.
        let coverage = if harm == Harm::Brief { 75.0 } else { 92.0 };
        assert!(
            rates.wrong_failures <= 3.0 && rates.coverage >= coverage && rates.decided >= 85.0,
            "{harm:?}: {rates}"
        );
    }
}

#[test]
fn a_probe_of_the_speed_decides_more_and_hides_no_harm() {
    if let Some(seed) = replayed_seed() {
        return println!("{:?}", simulate_probed(seed));
    }
    let outcomes = Vec::from_iter(seeds(1120).map(simulate_probed));
    for harm in Harm::ALL {
        let rates = Rates::of(outcomes.iter().filter(|outcome| outcome.harm == harm));
        println!("{:<17} {rates}", format!("{harm:?}"));
    }
    // Without a probe, the two noisy machines decide about 84 and 66 %.
    for (machine, decided) in Machine::ALL.into_iter().zip([90.0, 90.0, 87.0, 72.0]) {
        let rates = Rates::of(outcomes.iter().filter(|outcome| outcome.machine == machine));
        println!("{:<17} {rates}", format!("{machine:?}"));
        assert!(
            rates.wrong_failures <= 2.0 && rates.coverage >= 94.0 && rates.decided >= decided,
            "{machine:?}: {rates}"
        );
    }
    let all = Rates::of(outcomes.iter());
    assert!(all.wrong_passes <= 1.0, "{all}");
}

/// Counts in how many of twenty runs the store passes a bound that it misses by a tenth. `change` sets up the machine.
fn passes_with_a_probe(store: &Store, change: impl Fn(&mut Simulation)) -> usize {
    let passes = |seed: &u64| {
        let mut simulation =
            Simulation::new(store.clone(), Machine::Shared, StdRng::seed_from_u64(*seed));
        let truth = simulation.truth(&Metric::Throughput)[0].1[0];
        simulation.probe = Some(Probe {
            unrelated: vec![1.0],
            bias: [1.0; 2],
        });
        change(&mut simulation);
        let expected = allowing(&Metric::Throughput, 1.0 / truth / 1.1);
        measure(&mut simulation, &expected).verdict == BoundVerdict::Inside
    };
    (0..20).filter(passes).count()
}

#[test]
fn a_fault_that_slows_the_probe_does_not_excuse_late_harm() {
    let store = Store {
        onset: 15,
        slowdown: 1.3,
        ..Store::sound(2000.0)
    };
    let slow_probe = |simulation: &mut Simulation| simulation.probe.as_mut().unwrap().bias[0] = 0.8;
    assert_eq!(passes_with_a_probe(&store, slow_probe), 0);
}

#[test]
fn a_slow_spell_does_not_excuse_harm_that_ignores_the_speed() {
    let store = Store {
        onset: 15,
        slowdown: 1.3,
        waits_when_harmed: true,
        ..Store::sound(2000.0)
    };
    // The first hold lasts from about 20 to 40 s.
    let slow_spell = |simulation: &mut Simulation| simulation.speeds[40..82].fill(0.8);
    assert_eq!(passes_with_a_probe(&store, slow_spell), 0);
}

/// The windows of both kinds suffer alike, and the store is immune by the time of the first hold.
#[test]
fn harm_that_fresh_servers_suffer_only_once_is_found() {
    let store = Store {
        only_once: Some(120),
        slowdown: 1.8,
        ..Store::sound(2000.0)
    };
    assert_eq!(passes_with_a_probe(&store, |_| ()), 0);
    assert_eq!(
        passes_with_a_probe(&store, |simulation| simulation.probe = None),
        0
    );
}

#[test]
fn overload_lets_no_kind_of_harm_pass() {
    for harm in Harm::ALL {
        let outcomes = Vec::from_iter(
            seeds(40).map(|seed| simulate_on(Machine::Overloaded, harm, seed, false)),
        );
        let rates = Rates::of(outcomes.iter());
        println!("{:<17} {rates}", format!("{harm:?}"));
        // With the default seeds, a single run is more than 1 %.
        let passed = outcomes
            .iter()
            .filter(|found| found.excess > 1.0 && found.verdict == BoundVerdict::Inside);
        assert!(
            rates.wrong_passes <= 1.0 || passed.count() == 1,
            "{harm:?}: {rates}"
        );
    }
}

/// With these seeds, the machine is fast during the first hold, and slow before and after it.
#[test]
fn one_lucky_hold_on_an_unsteady_machine_gives_no_pass() {
    for seed in [500_610, 501_419, 501_443] {
        let found = simulate_on(Machine::Overloaded, Harm::Lingering, seed, false);
        assert!(
            found.excess > 1.0 && found.verdict != BoundVerdict::Inside,
            "{found:?}"
        );
    }
}

#[test]
fn absolute_verdicts_match_the_truth() {
    if let Some(seed) = replayed_seed() {
        return println!("{:?}", simulate(seed, true));
    }
    let outcomes = Vec::from_iter(seeds(560).map(|seed| simulate(seed, true)));
    for harm in Harm::ALL {
        println!(
            "{:<17} {}",
            format!("{harm:?}"),
            Rates::of(outcomes.iter().filter(|outcome| outcome.harm == harm))
        );
    }
    let rates = Machine::ALL
        .map(|machine| Rates::of(outcomes.iter().filter(|outcome| outcome.machine == machine)));
    for (machine, rates) in Machine::ALL.iter().zip(&rates) {
        println!("{:<17} {rates}", format!("{machine:?}"));
    }
    let all = Rates::of(outcomes.iter());
    // The truth of the overloaded machine includes stalls that come only after some runs have ended.
    assert!(
        all.wrong_passes <= 2.0 && all.wrong_failures <= 2.0,
        "{all}"
    );
    assert!(rates[..3].iter().all(|rates| rates.wrong_passes <= 1.0));
    assert!(
        Rates::of(
            outcomes
                .iter()
                .filter(|outcome| outcome.machine <= Machine::Shared)
        )
        .decided
            >= 90.0
    );
}

#[test]
fn a_cold_baseline_does_not_hide_late_harm() {
    for seed in 0..20 {
        let (mut simulation, _) = simulation(seed, Harm::LateOnset, Machine::Quiet);
        let expected = allowing(&Metric::Mean, simulation.truth(&Metric::Mean)[0].1[0] / 1.1);
        simulation.speeds[..28].fill(0.5);
        let found = measure(&mut simulation, &expected);
        assert_ne!(
            found.verdict,
            BoundVerdict::Inside,
            "seed {seed}: {found:?}"
        );
    }
}

#[test]
fn intervals_of_few_trials_cover_the_differences_between_starts() {
    const SEEDS: u64 = 400;
    let is_covered = |seed: &u64| {
        let (mut simulation, _) = simulation(*seed, Harm::Steady, Machine::Shared);
        simulation.store.injection = 0;
        let typical = simulation.store.slowdown;
        // This bound is broken at the first look, which keeps the trials short.
        let expected = allowing(&Metric::P50, 0.5);
        let trial = |_| {
            simulation.store.slowdown =
                typical * (0.05 * simulation.random.sample::<f64, _>(StandardNormal)).exp();
            paired_trial(&mut simulation, &expected)
        };
        let trials = Vec::from_iter((0..2 + seed % 4).map(trial));
        covers(judged(&trials, &expected).ratio, [typical; 2])
    };
    let coverage = 100.0 * (0..SEEDS).filter(is_covered).count() as f64 / SEEDS as f64;
    println!("coverage with two to five trials: {coverage:.1} %");
    assert!(coverage >= 94.0, "{coverage}");
}

/// The short windows see none of the harm, and the holds so little that noise alone could explain it.
#[test]
fn the_answer_is_the_lasting_effect_and_a_bound_just_below_it_is_undecided() {
    for seed in 0..20 {
        let store = Store {
            onset: 15,
            slowdown: 1.15,
            ..Store::sound(2000.0)
        };
        let mut simulation = Simulation::new(store, Machine::Shared, StdRng::seed_from_u64(seed));
        let truth = simulation.truth(&Metric::Throughput)[0].1;
        let found = measure(
            &mut simulation,
            &allowing(&Metric::Throughput, 1.01 / truth[0]),
        );
        assert!(
            covers(found.ratio, truth) && found.verdict == BoundVerdict::Undecided,
            "seed {seed}: {found:?}"
        );
    }
}
