//! Each check of a verdict must be needed: without it, some harm passes.

use depbench_model::{Machine, Simulation, Start, Store};
use evidence::{InterferenceSource, Metric, Ratio};
use rand::prelude::*;
use records::Ops;
use verdict::{Bound, BoundVerdict, Check};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::measure::{Method, START, judged, plain_trial};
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
            Check::EnoughClients | Check::FeltFault => unreachable!("recorded runs test these"),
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
            // The model has neither an open loop nor probes, so recorded runs test these.
            Check::EnoughClients | Check::FeltFault => continue,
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

/// Returns the verdict on five trials, of which the last has a longer fault. Other work disturbs that fault from 8 to 11 s.
fn verdict_beside_other_work(store: Store) -> BoundVerdict {
    let mut simulation = Simulation::new(store, Machine::Quiet, StdRng::seed_from_u64(1));
    let [baseline, usual] = Method::Plain.lengths();
    let mut trial = |cell, number, fault, disturbed: std::ops::Range<usize>| {
        let first = (simulation.now + START + baseline.duration()).as_millis() as usize / 500;
        let steps = first + 2 * disturbed.start..first + 2 * disturbed.end;
        simulation.disturbed = Vec::from_iter((0..steps.end).map(|step| steps.contains(&step)));
        plain_trial(&mut simulation, cell, number, [baseline, fault])
    };
    let mut trials = Vec::from_iter((1..=4).map(|number| trial("model", number, usual, 0..0)));
    trials.push(trial("model", 5, Span::seconds(20), 8..11));
    trials.extend((1..=3).map(|number| trial("control", number, usual, 4..5)));
    let cell = judged(trials, &allowing(&Metric::Throughput, 1.08));
    assert!(cell.leaves_out_disturbances(Phase::Fault));
    cell.expectations[0].judgement.verdict
}

#[test]
fn other_work_does_not_hide_brief_harm_in_the_longer_trial() {
    let sound = Store::sound(2000.0);
    // Over 20 s, this store keeps 0.88 of its throughput.
    let harmed = Store {
        onset: 80,
        adapts_after: Some(110),
        slowdown: 5.0,
        ..sound.clone()
    };
    assert_eq!(verdict_beside_other_work(sound), BoundVerdict::Inside);
    assert_eq!(verdict_beside_other_work(harmed), BoundVerdict::Undecided);
}
