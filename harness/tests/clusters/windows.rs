//! Paired windows: how they are laid out, when they stop, and when plain trials replace them.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use nix::sys::signal::Signal;
use results::{Analysis, ProbeMoment};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::runs::stretches;
use crate::support::lab::{LIGHT, Lab};
use crate::support::needs_program;
use crate::support::repeat::repeat_if_stalled;
use crate::support::store::{REDIS, describe_store, install_store};

#[test]
fn paired_windows_give_a_ratio_with_its_interval() {
    let Some(lab) = Lab::as_root("paired") else {
        return;
    };
    let body = "cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}
phases: {warmup: 0s, baseline: 2s, paired: {windows: 3, on: 2s, off: 2s, hold: 0s}}
faults:
  - name: slow
    type: {process.pause: {}}
    on: {role: follower}
expect:
  - {of: throughput, at_most: 1000x}
  - {of: p99, at_most: 0x}
";
    let ratios = repeat_if_stalled(&lab.out(), || {
        lab.start(body).end().decided()?.expect(1);
        let analysis = Analysis::of(&lab.results()).unwrap();
        let ratios = analysis.cells[0].tolerance.clone().unwrap();
        // A window is lost if a stall of the machine delays the switch to it.
        match ratios.pairs {
            3 => Ok(ratios),
            pairs => Err(format!("only {pairs} of 3 pairs were measured")),
        }
    });
    lab.assert_clean();
    let throughput = ratios.ratio(&results::Metric::Throughput).unwrap();
    assert!(throughput.interval.is_some(), "{ratios:?}");
    let trial = &lab.results().trials().unwrap()[0];
    let windows = trial.windows().unwrap().unwrap();
    assert_eq!(windows.len(), 6);
    let slices = trial.window_requests().unwrap();
    let speeds = Vec::from_iter(slices.iter().map(|slice| slice.cpu_speed));
    assert!(
        2 * speeds.iter().flatten().count() > speeds.len(),
        "{speeds:?}"
    );
    for (pair, two) in (1..).zip(windows.chunks(2)) {
        assert!(
            two.iter().all(|window| window.pair == Some(pair)) && two[0].faulty != two[1].faulty,
            "{two:?}"
        );
    }
    // Neighbouring windows with the fault share one injection.
    let runs = windows.chunk_by(|window, next| window.faulty == next.faulty);
    assert_eq!(
        stretches(trial, "slow").len(),
        runs.filter(|run| run[0].faulty).count()
    );
    let written = |file: &str| fs::read_to_string(lab.out().join(file)).unwrap();
    for (file, lines) in [("pairs.csv", 4), ("tolerance.csv", 2)] {
        assert_eq!(written(file).lines().count(), lines, "{}", written(file));
    }
}

#[test]
fn short_windows_stop_as_soon_as_an_expectation_is_broken() {
    let Some(lab) = Lab::as_root("until") else {
        return;
    };
    let ended = lab.run_valid(
        "cluster: {local: {servers: 3, clients: 2}}
targets: [{depfast-raft: {}}]
workload: {clients: 8, connections: 4, write: 50%, mode: {open: {rate: 200/s}}}
phases: {warmup: 0s, baseline: 2s, paired: {on: 500ms, off: 500ms, hold: 8s}, recovery: 2s}
faults: [{name: slow, type: {cpu.quota: {share: 25%, of: usage}}, on: {role: follower}}]
expect: [{of: throughput, at_least: 100x}]
measure: {until: decided, longest: 10m}
",
    );
    ended.expect(1).says(&[" pairs of windows: throughput "]);
    let trial = &lab.results().trials().unwrap()[0];
    let windows = trial.windows().unwrap().unwrap();
    let first = windows.iter().take(20).step_by(2);
    let orders: BTreeSet<bool> = first.map(|window| window.faulty).collect();
    assert_eq!(orders.len(), 2, "{windows:?}");
    // The phases in the record are those that the load went through, and its intervals leave no gap.
    let phases = &trial.record().setup.phases;
    assert!(phases[1].length < Span::seconds(300), "{phases:?}");
    let mut rows = trial.intervals().unwrap();
    rows.dedup_by_key(|row| row.start);
    assert!(
        rows.windows(2)
            .all(|two| two[0].start.plus(two[0].length) == two[1].start),
        "{rows:?}"
    );
    let recovery = rows
        .iter()
        .find(|row| row.phase == Phase::Recovery)
        .unwrap();
    assert_eq!(recovery.start, phases[2].start);
    let moments: BTreeSet<_> = trial
        .probes()
        .unwrap()
        .iter()
        .map(|probe| probe.moment)
        .collect();
    assert_eq!(
        moments.len(),
        3,
        "the fault is probed before, during and after"
    );
}

