//! The ways in which people write a question. Each is either understood or refused, and never misread.

use experiment::{from_bytes, from_text};

use crate::{assert_has, depbench, experiment, names, text};

/// Returns the exit code and the output of `plan`. Bars separate the arguments.
fn plan(arguments: &str) -> (Option<i32>, String) {
    let start = ["plan", "--target", "etcd"].into_iter();
    let output = depbench(&Vec::from_iter(start.chain(arguments.split('|'))));
    let all = text(&output.stdout) + &text(&output.stderr);
    (output.status.code(), all)
}

#[track_caller]
fn assert_same(spelt: &str, usual: &str) {
    // The order of the trials is drawn from the seed.
    let [spelt, usual] = [spelt, usual].map(|line| plan(&format!("--set|seed=1|{line}")));
    assert_eq!(usual.0, Some(0), "{}", usual.1);
    assert_eq!(spelt, usual);
}

#[test]
fn other_spellings_of_a_fault_give_the_same_plan() {
    for (spelt, usual) in [
        ("net.delay=250µs", "net.delay=250us"),
        ("atc22-slow-network", "net.delay=40ms"),
        ("net.rate=10Mbps", "net.rate=1250KB/s"),
        ("memory.limit=512Mi", "memory.limit=512MiB"),
        ("net.delay=1,10,100ms", "net.delay=1ms,10ms,100ms"),
        ("process.pause=5s", "process.pause|--for|5s"),
        ("pause=5s", "process.pause|--for|5s"),
        ("cpu.limit=5%", "cpu.quota=5%"),
        ("disk.delay=20ms", "disk.latency=20ms"),
    ] {
        assert_same(&format!("--fault|{spelt}"), &format!("--fault|{usual}"));
    }
}

#[test]
fn other_spellings_of_an_option_give_the_same_plan() {
    for (spelt, usual) in [
        ("--on|one follower", "--on|follower"),
        ("--on|1 follower", "--on|follower"),
        ("--on|Leader", "--on|leader"),
        ("--on|primary,secondary", "--on|leader,follower"),
        ("--on|primary->secondary", "--on|leader->follower"),
        ("--nodes|5|--on|followers:2", "--servers|5|--on|2 followers"),
        ("--rate|200rps", "--rate|200/s"),
        ("--rate|50,100", "--rate|50/s,100/s"),
        ("--duration|9s", "--for|9s"),
        ("--reads|95%,100%", "--write|5%,0%"),
        ("--expect|downtime <= 5s", "--expect|outage <= 5s"),
        ("--for|1min", "--for|60s"),
        ("--expect|p999 <= 100ms", "--expect|p99.9 <= 100ms"),
        ("--expect|availability >= 99.9%", "--expect|errors <= 0.1%"),
        ("--expect|p100 <= 1s", "--expect|max <= 1s"),
        ("--expect|maximum latency < 1s", "--expect|max <= 1s"),
        ("--expect|outage under 4 seconds", "--expect|outage <= 4s"),
        (
            "--expect|throughput at least 90%",
            "--expect|throughput >= 90%",
        ),
        ("--expect|errors == 0", "--expect|errors <= 0%"),
    ] {
        let with_fault = |options| format!("--fault|net.delay=40ms|{options}");
        assert_same(&with_fault(spelt), &with_fault(usual));
    }
}

#[test]
fn both_directions_of_one_link_leave_a_majority() {
    for link in ["s1->s2+s2->s1", "leader->follower+follower->leader"] {
        let (code, output) = plan(&format!(
            "--fault|net.delay=10ms+net.delay=30ms|--on|{link}"
        ));
        assert_eq!(code, Some(0), "{output}");
    }
    let (_, output) = plan("--fault|net.delay=10ms+net.delay=30ms|--on|s1->s2+s3->c1");
    assert_has(&output, &["more than a minority"]);
}

