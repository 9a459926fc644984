//! The claims of figures, which do not affect the verdict of a run.

use results::figure::{ClaimResult, ClaimVerdict};
use trials::run::RunVerdict;

use crate::support::Run;

fn verdicts(run: &Run) -> Vec<ClaimVerdict> {
    let claims = &run.analysis().figures[0].claims;
    claims.iter().map(ClaimResult::verdict).collect()
}

/// The store keeps 0.8 of its throughput, against claims of 0.6, 0.8 and 0.95. It never crashes, but three trials cannot prove
/// that.
#[test]
fn each_claim_gets_its_own_verdict() {
    let run = Run::judge("claims");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_eq!(
        verdicts(&run),
        [
            ClaimVerdict::Holds,
            ClaimVerdict::WithinMargin,
            ClaimVerdict::Fails,
            ClaimVerdict::Undecided,
            ClaimVerdict::Holds
        ]
    );
    run.assert_snapshots();
    run.assert_documents();
}

/// In a group of two, the leader must wait for its only follower.
#[test]
fn a_group_that_waits_for_every_member_refutes_the_claim_about_quorums() {
    let run = Run::judge("claim-about-quorums");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_eq!(verdicts(&run), [ClaimVerdict::Fails]);
    run.assert_snapshots();
}
