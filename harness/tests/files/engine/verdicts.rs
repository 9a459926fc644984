//! Measures how often verdicts are right, using model systems whose true behaviour is known.

use std::fmt;
use std::time::Duration;

use model::fixture::allowing;
use model::{Harm, Machine, Simulation, Store, replayed_seed, seeds};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use results::stats::{BoundVerdict, Metric, Ratio};
use results::{Judgement, Limit};
use vocab::units::Rate;

use super::measure::{measure, run};

/// The truth is itself computed from a finite number of requests, and is good to this factor.
const TRUTH_ERROR: f64 = 1.01;

fn simulation(seed: u64, harm: Harm, machine: Machine) -> (Simulation, Metric) {
    let mut random = StdRng::seed_from_u64(seed);
    let (store, metric) = harm.draw(&mut random);
    (Simulation::new(store, machine, random), metric)
}

/// The ratio to a flawed baseline is not the truth, so the range that a verdict must hold in stands for its interval.
fn covers(ratio: Option<Ratio>, truth: [f64; 2]) -> bool {
    let interval = ratio.and_then(|ratio| {
        ratio
            .doubts
            .drift
            .or(ratio.doubts.unsteady_baseline)
            .or(ratio.interval)
    });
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

/// What a seed asks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Asked {
    /// A bound on a ratio, a tenth to a factor of two from the truth.
    Ratio,
    /// A bound on a ratio that the truth misses by just a tenth.
    NarrowMiss,
    /// A bound in milliseconds or requests per second.
    Absolute,
}

fn simulate(seed: u64, asked: Asked) -> Outcome {
    let (harm, machine) = conditions(seed);
    simulate_on(machine, harm, seed, asked)
}

