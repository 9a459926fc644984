//! A pass needs evidence: the set-up is proven, a history must have been able to fail, and lost time counts nowhere.

use std::fs;

use results::EventKind;
use results::stats::TrialData;
use vocab::ids::Phase;

use crate::described::check;
use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::support::program::Ended;
use crate::support::store::{describe_store, install_store};

const HTTP: &str = r#"driver: http
      http:
        write: {method: PUT, path: "/{key}", body: "{value}"}
        read: {method: GET, path: "/{key}"}"#;

fn lab(test: &str) -> Option<Lab> {
    let lab = needs_program(test, "python3").then(|| Lab::new(test))?;
    install_store(lab.path());
    Some(lab)
}

fn store(servers: u32, switches: &str) -> String {
    let fields = format!(
        r#"{HTTP}
      port: 8080
      endpoints: leader
      leader: {{command: [sh, -c, "test {{name}} = s1 -o -e {{folder}}/deposed; echo $?"], is: "0"}}"#
    );
    describe_store(servers, "fsync", &fields, &format!("--http, {switches}"))
        + "workload: {clients: 2, write: 50%, value: 100B, think: 20ms}
phases: {warmup: 0s, baseline: 3s}
"
}

fn run(lab: &Lab, body: &str, changes: &[&str]) -> Ended {
    let options = Vec::from_iter(changes.iter().flat_map(|change| ["--set", change]));
    let ended = lab.start_with(&options, body).end();
    lab.assert_clean();
    ended
}

#[test]
fn a_wrong_read_path_matters_only_to_a_load_with_reads() {
    let Some(lab) = lab("readpath") else { return };
    let body = store(1, "").replace("GET, path: \"", "GET, path: \"/other");
    run(&lab, &body, &[])
        .expect(2)
        .says(&["a write to own cannot be read back", "found nothing"]);
    check(&lab, &body, &["workload.write=100%"])
        .expect(0)
        .says(&["because the load has no reads"]);
}

