//! The drivers with which users bring their own systems.

use std::collections::BTreeSet;
use std::fs;

use results::ErrorKind;

use crate::databases::{assert_history, assert_linearizable};
use crate::described::{check, committed};
use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::support::store::install_store;

const SHORT: &str = "phases: {warmup: 1s, baseline: 2s}";
const OPEN: &str = "mode: {open: {rate: 60/s}}";
const CLOSED: &str = "think: 30ms";

/// The `targets` of a committed experiment.
fn targets_of(name: &str) -> String {
    let text = committed(name);
    text[text.find("\ntargets:").unwrap()..text.find("\nworkload:").unwrap()].to_owned()
}

/// Runs reads and writes on a few keys, with values that have every visible character. Checks the history, and returns the
/// kinds of errors.
fn load(lab: &Lab, targets: &str, pace: &str, phases: &str) -> BTreeSet<ErrorKind> {
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3, budget: none, pin: none, disk: shared}}}}
{targets}
workload: {{clients: 3, write: 50%, value: 3kB, timeout: 2s, sample_keys: 5, keys: {{uniform: {{count: 5}}}}, {pace}}}
{phases}
"
    ));
    let trial = &lab.results().trials().unwrap()[0];
    assert_history(trial, 10);
    let history = fs::read_to_string(trial.path().join("history.jsonl")).unwrap();
    assert_eq!(
        history.matches(":4294967295,").count(),
        5,
        "all keys are read back: {history}"
    );
    let intervals = trial.intervals().unwrap().into_iter();
    let errors = intervals.flat_map(|interval| interval.errors);
    // A busy machine can cause timeouts.
    errors
        .filter(|(kind, count)| *count > 0 && *kind != ErrorKind::Timeout)
        .map(|(kind, _)| kind)
        .collect()
}

#[test]
fn consul_takes_raw_values() {
    if needs_program("consul", "consul") {
        let errors = load(&Lab::new("consul"), &targets_of("consul"), CLOSED, SHORT);
        assert!(!errors.contains(&ErrorKind::Protocol));
    }
}

#[test]
fn etcd_takes_base64_in_json() {
    if needs_program("gateway", "etcd") {
        let errors = load(&Lab::new("gateway"), &targets_of("etcd-json"), OPEN, SHORT);
        assert!(!errors.contains(&ErrorKind::Protocol));
    }
}

#[test]
fn follows_redirects_and_reads_every_body_framing() {
    if !needs_program("web", "python3") {
        return;
    }
    let lab = Lab::new("web");
    let folder = lab.path().join("it's $a folder");
    fs::create_dir(&folder).unwrap();
    install_store(&folder);
    let targets = r#"targets:
  - command:
      name: web
      driver: http
      http:
        write: {method: POST, path: "/{key}", form: "value={value}"}
        read: {method: GET, path: "/{key}"}
      port: 8080
      durability: memory
      lists: {all: {each: "{address}", between: " "}}
      folder: it's $a folder
      user: nobody
      start: [sh, -c, "test $(id -u) != 0 && exec python3 {folder}/store.py {address} {all} --http --redirects --all-endings"]"#;
    assert_eq!(
        load(&lab, targets, CLOSED, SHORT),
        [ErrorKind::Redirect].into()
    );
}

