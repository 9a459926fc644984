//! A stopped peer costs bounded memory, however much it is sent.

#[path = "../../examples/stopped_peer.rs"]
#[expect(dead_code, reason = "the example has a main function as well")]
mod example;

use std::time::Duration;

use example::{Limit, Mode, Report};

#[test]
#[ignore = "not a test: the process that the other tests start as their peer"]
fn peer_process() {
    example::become_peer_if_asked();
}

fn run(mode: Mode) -> Report {
    // Four times the bound is sent, so that retained messages would be noticed.
    let limit = Limit {
        time: Duration::from_secs(60),
        offered: 4 * Report::BOUND,
    };
    let report = example::run(
        mode,
        limit,
        &["--exact", "stopped_peer::peer_process", "--ignored"],
    );
    assert!(report.recovered, "{report:?}");
    assert!(report.is_bounded(), "{report:?}");
    report
}

#[test]
fn a_stopped_peer_costs_bounded_memory() {
    let dropping = run(Mode::Dropping);
    assert!(dropping.errors.contains_key("NotNeeded"), "{dropping:?}");
    let keeping = run(Mode::Keeping);
    assert!(keeping.errors.contains_key("QueueFull"), "{keeping:?}");
}
