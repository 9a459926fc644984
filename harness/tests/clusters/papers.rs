//! The papers' figures from real servers, and a run that is watched.

use std::fs;

use crate::runs::assert_figures;
use crate::support::lab::{LIGHT, Lab};
use crate::support::program::Program;
use crate::support::{PROGRAM, needs_program};

#[test]
fn the_leader_is_traced_and_missing_systems_leave_gaps() {
    let lab = Lab::new("table1");
    let mut arguments = vec!["reproduce", "smr-table1", "--trials", "1", "--out", "out"];
    let name = format!("name={}", lab.name());
    for set in [
        &name,
        "sweep.replicas=[3]",
        "phases={warmup: 0s, baseline: 2s}",
        "workload.think=5ms",
        "targets.etcd.path=/nowhere",
        "targets.zookeeper.path=/nowhere",
    ] {
        arguments.extend(["--set", set]);
    }
    lab.depbench(&arguments).end().expect(2).says(&[
        "are left out: target etcd",
        "are left out: target s-paxos",
        "are left out: target libpaxos",
        "none contradicted",
    ]);
    assert_figures(&lab, &["figure-smr-table1"]);
    let data = fs::read_to_string(lab.out().join("figures/figure-smr-table1.csv")).unwrap();
    assert!(
        data.contains("published,\"zookeeper, 3 replicas\",first reply (µs),67.0"),
        "{data}"
    );
    let analysis = results::Analysis::of(&lab.results()).unwrap();
    let traced = &analysis.cells[0].trials[0].traced_ms;
    assert!(
        [
            0.0,
            traced["first reply"],
            traced["majority"],
            traced["consensus"]
        ]
        .is_sorted_by(|previous, next| previous < next),
        "{traced:?}"
    );
    lab.assert_clean();
}

#[test]
fn several_figures_are_resumed_and_end_with_one_page() {
    let lab = Lab::new("series");
    let name = format!("name={}", lab.name());
    let mut arguments =
        Vec::from_iter("reproduce atc22-fig7 hotos21-fig2 --trials 1 --out out --set".split(' '));
    arguments.extend([&name, "--set", "workload={clients: 2, think: 10ms}"]);
    let mut run = lab.depbench(&arguments);
    run.until("trial 1 of 1", 2);
    run.interrupt()
        .expect(130)
        .says(&["Continue with: depbench reproduce --resume out\n"]);
    lab.depbench(&arguments)
        .end()
        .expect(3)
        .says(&["out exists already"]);
    lab.depbench(&["reproduce", "--resume", "out"])
        .end()
        .expect(0)
        .says(&[
            "it is complete already",
            "In all: 2 of 2 comparisons confirmed",
        ]);
    let page = fs::read_to_string(lab.out().join("claims.html")).unwrap();
    assert_eq!(page.matches("<strong>holds</strong>").count(), 2, "{page}");
    assert_eq!(page.matches("<figure").count(), 2);
    lab.assert_clean();
}

#[test]
fn a_starved_trial_is_named_and_repeated_when_the_run_is_resumed() {
    let lab = Lab::new("starved");
    lab.file(&format!(
        "cluster: {{local: {{servers: 3, disk: shared}}}}\ntargets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 4s}}
measure: {{until: claims}}
figures: [{{name: f, panels: [{{draw: bars}}], published: {{source: x, data: depfast-waits}}, claims: [{{says: x, shows: quorums}}]}}]"
    ));
    lab.depbench(&["run", "experiment.yaml", "--out", "out"])
        .end()
        .expect(0);
    let path = lab.results().trials().unwrap()[0].path().join("nodes.csv");
    let samples = fs::read_to_string(&path).unwrap();
    let (head, rows) = samples.split_once('\n').unwrap();
    let column = head
        .split(',')
        .position(|name| name == "machine_steal_ns")
        .unwrap();
    let rows = rows.lines().zip(0_u64..).map(|(row, index)| {
        let mut fields = Vec::from_iter(row.split(',').map(str::to_owned));
        fields[column] = (index << 40).to_string();
        fields.join(",") + "\n"
    });
    let starved = format!("{head}\n{}", rows.collect::<String>());
    fs::write(&path, &starved).unwrap();
    let host = format!(
        "of the CPU time of {}",
        lab.results().environment().machines[0].host
    );
    lab.depbench(&["report", "out"])
        .end()
        .expect(0)
        .says(&["A machine was starved", &host]);
    lab.depbench(&["reproduce", "--resume", "out"])
        .end()
        .expect(0)
        .says(&["is set aside to be measured again"]);
    assert_ne!(fs::read_to_string(&path).unwrap(), starved);
    let mut kept = fs::read_dir(lab.out().join("starved")).unwrap();
    assert!(kept.any(
        |trial| fs::read_to_string(trial.unwrap().path().join("nodes.csv")).unwrap() == starved
    ));
    lab.assert_clean();
}

