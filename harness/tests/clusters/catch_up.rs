//! Tests whether a follower has caught up, on real servers.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use crate::support::lab::Lab;
use crate::support::needs_program;

/// Pauses a follower for 800 writes, and expects this exit code. Returns the answer and the outcome of the test after the load.
fn run(lab: &Lab, switch: &str, code: i32) -> (String, serde_json::Value) {
    let ended = lab.run_valid(&format!(
        r#"
cluster: {{local: {{servers: 3, disk: shared, budget: none}}}}
targets:
  - command:
      name: store
      driver: redis
      port: 7000
      durability: fsync
      endpoints: leader
      lists: {{all: {{each: "{{address}}"}}}}
      leader: {{text: "{{name}}", is: s1}}
      group: {{text: any}}
      start: [python3, "{}/tests/store.py", "{{address}}", "{{all}}", "--log={{data}}", --flaw=none, {switch}]
workload: {{clients: 8, connections: 8, mode: {{open: {{rate: 100/s}}}}}}
phases: {{warmup: 0s, baseline: 2s, fault: 8s, recovery: 6s}}
faults: [{{name: slow, type: {{process.pause: {{}}}}, on: {{node: s2}}}}]
expect: [{{never: stays-behind}}]"#,
        env!("CARGO_MANIFEST_DIR")
    ));
    ended.expect(code);
    lab.assert_clean();
    let record = std::fs::read(lab.out().join("trials/store/1/trial.json")).unwrap();
    let mut record: serde_json::Value = serde_json::from_slice(&record).unwrap();
    (ended.said(), record["quorum_test"].take())
}

#[test]
fn a_follower_with_plausible_traffic_that_falls_ever_further_behind_fails() {
    let Some(lab) = Lab::as_root("trickle") else {
        return;
    };
    let (answer, test) = run(&lab, "--trickles", 1);
    assert!(answer.contains("s2 had not caught up"), "{answer}");
    assert_eq!(test["paused"], serde_json::json!(["s3"]));
}

#[test]
fn a_follower_that_has_caught_up_passes() {
    let Some(lab) = Lab::as_root("caught-up") else {
        return;
    };
    assert_eq!(run(&lab, "--waits-for=majority", 0).1["outcome"], "served");
}

#[test]
fn a_single_stall_neither_blames_nor_clears_a_follower() {
    let Some(lab) = Lab::as_root("hiccup") else {
        return;
    };
    let (answer, test) = run(&lab, "--hiccups", 2);
    assert_eq!(test["outcome"], "unknown");
    assert!(answer.contains("stalled once"), "{answer}");
}

#[test]
fn a_follower_is_not_blamed_for_a_member_that_was_always_needed() {
    let Some(lab) = Lab::as_root("needed") else {
        return;
    };
    // No write ever depends on the follower, so nothing clears it either.
    let (answer, test) = run(&lab, "--waits-for=last", 2);
    assert!(test.is_null());
    assert!(!answer.contains("had not caught up"), "{answer}");
}

#[test]
fn clients_that_use_all_members_in_turn_do_not_stall_the_test() {
    let Some(lab) = Lab::as_root("in-turn").filter(|_| needs_program("in-turn", "etcd")) else {
        return;
    };
    // Other tests can stall the shared disk for seconds. With `durability: memory`, no outcome would be recorded.
    let etcd = lab.path().join("etcd");
    std::fs::write(&etcd, "#!/bin/sh\nexec etcd --unsafe-no-fsync \"$@\"\n").unwrap();
    std::fs::set_permissions(&etcd, Permissions::from_mode(0o755)).unwrap();
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, disk: shared, budget: none}}}}
targets: [{{etcd: {{path: {etcd:?}}}}}]
workload: {{clients: 4, mode: {{open: {{rate: 50/s}}}}}}
phases: {{warmup: 0s, baseline: 2s, fault: 3s, recovery: 6s}}
faults: [{{name: slow, type: {{net.delay: {{delay: 20ms}}}}, on: {{role: follower}}}}]
expect: [{{never: stays-behind}}]"
    ));
    let trial = &lab.results().trials().unwrap()[0];
    assert_eq!(
        trial.record().quorum_test,
        Some(results::record::QuorumTest::Served)
    );
}
