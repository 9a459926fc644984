//! Both built-in stores, from an experiment file with a fault to its report. These runs need neither root nor namespaces.

use std::fs;

use results::HistoryVerdict;

use crate::runs::{assert_figures, rows, stretches};
use crate::support::lab::Lab;

fn serves_with_a_paused_follower(test: &str, target: &str) {
    let lab = Lab::new(test);
    let ended = lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, clients: 1, budget: none, disk: shared}}}}
targets: [{{{target}: {{durability: memory}}}}]
workload: {{clients: 8, connections: 4, write: 50%, sample_keys: 20, keys: {{uniform: {{count: 20}}}}, mode: {{open: {{rate: 200/s}}}}}}
phases: {{warmup: 1s, baseline: 2s, fault: 3s, recovery: 2s}}
faults: [{{name: paused, type: {{process.pause: {{}}}}, on: {{role: follower}}}}]
"
    ));
    lab.assert_sound(&ended, 1);
    ended.says(&["Verdict: measured", "report: "]);

    let trial = &lab.results().trials().unwrap()[0];
    assert_eq!(stretches(trial, "paused").len(), 1);
    let history = &trial.record().history;
    assert!(
        matches!(history, Some(HistoryVerdict::Linearizable { operations }) if *operations > 100),
        "{history:?}"
    );
    let measured = rows(&lab.out().join("trials.csv"));
    for phase in ["baseline", "fault", "recovery"] {
        let row = measured.iter().find(|row| row["phase"] == phase).unwrap();
        assert!(row["n"].parse::<u64>().unwrap() > 0, "{row:?}");
    }
    let estimates = rows(&lab.out().join("estimates.csv"));
    assert!(estimates[0]["median"].parse::<f64>().unwrap() > 0.0);
    assert!(
        estimates
            .iter()
            .all(|row| row["trials"] == "1" && row["low"].is_empty())
    );
    assert_figures(&lab, &["latency-cdf"]);
    let report = fs::read_to_string(lab.out().join("report.html")).unwrap();
    assert!(report.contains(target) && report.contains("process.pause"));
}

#[test]
fn raft_serves_with_a_paused_follower() {
    serves_with_a_paused_follower("e2e-raft", "depfast-raft");
}

#[test]
fn copilot_serves_with_a_paused_follower() {
    serves_with_a_paused_follower("e2e-copilot", "depfast-copilot");
}

#[test]
fn targets_at_equal_load_are_compared() {
    let lab = Lab::new("e2e-ratios");
    let ended = lab.run_valid(
        "cluster: {local: {servers: 3, clients: 1, budget: none, disk: shared}}
targets: [{depfast-raft: {durability: memory}}, {depfast-copilot: {durability: memory}}]
workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}
phases: {warmup: 1s, baseline: 1s}
trials: 2
",
    );
    lab.assert_sound(&ended, 4);
    ended.says(&["geometric means of all trials", "throughput ratio"]);
    for file in ["report.html", "summary.md"] {
        let text = fs::read_to_string(lab.out().join(file)).unwrap();
        assert!(text.contains("throughput ratio"), "{file}");
    }
    // Both serve the rate that is offered, so the true ratio is 1.
    let row = &rows(&lab.out().join("ratios.csv"))[0];
    assert_eq!(row["reference"], "depfast-raft");
    let [low, high] = ["low", "high"].map(|end| row[end].parse::<f64>().unwrap());
    assert!(low < 1.0 && 1.0 < high, "{row:?}");
}