/// In half of the stores, the speed of the machine stops mattering once they are harmed.
fn simulate_on(machine: Machine, harm: Harm, seed: u64, asked: Asked) -> Outcome {
    let (mut simulation, ref metric) = simulation(seed, harm, machine);
    simulation.store.waits_when_harmed = simulation.random.random();
    simulation.replay(machine);
    let is_absolute = asked == Asked::Absolute;
    let [baseline, usual] = [3, 5].map(Duration::from_secs);
    simulation.store.start.fit_into(baseline);
    // A run may have faults of both lengths. Whatever it had, it must not pass a bound that the longer one breaks.
    let [short, long] = [usual, Simulation::HOLD]
        .map(|length| simulation.truth_of(metric, length, is_absolute.then_some(baseline)));
    let truth =
        Vec::from_iter(short.iter().zip(&long).map(|((ops, short), (_, long))| {
            (*ops, [short[0].min(long[0]), short[1].max(long[1])])
        }));
    let [least, most] = [(&long, 0), (&truth, 1)].map(|(truth, end)| {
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
    let is_narrow = asked == Asked::NarrowMiss;
    let is_broken = room > 1.1 && (is_narrow || simulation.random.random_bool(0.6));
    let excess = if is_broken && is_narrow {
        1.1
    } else if is_broken {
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

    if replayed_seed().is_some() {
        println!("{:?}\n{expected}, truth {truth:.3?}", simulation.store);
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
    /// The number of runs whose truth broke the bound.
    broken: usize,
    wrong_passes: f64,
    wrong_failures: f64,
    coverage: f64,
    decided: f64,
    mean_seconds: u32,
    wrong_seeds: Vec<u64>,
}

impl Rates {
    /// Whether at most this share passed wrongly. Two standard errors allow for the choice of seeds, so more seeds make this stricter.
    fn passes_rarely(&self, share: f64) -> bool {
        self.wrong_passes / 100.0 <= share + 2.0 * (share / self.broken as f64).sqrt()
    }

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
            broken: outcomes
                .iter()
                .filter(|outcome| outcome.excess > 1.0)
                .count(),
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
        let truth = simulation.truth(&Metric::Throughput)[0].1[0];
        let expected = allowing(&Metric::Throughput, 1.0 / truth);
        let claim = format!(
            "measure: {{until: claims, longest: 3m}}
figures: [{{name: f, panels: [{{draw: bars}}], published: {{source: x}}, claims: [{{says: x, at_least: {truth}x}}]}}]"
        );
        let mut cell = run(&mut simulation, &expected, &claim, |_| {});
        let found = cell.expectations.remove(0).judgement;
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
fn plain_trials_match_the_truth() {
    if let Some(seed) = replayed_seed() {
        return println!("{:?}", simulate(seed, Asked::Ratio));
    }
    let outcomes = Vec::from_iter(seeds(2240).map(|seed| simulate(seed, Asked::Ratio)));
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
        // On noisy machines, three minutes allow too few trials to meet the limits for quiet ones.
        let (coverage, decided) = match machine {
            Machine::Quiet | Machine::Shared => (94.0, 90.0),
            Machine::Neighbour => (92.0, 75.0),
            Machine::Overloaded => (92.0, 35.0),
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
        assert!(everywhere.passes_rarely(0.01), "{harm:?}: {everywhere}");
        let rates = Rates::of(
            outcomes
                .iter()
                .filter(|outcome| outcome.harm == harm && outcome.machine <= Machine::Shared),
        );
        // The default seeds have about fifty sound systems of each kind, so these limits allow for chance.
        let decided = match harm {
            // Short trials meet these by chance or not at all, and leave time for only three or four longer ones.
            Harm::Bursts | Harm::RareStalls | Harm::LateOnset => 70.0,
            // These baselines make a harm look milder, which is not corrected.
            Harm::StalledBaseline | Harm::DriftingBaseline => 70.0,
            _ => 85.0,
        };
        assert!(
            rates.wrong_failures <= 3.0 && rates.coverage >= 92.0 && rates.decided >= decided,
            "{harm:?}: {rates}"
        );
    }
}

/// Counts in how many of twenty runs the store passes a bound that it misses by a tenth. `change` sets up the machine.
fn narrow_passes(store: &Store, change: impl Fn(&mut Simulation)) -> usize {
    let passes = |seed: &u64| {
        let mut simulation =
            Simulation::new(store.clone(), Machine::Shared, StdRng::seed_from_u64(*seed));
        let truth = simulation.truth(&Metric::Throughput)[0].1[0];
        change(&mut simulation);
        let expected = allowing(&Metric::Throughput, 1.0 / truth / 1.1);
        let found = measure(&mut simulation, &expected);
        let passes = found.verdict == BoundVerdict::Inside;
        if passes {
            println!(
                "seed {seed} passes {expected} after {:?}: {found:.3?}",
                simulation.now
            );
        }
        passes
    };
    (0..20).filter(passes).count()
}

#[test]
fn a_slow_spell_does_not_excuse_harm_that_ignores_the_speed() {
    let store = Store {
        onset: 15,
        slowdown: 1.3,
        waits_when_harmed: true,
        ..Store::sound(2000.0)
    };
    // The spell lasts from 20 to 41 s.
    let slow_spell = |simulation: &mut Simulation| simulation.speeds[40..82].fill(0.8);
    assert_eq!(narrow_passes(&store, slow_spell), 0);
}

#[test]
fn a_fast_spell_does_not_hide_late_harm() {
    let store = Store {
        onset: 15,
        slowdown: 1.3,
        ..Store::sound(2000.0)
    };
    let fast_spell = |simulation: &mut Simulation| {
        simulation.speeds.fill(1.0);
        simulation.speeds[43..82].fill(1.3);
    };
    assert_eq!(narrow_passes(&store, fast_spell), 0);
}

#[test]
fn harm_that_fresh_servers_suffer_only_once_is_found() {
    let store = Store {
        only_once: Some(120),
        slowdown: 1.8,
        ..Store::sound(2000.0)
    };
    assert_eq!(narrow_passes(&store, |_| ()), 0);
}

#[test]
fn no_kind_of_harm_passes_a_bound_that_it_misses_by_a_tenth() {
    let mut exceeded = Vec::new();
    for (machine, limit) in Machine::ALL.into_iter().zip([0.01, 0.01, 0.01, 0.025]) {
        for harm in &Harm::ALL[1..] {
            let outcomes =
                seeds(30).map(|seed| simulate_on(machine, *harm, seed, Asked::NarrowMiss));
            let outcomes = Vec::from_iter(outcomes.filter(|found| found.excess > 1.0));
            let (rates, count) = (Rates::of(outcomes.iter()), outcomes.len());
            println!(
                "{:<10} {:<17} {count:4} runs, {rates}",
                format!("{machine:?}"),
                format!("{harm:?}")
            );
            if !rates.passes_rarely(limit) {
                exceeded.push(format!("{machine:?}, {harm:?}: {rates}"));
            }
        }
    }
    assert!(exceeded.is_empty(), "{exceeded:#?}");
}

#[test]
fn absolute_verdicts_match_the_truth() {
    if let Some(seed) = replayed_seed() {
        return println!("{:?}", simulate(seed, Asked::Absolute));
    }
    let outcomes = Vec::from_iter(seeds(2240).map(|seed| simulate(seed, Asked::Absolute)));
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
