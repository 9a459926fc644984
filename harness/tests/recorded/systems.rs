//! Real systems, under faults whose effect follows from their protocols.

use results::stats::Cause;
use trials::run::RunVerdict;

use crate::support::{Records, Run, assert_within};

/// The leader and the other follower are a majority, so no write waits for the delay.
#[test]
fn raft_tolerates_a_distant_follower() {
    let run = Run::judge("raft-far-follower");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_within(run.ratio(0), 0.95..1.05);
    assert_eq!(run.causes(), []);
    run.assert_snapshots();
    run.assert_documents();
}

/// The same delay on a busy machine, whose controls got slower by chance.
#[test]
fn controls_do_not_make_a_harmless_delay_a_gain() {
    let run = Run::judge("raft-far-follower-busy");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_within(run.ratio(0), 0.95..1.05);
}

/// The copilot takes over. If the eight clients waited 200 ms for the pilot, they would get only 0.4 of their 100 requests a
/// second.
#[test]
fn copilot_tolerates_a_distant_pilot() {
    let run = Run::judge("copilot-far-pilot");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_within(run.ratio(0), 0.9..1.1);
    run.assert_snapshots();
}

/// A delay of 100 ms causes no election. A write meets it on the way to a follower and again to the client, so a client needs
/// about 220 ms for each instead of 20 ms.
#[test]
fn etcd_keeps_a_distant_leader() {
    let run = Run::judge("etcd-far-leader");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_within(run.ratio(0), 0.07..0.14);
    assert_eq!(run.causes(), [Cause::SlowLeader]);
    run.assert_snapshots();
}

/// The file gives etcd two handicaps: only its clients use the slow follower, and only its writes are synced.
#[test]
fn unequal_systems_are_named_as_such_in_the_headline_and_the_legend() {
    let records = Records::of("two-systems");
    let said = records.depbench(&["report", "."], 0);
    let headline = said.lines().next().unwrap();
    let figure = records.read("figures/systems.svg");
    for setup in [
        "clients at all members, synced writes",
        "clients at the leader, writes in memory",
    ] {
        assert!(headline.contains(setup) && figure.contains(setup), "{said}");
    }
    assert_eq!(headline.matches("follower").count(), 1, "{said}");
    for words in ["relative throughput", "95 % interval", ">100 %<"] {
        assert!(figure.contains(words), "{words}");
    }
    let has_row = |words: &[&str]| {
        said.lines().any(|line| {
            line.split_whitespace()
                .take(words.len())
                .eq(words.iter().copied())
        })
    };
    assert!(has_row(&["etcd", "depfast-raft"]), "{said}");
    assert!(
        said.contains("/s → ") && has_row(&["net.delay=40ms"]),
        "{said}"
    );
    let summary = records.read("summary.md");
    assert!(
        said.contains("0.33 CPUs each") && summary.contains("**fault:**"),
        "{said}"
    );
}

/// Each system has a cell whose follower loses CPU time, but only that of etcd has a cause.
#[test]
fn the_line_about_the_fault_belongs_to_the_cell_and_the_member_of_the_cause() {
    let said = Records::of("two-systems").depbench(&["report", "."], 0);
    for label in ["cause:", "fault:"] {
        let lines = Vec::from_iter(said.lines().filter(|line| line.starts_with(label)));
        assert!(
            matches!(lines[..], [line] if line.contains("etcd, cpu.quota") && line.contains(" s2 ")),
            "{said}"
        );
    }
}

#[test]
fn a_headline_compares_systems_under_the_same_load() {
    let said = Records::of("rising-clients").depbench(&["report", "."], 0);
    let headline = said.lines().next().unwrap();
    assert_eq!(headline.matches("(clients 256)").count(), 2, "{said}");
    assert!(said.contains("One trial gives no interval"), "{said}");
    assert!(said.contains("--trials 5"), "{said}");
}

/// A third of the clients use the follower that is cut off, and etcd serves all others. The mixed load makes the table long.
#[test]
fn the_cause_stays_on_the_screen_when_the_table_is_long() {
    let said = Records::of("etcd-cut-off-follower").depbench(&["report", "."], 0);
    assert!(said.contains("etcd (clients at all members)"), "{said}");
    assert!(
        said.contains("clients are connected to the slow member"),
        "{said}"
    );
    // The load did stand still in one trial, but only for an election after the fault.
    assert!(!said.contains("stood still"), "{said}");
}
