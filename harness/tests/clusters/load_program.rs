//! Tests external load programs.

use std::fs;

use results::{FailureDetail, OpKind, Ops};
use vocab::ids::Phase;

use crate::support::lab::Lab;
use crate::support::needs_program;

#[test]
fn redis_benchmark_makes_the_load() {
    let missing = |program: &&str| !needs_program("benchmark", program);
    if ["redis-server", "redis-benchmark"].iter().any(missing) {
        return;
    }
    let lab = Lab::new("benchmark");
    let ended = lab.run_valid(
        "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{redis: {durability: memory}}]
workload:
  clients: 4
  command:
    run: [redis-benchmark, -h, '{address}', -p, '{port}', -c, '{clients}', -n, '2000000000', -t, set]
    prints: redis-benchmark
phases: {warmup: 1s, baseline: 2s}
",
    );
    let trial = &lab.results().trials().unwrap()[0];
    let intervals = trial.intervals().unwrap();
    assert_eq!(intervals.first().unwrap().phase, Phase::Warmup);
    let baseline: Vec<_> = intervals
        .iter()
        .filter(|interval| interval.phase == Phase::Baseline)
        .collect();
    assert!(!baseline.is_empty(), "{intervals:?}");
    for second in baseline {
        assert_eq!(second.op, Ops::Only(OpKind::Write));
        assert_eq!(second.failures, FailureDetail::Nothing);
        assert!(
            second.ok > 100 && second.figures.mean > Some(0.0),
            "{second:?}"
        );
    }
    let log = fs::read_to_string(trial.path().join("logs/c1-load-worker-err.log")).unwrap();
    assert!(log.contains("SET: rps="), "{log}");
    for expected in ["unknown", "the load program does not report every metric"] {
        assert!(ended.out.contains(expected), "{ended}");
    }
    let report = fs::read_to_string(lab.out().join("report.html")).unwrap();
    assert!(report.contains("does not report whether requests failed"));
    let timeline = fs::read_to_string(lab.out().join("figures/timeline-redis-1.svg")).unwrap();
    assert!(timeline.contains(">mean<") && !timeline.contains(">p99<"));
}

#[test]
fn a_load_program_that_ends_early_is_quoted() {
    let lab = Lab::new("early");
    let run = lab.start(
        "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload:
  command:
    run: [sh, -c, 'for n in 1 2 3; do echo $n ops; sleep 1; done; echo no answer from {name} >&2; exit 7']
    prints: {pattern: '(?<count>[0-9]+) ops'}
phases: {warmup: 1s, baseline: 5s}
",
    );
    run.end().expect(2);
    lab.assert_clean();
    let validities = lab.validities();
    let reason = validities[0].reason().unwrap();
    for expected in [
        "the load failed: `sh` ended before the load was over (exit code 7)",
        "3 ops\nno answer from s1",
    ] {
        assert!(reason.contains(expected), "{reason}");
    }
}

#[test]
fn reports_a_missing_load_program_before_the_first_trial() {
    let lab = Lab::new("missing");
    let run = lab.start(
        "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {command: {run: [no-such-client], prints: ycsb}}
phases: {warmup: 0s, baseline: 1s}
",
    );
    let expected = "the load on c1: there is no program `no-such-client`";
    run.end().expect(4).says(&[expected]);
    lab.assert_clean();
}

#[test]
fn ambiguous_numbers_make_the_trial_invalid() {
    let lab = Lab::new("doubtful");
    let run = lab.start(
        "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload:
  command:
    run: [sh, -c, 'for n in $(seq 100); do echo 5,021 ops/s; sleep 0.5; done']
    prints: {pattern: '(?<rate>[0-9.,]+) ops/s'}
phases: {warmup: 0s, baseline: 30s}
",
    );
    run.end().expect(2);
    lab.assert_clean();
    let validities = lab.validities();
    let reason = validities[0].reason().unwrap();
    assert!(reason.contains("set `decimal_mark`"), "{reason}");
}

#[test]
fn lines_that_are_too_far_apart_are_refused_before_the_phases_begin() {
    let lab = Lab::new("apart");
    let run = lab.start(
        "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload:
  command:
    run: [sh, -c, 'echo \"0 sec: 0 operations;\"; echo \"10 sec: 9 operations; [READ: Count=9, Max=9]\"; sleep 60']
    prints: ycsb
phases: {warmup: 5s, baseline: 10s}
",
    );
    run.end().expect(2);
    lab.assert_clean();
    let validities = lab.validities();
    let reason = validities[0].reason().unwrap();
    for expected in [
        "only every 10 s",
        "the baseline phase",
        "-p status.interval=1",
    ] {
        assert!(reason.contains(expected), "{reason}");
    }
}
