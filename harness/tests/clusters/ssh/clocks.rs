//! Tests that results use the controller's time, even if the machines' clocks are unrelated.

use std::collections::BTreeSet;
use std::path::Path;

use results::EventKind;
use vocab::time::TrialTime;

use super::hosts::Hosts;
use crate::support::skip;

/// The clock offsets in seconds of the server's host and of the load's host. The start of the load defines time zero.
const AHEAD: [(usize, u64); 2] = [(1, 86_400), (2, 250_000)];

const PAUSED: &str = "targets: [{depfast-raft: {}}]
workload: {clients: 4, connections: 2, think: 10ms}
phases: {warmup: 0s, baseline: 1s, fault: 5s}
faults: [{name: slow, type: {process.pause: {for: 200ms, period: 500ms}}, on: {node: h1, allow_majority: true}}]
";

/// A bound that is much longer than the trial and much shorter than any clock offset.
const MAX_TRIAL_SECONDS: f64 = 3600.0;

#[test]
fn timestamps_use_the_controllers_clock() {
    if !Path::new("/proc/self/ns/time").exists() {
        return skip("clocks", "this kernel has no time namespaces");
    }
    let Some(hosts) = Hosts::up(2) else { return };
    for (host, seconds) in AHEAD {
        hosts.boot_ahead(host, seconds);
    }
    let file = hosts.experiment("clocks", PAUSED);
    let run = hosts.run_valid(&file);

    // The true offset is known, and must lie within the error bound of the measured one.
    for (host, seconds) in AHEAD {
        let mut nodes = run.environment().nodes.iter();
        let node = nodes.find(|node| node.node.as_str() == format!("h{host}"));
        let clock = node.unwrap().clock.unwrap();
        let truth = -(seconds as i64 * 1_000_000_000);
        assert!(
            clock.offset_ns.abs_diff(truth) <= clock.error_ns,
            "h{host}: {clock:?}"
        );
    }

    let trials = run.trials().unwrap();
    let trial = &trials[0];
    let events = trial.events().unwrap();
    let at = |kind: EventKind| {
        let found = events.iter().find(|event| event.kind == kind);
        found
            .unwrap_or_else(|| panic!("no {kind:?} in {events:?}"))
            .at
    };
    // The machines' events must be ordered correctly among the controller's events.
    let order = [
        EventKind::TrialStarted,
        EventKind::LoadStarted,
        EventKind::FaultCommanded,
        EventKind::FaultEffective,
        EventKind::FaultCleared,
        EventKind::TrialEnded,
    ];
    let order = order.map(at);
    assert!(order.is_sorted(), "{events:?}");

    let samples = trial.samples().unwrap().into_iter().map(|row| row.at);
    let probes = trial.probes().unwrap().into_iter().map(|row| row.at);
    let times = events
        .iter()
        .map(|event| event.at)
        .chain(samples)
        .chain(probes);
    let far = times.filter(|time| time.seconds().abs() > MAX_TRIAL_SECONDS);
    assert_eq!(far.collect::<Vec<TrialTime>>(), []);

    let intervals = trial.intervals().unwrap();
    let seconds: BTreeSet<i64> = intervals
        .iter()
        .map(|row| row.start.nanos() / 1_000_000_000)
        .collect();
    assert_eq!(seconds, BTreeSet::from_iter(0..6), "{intervals:?}");
}
