//! Measures how often the verdicts on outages, recoveries and lost writes are wrong.
//!
//! A seed draws a load and a [`system`] whose hidden state is the truth. The real generator and recorder serve its [`clients`] in
//! virtual time, and the real verdict judges what they recorded. `DEPBENCH_SEEDS` sets the number of seeds, and `DEPBENCH_SEED`
//! replays and prints one.

mod clients;
mod scenario;
mod system;
mod trial;
mod truth;

use std::collections::BTreeMap;

use rand::prelude::*;
use verdict::BoundVerdict;

use self::scenario::Scenario;
use self::trial::Trials;
use self::truth::Question;

/// The seeds of one objective, by what became of them.
#[derive(Debug, Default)]
struct Tally {
    /// The number of seeds with enough requests to tell, and of those without.
    asked: [usize; 2],
    wrong_passes: [Vec<u64>; 2],
    wrong_failures: [Vec<u64>; 2],
    undecided: Vec<u64>,
}

impl Tally {
    fn add(&mut self, seed: u64, question: &Question, verdict: BoundVerdict) {
        let group = usize::from(!question.can_be_told);
        self.asked[group] += 1;
        match (verdict, question.holds) {
            (BoundVerdict::Inside, false) => self.wrong_passes[group].push(seed),
            (BoundVerdict::Outside, true) => self.wrong_failures[group].push(seed),
            (BoundVerdict::Undecided, _) if question.can_be_told => self.undecided.push(seed),
            _ => {}
        }
    }
}

fn tallies(seeds: impl Iterator<Item = u64>) -> BTreeMap<&'static str, Tally> {
    let mut tallies = BTreeMap::<_, Tally>::new();
    for seed in seeds {
        let random = &mut StdRng::seed_from_u64(seed);
        let scenario = Scenario::draw(random);
        let trials = Trials::run(&scenario, random);
        if model::replayed_seed().is_some() {
            println!("{scenario:?}");
        }
        for question in Question::all(&scenario, &trials, random) {
            let (verdict, found) = trials.judge(&question.objective);
            if model::replayed_seed().is_some() {
                println!("{question:?}: {found}");
            }
            let tally = tallies.entry(question.objective.name()).or_default();
            tally.add(seed, &question, verdict);
        }
    }
    tallies
}

#[test]
fn verdicts_agree_with_the_hidden_state() {
    let tallies = tallies(model::seeds(150));
    for (name, tally) in &tallies {
        let [passes, failures] = [&tally.wrong_passes, &tally.wrong_failures];
        println!(
            "{name}: {} seeds, {} wrong passes, {} wrong failures, {} undecided; \
             with too few requests: {} seeds, {} wrong passes, {} wrong failures",
            tally.asked[0],
            passes[0].len(),
            failures[0].len(),
            tally.undecided.len(),
            tally.asked[1],
            passes[1].len(),
            failures[1].len(),
        );
        let first = |seeds: &[u64]| seeds[..seeds.len().min(8)].to_vec();
        let lists = [
            &passes[0],
            &failures[0],
            &tally.undecided,
            &passes[1],
            &failures[1],
        ];
        println!(
            "  the first of these seeds: {:?}",
            lists.map(|seeds| first(seeds))
        );
    }
    for (name, tally) in tallies {
        let wrong = [&tally.wrong_passes[0][..], &tally.wrong_failures[0]].concat();
        assert!(wrong.is_empty(), "{name} is wrong in the seeds {wrong:?}");
        assert!(
            10 * tally.undecided.len() <= tally.asked[0],
            "{name} is too often undecided"
        );
    }
}
