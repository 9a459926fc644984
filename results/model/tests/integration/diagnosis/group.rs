//! A leader and two followers in a closed loop, whose speed follows the recorded throughput of real clusters on a busy machine.
//!
//! The model records no counters of other programs and no probes, so the diagnosis has to tell noise from harm without their help.

use std::time::Duration;

use depbench_model::{Machine, Simulation, Store, fixture};
use rand::prelude::*;
use records::{Activity, MemberObservation, OpKind, Traffic, Validity};
use verdict::{Analysis, CellAnalysis};
use vocab::ids::{NodeName, Phase};
use vocab::units::Span;

const CLIENTS: u32 = 8;
const SAMPLES_PER_SECOND: u64 = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flaw {
    None,
    /// Reads or writes fail until the fault ends.
    OneKindDown,
    /// Reads or writes keep failing after the fault.
    OneKindStaysDown,
    /// The leader's memory grows during the fault, in half of the systems while no write succeeds.
    Leak,
    /// The fault is on the leader, and leaves a tenth of the throughput.
    SlowLeader,
}

/// What the members do with the requests, in all trials of a seed.
struct Group {
    /// The index of the member with the fault. The first member leads.
    slow: usize,
    /// The share of the writes that a slow follower takes.
    slow_pace: f64,
    write_bytes: f64,
    /// The bytes that every member retains for each write.
    stored_bytes: f64,
    /// How much garbage a member gathers before it collects it.
    garbage_bytes: f64,
    leak_per_second: f64,
}

fn store(flaw: Flaw, rng: &mut StdRng) -> Store {
    let has_outage = matches!(flaw, Flaw::OneKindDown | Flaw::OneKindStaysDown);
    let (rate, writes) = (rng.random_range(100.0..400.0), rng.random_range(0.1..0.9));
    let ms = 1e3 * f64::from(CLIENTS) / rate;
    let spared = if rng.random() {
        (has_outage || flaw == Flaw::Leak).then_some(OpKind::Read)
    } else {
        has_outage.then_some(OpKind::Write)
    };
    Store {
        tick: Duration::from_secs(1),
        mix: if has_outage || rng.random() {
            vec![
                (OpKind::Write, writes, ms),
                (OpKind::Read, 1.0 - writes, ms),
            ]
        } else {
            vec![(OpKind::Write, 1.0, ms)]
        },
        spared,
        failing: [0.0, f64::from(spared.is_some())],
        slowdown: match flaw {
            Flaw::SlowLeader => 10.0,
            // Failing requests either hold their clients up for a second, or are refused at once.
            _ if spared.is_some() && rng.random() => 1e3 / ms,
            _ => 1.0,
        },
        onset: rng.random_range(0..3),
        lingering: if flaw == Flaw::OneKindStaysDown {
            u32::MAX
        } else {
            0
        },
        ..Store::sound(rate)
    }
}

/// Most cells have a single trial, which is the hardest case.
pub(super) fn run(flaw: Flaw, seed: u64) -> CellAnalysis {
    let (rng, run) = (&mut StdRng::seed_from_u64(seed), fixture::run());
    let store = store(flaw, rng);
    let phases = [
        (Phase::Baseline, 3..=8),
        (Phase::Fault, 6..=16),
        (Phase::Recovery, 5..=10),
    ]
    .map(|(phase, seconds)| (phase, Span::seconds(rng.random_range(seconds))));
    let group = Group {
        slow: match flaw {
            Flaw::SlowLeader => 0,
            Flaw::Leak => 1,
            _ => rng.random_range(0..2),
        },
        slow_pace: [0.0, 0.3, 1.0][rng.random_range(0..3)],
        write_bytes: rng.random_range(1e3..1e4),
        stored_bytes: rng.random_range(0.0..1e3),
        garbage_bytes: rng.random_range(1e5..5e6),
        leak_per_second: f64::from(flaw == Flaw::Leak) * rng.random_range(3e6..2e7),
    };
    let nodes: [NodeName; 3] = ["s1", "s2", "s3"].map(|name| name.parse().unwrap());
    for number in 1..=if rng.random_bool(0.9) {
        1
    } else {
        rng.random_range(2..=3)
    } {
        let mut simulation =
            Simulation::new(store.clone(), Machine::Overloaded, StdRng::from_rng(rng));
        let recording = simulation.trial(&phases, |phase| (phase == Phase::Fault, 1.0));
        let mut writer = recording.write(
            &run,
            fixture::setup("model", number),
            nodes[group.slow].as_str(),
        );
        writer.clients(CLIENTS, Span::seconds(1));
        let mut speeds = simulation.speeds.iter().cycle();
        let mut kept = [rng.random_range(1e7..1e8); 3];
        let mut garbage = [(); 3].map(|()| rng.random_range(0.0..group.garbage_bytes));
        for (phase, second) in recording.seconds() {
            let (speed, writes) = (speeds.by_ref().take(2).sum::<f64>() / 2.0, &second[0]);
            let is_flawed = phase == Phase::Fault
                && writes.start.seconds() >= phases[0].1.as_secs_f64() + f64::from(store.onset);
            kept[0] += f64::from(is_flawed) * group.leak_per_second * speed;
            for (index, mut activity) in group
                .activities(&nodes, phase, speed, writes.ok)
                .into_iter()
                .enumerate()
            {
                kept[index] += writes.ok as f64 * group.stored_bytes;
                garbage[index] =
                    (garbage[index] + writes.ok as f64 * group.write_bytes) % group.garbage_bytes;
                activity.memory_bytes = (kept[index] + garbage[index]) as u64;
                writer
                    .observation(&MemberObservation {
                        at: writes.end(),
                        node: nodes[index].clone(),
                        activity,
                    })
                    .unwrap();
            }
        }
        writer.finish(Validity::Valid, fixture::wall()).unwrap();
    }
    Analysis::of(&run).unwrap().cells.remove(0)
}

impl Group {
    /// Returns the members' activity in one second, without their memory usage.
    fn activities(
        &self,
        nodes: &[NodeName; 3],
        phase: Phase,
        speed: f64,
        writes: u64,
    ) -> [Activity; 3] {
        let mut members = [0.3, 0.15, 0.15].map(|cpus| Activity {
            length_ns: 1_000_000_000,
            cpu_ns: (1e9 * cpus * speed) as u64,
            samples: SAMPLES_PER_SECOND,
            ..Activity::default()
        });
        let bytes = writes as f64 * self.write_bytes;
        members[0].from_clients_bytes = bytes as u64;
        for follower in [1, 2] {
            let is_slow = phase == Phase::Fault && follower == self.slow;
            let taken = (bytes * if is_slow { self.slow_pace } else { 1.0 }) as u64;
            let sent = Traffic {
                sent_bytes: taken,
                silent: SAMPLES_PER_SECOND * u64::from(is_slow),
                ..Traffic::default()
            };
            members[0].members.insert(nodes[follower].clone(), sent);
            let received = Traffic {
                received_bytes: taken,
                ..Traffic::default()
            };
            members[follower].members.insert(nodes[0].clone(), received);
        }
        members
    }
}
