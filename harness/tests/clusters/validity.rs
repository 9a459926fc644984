//! Trials that would give numbers which mean nothing: members that are not one group, a baseline full of failures, a server
//! that dies below a script, a fault that misses its phase.

use std::time::Duration;

use nix::sys::signal::Signal;
use results::{EventKind, InvalidCause};

use crate::described::check;
use crate::support::lab::{LIGHT, Lab};
use crate::support::needs_program;

pub(crate) const REDIS: &str =
    "redis-server --bind {address} --port {port} --protected-mode no --save ''";

/// An experiment with a described system that speaks the Redis protocol; `fields` are the other lines of its description.
pub(crate) fn described(servers: u32, fields: &[&str], rest: &str) -> String {
    format!(
        "cluster: {{local: {{servers: {servers}, budget: none, pin: none, disk: shared}}}}
targets:
  - command:
      name: own
      driver: redis
      port: 6379
      durability: memory
      {}
{LIGHT}{rest}",
        fields.join("\n      ")
    )
}

/// The `start` of a description that runs this script.
pub(crate) fn script(text: &str) -> String {
    format!("start: [sh, -c, {text:?}]")
}

#[test]
fn rejects_members_that_form_separate_clusters() {
    if !needs_program("apart", "etcd") {
        return;
    }
    let body = r#"cluster: {local: {servers: 2, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: own
      driver: etcd
      port: 2379
      durability: fsync
      start:
        - etcd
        - --name={name}
        - --listen-peer-urls=http://{address}:2380
        - --initial-advertise-peer-urls=http://{address}:2380
        - --listen-client-urls=http://{address}:{port}
        - --advertise-client-urls=http://{address}:{port}
"#;
    check(&Lab::new("apart"), body, &[]).expect(4).says(&[
        "the members of own are not one group: they belong to different groups (s1: the cluster ",
    ]);
}

#[test]
fn replicas_of_redis_are_one_group_with_their_primary() {
    if !needs_program("replicas", "redis-server") {
        return;
    }
    let start = script(&format!(
        "exec {REDIS} --repl-diskless-sync-delay 0 {{primary}}"
    ));
    let primary =
        r#"lists: {primary: {each: "--replicaof {address} {port}", between: " ", of: earlier}}"#;
    check(
        &Lab::new("replicas"),
        &described(2, &[primary, &start], ""),
        &[],
    )
    .expect(0)
    .says(&["the members are one group: each names the replication ID "]);
}

#[test]
fn a_baseline_with_refused_writes_is_invalid() {
    if !needs_program("refusing", "redis-server") {
        return;
    }
    let lab = Lab::new("refusing");
    let start = script(&format!("exec {REDIS} --rename-command SET ''"));
    let body = described(1, &[&start], "phases: {warmup: 0s, baseline: 3s}\n");
    let ended = lab
        .start_with(&["--set", "workload.write=60%"], &body)
        .end();
    ended.expect(2).says(&[
        " % of the requests of the baseline failed (errors: ",
        "ERR unknown command 'SET'",
    ]);
}

/// As `mysqld_safe` does, the script starts the server again. The server is killed once it has got a write.
#[test]
fn a_server_that_dies_below_a_script_is_noticed() {
    if !needs_program("wrapped", "redis-server") || !needs_program("wrapped", "redis-cli") {
        return;
    }
    let lab = Lab::new("wrapped");
    let start = script(&format!(
        "{REDIS} & until redis-cli -h {{address}} dbsize | grep -q '^[1-9]'; do sleep 0.1; done; kill -9 $!; wait; {REDIS}"
    ));
    // Because the fault has not started yet, each attempt ends as soon as the server exits.
    let rest = "phases: {warmup: 2s, baseline: 20s, fault: 2s}
faults: [{name: slow, type: {process.pause: {for: 100ms, period: 300ms}}, on: {node: s1}}]\n";
    let body = described(1, &[&start], rest);
    let ended = lab.start(&body).end();
    ended.expect(2).says(&[
        "the server on s1 (`redis-server`, process ",
        "ended during the trial, while the program that had started it kept running",
        "trial 1 took 3 attempts",
    ]);
    let events = lab.results().trials().unwrap()[0].events().unwrap();
    let deaths = events
        .iter()
        .filter(|event| event.kind == EventKind::ProcessExited);
    assert_eq!(deaths.count(), 1, "{events:?}");
}

#[test]
fn a_server_below_a_script_may_be_killed_by_a_fault() {
    if !needs_program("wrapkill", "redis-server") {
        return;
    }
    let rest = "phases: {warmup: 0s, baseline: 1s, fault: 2s, recovery: 2s}
faults: [{name: crash, type: {process.kill: {restart: 1s}}, on: {node: s1}}]\n";
    let start = script(&format!("{REDIS}; exit 1"));
    Lab::new("wrapkill").run_valid(&described(1, &[&start], rest));
}

#[test]
fn a_daemon_is_told_to_stay_in_the_foreground() {
    let body = described(1, &[&script("sleep 600 &")], "");
    check(&Lab::new("daemon"), &body, &[]).expect(4).says(&[
        "ended by itself (exit code 0)",
        "must stay in the foreground",
    ]);
}

/// The server asks for twice its limit. Cgroup v1 charges all of that, so the proof goes by the whole disk, to which the canary
/// adds 40 KB/s in about 30 operations.
#[test]
fn the_canary_does_not_make_a_disk_limit_look_leaky() {
    let Some(lab) = Lab::as_root("canary").filter(|_| needs_program("canary", "redis-server"))
    else {
        return;
    };
    let write = "dd if=/dev/zero of=wal bs=4k count=1 conv=notrunc oflag=direct status=none";
    let start = script(&format!(
        "(while sleep 0.03; do {write} & done) & exec {REDIS}"
    ));
    let rest = "phases: {warmup: 0s, baseline: 4s, fault: 6s}
faults: [{name: slow, type: {disk.throughput: {rate: 64KB/s}}, on: {node: s1}}]
sweep: {faults.slow.type: [{disk.throughput: {rate: 64KB/s}}, {disk.iops: {rate: 15/s}}]}\n";
    let body = described(1, &[&start], rest).replace(", budget: none, pin: none, disk: shared", "");
    lab.assert_sound(&lab.run_valid(&body), 2);
}

#[test]
fn a_fault_whose_phase_is_over_is_not_injected_and_makes_the_trial_invalid() {
    let Some(lab) = Lab::as_root("late-fault") else {
        return;
    };
    let mut run = lab.start(&format!(
        "cluster: {{local: {{servers: 1, disk: shared}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 5s, fault: 1s, recovery: 3s}}
faults: [{{name: slow, type: {{net.delay: {{delay: 100ms}}}}, on: {{node: s1, allow_majority: true}}}}]
"
    ));
    run.until("baseline", 1);
    // The load goes through its phases without the controller.
    run.signal(Signal::SIGSTOP);
    std::thread::sleep(Duration::from_secs(6));
    run.signal(Signal::SIGCONT);
    let ended = run.end();
    ended.expect(2).never_says(&["fault-effective"]);
    assert_eq!(
        lab.validities()[0].cause(),
        Some(InvalidCause::FaultLate),
        "{ended}"
    );
    lab.assert_clean();
}
