//! What the one trial with a longer fault must show.

use depbench_model::fixture::allowing;
use depbench_model::{Machine, Simulation, Store};
use evidence::Metric;
use rand::prelude::*;
use verdict::BoundVerdict;
use vocab::units::Span;

use crate::trials::{LENGTHS, START, judged, plain_trial};

/// Returns the verdict on five trials, of which the last has a longer fault. Other work disturbs that fault from 8 to 11 s.
fn verdict_beside_other_work(store: Store) -> BoundVerdict {
    let mut simulation = Simulation::new(store, Machine::Quiet, StdRng::seed_from_u64(1));
    let [baseline, usual] = LENGTHS;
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
