//! Tests systems that are defined only by a description in the experiment file.

use std::fs;

use results::EventKind;

use crate::databases::assert_linearizable;
use crate::support::lab::{LIGHT, Lab};
use crate::support::program::Ended;
use crate::support::repeat::repeat_if_stalled;
use crate::support::{PROGRAM, needs_program};

/// Returns the text of a committed experiment without its name.
pub(crate) fn committed(name: &str) -> String {
    let harness = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = harness.with_file_name(format!("experiments/{name}.yaml"));
    let text = fs::read_to_string(path).unwrap();
    text.replace(&format!("\nname: {name}\n"), "\n")
}

/// Runs `depbench check` on an experiment, with `changes` as `--set` options.
pub(crate) fn check(lab: &Lab, body: &str, changes: &[&str]) -> Ended {
    let file = lab.file(body);
    let changes = changes.iter().flat_map(|change| ["--set", change]);
    let arguments: Vec<&str> = ["check", file.to_str().unwrap()]
        .into_iter()
        .chain(changes)
        .collect();
    let ended = lab.depbench(&arguments).end();
    lab.assert_clean();
    ended
}

/// Runs a committed experiment briefly and without faults, until its trials are valid.
fn measure(lab: &Lab, name: &str, trials: usize) {
    let changes = [
        "phases={warmup: 1s, baseline: 3s}",
        "faults=[]",
        "workload.clients=8",
    ];
    let options = changes.iter().flat_map(|change| ["--set", change]);
    let options: Vec<&str> = ["--trials", "1"].into_iter().chain(options).collect();
    let ended = lab.valid(|| {
        let ended = lab.start_with(&options, &committed(name)).end();
        assert!(matches!(ended.status.code(), Some(0..=2)), "{ended}");
        ended
    });
    lab.assert_sound(&ended, trials);
}

#[test]
fn valkey_is_measured_like_redis() {
    if !needs_program("valkey", "valkey-server") || !needs_program("valkey", "redis-server") {
        return;
    }
    let lab = Lab::new("valkey");
    measure(&lab, "valkey", 2);
    let versions = lab.results().environment().versions.clone();
    assert!(
        versions["valkey"].starts_with("Valkey server v="),
        "{versions:?}"
    );
    assert_eq!(versions["valkey.durability"], "fsync");
    assert_eq!(versions["valkey.start"], "valkey-server {data}/valkey.conf");
}

#[test]
fn own_metrics_are_recorded_and_drawn() {
    if !needs_program("metrics", "etcd") {
        return;
    }
    let lab = Lab::new("metrics");
    let misspelt = [
        "faults=[]",
        "targets.etcd-with-metrics.metrics.gauges=[etcd_server_has_leader, etcd_pending]",
    ];
    let ended = check(&lab, &committed("own-metrics"), &misspelt);
    ended.says(&[
        "metrics: etcd_server_has_leader is 1",
        "metrics: etcd_pending is not in the answer",
    ]);
    measure(&lab, "own-metrics", 1);
    let metrics = lab.results().trials().unwrap()[0].own_metrics().unwrap();
    assert!(
        metrics
            .iter()
            .any(|metric| metric.name.ends_with("applied_total")
                && metric.is_counter
                && metric.value > 0.0),
        "{metrics:?}"
    );
    let page = fs::read_to_string(lab.out().join("report.html")).unwrap();
    assert!(page.contains("etcd_server_proposals_applied_total per second"));
}

#[test]
fn nats_creates_a_bucket_and_reports_its_leader() {
    if !needs_program("nats", "nats-server") || !needs_program("nats", "python3") {
        return;
    }
    let lab = Lab::new("nats");
    let ended = check(&lab, &committed("nats"), &["faults=[]"]);
    ended.expect(0).says(&[
        "target nats: nats-server: v",
        "target nats started in ",
        ": leader\n",
        "the members are one group",
    ]);
    assert_eq!(ended.out.matches(": follower\n").count(), 2, "{ended}");
    assert_eq!(
        ended.out.matches("leader: yes, http://").count(),
        1,
        "{ended}"
    );
    assert_linearizable(&lab, "nats: {}", "");
    let alone = check(
        &lab,
        &committed("nats"),
        &["faults=[]", "cluster.local.servers=1"],
    );
    alone.expect(0).says(&["s1: leader\n"]);
}

