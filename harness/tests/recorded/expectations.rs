//! Bounds that are judged by whole trials, on a store whose requests normally take 40 ms.

use results::answer::Answer;
use results::stats::BoundVerdict::{Inside, Outside, Undecided};
use trials::run::RunVerdict;

use crate::support::{Records, Run, assert_within};

/// The fault changes no service time, so every ratio is 1.
#[test]
fn a_harmless_fault_keeps_every_bound() {
    let run = Run::judge("harmless");
    assert_eq!(run.verdict, RunVerdict::Pass);
    assert_eq!(run.bounds(), [Inside; 4]);
    assert_within(run.ratio(0), 0.97..1.03);
    assert_eq!(run.causes(), []);
    assert_eq!(run.symptoms(), []);
    run.assert_snapshots();
}

/// Requests take 80 ms during the fault and 40 ms afterwards, and none fails.
///
/// The snapshot says that one trial did not return to normal, which is the wrong answer that the next test marks.
#[test]
fn half_the_throughput_breaks_a_bound_until_the_recovery() {
    let run = Run::judge("recovers");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Outside, Outside, Inside, Inside]);
    assert_within(run.ratio(0), 0.47..0.54);
    assert_within(run.ratio(1), 1.9..2.1);
    // The three recoveries served 177, 179 and 172 requests a second, and the baselines 187.
    assert_within(run.ratio(3), 0.9..1.03);
    assert_eq!(run.symptoms(), []);
    run.assert_snapshots();
}

/// This is the same store on an overloaded machine. It still recovers within 150 ms, and the dips after that come from the
/// machine.
#[test]
fn a_busy_machine_is_not_taken_for_a_store_that_does_not_recover() {
    let run = Run::judge("halved");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds()[..3], [Outside, Outside, Inside]);
    assert_ne!(run.bounds()[3], Outside);
    assert_eq!(run.symptoms(), []);
    assert!(
        !Answer::of(run.analysis()).paragraphs[0]
            .text
            .contains("did not return to normal")
    );
    run.assert_snapshots();
}

/// The true ratio is 1 and so is the bound, which no number of trials can decide.
#[test]
fn a_ratio_on_its_bound_is_undecided() {
    let run = Run::judge("on-the-bound");
    assert_eq!(run.verdict, RunVerdict::Undecided);
    assert_eq!(run.bounds(), [Undecided]);
    assert_within(run.ratio(0), 0.97..1.03);
    run.assert_snapshots();
}

/// Requests take 50 ms, which leaves 0.8 of the throughput. The bounds are 0.75 and 0.85. One disturbed trial of six may leave
/// the second undecided, but it must not hold.
#[test]
fn bounds_near_the_ratio_are_not_misjudged() {
    let run = Run::judge("near-the-bound");
    assert_ne!(run.verdict, RunVerdict::Pass);
    assert_eq!(run.bounds()[0], Inside);
    assert_ne!(run.bounds()[1], Inside);
    assert_within(run.ratio(0), 0.78..0.83);
    run.assert_snapshots();
}

/// One request in twenty takes 200 ms, so the median stays and the p99 is five times as high, or less as far as the machine
/// adds to the p99 of the baseline.
#[test]
fn a_slow_tail_shows_only_in_the_p99() {
    let run = Run::judge("slow-tail");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Inside, Outside, Inside]);
    assert_within(run.ratio(0), 0.97..1.03);
    assert_within(run.ratio(1), 3.5..5.2);
    run.assert_snapshots();
}

/// Under the fault, one request in twenty takes 200 ms, and the others take 40 ms. A request that fails is slower than any bound.
#[test]
fn the_slowest_request_decides_a_bound_on_the_maximum() {
    for (case, objective, verdict, found) in [
        ("slow-tail", "max <= 1s", "PASS", "it was 2"),
        ("slow-tail", "max <= 150ms", "FAIL", "it was 2"),
        (
            "failing-requests",
            "max <= 1m",
            "FAIL",
            "a request was not served",
        ),
    ] {
        let records = Records::of(case).with("expect", &format!("[{objective}]"));
        let said = records.depbench(&["report", "."], 0);
        assert!(
            said.contains(verdict) && said.contains(found),
            "{objective}: {said}"
        );
    }
}

