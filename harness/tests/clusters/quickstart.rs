//! The quickstart under a light load, from the file to the report, with everything that a run leaves on disk.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
use results::{EventKind, ProbeMoment, SampleScope, TrialDir};

use crate::runs::{assert_figures, rows};
use crate::support::lab::Lab;
use crate::support::needs_program;

#[test]
fn quickstart_with_two_systems() {
    if !needs_program("quick", "etcd") {
        return;
    }
    let lab = Lab::new("quick");
    let ended = lab.run_valid(
        "cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}, {etcd: {}}]
workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}
phases: {warmup: 1s, baseline: 2s, fault: 2s, recovery: 2s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 25%, of: usage}}
    on: {role: follower}
",
    );
    // The progress output has one line per second, with the phase, the throughput and p99.
    ended.expect(0).says(&[
        "baseline",
        "fault",
        "recovery",
        "depfast-raft",
        "etcd",
        "report: ",
        "fault-effective",
        "/s  p99",
    ]);

    let out = lab.out();
    for file in [
        "experiment.yaml",
        "environment.json",
        "summary.csv",
        "effects.csv",
    ] {
        assert!(fs::metadata(out.join(file)).unwrap().len() > 0, "{file}");
    }
    let results = lab.results();
    let environment = results.environment();
    let version = environment.versions["etcd"].split(':').next();
    assert_eq!(version, Some("etcd Version"));
    let here = fs::read_to_string("/proc/sys/net/ipv4/tcp_congestion_control").unwrap();
    let control = environment.machines[0].congestion_control.as_deref();
    assert_eq!(control, Some(here.trim()));
    let trials = results.trials().unwrap();
    assert_eq!(trials.len(), 2);
    for trial in &trials {
        assert_complete(trial);
    }
    let measured = rows(&out.join("trials.csv"));
    for target in ["depfast-raft", "etcd"] {
        for phase in ["baseline", "fault", "recovery"] {
            let row = measured
                .iter()
                .find(|row| row["target"] == target && row["phase"] == phase);
            let row = row.unwrap_or_else(|| panic!("no {phase} of {target}: {measured:?}"));
            assert!(row["n"].parse::<u64>().unwrap() > 0, "{row:?}");
        }
    }
    let verdict = fs::read(out.join("verdict.json")).unwrap();
    let verdict: serde_json::Value = serde_json::from_slice(&verdict).unwrap();
    assert_eq!(verdict["verdict"], "pass");

    assert_figures(&lab, &["throughput", "latency-cdf", "systems"]);
    assert_self_contained(&out.join("report.html"));
}

/// Asserts that all files of a trial with one fault exist, can be parsed, and are consistent with each other.
fn assert_complete(trial: &TrialDir) {
    let phases = |found: BTreeSet<String>| {
        let all = ["baseline", "fault", "recovery", "warmup"].map(str::to_owned);
        assert_eq!(found, BTreeSet::from(all), "{}", trial.path().display());
    };
    let intervals = trial.intervals().unwrap();
    phases(intervals.iter().map(|row| row.phase.to_string()).collect());
    assert!(intervals.iter().map(|row| row.ok).sum::<u64>() > 0);

    let log = fs::read(trial.path().join("latency.hlog")).unwrap();
    let (mut tags, mut untagged) = (BTreeSet::new(), 0);
    for entry in IntervalLogIterator::new(&log) {
        if let LogEntry::Interval(line) = entry.unwrap_or_else(|error| panic!("{error:?}")) {
            match line.tag() {
                Some(tag) => {
                    let phase = tag.as_str().strip_suffix("/write").unwrap();
                    tags.insert(phase.to_owned());
                }
                None => untagged += 1,
            }
        }
    }
    phases(tags);
    assert_eq!(untagged, 3, "one line for each phase but the warm-up");

    let events = trial.events().unwrap();
    for kind in [
        EventKind::LoadStarted,
        EventKind::FaultEffective,
        EventKind::FaultCleared,
        EventKind::TrialEnded,
    ] {
        assert!(
            events.iter().any(|event| event.kind == kind),
            "no {kind} in {events:?}"
        );
    }
    let probes = trial.probes().unwrap();
    for moment in [ProbeMoment::Before, ProbeMoment::During, ProbeMoment::After] {
        assert!(
            probes.iter().any(|reading| reading.moment == moment),
            "no {moment:?} in {probes:?}"
        );
    }
    let samples = trial.samples().unwrap();
    let nodes: BTreeSet<String> = samples
        .iter()
        .map(|sample| sample.node.to_string())
        .collect();
    let servers = ["s1", "s2", "s3"];
    let others = ["c1", "hub"];
    assert!(nodes.iter().eq(others.iter().chain(&servers)), "{nodes:?}");
    for (server, scope) in servers.iter().flat_map(|server| {
        let scopes = [SampleScope::Node, SampleScope::Server];
        scopes.map(|scope| (server, scope))
    }) {
        let of_it = samples
            .iter()
            .filter(|sample| sample.node.as_str() == *server && sample.scope == scope);
        let written: Vec<Option<u64>> = of_it.map(|sample| sample.disk_write_bytes).collect();
        let bytes = written.last().copied().flatten().unwrap_or_default();
        assert!(bytes > 100_000, "{server}, {scope}: {written:?}");
    }
}

/// Asserts that the report loads no external resources.
fn assert_self_contained(report: &Path) {
    // An XML namespace looks like a URL but is never fetched.
    let html = fs::read_to_string(report)
        .unwrap()
        .replace(r#"<link rel="icon" href="data:,">"#, "")
        .replace(r#"xmlns="http://www.w3.org/2000/svg""#, "");
    assert!(html.contains("<svg") && html.trim_end().ends_with("</html>"));
    // Log lines are text, and may name any address.
    let html = String::from_iter(html.lines().filter(|line| !line.starts_with("<li><time>")));
    for elsewhere in ["http:", "https:", "src=", "<link", "@import", "url("] {
        assert!(
            !html.contains(elsewhere),
            "{elsewhere} in {}",
            report.display()
        );
    }
}