#[test]
fn a_refusal_says_what_to_write() {
    for (options, advice) in [
        ("--fault|net.rate=10Mb/s", "`10Mbit/s` or `10MB/s`"),
        ("--fault|{net.rate: {rate: 10mbps}}", "bits or bytes"),
        ("--fault|net.delay=1,500ms", "`1500ms` for one value"),
        ("--fault|net.loss=0,5%", "`0.5%` for one value"),
        ("--fault|pause=5s|--for|9s", "`--for` or `phases.fault`"),
        ("--fault|net.loss=1%|--on|followers", "'2 followers'"),
        ("--fault|kill|--expect|p99 no more than 5ms", "`p99 no`"),
        ("--rate|1,500/s", "`1500/s` for one value"),
        ("--rate|2,500", "`2500` for one value"),
        ("--clients|1,000", "`1000` for one value"),
        ("--sweep|workload.keys=1,500", "`1500` for one value"),
        ("--set|workload.read=95%", "`write: 5%`"),
        (
            "--sweep|workload.value=100B,200B|--sweep|workload.value=1KB,2KB",
            "in one list",
        ),
    ] {
        let (code, output) = plan(options);
        assert_eq!(code, Some(3), "{options}: {output}");
        assert_has(&output, &[advice]);
    }
}

#[test]
fn a_hint_never_weakens_an_objective() {
    for (objective, guess) in [
        ("throughput >= 1000", Some("`1000/s`?")),
        ("throughput >= 0.9", Some("`0.9x`?")),
        ("p99 <= 50", Some("`50ms`?")),
        ("outage <= 500", Some("`500ms`?")),
        ("max <= 5", Some("`5ms`?")),
        ("p99th <= 1s", None),
    ] {
        let (code, output) = plan(&format!("--fault|net.loss=1%|--expect|{objective}"));
        assert_eq!(code, Some(3), "{output}");
        let found = output
            .lines()
            .find_map(|line| line.split_once("did you mean "));
        assert_eq!(found.map(|(_, guess)| guess), guess, "{output}");
    }
}

#[test]
fn swept_texts_stay_as_they_are_written() {
    let (code, output) = plan(r#"--sweep|targets.etcd.path="a,b",c"#);
    assert_eq!(code, Some(0), "{output}");
    assert_has(&output, &["2 cells"]);
    let first = experiment(
        "name: x\ncluster: {local: {servers: 3}}\ntargets: [etcd]\nsweep: {targets.etcd.path: [3.1, 3.10]}",
    );
    let stored = experiment(&first.resolved());
    assert_eq!(names(&stored.cells), ["etcd,path=3.1", "etcd,path=3.10"]);
}

#[test]
fn a_node_keeps_a_name_that_could_be_a_role() {
    let place = |first: &str| {
        let file = format!(
            "name: x
cluster: {{ssh: {{nodes: [{{name: {first}, host: s1.example, roles: [server]}}, {{name: c1, host: c1.example, roles: [client]}}]}}}}
targets: [etcd]
faults: [{{type: net.delay=1ms, on: primary}}]"
        );
        experiment(&file).cells[0].faults[0].on.to_string()
    };
    assert_eq!(place("primary"), "primary");
    assert_eq!(place("a"), "one leader");
}

#[test]
fn a_stored_rate_keeps_its_meaning() {
    let file = "name: x
cluster: {local: {servers: 3}}
targets: [etcd]
faults: [{name: slow, type: {net.rate: {rate: 1MB/s}}}]
sweep: {faults.slow.type.net.rate.rate: [10Mb/s]}";
    let stored = from_text("experiment.yaml", file.to_owned()).unwrap();
    assert_eq!(
        stored.cells[0].faults[0].kind.to_string(),
        "net.rate 10MB/s"
    );
    let refused = from_bytes("x.yaml", file.into()).unwrap_err();
    assert_has(&refused.to_string(), &["bits or bytes", "1 problem"]);
}