/// The fault is harmless, but it meets only 240 requests, which could all miss the slowest hundredth.
#[test]
fn too_few_requests_cannot_prove_a_p99() {
    let run = Run::judge("few-requests");
    assert_eq!(run.verdict, RunVerdict::Undecided);
    assert_eq!(run.bounds(), [Inside, Undecided]);
    run.assert_snapshots();
}

/// Every tenth request fails after the usual time, which lies between the bounds of 5 % and 15 %.
#[test]
fn failed_requests_are_judged_by_their_share() {
    let run = Run::judge("failing-requests");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Inside, Outside, Inside]);
    assert_within(run.ratio(0), 0.87..0.93);
    assert_within(run.ratio(1), 0.09..0.11);
    run.assert_snapshots();
}

/// Reads take three times as long, but they are a tenth of the load, so the median of all requests stays.
#[test]
fn fast_writes_do_not_hide_slow_reads() {
    let run = Run::judge("slow-reads");
    assert_eq!(run.verdict, RunVerdict::Fail);
    assert_eq!(run.bounds(), [Inside, Outside]);
    assert_within(run.ratio(0), 0.97..1.03);
    assert_within(run.ratio(1), 2.8..3.1);
    run.assert_snapshots();
}

/// Only the reads are slow.
#[test]
fn a_bound_on_one_kind_of_operation_judges_only_that_kind() {
    let expect = "[{of: p50, at_most: 1.5x, op: read}, {of: p99, at_least: 2x, op: write}]";
    let run = Run::of(Records::of("slow-reads").with("expect", expect));
    assert_eq!(run.bounds()[0], Outside);
    assert_ne!(run.bounds()[1], Inside);
}

/// Five trials have about 300 requests on each side, which are too few for a p99.
#[test]
fn a_run_keeps_the_bounds_that_were_calibrated_on_it() {
    let records = Records::of("calibrated");
    let proposed = records.depbench(&["calibrate", "."], 0);
    assert!(proposed.contains("no bound for p99"), "{proposed}");
    let run = Run::of(records.with("expect", proposed.split_once("expect:").unwrap().1));
    assert_eq!(run.bounds(), [Inside; 2]);
}

/// The target's note says that the members were checked to be one group.
#[test]
fn the_words_of_a_note_do_not_choose_its_topic() {
    let line = Answer::of(Run::judge("calibrated").analysis())
        .caveats
        .unwrap()
        .line;
    assert!(
        line.contains("there are notes") && !line.contains("one group"),
        "{line}"
    );
}

/// A third of the requests take over 400 ms, which holds up all 8 clients. With more of them, etcd would serve the whole rate, and
/// most requests at once, but its p99 would be no better.
#[test]
fn too_few_clients_excuse_only_the_bounds_that_more_of_them_could_keep() {
    for (objective, verdict) in [
        ("throughput >= 90%", "UNDECIDED"),
        ("p50 <= 100ms", "UNDECIDED"),
        ("p99 <= 1500ms", "UNDECIDED"),
        ("p99 <= 50ms", "FAIL"),
    ] {
        let records = Records::of("too-few-clients").with("expect", &format!("[{objective}]"));
        let said = records.depbench(&["report", "."], 0);
        assert!(said.contains(verdict), "{objective}: {said}");
        assert!(said.contains("he 8 clients could send"), "{said}");
        assert!(said.contains("experiment.yaml --clients "), "{said}");
    }
}

/// etcd elects a new leader after one to two seconds, but all clients of the load wait for the old one until the pause ends.
#[test]
fn an_outage_ends_with_the_failover_and_not_with_the_timeout() {
    for (objective, verdict) in [("outage <= 4s", "PASS"), ("outage <= 800ms", "FAIL")] {
        let records = Records::of("etcd-paused-leader").with("expect", &format!("[{objective}]"));
        let said = records.depbench(&["report", "."], 0);
        assert!(said.contains(verdict), "{objective}: {said}");
        assert!(said.contains("`workload.timeout`"), "{said}");
        assert!(!said.contains("still down"), "{said}");
    }
}
