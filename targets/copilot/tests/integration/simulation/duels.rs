//! Both pilots at the same entry: one takes it over because it is late, and its owner wakes up in the middle of that.

use std::collections::{BTreeMap, BTreeSet};

use depfast::sim::Link;
use depfast_copilot::core::{Ballot, Index, PilotRole};
use depfast_copilot::{Durability, ReplicaId};

use super::cluster::{Memory, Setup};
use super::moments::PILOTS;
use super::scene::{COPILOT, PILOT, Scene, millis};

/// The recovery ballots that any replica has promised, for each entry.
type Attempts = BTreeMap<Index, BTreeSet<Ballot>>;

fn note(scene: &Scene, role: PilotRole, attempts: &mut Attempts) {
    for id in &scene.cluster.ids {
        scene.replica(*id).inspect(|core, _| {
            let log = core.log(role);
            for index in log.base().until(log.known()) {
                let promised = log.get(index).and_then(|entry| entry.promised);
                if let Some(ballot) = promised.filter(|ballot| ballot.round > 0) {
                    attempts.entry(index).or_default().insert(ballot);
                }
            }
        });
    }
}

/// Lets the pilots compete, and returns the ballots of the entries that both tried to decide.
fn duel(seed: u64, size: u32, role: PilotRole, owner: ReplicaId) -> Vec<BTreeSet<Ballot>> {
    let setup = Setup::new(size, Durability::Memory, Memory::Long);
    let scene = Scene::seeded(seed, setup);
    let other = if owner == PILOT { COPILOT } else { PILOT };
    scene.load(owner, 4);
    scene.load(other, 4);
    let mut attempts = Attempts::new();
    // A takeover is needed only if the delay catches an entry with new commands.
    let begun = (0..10).any(|_| {
        scene.sim.reset_links();
        scene.run(millis(100));
        // An owner that is much later holds its proposals back, which leaves few entries to compete for.
        scene.slow(owner, millis(15));
        scene.sim.run_until(millis(200), || {
            note(&scene, role, &mut attempts);
            !attempts.is_empty()
        })
    });
    assert!(begun, "seed {seed}: nobody takes over");
    // A round trip takes longer than the takeover time, so attempts overlap.
    let far = Link {
        delay: millis(20)..millis(40),
        ..Link::default()
    };
    for one in &scene.cluster.ids {
        for another in &scene.cluster.ids {
            scene.sim.set_link(*one, *another, far.clone());
        }
    }
    for _ in 0..100 {
        scene.run(millis(5));
        note(&scene, role, &mut attempts);
    }
    scene.sim.reset_links();
    scene.run(millis(200));
    scene.expect_served(millis(500), 400, millis(60), &format!("seed {seed}"));
    scene.check_kept();
    let by_both = |attempts: &BTreeSet<Ballot>| {
        [PILOT, COPILOT]
            .iter()
            .all(|pilot| attempts.iter().any(|ballot| ballot.proposer == *pilot))
    };
    attempts.into_values().filter(by_both).collect()
}

/// The loser backs off for a random time whose mean doubles each time, so few attempts are needed.
#[test]
fn duels_end() {
    let mut duels = Vec::new();
    for size in [3, 5] {
        for (role, owner) in PILOTS {
            duels.extend((0..8).flat_map(|seed| duel(seed, size, role, owner)));
        }
    }
    let rounds = duels.iter().flatten().map(|ballot| ballot.round);
    let most = rounds.max().unwrap_or(0);
    println!("{} duels, at most {most} rounds", duels.len());
    assert!(duels.len() > 20, "too few of them");
    assert!(most <= 4, "too many rounds");
}
