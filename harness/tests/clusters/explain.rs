//! `depbench explain` on real servers, and on a store with planted waits.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::FileExt;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use results::WaitGraph;

use crate::support::lab::{LIGHT, Lab};
use crate::support::needs_program;
use crate::support::program::{Ended, Program};
use crate::support::repeat::repeat_if_stalled;
use crate::support::store::{REDIS, describe_store, install_store};

const CLUSTER: &str = "cluster: {local: {servers: 3, budget: none, pin: none, disk: shared}}\n";

/// Other tests keep the machine busy, so the delay and the time are generous.
fn explain(lab: &Lab, body: &str) -> Program {
    let file = lab.file(body);
    let out = lab.path().join("why");
    lab.depbench(&[
        "explain",
        file.to_str().unwrap(),
        "--out",
        out.to_str().unwrap(),
        "--delay=100ms",
        "--within=4m",
    ])
}

/// Explains a system, and asserts the exit code. A stall of the machine may leave too many windows without an answer.
fn explained(lab: &Lab, body: &str, code: i32) -> Ended {
    const STALLED: &str = "too few requests were answered";
    repeat_if_stalled(&lab.path().join("why"), || {
        let ended = explain(lab, body).end();
        let stalled = ended.out.lines().find(|line| line.contains(STALLED));
        // A stall may leave the verdict undecided, but does not excuse a wrong one.
        if ended.status.code() == Some(2) && code != 2 {
            println!("{ended}");
            return Err("the explanation was undecided".to_owned());
        }
        ended.expect(code);
        match stalled {
            Some(line) => Err(line.trim().to_owned()),
            None => Ok(ended),
        }
    })
}

fn with_store(test: &str) -> Option<Lab> {
    let lab = Lab::as_root(test).filter(|_| needs_program(test, "python3"))?;
    install_store(lab.path());
    Some(lab)
}

fn store(switches: &str) -> String {
    let fields = format!("{REDIS}\n      version: [echo, '<b>1']");
    let switches = format!("'--log={{data}}', {switches}");
    describe_store(3, "fsync", &fields, &switches)
}

#[test]
fn the_inferred_waits_of_raft_match_its_trace() {
    let Some(lab) = Lab::as_root("whyraft") else {
        return;
    };
    let body = format!(
        "{CLUSTER}targets: [{{depfast-raft: {{election_timeout: 3s}}}}]\n{LIGHT}phases: {{warmup: 0s, baseline: 1s}}\n"
    );
    lab.run_valid(&body);
    let traced = fs::read(lab.out().join("trials/depfast-raft/1/waits.json")).unwrap();
    let traced: WaitGraph = serde_json::from_slice(&traced).unwrap();
    let edges = traced
        .edges
        .iter()
        .filter(|edge| edge.waits.iter().any(|wait| wait.label == "replication"));
    let quorums = BTreeSet::from_iter(edges.map(|edge| (edge.needed, edge.total)));
    let [(needed, total)] = Vec::from_iter(quorums)[..] else {
        panic!("{traced:?}");
    };
    // The trace counts the leader's own flush as a vote.
    let links = format!(" to {} of {} followers", needed - 1, total - 1);
    let flushes = format!(" of {needed} of {total} members");
    let ended = explained(&lab, &body, 0);
    ended
        .says(&[&links, &flushes, "`fsync` is confirmed"])
        .never_says(&["one slow", "at the follower"]);
    lab.assert_clean();
}

#[test]
fn reports_a_fixed_standby_and_a_false_durability_claim() {
    let Some(lab) = with_store("whyflaws") else {
        return;
    };
    let ended = explained(
        &lab,
        &store("--waits-for=last, --rounds=2, --sync=leader"),
        1,
    );
    ended.says(&[
        "round trips to the follower s3",
        "<- one slow member",
        " of the leader s1",
        "promises the flush of 2 members, but a write waits for that of 1 member.",
    ]);
    let read = |file: &str| fs::read_to_string(lab.path().join("why").join(file)).unwrap();
    let data: serde_json::Value = serde_json::from_str(&read("explanation.json")).unwrap();
    let system = &data["systems"][0];
    assert_eq!(system["durability_check"]["refuted"], 1);
    let quorum = &system["requests"][0]["components"]["links"]["quorums"][0];
    assert_eq!(quorum["gradient"]["value"].as_f64().unwrap().round(), 2.0);
    assert!(read("figures/waits-1-1-write.csv").contains(",s1,s3,1,1,"));
    assert_eq!(read("logs/1/s2-out.log"), "member 2 has started\n");
    let page = read("report.html");
    assert!(page.contains("does NOT hold") && !page.contains("<b>1"));
    lab.assert_clean();
}

