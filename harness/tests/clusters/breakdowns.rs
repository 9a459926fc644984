//! Tests members that crash. A crash under a fault is a result, whereas a crash before the fault causes a retry.

use std::fs;

use node::cgroup::{CgroupMode, Hierarchies};
use testenv::MachineLock;

use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::validity::{REDIS, described, script};

const FAULT: &str =
    "faults: [{name: slow, type: {process.pause: {for: 100ms, period: 300ms}}, on: {node: s1}}]\n";

const PANIC: &str = "echo 'panic: <b>no pilot' >&2; seq 20 >&2; kill -9 $!; exit 2";

fn has_redis(test: &str) -> bool {
    needs_program(test, "redis-server") && needs_program(test, "redis-cli")
}

/// Runs a server that panics once its fault is in force.
#[test]
fn a_crash_under_a_fault_is_a_result() {
    let name = "panics";
    if !has_redis(name) {
        return;
    }
    let lab = Lab::new(name);
    let events = lab.out().join("trials/own/1/events.csv");
    let start = script(&format!(
        "{REDIS} & until grep -q fault-effective {}; do sleep 0.1; done; {PANIC}",
        events.display()
    ));
    let rest = format!("phases: {{warmup: 0s, baseline: 1s, fault: 3s}}\n{FAULT}");
    let ended = lab.start(&described(1, &[&start], &rest)).end();
    ended.expect(1).says(&[
        "trial own/1 crashed: ",
        "own  crashed, 1 of 1: panic: <b>no pilot\n",
    ]);
    lab.assert_clean();
    let read = |file: &str| fs::read_to_string(lab.out().join(file)).unwrap();
    let record = read("trials/own/1/trial.json");
    lab.resume().end().expect(1).says(&["crashed, 1 of 1"]);
    assert_eq!(read("trials/own/1/trial.json"), record);
}

#[test]
fn a_system_call_that_a_share_of_memory_fails_on_cgroup_v1_is_not_a_crash() {
    let _swap = MachineLock::swap();
    let is_v1 = Hierarchies::detect().mode() == CgroupMode::V1;
    for (name, limited, words, is_excused) in [
        ("efault", "s2", "epoll_wait: Bad address", is_v1),
        ("enomem", "s2", "write: Cannot allocate memory", is_v1),
        ("ownpanic", "s2", "no pilot", false),
        ("bystander", "s1", "epoll_wait: Bad address", false),
    ] {
        let Some(lab) = Lab::as_root(name).filter(|_| has_redis(name)) else {
            return;
        };
        let start = script(&format!(
            "{REDIS} --repl-diskless-sync-delay 0 --replica-read-only no {{primary}} & \
             until [ {{name}} = s2 ] && grep -q fault-effective {}; do sleep 0.1; done; echo 'panic: {words}' >&2; kill -9 $!; exit 2",
            lab.out().join("trials/own/1/events.csv").display()
        ));
        let primary = r#"lists: {primary: {each: "--replicaof {address} {port}", between: " ", of: earlier}}"#;
        // The kernel sets the limit only when the disk has taken the pages, so the phase leaves time for a stall.
        let rest = format!(
            "phases: {{warmup: 0s, baseline: 1s, fault: 5s}}\n\
             faults: [{{type: {{memory.limit: {{share: 90%}}}}, on: {{node: {limited}, allow_majority: true}}}}]\n"
        );
        let ended = lab.start(&described(2, &[primary, &start], &rest)).end();
        if is_excused {
            ended.expect(2).says(&["made one of its system calls fail"]);
        } else {
            ended.expect(1).says(&["crashed, 1 of 1"]);
        }
        lab.assert_clean();
    }
}

/// An experiment in which the first server that gets a write panics, and no other.
fn breaks_once(lab: &Lab, rest: &str) -> String {
    let start = script(&format!(
        "{REDIS} & until redis-cli -h {{address}} dbsize 2>&1 | grep -q '^[1-9]'; do sleep 0.1; done; \
         if mkdir {}; then {PANIC}; fi; wait",
        lab.path().join("broke").display()
    ));
    described(1, &[&start], rest)
}

#[test]
fn a_cluster_that_breaks_before_its_fault_is_tried_again() {
    if !has_redis("again") {
        return;
    }
    let lab = Lab::new("again");
    let rest = format!("phases: {{warmup: 0s, baseline: 3s, fault: 2s}}\n{FAULT}");
    let ended = lab.start(&breaks_once(&lab, &rest)).end();
    lab.assert_sound(&ended, 1);
    ended.says(&[
        "is tried again (attempt 2 of 3)",
        "trial 1 took 2 attempts",
        "panic: <b>no pilot",
    ]);
    let log = lab
        .out()
        .join("trials/own/1/attempts/1/logs/s1-own-err.log");
    assert!(fs::read_to_string(log).unwrap().contains("no pilot"));
}

#[test]
fn twins_are_tried_again_together() {
    let Some(lab) = Lab::as_root("twinagain").filter(|_| has_redis("twinagain")) else {
        return;
    };
    let body = breaks_once(
        &lab,
        "phases: {warmup: 0s, baseline: 2s}\ncompare: {}\ntrials: 2\n",
    );
    let ended = lab
        .start(&body.replace("budget: none, pin: none, ", ""))
        .end();
    ended.says(&["in its twin cluster, "]);
    let trials = lab.results().completed_trials().unwrap();
    let found = Vec::from_iter(
        trials
            .iter()
            .map(|trial| (trial.outcome().as_str(), trial.attempts())),
    );
    assert_eq!(
        found,
        [2, 1, 2, 1].map(|attempts| ("valid", attempts)),
        "{ended}"
    );
    lab.assert_clean();
}
