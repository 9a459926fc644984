//! Experiments with faults of the CPU and of memory, from the file to the report, with everything that a run leaves on disk.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
use results::{
    EventKind, HistoryVerdict, ProbeMoment, ProbeReading, SampleScope, TrialDir, TrialEvent,
    Validity,
};
use testenv::MachineLock;
use vocab::ids::Phase;

use crate::runs::{assert_figures, rows};
use crate::support::lab::Lab;
use crate::support::needs_program;

#[test]
fn quickstart_with_two_systems() {
    if !needs_program("quick", "etcd") {
        return;
    }
    let lab = Lab::new("quick").alone();
    let ended = lab.run_valid(
        "cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}, {etcd: {}}]
workload: {clients: 16, connections: 4}
phases: {warmup: 1s, baseline: 2s, fault: 2s, recovery: 2s}
faults:
  - name: slow-follower
    type: {cpu.quota: {share: 5%}}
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

    assert_figures(&lab, &["throughput", "latency-cdf"]);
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
    for elsewhere in ["http:", "https:", "src=", "<link", "@import", "url("] {
        assert!(
            !html.contains(elsewhere),
            "{elsewhere} in {}",
            report.display()
        );
    }
}

/// Returns an experiment that sweeps over these faults.
fn with_faults(kinds: &[&str]) -> String {
    format!(
        "cluster: {{local: {{servers: 3, clients: 1}}}}
targets: [{{depfast-raft: {{}}}}]
workload: {{clients: 8, connections: 4, value: 1kB, keys: {{uniform: {{count: 100}}}}}}
phases: {{warmup: 1s, baseline: 2s, fault: 3s, recovery: 2s}}
faults: [{{name: slow, type: {{process.pause: {{}}}}, on: {{role: follower}}}}]
sweep: {{faults.slow.type: [{}]}}
",
        kinds.join(", ")
    )
}

fn reading(trial: &TrialDir, moment: ProbeMoment, probe: &str) -> f64 {
    let probes = trial.probes().unwrap();
    let is_wanted = |reading: &&ProbeReading| reading.moment == moment && reading.probe == probe;
    let found = probes.iter().find(is_wanted);
    found
        .unwrap_or_else(|| panic!("no {probe} {moment:?} in {probes:?}"))
        .value
}

#[test]
fn other_faults_take_effect_and_are_cleared() {
    let Some(lab) = Lab::as_root("faults").map(Lab::alone) else {
        return;
    };
    lab.run_valid(&with_faults(&[
        "{process.pause: {for: 300ms, period: 1s}}",
        "{net.delay: {delay: 40ms}}",
        "{cpu.contention: {weight: 15x}}",
    ]));
    let trials = lab.results().trials().unwrap();
    let trial = |fault: &str| {
        let is_its = |trial: &&TrialDir| trial.record().setup.id.cell.as_str().contains(fault);
        trials.iter().find(is_its).unwrap()
    };
    let paused = trial("process.pause");
    assert!(reading(paused, ProbeMoment::During, "throttled_periods") > 0.0);
    let [before, during, after] = [ProbeMoment::Before, ProbeMoment::During, ProbeMoment::After]
        .map(|moment| reading(trial("net.delay"), moment, "round_trip"));
    assert!(
        during - before > 39.0 && after < 20.0,
        "{before} {during} {after}"
    );
    let contended = trial("cpu.contention");
    assert!(reading(contended, ProbeMoment::During, "contention_share") > 1.0);
}

/// The range between a limit without effect and a fatal one is narrow, and depends on the machine's speed.
#[test]
fn one_of_several_memory_limits_takes_effect() {
    let _swap = MachineLock::swap();
    let Some(lab) = Lab::as_root("memory").map(Lab::alone) else {
        return;
    };
    let hits = ["32MiB", "24MiB", "16MiB"].iter().find_map(|limit| {
        let limited = format!("{{memory.limit: {{bytes: {limit}}}}}");
        let ended = lab.start(&with_faults(&[&limited])).end();
        lab.assert_clean();
        println!("{limit}: {ended}");
        let trial = &lab.results().trials().unwrap()[0];
        let is_valid = trial.record().validity() == Validity::Valid;
        let hits = is_valid.then(|| reading(trial, ProbeMoment::During, "memory_limit_hits"));
        fs::remove_dir_all(lab.out()).unwrap();
        hits
    });
    assert!(hits.expect("a limit that is felt") > 0.0);
}

/// A short version of `experiments/copilot-faults.yaml`.
#[test]
fn a_slow_pilot_does_not_stall_clients() {
    let Some(lab) = Lab::as_root("slowpilot").map(Lab::alone) else {
        return;
    };
    lab.run_valid(
        "cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-copilot: {}}]
workload:
  clients: 8
  connections: 4
  write: 50%
  sample_keys: 4
  keys: {uniform: {count: 100}}
  mode: {open: {rate: 200/s, arrivals: constant}}
phases: {warmup: 1s, baseline: 2s, fault: 4s, recovery: 2s}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: pilot}}]
sweep: {faults.slow.type: [{cpu.quota: {share: 5%}}, {net.delay: {delay: 40ms}}]}
",
    );
    for trial in lab.results().trials().unwrap() {
        let record = trial.record();
        let history = record.history.clone();
        assert!(
            matches!(history, Some(HistoryVerdict::Linearizable { operations }) if operations > 10),
            "{history:?}"
        );
        let intervals = trial.intervals().unwrap();
        let faulty = intervals.iter().filter(|row| row.phase == Phase::Fault);
        assert!(faulty.map(|row| row.ok).sum::<u64>() > 0, "{intervals:?}");
        if record.setup.id.cell.as_str().contains("quota") {
            assert_reports_its_slowness(&trial.events().unwrap());
        }
    }
}

/// Asserts that the faulty replica reports its own slowness when it is queried at the end of the trial.
fn assert_reports_its_slowness(events: &[TrialEvent]) {
    let of_kind = |kind| events.iter().filter(move |event| event.kind == kind);
    let slow = of_kind(EventKind::FaultEffective).next().unwrap();
    let mut alerts = of_kind(EventKind::Alert);
    let reported = alerts.any(|alert| alert.node == slow.node && alert.at > slow.at);
    assert!(reported, "{slow:?}: {events:?}");
}

#[test]
fn without_root_the_quickstart_runs_and_says_what_it_lacks() {
    if !needs_program("user", "setpriv") {
        return;
    }
    let Some(lab) = Lab::as_root("user").map(Lab::alone) else {
        return;
    };
    let file = lab.file(
        "cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
workload: {clients: 16, connections: 4}
phases: {warmup: 1s, baseline: 2s, fault: 3s, recovery: 2s}
faults: [{name: slow-follower, type: {cpu.quota: {share: 5%}}, on: {role: follower}}]
",
    );
    let ended = lab.until_valid(|| {
        let out = lab.out();
        let run = [
            "run",
            file.to_str().unwrap(),
            "--out",
            out.to_str().unwrap(),
        ];
        lab.as_nobody(&run).end()
    });
    lab.assert_sound(&ended, 1);
    ended.says(&["Caveats: no CPU budgets; no separate disks"]);
    let provider = lab.results().environment().provider.clone();
    assert!(
        provider.contains("unprivileged") || provider.contains("plain"),
        "{provider}"
    );
    let report = fs::read_to_string(lab.out().join("report.html")).unwrap();
    assert!(report.contains("no CPU budgets") && report.contains("no separate disks"));
}
