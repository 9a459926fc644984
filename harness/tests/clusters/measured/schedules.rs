//! Faults that come and go within a trial: ramps, intermittent ones, several at once, and paired windows.

use std::fs;

use results::EventKind;
use results::stats::Analysis;

use crate::runs::stretches;
use crate::support::lab::Lab;

/// The part that a quota leaves of a machine, from what was set in absolute values.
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
    // Never early; how late depends on the machine.
    assert!(
        ramp[0].0 >= 2.0 && ramp[1].0 >= 3.0 && ramp[2].0 >= 4.0,
        "{ramp:?}"
    );
    assert!(ramp[2].1 >= 8.0, "{ramp:?}");
    // The first is the file's from the first moment on.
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
    // Each stretch is a band of the figure.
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
phases: {warmup: 0s, baseline: 2s, paired: {windows: 3, on: 2s, off: 2s}}
faults:
  - name: slow
    type: {process.pause: {}}
    on: {role: follower}
expect:
  - {of: throughput, at_most: 1000x}
  - {of: p99, at_most: 0x}
",
    );
    // Fewer than two quiet pairs decide nothing.
    let tolerance = Analysis::of(&lab.results()).unwrap().cells[0].tolerance;
    let disturbed = tolerance.unwrap().rps.unwrap().disturbed;
    let (code, verdict, verdicts) = match disturbed > 1 {
        true => (2, "inconclusive", ["inconclusive"; 2]),
        false => (1, "fail", ["holds", "BROKEN"]),
    };
    ended.expect(code).says(&[
        "3 pairs: throughput ",
        &format!(
            "{}: throughput during fault at most 1000x the baseline",
            verdicts[0]
        ),
        &format!("{}: p99 during fault at most 0x the baseline", verdicts[1]),
    ]);
    let trial = &lab.results().trials().unwrap()[0];
    assert_eq!(stretches(trial, "slow").len(), 3);
    let events = trial.events().unwrap();
    let windows: Vec<&str> = events
        .iter()
        .filter(|event| event.kind == EventKind::WindowStarted)
        .map(|event| event.detail.as_str())
        .collect();
    assert_eq!(
        windows,
        [
            "fault-free 1",
            "fault 1",
            "fault-free 2",
            "fault 2",
            "fault-free 3",
            "fault 3"
        ]
    );
    let written = |file: &str| fs::read_to_string(lab.out().join(file)).unwrap();
    for (file, lines) in [("pairs.csv", 4), ("tolerance.csv", 2)] {
        assert_eq!(written(file).lines().count(), lines, "{}", written(file));
    }
    let expected = format!("\"verdict\": \"{verdict}\"");
    let verdict = written("verdict.json");
    assert!(verdict.contains(&expected), "{verdict}");
}
