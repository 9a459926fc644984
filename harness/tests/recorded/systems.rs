//! Real systems, under faults whose effect follows from their protocols.

use results::stats::Cause;
use trials::run::RunVerdict;

use crate::support::{Run, assert_within};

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
