//! A fault whose harm outlasts every window.

use std::fs;

use crate::support::lab::Lab;
use crate::support::needs_program;

#[test]
fn permanent_harm_is_measured_in_whole_trials() {
    if !needs_program("forgood", "python3") {
        return;
    }
    let lab = Lab::new("forgood").alone();
    fs::write(
        lab.path().join("store.py"),
        include_str!("lasting/store.py"),
    )
    .unwrap();
    let ended = lab.run_valid(
        r#"cluster: {local: {servers: 1, budget: none, pin: none, disk: shared}}
targets:
  - command:
      name: own
      driver: http
      http:
        write: {method: PUT, path: "/{key}", body: "{value}"}
        read: {method: GET, path: "/{key}"}
      port: 8080
      durability: memory
      start: [python3, "{folder}/store.py", "{address}"]
workload: {clients: 32, mode: {open: {rate: 50/s}}}
phases: {warmup: 1s, baseline: 2s, paired: {on: 500ms, off: 500ms, hold: 8s}}
faults: [{name: hiccups, type: {process.pause: {for: 50ms, period: 200ms}}, on: {node: s1}}]
expect: [{of: p50, at_most: 2x}, {of: errors, at_most: 5%}]
measure: {until: decided, longest: 3m}
"#,
    );
    ended.expect(1).says(&[
        "continuing with whole trials",
        "holds: errors during fault at most 5% of the requests",
    ]);
    let trials = lab.results().trials().unwrap();
    let has_windows = Vec::from_iter(
        trials
            .iter()
            .map(|trial| !trial.window_requests().unwrap().is_empty()),
    );
    assert_eq!(has_windows, [true, false, false, false]);
}