#[test]
fn members_of_galera_join_one_after_the_other() {
    let programs = ["mariadbd", "mariadb-backup", "socat", "sysbench"];
    if !programs
        .iter()
        .all(|program| needs_program("galera", program))
    {
        return;
    }
    let lab = Lab::new("galera");
    measure(&lab, "galera", 1);
    let log = lab.results().trials().unwrap()[0]
        .path()
        .join("logs/s3-galera-err.log");
    let log = fs::read_to_string(log).unwrap();
    assert!(log.contains("members(3):"), "{log}");
    assert!(log.contains("requested state transfer from 's2'"), "{log}");
    let notes = lab.results().environment().limitations.clone();
    assert!(
        notes
            .iter()
            .any(|note| note.contains("wsrep_slave_threads")),
        "{notes:?}"
    );
}

/// A program on the node identifies the leader, even while the leader is paused and another member takes over.
#[test]
fn a_fault_finds_the_leader_of_a_described_system() {
    if !needs_program("described", "redis-cli") {
        return;
    }
    let lab = Lab::new("described");
    lab.run_valid(&format!(
        r#"cluster: {{local: {{servers: 3, clients: 1, disk: shared}}}}
targets:
  - command:
      name: own
      driver: redis
      port: 6379
      durability: memory
      lists:
        members: {{each: "--member={{index}}={{address}}:7000,{{address}}:{{port}}"}}
      start: [{PROGRAM}, serve, raft, --durability=memory, "--id={{index}}", "--data={{data}}/own", "{{members}}"]
      leader: {{command: [redis-cli, -h, "{{address}}", info], matches: "(?m)^role:leader"}}
{LIGHT}phases: {{warmup: 0s, baseline: 4s, fault: 5s, recovery: 2s}}
faults: [{{name: mute, type: {{process.pause: {{}}}}, on: {{role: leader}}}}]
"#
    ));
    let events = lab.results().trials().unwrap()[0].events().unwrap();
    let node = |kind: EventKind| {
        let event = events.iter().find(|event| event.kind == kind);
        event
            .unwrap_or_else(|| panic!("no {kind}: {events:?}"))
            .node
            .clone()
    };
    assert_ne!(
        node(EventKind::FaultEffective),
        node(EventKind::LeaderChanged)
    );
}

#[test]
fn check_finds_several_leaders_or_none() {
    if !needs_program("shapes", "redis-server") {
        return;
    }
    let lab = Lab::new("shapes");
    let body = r#"cluster: {local: {servers: 2, clients: 1, disk: shared}}
targets:
  - command:
      name: own
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --bind, "{address}", --protected-mode, "no", --save, ""]
      role: {command: [redis-cli, -h, "{address}", role], matches: '^\w+'}
      group: {text: any}
phases: {warmup: 0s, baseline: 1s}
"#;
    for role in ["leader", "peer"] {
        let roles = format!("targets.own.roles={{master: {role}}}");
        check(&lab, body, &[&roles]).says(&[&format!("s1: {role}"), &format!("s2: {role}")]);
    }
}

#[test]
fn another_user_runs_a_script_in_a_private_home() {
    use std::os::unix::fs::{PermissionsExt, chown};
    let Some(lab) = Lab::as_root("home") else {
        return;
    };
    let (home, script) = (lab.path().join("home"), lab.path().join("home/start"));
    fs::create_dir(&home).unwrap();
    fs::write(&script, "#!/bin/sh\ntest -r $0 && echo I am $(id -un) >&2").unwrap();
    for path in [home, script] {
        fs::set_permissions(&path, fs::Permissions::from_mode(0o700)).unwrap();
        chown(path, Some(4321), Some(4321)).unwrap();
    }
    let start = "targets.own.start=[./home/start]";
    check(&lab, &shell("", "user: nobody"), &[start]).says(&["I am nobody"]);
}

