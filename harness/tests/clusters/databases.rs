//! The three systems of the HotOS paper.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use results::{EventKind, HistoryVerdict};

use crate::support::lab::Lab;
use crate::support::{build_folder, needs_program};

/// Reads and writes on three members, some of them at once on the same key. The values have quotes and backslashes.
pub(crate) fn assert_linearizable(lab: &Lab, target: &str, more: &str) {
    let phases = if more.is_empty() {
        "phases: {warmup: 2s, baseline: 3s}"
    } else {
        more
    };
    let scans = if target.starts_with("nats") {
        ""
    } else {
        "scan: {share: 20%}, "
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, budget: none, pin: none, disk: shared}}}}
targets: [{{{target}}}]
workload:
  {{clients: 4, write: 30%, modify: 20%, {scans}preload: 8, value: 1kB, timeout: 3s, sample_keys: 5, keys: {{uniform: {{count: 8}}}}, mode: {{open: {{rate: 40/s}}}}}}
{phases}
"
    ));
    let trial = &lab.results().trials().unwrap()[0];
    assert_history(trial, 20);
    let served = trial
        .intervals()
        .unwrap()
        .into_iter()
        .filter(|interval| interval.ok > 0);
    let kinds: BTreeSet<_> = served.map(|interval| interval.op).collect();
    assert_eq!(kinds.len(), 3 + usize::from(!scans.is_empty()), "{kinds:?}");
    let history = fs::read_to_string(trial.path().join("history.jsonl")).unwrap();
    let read_back = history
        .lines()
        .filter(|line| line.contains("4294967295") && !line.contains("null"));
    assert_eq!(read_back.count(), 5, "{history}");
}

/// Asserts that a trial's history is linearizable and has at least `least` operations.
pub(crate) fn assert_history(trial: &results::TrialDir, least: u8) {
    let record = trial.record();
    assert!(
        matches!(record.history, Some(HistoryVerdict::Linearizable { operations }) if operations >= least.into()),
        "{record:?}"
    );
}

/// Stops the leader: clients must be served by the next one.
fn assert_fails_over(lab: &Lab, target: &str, seconds: u32) {
    let pause = format!(
        "phases: {{warmup: 2s, baseline: 3s, fault: {seconds}s}}
faults: [{{name: mute, type: {{process.pause: {{}}}}, on: {{role: leader}}}}]"
    );
    assert_linearizable(lab, target, &pause);
    let trial = &lab.results().trials().unwrap()[0];
    let (events, intervals) = (trial.events().unwrap(), trial.intervals().unwrap());
    assert!(
        events
            .iter()
            .any(|event| event.kind == EventKind::LeaderChanged),
        "{events:?}"
    );
    assert!(
        intervals
            .iter()
            .rev()
            .take(20)
            .any(|interval| interval.ok > 0),
        "{intervals:?}"
    );
}

#[test]
fn clients_of_mongodb_follow_its_primary() {
    if needs_program("mongodb", "mongod") {
        let lab = Lab::new("mongodb");
        assert_fails_over(&lab, "mongodb: {election_timeout: 3s}", 20);
        let trial = &lab.results().trials().unwrap()[0];
        assert!(trial.record().term_seen.is_some());
    }
}

#[test]
#[ignore = "needs a build from source in DEPBENCH_RETHINKDB"]
fn clients_of_rethinkdb_follow_its_primary() {
    let build = build_folder("DEPBENCH_RETHINKDB");
    let target = format!("rethinkdb: {{path: {build}/rethinkdb, endpoints: leader}}");
    assert_fails_over(&Lab::new("rethinkdb"), &target, 40);
}

/// TiDB is not packaged, so MariaDB stands in for it. This tests what depbench does: the order of the programs, the moving of
/// leaders, and the driver. The three MariaDB servers share nothing, so the history is linearizable only if all clients are at
/// the leader.
#[test]
fn tidb_starts_in_order_and_its_leader_gets_the_load() {
    if !needs_program("tidb", "mariadbd") || !needs_program("tidb", "python3") {
        return;
    }
    let lab = Lab::new("tidb");
    for name in ["pd-server", "tikv-server", "tidb-server"] {
        let path = lab.path().join(name);
        fs::write(&path, include_str!("databases/tidb.py")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    // The mock of PD, which is not root, notes its evictions here.
    fs::set_permissions(lab.path(), fs::Permissions::from_mode(0o777)).unwrap();
    assert_linearizable(&lab, "tidb: {path: ./}", "");
    let evicted = [1, 2, 3].map(|store| lab.path().join(format!("evicted-{store}")).exists());
    assert_eq!(evicted, [false, true, true]);
}

#[test]
fn rethinkdb_is_refused_on_nodes_without_links() {
    let lab = Lab::new("nolinks");
    let run =
        lab.start("cluster: {local: {servers: 3, mode: plain}}\ntargets: [{rethinkdb: {}}]\n");
    run.end()
        .expect(4)
        .says(&["rethinkdb needs a network link on each node"]);
}
