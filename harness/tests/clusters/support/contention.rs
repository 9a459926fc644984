//! Checks that CPU contention leaves a saturated leader its share.

use results::{ProbeMoment, RunDir};

/// An experiment without its cluster, whose clients always have work for the leader.
pub const SATURATED_LEADER: &str = "targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 512, connections: 32}
phases: {warmup: 0s, baseline: 1s, fault: 4s}
faults: [{name: slow, type: {cpu.contention: {weight: 1x}}, on: {role: leader}}]
sweep: {faults.slow.type.cpu.contention.weight: [1x, 4x, 15x]}
";

/// Asserts that the leader got a half, a fifth and a sixteenth of its node, each within a fifth.
pub fn assert_shares(run: &RunDir) {
    let trials = run.trials().unwrap();
    for weight in [1, 4, 15] {
        let name = format!("={weight}x");
        let mut all = trials.iter();
        let trial = all.find(|trial| trial.record().setup.id.cell.as_str().ends_with(&name));
        let probes = trial.unwrap().probes().unwrap();
        let during = |probe: &str| {
            let mut all = probes.iter().filter(|reading| reading.probe == probe);
            let found = all.find(|reading| reading.moment == ProbeMoment::During);
            found.map(|reading| reading.value)
        };
        let got = during("cpu_share").unwrap();
        // A real competitor shares only what the hypervisor and the clients leave of the core.
        let shared = during("contention_share").map_or(100.0, |competitor| got + competitor);
        let due = shared / f64::from(1 + weight);
        println!("{weight}x: {got:.1} % of {due:.1} %");
        assert!((0.8..1.2).contains(&(got / due)), "{weight}x: {probes:?}");
    }
}
