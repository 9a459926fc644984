//! Each check of a verdict must be needed: without it, some harm passes.

use depbench_model::{Machine, Simulation, Start, Store};
use evidence::{InterferenceSource, Metric, Ratio};
use rand::prelude::*;
use records::Ops;
use verdict::{Bound, BoundVerdict, Check};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::measure::{Method, judged, plain_trial};
use crate::verdicts::allowing;

/// Runs nine trials of a store that the fault slows by a factor of 1.4, in circumstances that only this check notices.
fn misleading_ratio(check: Check, metric: &Metric) -> Ratio {
    let store = Store {
        slowdown: 1.4,
        ..Store::sound(2000.0)
    };
    let mut simulation = Simulation::new(store, Machine::Quiet, StdRng::seed_from_u64(1));
    let trials = (1..=9).map(|number| {
        let mut lengths = Method::Plain.lengths();
        let store = &mut simulation.store;
        match check {
            // The starts that the fault harms also fail too many requests in their baselines to have a p99.
            Check::AllCompared if number > 4 => (store.failing, store.slowdown) = ([0.05; 2], 1.4),
            Check::AllCompared => store.slowdown = 1.0,
            Check::EnoughClients => unreachable!("the model has no open loop"),
            Check::Undisturbed => (store.start, store.slowdown) = (Start::Dipped(0.0..3.0), 2.1),
            Check::SteadyBaseline => store.start = Start::Stalled(1.0..2.0),
            // The harm begins after the short faults have ended, and takes a fifth of the one long fault's requests.
            Check::SettledHarm => {
                store.onset = 60;
                lengths[1] = Span::seconds(if number == 3 { 20 } else { 5 });
            }
        }
        let mut trial = plain_trial(&mut simulation, "model", number, lengths);
        if check == Check::Undisturbed {
            trial
                .interference
                .shares
                .insert((Phase::Baseline, InterferenceSource::Cpu), 1.0);
        }
        trial
    });
    let cell = judged(trials.collect(), &allowing(metric, 1.0));
    cell.comparison(Phase::Fault)
        .ratio(metric, Ops::All)
        .unwrap()
}

#[test]
fn without_any_one_check_some_harm_passes() {
    for check in Check::ALL {
        let (metric, bound) = match check {
            // This one prevents a wrong failure, which a recorded run tests.
            Check::EnoughClients => continue,
            Check::AllCompared => (Metric::P99, Bound::AtMost(1.25)),
            _ => (Metric::Throughput, Bound::AtLeast(0.82)),
        };
        let ratio = misleading_ratio(check, &metric);
        let others = Vec::from_iter(Check::ALL.into_iter().filter(|other| *other != check));
        let found = [&Check::ALL[..], &others].map(|checks| Check::judge(checks, bound, &ratio));
        let expected = [
            (BoundVerdict::Undecided, Some(check)),
            (BoundVerdict::Inside, None),
        ];
        assert_eq!(found, expected, "{check:?}: {ratio:.3?}");
    }
}
