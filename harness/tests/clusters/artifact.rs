//! The papers' C++ artifact, from the checkout that `DEPBENCH_DEPFAST_CPP` names.

use results::stats::TrialData;
use vocab::ids::Phase;

use crate::support::build_folder;
use crate::support::lab::Lab;

#[test]
#[ignore = "needs a build from source in DEPBENCH_DEPFAST_CPP"]
fn both_protocols_are_measured_second_by_second() {
    let build = build_folder("DEPBENCH_DEPFAST_CPP");
    let lab = Lab::new("artifact");
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, disk: {{own: 64MiB}}}}}}
targets: [{{depfast-cpp: {{path: {build}}}}}]
workload: {{clients: 8}}
phases: {{warmup: 1s, baseline: 4s}}
sweep: {{targets.depfast-cpp.protocol: [raft, copilot]}}
"
    ));
    let trials = lab.results().trials().unwrap();
    for trial in &trials {
        let intervals = trial.intervals().unwrap();
        assert!(
            intervals.len() == 5 && intervals.iter().all(|interval| interval.ok > 0),
            "{intervals:?}"
        );
        // Little's law: no request is missed or counted twice, and latencies have the right unit.
        let latency = TrialData::load(trial)
            .unwrap()
            .compared_latency(Phase::Baseline);
        let in_flight = latency.count() as f64 * latency.mean_ms().unwrap() / 4e3;
        assert!((6.0..9.0).contains(&in_flight), "{in_flight}");
    }
    let samples = trials[0].samples().unwrap();
    for node in ["s1", "s2", "s3"] {
        let mut own = samples.iter().filter(|sample| sample.node.as_str() == node);
        assert!(
            own.any(|sample| sample.disk_write_bytes > Some(500_000)),
            "Raft's log is on the disk of {node}"
        );
    }
}

#[test]
fn reports_a_missing_build_before_the_first_trial() {
    let lab = Lab::new("nobuild");
    let run = lab.start(
        "cluster: {local: {servers: 3, disk: shared}}\ntargets: [{depfast-cpp: {path: ./}}]\n",
    );
    run.end()
        .expect(4)
        .says(&["build/deptran_server", "its build was not found"]);
}