#[test]
fn check_quotes_what_was_read_and_allows_for_late_reads() {
    let Some(lab) = lab("quotes") else { return };
    for (flaw, code, words) in [
        ("--keeps=compressed", 4, r#"returned "\x1f\x8b"#),
        ("--keeps=cut", 4, "a value of 100 B was read back as"),
        ("--keeps=late", 0, "a write can be read back: "),
    ] {
        check(&lab, &store(1, flaw), &[])
            .expect(code)
            .says(&[words]);
    }
}

#[test]
fn a_light_load_on_many_keys_finds_lost_and_cut_values() {
    for (flaw, words) in [
        ("--keeps=one-key", "(written at s1, read at s1)"),
        (
            "--keeps=cut",
            "returned 40 B for a value that was written with 100 B",
        ),
    ] {
        let Some(lab) = lab("sampled") else { return };
        run(&lab, &store(1, flaw), &["workload.sample_keys=4"])
            .expect(1)
            .says(&["not linearizable", words]);
    }
}

#[test]
fn a_history_without_writes_is_undecided() {
    let Some(lab) = lab("nowrites") else { return };
    run(
        &lab,
        &store(1, ""),
        &["workload.sample_keys=4", "workload.write=0%"],
    )
    .expect(2)
    .says(&["undecided", "no write of a sampled key"]);
}

/// s2 takes over with all writes, and s1 goes on serving its old state. A second client could read that state before it moves on.
#[test]
fn final_reads_follow_the_clients() {
    let Some(lab) = lab("final") else { return };
    let changes = [
        "targets.own.durability=memory",
        "workload.clients=1",
        "workload.sample_keys=1",
        "workload.write=100%",
        "phases.baseline=8s",
    ];
    run(&lab, &store(2, "'--deposed={folder}/deposed'"), &changes)
        .expect(0)
        .says(&["s1 still said that it leads"]);
}

#[test]
fn rejects_a_group_with_one_voter() {
    let Some(lab) = lab("onevoter") else { return };
    let body = store(3, "");
    run(&lab, &body, &["targets.own.start_within=10s"])
        .expect(2)
        .says(&["own does not wait for a majority"]);
    check(&lab, &body, &["targets.own.durability=fsync-one"])
        .expect(0)
        .says(&["claims no majority"]);
}

#[test]
fn waits_for_followers_to_become_voters() {
    let Some(lab) = lab("voters") else { return };
    let (waiting, proven) = ("to become voters", "writes wait for a follower: s1");
    check(&lab, &store(3, "'--log={data}', --alone-for=200"), &[])
        .expect(0)
        .says(&[waiting, proven]);
    check(&lab, &store(3, "'--log={data}'"), &[])
        .expect(0)
        .says(&[proven])
        .never_says(&[waiting]);
}

/// An experiment with writes only, whose adapter is this shell script. Its argument is the lab's folder.
fn with_adapter(lab: &Lab, script: &str) -> String {
    fs::write(lab.path().join("adapter.sh"), script).unwrap();
    let adapter =
        "driver: adapter\n      adapter: {command: [sh, '{folder}/adapter.sh', '{folder}']}";
    store(1, "")
        .replace(HTTP, adapter)
        .replace("clients: 2, write: 50%", "clients: 1, timeout: 1s")
}

#[test]
fn rejects_an_adapter_that_replies_twice() {
    for verb in ["connect", "write"] {
        let Some(lab) = lab("twice") else { return };
        let script = format!(
            r"while read verb rest; do [ $verb = {verb} ] && printf 'ok\nok\n' || echo ok; done"
        );
        run(&lab, &with_adapter(&lab, &script), &[])
            .expect(2)
            .says(&["printed `ok` although no request was waiting"]);
    }
}

/// Runs an adapter that does `stall` when the fault begins. Its replacement is not ready before the load ends.
fn stall_adapter(lab: &Lab, stall: &str) -> (Ended, TrialData) {
    let events = lab.out().join("trials/own/1/events.csv");
    let script = format!(
        "grep -q fault-effective {0} && exec sleep 60
while read line; do
  [ -z $stalled ] && grep -q fault-effective {0} && stalled=1 && {stall}
  echo ok
done",
        events.display()
    );
    let body = with_adapter(lab, &script)
        .replace("baseline: 3s", "baseline: 3s, fault: 5s, recovery: 5s")
        + "faults: [{name: slow, type: {process.pause: {}}, on: {node: s1}}]
expect: [{never: stays-slow}]\n";
    let ended = run(lab, &body, &[]);
    (
        ended,
        TrialData::load(&lab.results().trials().unwrap()[0]).unwrap(),
    )
}

#[test]
fn time_without_clients_is_neither_an_outage_nor_a_pass() {
    let Some(lab) = lab("noclients") else { return };
    let (ended, trial) = stall_adapter(&lab, "sleep 60");
    ended
        .expect(2)
        .says(&["restarting clients"])
        .never_says(&["still slow", "holds:"]);
    assert!(
        trial
            .events
            .iter()
            .any(|event| event.kind == EventKind::ClientsBack)
    );
    let page = fs::read_to_string(lab.out().join("report.html")).unwrap();
    assert!(
        page.contains("restarting its clients for most of it"),
        "{ended}"
    );
    let last = trial.slots().last().unwrap();
    assert_eq!(
        (last.phase, last.errors),
        (Phase::Fault, Some(1)),
        "the timeout counts, and nothing after it"
    );
}

#[test]
fn reuses_an_adapter_that_replies_late() {
    let Some(lab) = lab("latereply") else { return };
    let (ended, trial) = stall_adapter(&lab, "sleep 2");
    assert!(
        trial
            .slots()
            .iter()
            .any(|slot| slot.phase == Phase::Recovery && slot.ok > 0),
        "{ended}"
    );
}

#[test]
fn the_warmup_begins_when_requests_are_served() {
    let Some(lab) = lab("coldstart") else { return };
    run(
        &lab,
        &store(1, "--cold=12"),
        &["workload.write=100%", "phases.warmup=1s"],
    )
    .expect(0);
}
