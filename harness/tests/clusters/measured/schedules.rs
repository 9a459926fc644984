//! Faults that come and go within a trial: ramps, intermittent ones, several at once, and paired windows.

use std::collections::BTreeSet;
use std::fs;

use results::Analysis;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::runs::stretches;
use crate::support::lab::Lab;

/// Computes a quota's share of the machine from the absolute values in an event's detail.
fn share_of_machine(detail: &str) -> f64 {
    let number_after = |text: &str| -> f64 {
        let rest = detail.split_once(text).unwrap().1;
        rest.split(' ').next().unwrap().parse().unwrap()
    };
    number_after("limited to ") / number_after("machine of ")
}

#[test]
fn a_ramp_and_an_intermittent_fault_at_once() {
    let Some(lab) = Lab::as_root("schedules").map(Lab::alone) else {
        return;
    };
    lab.run_valid(
        "cluster: {local: {servers: 5, clients: 1}}
targets: [{depfast-raft: {}}]
workload: {clients: 16, connections: 4}
phases: {warmup: 0s, baseline: 2s, fault: 6s, recovery: 2s}
faults:
  - name: ramp
    type: {cpu.quota: {share: 2%}}
    on: {node: s4}
    schedule: {ramp: {from: {cpu.quota: {share: 80%}}, steps: 3, over: 3s}}
  - name: stutter
    type: {process.pause: {}}
    on: {node: s5}
    at: 1s
    for: 5s
    schedule: {intermittent: {on: 1s, off: 1s}}
",
    );
    let trial = &lab.results().trials().unwrap()[0];
    let ramp = stretches(trial, "ramp");
    let shown: Vec<&str> = ramp.iter().map(|(_, _, detail)| detail.as_str()).collect();
    assert_eq!(ramp.len(), 3, "{shown:?}");
    assert!(
        ramp.windows(2)
            .all(|pair| pair[0].1 <= pair[1].0 && pair[0].2 != pair[1].2),
        "{ramp:?}"
    );
    // The steps are never early. How late they are depends on the machine.
    assert!(
        ramp[0].0 >= 2.0 && ramp[1].0 >= 3.0 && ramp[2].0 >= 4.0,
        "{ramp:?}"
    );
    assert!(ramp[2].1 >= 8.0, "{ramp:?}");
    // The first step has the configured severity from the very start.
    let shares: Vec<f64> = shown
        .iter()
        .map(|detail| share_of_machine(detail))
        .collect();
    let asked = [0.80, 0.41, 0.02];
    assert!(
        shares
            .iter()
            .zip(asked)
            .all(|(got, asked)| (got - asked).abs() < 0.005),
        "{shares:?} of {shown:?}"
    );
    let stutter = stretches(trial, "stutter");
    assert_eq!(stutter.len(), 3, "{stutter:?}");
    assert!(stutter.iter().all(|(from, to, _)| from < to), "{stutter:?}");
    assert!(stutter[0].0 >= 3.0 && stutter[2].1 >= 8.0, "{stutter:?}");
    // Each period of a fault is a band in the figure.
    let figure = fs::read_dir(lab.out().join("figures"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .find(|path| {
            let name = path.file_name().unwrap().to_string_lossy();
            name.starts_with("timeline-") && name.ends_with(".svg")
        })
        .unwrap();
    assert!(
        fs::read_to_string(figure)
            .unwrap()
            .contains("stutter on s5")
    );
}

#[test]
fn paired_windows_give_a_ratio_with_its_interval() {
    let Some(lab) = Lab::as_root("paired").map(Lab::alone) else {
        return;
    };
    let ended = lab.run_valid(
        "cluster: {local: {servers: 3, clients: 1}}
targets: [{depfast-raft: {}}]
workload: {clients: 16, connections: 4}
phases: {warmup: 0s, baseline: 2s, paired: {windows: 3, on: 2s, off: 2s, hold: 0s}}
faults:
  - name: slow
    type: {process.pause: {}}
    on: {role: follower}
expect:
  - {of: throughput, at_most: 1000x}
  - {of: p99, at_most: 0x}
",
    );
    ended.expect(1);
    let analysis = Analysis::of(&lab.results()).unwrap();
    let ratios = analysis.cells[0].tolerance.as_ref().unwrap();
    assert!(
        ratios.pairs == 3
            && ratios
                .ratio(&results::Metric::Throughput)
                .unwrap()
                .interval
                .is_some(),
        "{ratios:?}"
    );
    let trial = &lab.results().trials().unwrap()[0];
    let windows = trial.windows().unwrap().unwrap();
    assert_eq!(windows.len(), 6);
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
    let Some(lab) = Lab::as_root("until").map(Lab::alone) else {
        return;
    };
    let ended = lab.run_valid(
        "cluster: {local: {servers: 3, clients: 2}}
targets: [{depfast-raft: {}}]
workload: {clients: 16, connections: 4, write: 50%}
phases: {warmup: 0s, baseline: 2s, paired: {on: 500ms, off: 500ms}, recovery: 2s}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}, on: {role: follower}}]
expect: [{of: throughput, at_least: 100x}]
measure: {until: decided, longest: 10m}
",
    );
    ended
        .expect(1)
        .says(&["after 10 pairs of windows: throughput "]);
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
