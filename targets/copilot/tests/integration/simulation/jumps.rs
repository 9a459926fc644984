//! A pilot under load that repeatedly and abruptly becomes slow and recovers.

use depfast_copilot::Durability;

use super::cluster::Memory;
use super::pairs::{CLIENTS, Pair};
use super::scene::{COPILOT, PILOT, Scene, delayed, millis};

const SESSIONS: u64 = 6;
const JUMPS: u64 = 5;

/// No pilot loses its role, no client waits long, and every request on every connection is answered.
#[test]
fn abrupt_changes_of_a_pilots_delay_block_no_client() {
    for (size, durability) in [
        (3, Durability::Memory),
        (3, Durability::Fsync),
        (5, Durability::Memory),
    ] {
        for victim in [PILOT, COPILOT] {
            let scene = Scene::with(size, durability, Memory::Long);
            let pairs: Vec<_> = (1..=SESSIONS)
                .map(|session| Pair::start(&scene, session))
                .collect();
            scene.run(millis(300));
            for jump in 0..JUMPS {
                // Only the victim's outgoing messages are delayed, as by a fault on its own traffic.
                for other in scene.cluster.ids.iter().copied().chain([CLIENTS]) {
                    scene.sim.set_link(victim, other, delayed(millis(40)));
                }
                scene.run(millis(180 + 7 * jump));
                let when = format!("{victim} of {size} slow for the {jump}th time");
                check(&scene, &pairs, &when);
                scene.sim.reset_links();
                scene.run(millis(180 + 5 * jump));
                check(&scene, &pairs, &format!("{when}, and well again"));
            }
            let answered: u64 = pairs.iter().map(Pair::answered).sum();
            assert!(answered > 10_000, "{answered} commands answered");
            scene.check();
        }
    }
}

fn check(scene: &Scene, pairs: &[Pair], when: &str) {
    scene.expect_no_succession(when);
    let limit = millis(500);
    for pair in pairs {
        let (gap, wait) = (pair.longest_gap(), pair.longest_wait(scene.sim.now()));
        assert!(gap < limit, "{when}: no answer for {gap:?}");
        assert!(wait < limit, "{when}: a command waits for {wait:?}");
    }
}
