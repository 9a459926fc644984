//! Tests the roles of machines: several client machines, and one machine with both roles.

use std::collections::BTreeSet;
use std::fs;

use results::{RunDir, Validity};

use super::QUIET;
use super::hosts::{Hosts, change};

#[test]
fn load_comes_from_several_machines() {
    let Some(hosts) = Hosts::up(3) else { return };
    // A closed loop ensures that every client sends requests.
    let load = "workload: {clients: 4, connections: 2, write: 50%, sample_keys: 20, keys: {uniform: {count: 20}}}\n";
    let rest = format!(
        "targets: [{{depfast-raft: {{durability: memory}}}}]\n{load}phases: {{warmup: 0s, baseline: 2s}}\n"
    );
    let file = hosts.experiment("several", &rest);
    change(
        &file,
        "{name: h2, roles: [server]}",
        "{name: h2, roles: [client]}",
    );
    // The machines have clocks of their own.
    let ended = hosts.start_run(&file).end();
    ended.expect(2).says(&["history undecided"]);

    let run = RunDir::open(&file.with_extension("out")).unwrap();
    let nodes = run.environment().nodes.iter();
    let clients = nodes.filter(|node| node.purpose == "client");
    let clients: BTreeSet<&str> = clients.map(|node| node.node.as_str()).collect();
    assert_eq!(clients, BTreeSet::from(["h2", "h3"]));
    let trial = &run.trials().unwrap()[0];
    assert_eq!(trial.record().validity(), Validity::Valid);
    // The workers start together and their intervals are merged, so each of the two seconds has one row for writes and one for
    // reads.
    let intervals = trial.intervals().unwrap();
    assert_eq!(intervals.len(), 4, "{intervals:?}");
    let history = fs::read_to_string(trial.path().join("history.jsonl")).unwrap();
    let operations = history
        .lines()
        .map(|line| serde_json::from_str::<history::Operation>(line).unwrap());
    let clients: BTreeSet<u32> = operations.map(|operation| operation.client).collect();
    assert!(
        BTreeSet::from([0, 1, 100_000, 100_001]).is_subset(&clients),
        "{clients:?}"
    );
}

#[test]
fn reports_a_machine_with_both_roles() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("both", QUIET);
    let both = "roles: [server, client], data_address: 10.78.0.11}";
    change(&file, "roles: [server]}", both);
    let note = "h1: runs a server and drives load: the load generator competes with the server";
    hosts.check(&file).expect(0).says(&[note]);
}
