//! Measures how often the diagnosis is wrong, on model systems whose truth is known.

mod group;

use depbench_model::{replayed_seed, seeds};
use evidence::{Cause, Symptom};
use verdict::{Absence, BoundVerdict, CellAnalysis};

use self::group::{Flaw, run};

/// The cell of each seed.
struct Cells(Vec<(u64, CellAnalysis)>);

impl Cells {
    fn simulate(flaw: Flaw, count: u64) -> Cells {
        if let Some(seed) = replayed_seed() {
            let cell = run(flaw, seed);
            println!("{flaw:?}: {:#?}", cell.diagnosis().unwrap().sentences());
            cell.trials
                .iter()
                .for_each(|trial| println!("{:#?}", trial.diagnosis.symptoms));
            return Cells(vec![(seed, cell)]);
        }
        Cells(seeds(count).map(|seed| (seed, run(flaw, seed))).collect())
    }

    fn assert_at_most(&self, percent: usize, what: &str, applies: impl Fn(&CellAnalysis) -> bool) {
        let seeds = Vec::from_iter(
            self.0
                .iter()
                .filter(|(_, cell)| applies(cell))
                .map(|(seed, _)| seed),
        );
        println!("{what}: {} of {} seeds", seeds.len(), self.0.len());
        assert!(
            100 * seeds.len() <= percent * self.0.len(),
            "{what}; replay with DEPBENCH_SEED, one of {seeds:?}"
        );
    }
}

fn verdict(cell: &CellAnalysis, never: Symptom) -> BoundVerdict {
    Absence {
        never,
        target: None,
    }
    .judge(cell)
    .unwrap()
    .verdict
}

#[test]
fn sound_systems_are_rarely_accused() {
    let cells = Cells::simulate(Flaw::None, 600);
    cells.assert_at_most(2, "sound, with a cause or symptom", |cell| {
        let found = cell.diagnosis().unwrap();
        !found.causes.is_empty() || !found.symptoms.is_empty()
    });
    for (symptom, percent) in [
        (Symptom::StaysDown, 2),
        (Symptom::StaysSlow, 20),
        (Symptom::MemoryGrowth, 20),
    ] {
        cells.assert_at_most(percent, &format!("sound, {symptom} undecided"), |cell| {
            verdict(cell, symptom) == BoundVerdict::Undecided
        });
    }
}

#[test]
fn planted_symptoms_rarely_pass() {
    for (flaw, symptom) in [
        (Flaw::OneKindDown, Symptom::StaysDown),
        (Flaw::OneKindStaysDown, Symptom::StaysSlow),
        (Flaw::Leak, Symptom::MemoryGrowth),
    ] {
        let cells = Cells::simulate(flaw, 200);
        for (wrong, word, percent) in [
            (BoundVerdict::Inside, "passes", 1),
            (BoundVerdict::Undecided, "undecided", 10),
        ] {
            cells.assert_at_most(percent, &format!("planted {symptom}, {word}"), |cell| {
                verdict(cell, symptom) == wrong
            });
        }
    }
}

#[test]
fn noise_rarely_hides_a_slow_leader() {
    Cells::simulate(Flaw::SlowLeader, 200).assert_at_most(
        10,
        "planted slow-leader, not named",
        |cell| {
            cell.diagnosis()
                .unwrap()
                .causes
                .iter()
                .all(|cause| cause.name != Cause::SlowLeader)
        },
    );
}