#[test]
fn a_term_question_shows_elections_that_the_same_leader_wins() {
    let Some(lab) = with_store("terms") else {
        return;
    };
    let experiment = r#"workload: {clients: 2, think: 20ms}
phases: {warmup: 0s, baseline: 2s, fault: 5s}
faults: [{name: far, type: {net.delay: {delay: 100ms}}, on: {node: s3}}]
expect: [{never: needless-election}]
cases:
  - {labels: {term: steady}, set: {targets.own.term: {command: [echo, "7"]}}}
  - {labels: {term: rising}, set: {targets.own.term: {command: [date, "+%s"]}}}
"#;
    let ended = lab.run_valid(&(store("--sync=all") + experiment));
    ended
        .expect(1)
        .says(&["term=rising  BROKEN", "term=steady  holds"]);
    lab.assert_clean();
}

#[test]
fn flushes_outside_the_data_directory_are_unknown() {
    let Some(lab) = with_store("whyblind") else {
        return;
    };
    // The folder for temporary files may be in memory.
    let elsewhere = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let switches = format!("--sync=all, --log, {:?}", elsewhere.path());
    let ended = explained(&lab, &store(&switches), 2);
    ended
        .says(&[
            "to 1 of 2 followers",
            "It is undecided which flushes",
            "could not be checked",
        ])
        .never_says(&["no flush"]);
    lab.assert_clean();
}

/// A store of one member, which takes only a few seconds to explain.
fn single_store(sync: &str) -> String {
    store(&format!("--sync={sync}")).replace("servers: 3", "servers: 1")
}

/// Keeps the machine's disk in use until the result is dropped.
fn steady_writer() -> mpsc::Sender<()> {
    let file = tempfile::tempfile_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let (stop, stopped) = mpsc::channel();
    std::thread::spawn(move || {
        while stopped.recv_timeout(Duration::from_millis(20)) == Err(RecvTimeoutError::Timeout) {
            file.write_all_at(&[1; 4096], 0).unwrap();
            file.sync_data().unwrap();
        }
    });
    stop
}

#[test]
fn a_store_that_never_syncs_has_no_flush_beside_a_busy_disk() {
    let Some(lab) = with_store("whybusy") else {
        return;
    };
    let _writer = steady_writer();
    let ended = explained(&lab, &single_store("none"), 1);
    ended.says(&["no flush", "does NOT hold"]);
    lab.assert_clean();
}

#[test]
fn a_write_beside_a_background_sync_does_not_pass_for_durable() {
    for (sync, code, phrase) in [
        ("fsync", 1, "no flush"),
        ("dsync", 2, "also held up plain writes"),
    ] {
        let Some(lab) = with_store(&format!("why{sync}")) else {
            return;
        };
        let ended = explained(&lab, &single_store(&format!("background-{sync}")), code);
        ended.says(&[phrase]);
        lab.assert_clean();
    }
}

#[test]
fn delays_that_are_impossible_are_named() {
    let lab = Lab::new("whyplain");
    let body = "cluster: {local: {servers: 3, mode: plain}}\ntargets: [{depfast-raft: {}}]\n";
    let file = lab.file(body);
    let ended = lab
        .depbench(&[
            "explain",
            file.to_str().unwrap(),
            "--within=1s",
            "--delay=500ms",
            "--out",
            lab.out().to_str().unwrap(),
        ])
        .end();
    ended
        .expect(2)
        .says(&[
            "It is undecided which links it waits for: fault links (net.delay",
            "It is undecided which flushes",
        ])
        .never_says(&["no other member", "no flush"]);
    lab.assert_clean();
}

#[test]
fn an_interruption_undoes_everything() {
    let Some(lab) = with_store("whystop") else {
        return;
    };
    let mut running = explain(&lab, &store("--waits-for=all, --sync=all"));
    running.until("adding delays", 1);
    running.interrupt().expect(130);
    lab.assert_clean();
}