#[test]
fn a_resumed_run_announces_only_the_rest_of_its_time() {
    let lab = Lab::new("rest");
    lab.file(&format!(
        "cluster: {{local: {{servers: 3, disk: shared}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s}}
measure: {{until: claims, longest: 20m, total: 20m}}
figures: [{{name: f, panels: [{{draw: bars}}], published: {{source: x, data: depfast-waits}}, claims: [{{says: x, shows: quorums}}]}}]"
    ));
    lab.depbench(&["run", "experiment.yaml", "--trials", "3", "--out", "out"])
        .end()
        .expect(0);
    let trials = lab.results().trials().unwrap();
    let mut record = serde_json::to_value(trials[0].record()).unwrap();
    record["began"] = "2020-01-01T00:00:00Z".into();
    fs::write(trials[0].path().join("trial.json"), record.to_string()).unwrap();
    fs::remove_dir_all(trials[2].path()).unwrap();
    // The first trial has used up `total`, so only the plan's estimate for the last one is left.
    lab.depbench(&["run", "--resume", "out"])
        .end()
        .expect(0)
        .says(&["depfast-raft/3 (at most 4 s left)"]);
    lab.assert_clean();
}

#[test]
fn too_few_cores_for_the_reference_are_named_before_the_run() {
    let lab = Lab::new("cores");
    lab.file(
        "cluster: {local: {servers: 3, budget: {at_most: 0.1cpu}, disk: shared}}
targets: [{reference-copilot: {path: /nowhere, fast_takeover: with-whole-cores}}]
phases: {warmup: 0s, baseline: 30s}",
    );
    let run = |more: &[&str]| {
        lab.depbench(&[&["run", "experiment.yaml"], more].concat())
            .end()
    };
    run(&[])
        .expect(4)
        .says(&["a machine with 6 CPUs", "its build was not found"]);
    run(&["--set", "targets.reference-copilot.fast_takeover=never"])
        .expect(3)
        .says(&["expected at most 29s"]);
    lab.assert_clean();
}

#[test]
fn the_list_says_what_is_possible_here() {
    let lab = Lab::new("papers");
    lab.depbench(&["reproduce"]).end().expect(0).says(&[
        "hotos21-fig3",
        "depfast-raft (built in): possible here",
        "reference-copilot (its own programs): not possible here",
        "\n  reference-copilot: build https://",
    ]);
}

#[test]
fn the_dashboard_shows_load_roles_and_faults() {
    if !needs_program("the dashboard", "script") {
        return;
    }
    let lab = Lab::new("tui");
    lab.file(&format!(
        "cluster: {{local: {{servers: 3, disk: shared}}}}\ntargets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, fault: 100s}}
faults: [{{name: stutter, type: {{process.pause: {{for: 10ms, period: 300ms}}}}, on: {{node: s2}}}}]"
    ));
    let mut script = lab.command("script", &[]);
    script.env("TERM", "xterm");
    let mut run = Program::at_terminal(
        script,
        &format!("exec '{PROGRAM}' run --tui experiment.yaml --out out"),
        lab.path(),
    );
    for words in ["leader  CPU", "  stutter: ", "·━"] {
        run.until_printed(words, 1);
    }
    run.press_ctrl_c();
    run.end()
        .expect(130)
        .says(&["throughput ", "p99 ", " left)", "everything was undone"]);
    lab.assert_clean();
}