#[test]
fn postgres_is_linearizable_at_its_primary() {
    if !needs_program("postgres", "psql") {
        return;
    }
    let lab = Lab::new("postgres");
    assert_linearizable(&lab, "postgres: {synchronous: first}", SHORT);
    let log = lab.results().trials().unwrap()[0]
        .path()
        .join("logs/s1-postgres-err.log");
    let log = fs::read_to_string(log).unwrap();
    assert!(
        log.contains(r#""s2" is now a synchronous standby with priority 1"#),
        "{log}"
    );
}

#[test]
fn a_commit_that_times_out_is_cancelled() {
    if !needs_program("cancel", "psql") {
        return;
    }
    let lab = Lab::new("cancel");
    lab.run_valid(
        "cluster: {local: {servers: 2, budget: none, pin: none, disk: shared}}
targets: [{postgres: {synchronous: first}}]
workload: {clients: 2, think: 30ms, timeout: 1s}
phases: {warmup: 1s, baseline: 2s, fault: 4s}
faults: [{name: stopped, type: {process.pause: {}}, on: {node: s2, allow_majority: true}}]
",
    );
    let log = lab.results().trials().unwrap()[0]
        .path()
        .join("logs/s1-postgres-err.log");
    let log = fs::read_to_string(log).unwrap();
    assert!(
        log.contains("canceling wait for synchronous replication due to user request"),
        "{log}"
    );
}

#[test]
fn replaces_a_hung_adapter_and_reports_its_cost() {
    if !needs_program("adapter", "redis-server") {
        return;
    }
    let lab = Lab::new("adapter");
    // The first write of the load is never answered. Key 5 is that of the set-up test.
    let hang = "try: open('/' if key.endswith('5') else 'hung', 'x'); sys.stdin.read()\n            except FileExistsError: client.set";
    let example = include_str!("../../../experiments/adapter.py").replace("client.set", hang);
    fs::write(lab.path().join("adapter.py"), example).unwrap();
    let targets = targets_of("adapter").replace("endpoints: leader", "endpoints: s1");
    let errors = load(&lab, &targets, OPEN, "phases: {warmup: 3s, baseline: 2s}");
    assert_eq!(errors, BTreeSet::new());
    let events = format!("{:?}", lab.results().trials().unwrap()[0].events().unwrap());
    assert!(
        events.contains("ms of its CPU time (restarts of adapters: "),
        "{events}"
    );
}

#[test]
fn an_adapter_that_does_not_work_is_explained() {
    if !needs_program("noadapter", "redis-server") {
        return;
    }
    for (command, words) in [
        (
            "sh, -c, 'echo hello; cat'",
            "the adapter printed `hello` instead of `ok`",
        ),
        ("sh, -c, 'echo no such module >&2'", "no such module"),
    ] {
        let lab = Lab::new("noadapter");
        let targets =
            targets_of("adapter").replace(r#"/usr/bin/python3, "{folder}/adapter.py""#, command);
        lab.start(&format!(
            "cluster: {{local: {{servers: 1, disk: shared}}}}{targets}"
        ))
        .end()
        .says(&[words]);
        lab.assert_clean();
    }
}

/// No request fails here, so only the answers to the `leader` question can move the clients.
#[test]
fn clients_follow_the_leader_that_the_description_names() {
    if !needs_program("follow", "redis-server") {
        return;
    }
    let lab = Lab::new("follow");
    let adapter = "while read verb address rest; do
  [ $verb = connect ] && echo $address >>$1/visited
  echo ok
done";
    fs::write(lab.path().join("adapter.sh"), adapter).unwrap();
    lab.run_valid(
        r#"cluster: {local: {servers: 2, budget: none, disk: shared}}
targets:
  - command:
      name: moving
      driver: adapter
      adapter: {command: [sh, "{folder}/adapter.sh", "{folder}"]}
      port: 6379
      durability: memory
      endpoints: leader
      prepare: [rm, -f, "{folder}/visited"]
      start: [redis-server, --bind, "{address}"]
      leader: {command: [sh, -c, "test -e {folder}/visited && echo s2 || echo s1"], is: "{name}"}
workload: {clients: 1, think: 20ms}
phases: {warmup: 3s, baseline: 2s}
"#,
    );
    let visited = fs::read_to_string(lab.path().join("visited")).unwrap();
    assert_eq!(BTreeSet::from_iter(visited.lines()).len(), 2, "{visited}");
}

#[test]
fn a_server_with_a_user_owns_its_data_under_the_delay_layer() {
    let Some(lab) = Lab::as_root("user").filter(|_| needs_program("user", "redis-server")) else {
        return;
    };
    let body = r#"cluster: {local: {servers: 1, disk: shared}}
targets:
  - command:
      name: own
      driver: resp
      port: 6379
      durability: memory
      user: nobody
      start: [sh, -c, "touch {data}/own && exec redis-server --bind {address} --protected-mode no"]
      ready: {command: [sh, -c, "echo $(stat -c %U own) $(stat -f -c %T own)"], matches: ^nobody fuse}
phases: {fault: 1s}
faults: [{name: slow, type: {disk.latency: {delay: 20ms, by: fuse}}, on: {node: s1}}]
"#;
    check(&lab, body, &[]).expect(0);
    check(&lab, body, &["targets.own.user=no-such"])
        .expect(4)
        .says(&["there is no account `no-such`"]);
}

#[test]
fn init_writes_working_http_and_adapter_experiments() {
    if !needs_program("starts", "python3") {
        return;
    }
    let lab = Lab::new("starts");
    for driver in ["http", "adapter"] {
        lab.depbench(&["init", "--force", "--target", driver, "start.yaml"])
            .end()
            .expect(0);
        let name = format!("--set=name={}", lab.name());
        let cluster = "--set=cluster={local: {servers: 3, budget: none, pin: none, disk: shared}}";
        let checked = lab.depbench(&["check", "start.yaml", &name, cluster]).end();
        checked
            .expect(0)
            .says(&["s1: leader", "the members are one group"]);
    }
    lab.assert_clean();
}
