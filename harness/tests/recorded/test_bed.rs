//! Results that tell more about the fault or the test bed than about the system.

use results::figure::ClaimVerdict;
use results::stats::{BoundVerdict, Check, Reason};

use crate::support::{Records, Run, assert_within};

fn screen(run: &Run) -> String {
    run.records.depbench(&["report", "."], 0)
}

/// The busy program cost the group a sixth of its throughput, and the same quota without it cost nothing.
#[test]
fn a_fault_that_delays_the_healthy_nodes_in_short_bursts_is_not_local() {
    let run = Run::judge("leaking-contention");
    let cells = run.analysis().cells.iter();
    let found = Vec::from_iter(cells.map(|cell| (cell.id.as_str(), cell.not_local().len())));
    assert_eq!(
        found,
        [
            ("depfast-raft,fault=contention", 1),
            ("depfast-raft,fault=quota", 0)
        ]
    );
    assert!(screen(&run).contains("The fault was not local"));
}

/// The quota throttled the follower, but took only a few per cent of its CPU time. That shows neither that the group tolerates
/// a slow follower, nor that a claim of harm is wrong. A bound that even this fault misses is still broken.
#[test]
fn a_fault_that_took_almost_nothing_passes_nothing() {
    let run = Run::judge("mild-quota");
    assert_within(run.ratio(0), 0.97..1.03);
    assert_eq!(
        run.bounds(),
        [BoundVerdict::Undecided, BoundVerdict::Outside]
    );
    assert_eq!(
        run.cell().expectations[0].reason,
        Some(Reason::Check(Check::FeltFault))
    );
    assert_eq!(run.absences(), [BoundVerdict::Undecided]);
    for claim in &run.analysis().figures[0].claims {
        assert_eq!(claim.verdict(), ClaimVerdict::Undecided, "{claim:?}");
    }
    let only_figure = Run::of(Records::of("mild-quota").with("expect", "[]"));
    for said in [screen(&run), screen(&only_figure)] {
        assert!(
            said.contains("the CPU use of s") && said.contains("too little to show"),
            "{said}"
        );
    }
}

/// With a connection for each of 1,024 clients, the generator used its whole CPU.
#[test]
fn a_load_generator_at_its_limit_is_named_in_the_answer_and_the_claim() {
    let run = Run::judge("busy-generator");
    let limit = "load generator on c1 was at its limit";
    let claim = &run.analysis().figures[0].claims[0].comparisons[0];
    assert!(claim.found.contains(limit), "{claim:?}");
    assert_eq!(screen(&run).matches(limit).count(), 2);
    assert_eq!(Run::judge("claims").cell().generator_at_limit(), None);
}
