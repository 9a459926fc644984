//! The authors' Copilot and its other protocols. The user must supply the build, whose folder is taken from
//! `DEPBENCH_REFERENCE_COPILOT`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use results::{EventKind, HistoryVerdict, OpKind, Ops};

use crate::support::build_folder;
use crate::support::lab::Lab;

/// The cluster of these tests. Copilot's replicas poll, and starve each other and the load when they have no budget.
const CLUSTER: &str = "cluster: {local: {servers: 3, clients: 1, disk: {own: 64MiB}}}\n";

const BUILD_VARIABLE: &str = "DEPBENCH_REFERENCE_COPILOT";

#[test]
#[ignore = "needs a build from source in DEPBENCH_REFERENCE_COPILOT"]
fn every_protocol_serves_and_its_history_is_judged() {
    let build = build_folder(BUILD_VARIABLE);
    // Each protocol gets its own run, so that only invalid ones are repeated. Both Copilot variants occasionally garble their own
    // messages.
    for protocol in ["copilot", "latent-copilot", "epaxos", "multi-paxos"] {
        let lab = Lab::new("reference");
        let experiment = format!(
            "{CLUSTER}targets: [{{reference-copilot: {{path: {build}, protocol: {protocol}}}}}]
workload: {{clients: 8, connections: 4, write: 50%, sample_keys: 20, keys: {{uniform: {{count: 20}}}}, mode: {{open: {{rate: 200/s}}}}}}
phases: {{warmup: 1s, baseline: 3s}}
"
        );
        lab.run_valid(&experiment);
        let record = lab.results().trials().unwrap()[0].record().clone();
        // The two Copilots fail here on rare occasions, probably because their executor steps over uncommitted entries.
        let Some(HistoryVerdict::Linearizable { operations }) = record.history else {
            panic!("{protocol}: {record:?}");
        };
        assert!(operations > 400, "{record:?}");
        let environment = lab.results().environment().clone();
        let mut limitations = environment.limitations.iter();
        assert!(
            limitations.any(|limitation| limitation.contains("integers of 8 bytes")),
            "{environment:?}"
        );
    }
}

/// Mencius answers reads without a value, so there is no history to judge.
#[test]
#[ignore = "needs a build from source in DEPBENCH_REFERENCE_COPILOT"]
fn mencius_serves() {
    let build = build_folder(BUILD_VARIABLE);
    let lab = Lab::new("mencius");
    lab.run_valid(&format!(
        "{CLUSTER}targets: [{{reference-copilot: {{path: {build}, protocol: mencius}}}}]
workload: {{clients: 8, connections: 4, write: 50%, mode: {{open: {{rate: 200/s}}}}}}
phases: {{warmup: 1s, baseline: 3s}}
"
    ));
    let intervals = lab.results().trials().unwrap()[0].intervals().unwrap();
    let reads = intervals
        .iter()
        .filter(|interval| interval.op == Ops::Only(OpKind::Read));
    assert!(
        reads.map(|interval| interval.ok).sum::<u64>() > 200,
        "{intervals:?}"
    );
}

#[test]
#[ignore = "needs a build from source in DEPBENCH_REFERENCE_COPILOT"]
fn a_replica_that_ends_without_a_fault_makes_the_trial_invalid() {
    let build = build_folder(BUILD_VARIABLE);
    let lab = Lab::new("crash");
    // The second replica ends after ten seconds, in the baseline.
    let programs = lab.path().join("build");
    fs::create_dir(&programs).unwrap();
    for (program, limit) in [
        ("master", ""),
        (
            "server",
            "case \"$*\" in *-port=7071*) exec timeout 10 $0.real \"$@\"; esac\n",
        ),
    ] {
        let path = programs.join(program);
        std::os::unix::fs::symlink(format!("{build}/{program}"), path.with_extension("real"))
            .unwrap();
        fs::write(&path, format!("#!/bin/sh\n{limit}exec $0.real \"$@\"\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let run = lab.start(&format!(
        "{CLUSTER}targets: [{{reference-copilot: {{path: ./build, protocol: multi-paxos, durability: memory}}}}]
workload: {{clients: 8, connections: 4, mode: {{open: {{rate: 200/s}}}}}}
phases: {{warmup: 1s, baseline: 12s}}
"
    ));
    run.end().expect(2);
    lab.assert_clean();
    let found = lab.validities();
    let reason = found[0].reason().unwrap_or_default();
    for part in [
        "reference-copilot on s2 ended by itself",
        "server has ended (exit status: 124)",
    ] {
        assert!(reason.contains(part), "{reason}");
    }
    let events = lab.results().trials().unwrap()[0].events().unwrap();
    assert!(
        events
            .iter()
            .any(|event| event.kind == EventKind::ProcessExited),
        "{events:?}"
    );
}
