//! Faults that come and go within a trial: ramps, intermittent ones, and several at once.

use std::fs;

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
    let Some(lab) = Lab::as_root("schedules") else {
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
