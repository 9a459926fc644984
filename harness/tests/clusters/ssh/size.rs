//! Servers that are bound to a part of their machines.

use std::fs;

use nix::sched::sched_getcpu;

use super::hosts::{Hosts, change};
use crate::support::contention::{SATURATED_LEADER, assert_shares};

#[test]
fn a_server_is_bound_to_a_core_and_to_budgets() {
    let Some(hosts) = Hosts::up(2) else { return };
    let core = sched_getcpu().unwrap() as u32;
    let size = format!("    cores: [{core}]\n    machine: {{cpu: 0.5cpu, disk_iops: 5000/s}}\n");
    let rest = "targets: [{depfast-raft: {}}]
workload: {clients: 8, connections: 4}
phases: {warmup: 0s, baseline: 2s, fault: 5s}
faults: [{name: slow, type: {cpu.quota: {share: 4%}}, on: {node: h1}}]
";
    let file = hosts.experiment("size", &format!("{size}{rest}"));
    let run = hosts.run_valid(&file);
    let nodes = &run.environment().nodes;
    let of = |purpose: &str| nodes.iter().find(|node| node.purpose == purpose).unwrap();
    let (server, client) = (of("server"), of("client"));
    assert_eq!(server.pinned_to, [core]);
    assert_eq!(server.budget.as_deref(), Some("0.5cpu in periods of 10ms"));
    assert_eq!(server.disk_budget.as_deref(), Some("5000 operations/s"));
    assert!(client.pinned_to.is_empty() && client.budget.is_none());
    // The fault leaves a share of the budget, not of the machine.
    let events = fs::read_to_string(run.trials().unwrap()[0].path().join("events.csv")).unwrap();
    assert!(events.contains("0.02 CPUs"), "{events}");

    change(&file, &format!("cores: [{core}]"), "cores: [5000]");
    let refused = hosts.check(&file);
    assert!(!refused.status.success(), "{refused}");
    refused.says(&["it has no core 5000"]);
    hosts.assert_clean();
}

#[test]
fn a_share_of_the_usage_slows_a_server_that_has_its_whole_machine() {
    let Some(hosts) = Hosts::up(2) else { return };
    let rest = "targets: [{depfast-raft: {}}]
workload: {clients: 8, connections: 4}
phases: {warmup: 1s, baseline: 3s, fault: 4s}
faults: [{name: slow, type: {cpu.quota: {share: 10%, of: usage}}, on: {node: h1}}]
";
    let run = hosts.run_valid(&hosts.experiment("usage", rest));
    let analysis = results::Analysis::of(&run).unwrap();
    let loss = &analysis.cells[0].trials[0].losses[0];
    assert!(loss.share() > 0.6, "{loss:?}");
    hosts.assert_clean();
}

#[test]
fn without_a_budget_a_share_is_relative_to_the_cores() {
    let Some(hosts) = Hosts::up(2) else { return };
    let cores = format!("    cores: [{}]\n", sched_getcpu().unwrap());
    let rest = "targets: [{depfast-raft: {}}]
workload: {clients: 8, connections: 4}
phases: {warmup: 0s, baseline: 2s, fault: 3s}
faults: [{name: slow, type: {cpu.quota: {share: 1%, period: 1s}}, on: {node: h1}}]
";
    let run = hosts.run_valid(&hosts.experiment("cores", &format!("{cores}{rest}")));
    let events = fs::read_to_string(run.trials().unwrap()[0].path().join("events.csv")).unwrap();
    assert!(events.contains("0.01 CPUs in periods of 1s"), "{events}");
    hosts.assert_clean();
}

/// A node that has its core to itself gets a real competitor.
#[test]
fn contention_leaves_a_saturated_leader_its_share() {
    let Some(hosts) = Hosts::up(2) else { return };
    let cores = format!("    cores: [{}]\n", sched_getcpu().unwrap());
    let run = hosts.run_valid(&hosts.experiment("share", &format!("{cores}{SATURATED_LEADER}")));
    assert_shares(&run);
    let trial = &run.trials().unwrap()[0];
    let probes = trial.probes().unwrap();
    assert!(
        probes
            .iter()
            .any(|reading| reading.probe == "contention_share" && reading.value > 30.0)
    );
    let samples = fs::read_to_string(trial.path().join("nodes.csv")).unwrap();
    let is_of_server = |row: &&str| row.contains(",h1,node,");
    assert!(
        !samples.lines().rfind(is_of_server).unwrap().ends_with(','),
        "it has the counters of its core"
    );
    hosts.assert_clean();
}
