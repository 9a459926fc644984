//! A baseline that flatters a store must not let its harm pass.

use depbench_model::fixture::allowing;
use depbench_model::{Machine, Simulation, Start, Store, fixture};
use evidence::Metric;
use rand::prelude::*;
use rand_distr::StandardNormal;
use records::Validity;
use verdict::regression::{RunComparison, RunMetrics};
use verdict::{Analysis, Bound, BoundVerdict, Check, Reason, judge};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::trials::{LENGTHS, judged, trial_at_speeds};

fn analysis(store: Store) -> Analysis {
    let run = fixture::run();
    let mut simulation = Simulation::new(store, Machine::Quiet, StdRng::seed_from_u64(1));
    let phases = [Phase::Baseline, Phase::Fault].map(|phase| (phase, Span::seconds(7)));
    for number in 1..=4 {
        let recording = simulation.trial(&phases, |phase| (phase == Phase::Fault, 1.0));
        recording
            .write(&run, fixture::setup("model", number), "s2")
            .finish(Validity::Valid, fixture::wall())
            .unwrap();
    }
    Analysis::of(&run).unwrap()
}

#[test]
fn a_flawed_baseline_passes_neither_a_bound_nor_a_comparison_of_runs() {
    for (start, metric) in [
        (Start::Dipped(2.0..5.0), Metric::Throughput),
        (Start::Dipped(4.0..7.0), Metric::Throughput),
        (Start::Stalled(1.4..2.9), Metric::Mean),
        (Start::Stalled(1.2..1.8), Metric::P99),
        (Start::Drifting(0.5, 9.0), Metric::Throughput),
    ] {
        let sound = Store {
            is_open_loop: !metric.more_is_better(),
            ..Store::sound(200.0)
        };
        let runs = [
            sound.clone(),
            Store {
                start,
                slowdown: 1.35,
                ..sound
            },
        ]
        .map(analysis);
        let [sound, flawed] = runs.each_ref().map(|run| {
            judge(
                run.cells[0].comparison(Phase::Fault),
                &metric,
                None,
                &[Bound::no_worse(&metric, Some(0.2))],
            )
        });
        assert_eq!(sound.verdict, BoundVerdict::Inside, "{sound:?}");
        assert_eq!(
            flawed.reason,
            Some(Reason::Check(Check::SteadyBaseline)),
            "{flawed:?}"
        );
        let [a, b] = runs.map(|run| RunMetrics::of(&fixture::environment(), &run, |_| true.into()));
        let compared = RunComparison::of(&a, &b, Some(0.2), &[format!("fault.{metric}_ratio")]);
        assert_eq!(
            compared.metrics[0].verdict_in_words(),
            "undecided, weak baseline"
        );
    }
}

/// Returns how often five trials and three controls contain a true ratio of 0.8, and the deviation of their estimates. The speed
/// varies by these standard deviations between starts, between baselines, and between the later phases.
fn precision([starts, baselines, faults]: [f64; 3]) -> (f64, f64) {
    const SEEDS: u32 = 200;
    let (mut covered, mut squares) = (0.0, 0.0);
    for seed in 0..SEEDS {
        let store = Store {
            slowdown: 1.25,
            ..Store::sound(2000.0)
        };
        let mut simulation =
            Simulation::new(store, Machine::Quiet, StdRng::seed_from_u64(seed.into()));
        simulation.speeds.fill(1.0);
        let trial = |(cell, number)| {
            let [start, before, later] = [starts, baselines, faults].map(|deviation| {
                (deviation * simulation.random.sample::<f64, _>(StandardNormal)).exp()
            });
            let speeds = [start * before, start * later];
            trial_at_speeds(&mut simulation, cell, number, LENGTHS, speeds)
        };
        let trials = (1..=5).map(|number| ("model", number));
        let trials = trials.chain((1..=3).map(|number| ("control", number)));
        let cell = judged(
            trials.map(trial).collect(),
            &allowing(&Metric::Throughput, 2.0),
        );
        let ratio = cell.ratio(&Metric::Throughput, Phase::Fault).unwrap();
        let (low, high) = ratio.interval.unwrap();
        covered += f64::from((low..=high).contains(&0.8));
        squares += (ratio.estimate / 0.8).ln().powi(2);
    }
    let found = (
        covered / f64::from(SEEDS),
        (squares / f64::from(SEEDS)).sqrt(),
    );
    println!("{starts} between starts, {baselines} between baselines: {found:.3?}");
    found
}

#[test]
fn differences_between_starts_are_divided_out() {
    let (coverage, deviation) = precision([0.2, 0.02, 0.02]);
    assert!(
        coverage >= 0.95 && deviation < 0.03,
        "{coverage}, {deviation}"
    );
}