#[test]
fn sentinel_replaces_a_primary_that_hangs() {
    if !needs_program("sentinel", "redis-server") {
        return;
    }
    let lab = Lab::new("sentinel");
    let options = [
        "--trials=1",
        "--set=cases=[]",
        "--set=cluster.local={servers: 3, budget: none, pin: none, disk: shared}",
        "--set=phases={warmup: 0s, baseline: 2s, fault: 12s}",
    ];
    let ended = lab.valid(|| lab.start_with(&options, &committed("sentinel")).end());
    lab.assert_sound(&ended, 1);
    let trial = &lab.results().trials().unwrap()[0];
    let events = trial.events().unwrap();
    let failover = events
        .iter()
        .find(|event| event.kind == EventKind::LeaderChanged);
    let failover = failover.unwrap_or_else(|| panic!("{ended}"));
    let intervals = trial.intervals().unwrap();
    assert!(
        intervals
            .iter()
            .any(|row| row.start > failover.at && row.ok > 0),
        "{ended}"
    );
}

/// The old primary answers every request, so no failure sends its clients away.
#[test]
fn sticky_clients_expose_the_two_primaries_of_a_partitioned_sentinel() {
    if !needs_program("split-brain", "redis-server") {
        return;
    }
    let lab = Lab::new("split-brain");
    let options = [
        "--trials=1",
        "--set=cases=[]",
        "--set=cluster.local={servers: 3, budget: none, pin: none, disk: shared}",
        "--set=phases={warmup: 0s, baseline: 2s, fault: 20s}",
        "--set=workload={clients: 8, connections: 8, sticky: true, think: 50ms, write: 20%, keys: {uniform: {count: 2}}, sample_keys: 2}",
        "--set=faults=[{name: cut, type: {net.partition: {}}, on: {role: leader, clients: exempt}}]",
    ];
    let is_promoted = |node| {
        let log = format!("trials/sentinel/1/logs/{node}-sentinel-out.log");
        fs::read_to_string(lab.out().join(log)).is_ok_and(|log| log.contains("MASTER MODE enabled"))
    };
    let ended = repeat_if_stalled(&lab.out(), || {
        let ended = lab.start_with(&options, &committed("sentinel")).end();
        let ended = ended.decided()?;
        // A Sentinel that has stalled for two seconds starts no failover for the next thirty, so there is only one primary.
        if ended.status.success() && !["s2", "s3"].into_iter().any(is_promoted) {
            return Err("Sentinel promoted no replica".to_owned());
        }
        Ok(ended)
    });
    ended.expect(1).says(&["not linearizable"]);
}

/// A description of one member that starts a shell.
fn shell(script: &str, rest: &str) -> String {
    format!(
        "cluster: {{local: {{servers: 1, clients: 1, disk: shared}}}}
targets:
  - command:
      {{name: own, driver: redis, port: 4000, durability: memory, members: 1, start_within: 2s, start: [sh, -c, {script:?}], {rest}}}
"
    )
}

#[test]
fn a_wrong_description_is_explained_before_the_first_trial() {
    let lab = Lab::new("wrong");
    let sleep = "echo about to sleep >&2; exec sleep 600";
    for (body, words) in [
        (
            shell(sleep, "ready: {command: [no-such-program]}"),
            &["target own on s1: there is no program `no-such-program`: install it there"][..],
        ),
        (
            shell("head -1 {folder}/experiment.yaml >&2", "env: {}"),
            &["name: t-wrong"],
        ),
        (
            shell(sleep, "stop: [sh, -c, exit 1]"),
            &[
                "own was not ready within 2s: s1: no answer: Connection refused",
                "said last:\n    about to sleep",
            ],
        ),
        (
            shell(sleep, "ready: {command: [echo, starting], is: ready}"),
            &[
                "s1: not ready: `echo starting` said `starting`",
                "ready: no, `echo starting` said `starting`",
            ],
        ),
        (
            shell(sleep, "prepare: [sh, -c, echo no room >&2; exit 3]"),
            &[
                "cannot start own on s1: `sh -c echo no room >&2; exit 3` failed (exit code 3): no room",
            ],
        ),
        (
            shell("echo bad argument >&2; exit 2", "env: {A: b}"),
            &["own on s1 ended by itself (exit code 2)", "bad argument"],
        ),
    ] {
        check(&lab, &body, &[]).expect(4).says(words);
    }
}
