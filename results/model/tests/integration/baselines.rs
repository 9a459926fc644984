//! A baseline that flatters a store must not let its harm pass.

use depbench_model::{Machine, Simulation, Start, Store, fixture};
use evidence::Metric;
use rand::prelude::*;
use records::Validity;
use verdict::regression::{RunComparison, RunMetrics};
use verdict::{Analysis, Bound, BoundVerdict, Check, Reason, judge};
use vocab::ids::Phase;
use vocab::units::Span;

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