/// The hold disagrees with the windows, so a pass needs plain trials, although the hold meets these lenient bounds.
#[test]
fn permanent_harm_is_measured_in_plain_trials() {
    if !needs_program("forgood", "python3") {
        return;
    }
    let lab = Lab::new("forgood");
    install_store(lab.path());
    // The hold alone judges requests that take half a window, so these stay far below that, even on a busy machine.
    let store = describe_store(1, "memory", REDIS, "--takes=10, --adds=90, --for-good");
    let experiment = "workload: {clients: 32, connections: 32, mode: {open: {rate: 50/s}}}
phases: {warmup: 1s, baseline: 2s, paired: {on: 500ms, off: 500ms, hold: 8s}}
faults: [{name: hiccups, type: {process.pause: {for: 50ms, period: 200ms}}, on: {node: s1}}]
expect: [{of: p50, at_most: 50x}, {of: errors, at_most: 5%}]
measure: {until: decided, longest: 85s}
";
    let ended = lab.run_valid(&(store + experiment));
    ended.expect(0).says(&[
        "continuing with plain trials",
        "holds: errors during fault at most 5% of the requests",
    ]);
    let trials = lab.results().trials().unwrap();
    let has_windows = Vec::from_iter(
        trials
            .iter()
            .map(|trial| !trial.window_requests().unwrap().is_empty()),
    );
    assert!(
        has_windows[0] && has_windows.len() > 4 && !has_windows[1..].contains(&true),
        "{has_windows:?}"
    );
    let analysis = Analysis::of(&lab.results()).unwrap();
    let cell = &analysis.cells[0];
    let ratio = cell
        .ratio(&results::Metric::P50, vocab::ids::Phase::Fault)
        .unwrap();
    assert!(
        ratio.estimate > 2.0 && ratio.measured.is_some() && !cell.controls.is_empty(),
        "{ratio:?}"
    );
    let mut seconds = cell.controls[0].timeline.total.slots.iter();
    assert!(
        seconds.any(|second| second.speed.is_some()),
        "the gauge did not run"
    );
    let probes = trials[1].probes().unwrap();
    let paused = probes.iter().find(|reading| {
        reading.moment == ProbeMoment::During && reading.probe == "throttled_periods"
    });
    assert!(paused.unwrap().value > 0.0, "{probes:?}");
}

#[test]
fn a_fault_whose_windows_were_missed_is_not_proven() {
    let lab = Lab::new("unproven");
    let mut run = lab.start(&format!(
        "cluster: {{local: {{servers: 3, clients: 1, disk: shared}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 3s, paired: {{windows: 3, on: 2s, off: 500ms, hold: 0s}}}}
faults: [{{name: slow, type: {{process.pause: {{}}}}, on: {{role: follower}}}}]
"
    ));
    run.until("baseline", 1);
    // The controller stalls for the whole fault phase, but not for a whole lease.
    run.signal(Signal::SIGSTOP);
    std::thread::sleep(Duration::from_secs(11));
    run.signal(Signal::SIGCONT);
    let ended = run.end();
    lab.assert_clean();
    ended.expect(2);
    let reason = lab.validities()[0].to_string();
    assert!(reason.contains("the fault was not proven"), "{reason}");
}
