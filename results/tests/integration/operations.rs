//! Each kind of operation and the share of failures are judged by themselves, and a request counts where it began.

use depbench_results as results;
use results::Analysis;
use results::*;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

/// Three trials of one second per phase, with 900 reads and 100 writes of 1 ms each, unless `change` alters the writes.
fn trials(change: impl Fn(&mut Interval)) -> Analysis {
    let run = run();
    let phases = [Phase::Baseline, Phase::Fault, Phase::Recovery];
    for number in 1..=3 {
        let setup = TrialSetup {
            phases: PhaseSpan::in_turn(phases.map(|phase| (phase, Span::seconds(1)))),
            ..setup("etcd", number)
        };
        let mut writer = run.trial(setup, wall()).unwrap();
        writer.clients(2, Span::seconds(5));
        for (start, phase) in phases.into_iter().enumerate() {
            let [mut writes, mut reads] =
                [100, 900].map(|count| second(phase, start as f64, &vec![1000; count]));
            reads.op = OpKind::Read.into();
            change(&mut writes);
            writer.interval(&writes).unwrap();
            writer.interval(&reads).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
    }
    Analysis::of(&run).unwrap()
}

#[track_caller]
fn assert_judged(analysis: &Analysis, expectation: &str, verdict: &str, found: &str) {
    let expectation: Expectation = serde_json::from_str(expectation).unwrap();
    let line = expectation.judge(&analysis.cells[0]).unwrap().to_string();
    assert!(line.starts_with(verdict) && line.contains(found), "{line}");
}

#[test]
fn slow_writes_do_not_hide_behind_fast_reads() {
    let analysis = trials(|writes| {
        if writes.phase == Phase::Fault {
            *writes = second(Phase::Fault, 1.0, &[2000; 100]);
        }
    });
    assert_judged(
        &analysis,
        r#"{"of": "p50", "at_most": "1.5x"}"#,
        "BROKEN",
        "for write requests",
    );
    assert_judged(
        &analysis,
        r#"{"of": "p50", "at_most": "1.5x", "op": "all"}"#,
        "holds",
        "1.000x",
    );
    assert_judged(
        &analysis,
        r#"{"of": "p50", "at_most": "1.5x", "op": "read"}"#,
        "holds",
        "1.000x",
    );
    // A bound that demands harm does not apply to each kind, so the reads may be unharmed.
    assert_judged(
        &analysis,
        r#"{"of": "p99", "at_least": "1.5x"}"#,
        "holds",
        "2.000x",
    );
}

#[test]
fn a_baseline_with_few_requests_cannot_break_a_bound_on_p99() {
    for (baseline, verdict, found) in [
        (122, "undecided", "only 366 requests"),
        (123, "BROKEN", "4.000x"),
    ] {
        let analysis = trials(|writes| match writes.phase {
            Phase::Baseline => *writes = second(Phase::Baseline, 0.0, &vec![500; baseline]),
            Phase::Fault => *writes = second(Phase::Fault, 1.0, &[2000; 200]),
            _ => {}
        });
        assert_judged(
            &analysis,
            r#"{"of": "p99", "at_most": "2x", "op": "write"}"#,
            verdict,
            found,
        );
    }
}

#[test]
fn the_share_of_failures_can_be_bounded() {
    let analysis = trials(|writes| {
        if writes.phase == Phase::Fault {
            writes.errors.insert(ErrorKind::Server, 25);
        }
    });
    assert_judged(
        &analysis,
        r#"{"of": "errors", "at_most": "5%"}"#,
        "BROKEN",
        "20.0 %",
    );
    assert_judged(
        &analysis,
        r#"{"of": "errors", "at_most": "0%"}"#,
        "BROKEN",
        "2.44 %",
    );
    assert_judged(
        &analysis,
        r#"{"of": "errors", "at_most": "30%"}"#,
        "holds",
        "2.44 %",
    );
    assert_judged(
        &analysis,
        r#"{"of": "errors", "at_most": "0%", "during": "recovery"}"#,
        "holds",
        "0 %",
    );
}

#[test]
fn a_stuck_client_raises_the_mean() {
    let analysis = trials(|writes| {
        writes
            .errors
            .insert(ErrorKind::Timeout, u64::from(writes.phase == Phase::Fault));
    });
    assert_judged(
        &analysis,
        r#"{"of": "mean", "at_most": "1.5x"}"#,
        "BROKEN",
        "2.000x",
    );
}

#[test]
fn requests_that_waited_for_the_end_of_the_fault_count_in_it() {
    let analysis = trials(|writes| {
        if writes.phase == Phase::Recovery {
            *writes = second(
                Phase::Recovery,
                2.0,
                &[[1000; 150], [1_400_000; 150]].concat(),
            );
        }
    });
    assert_judged(
        &analysis,
        r#"{"of": "p99", "at_most": "2x"}"#,
        "BROKEN",
        "1400",
    );
    assert_judged(
        &analysis,
        r#"{"of": "p99", "at_most": "2x", "during": "recovery"}"#,
        "holds",
        "1.000x",
    );
}

#[test]
fn an_outage_continues_while_clients_restart_if_they_fail_again() {
    // Requests time out in second 2, the clients are missing until second 6, and `then` is how their next requests fail.
    let outages = |then: Option<ErrorKind>, cleared: f64| {
        let run = run();
        let setup = TrialSetup {
            phases: PhaseSpan::in_turn([
                (Phase::Baseline, Span::seconds(2)),
                (Phase::Fault, Span::seconds(10)),
            ]),
            ..setup("etcd", 1)
        };
        let mut writer = run.trial(setup, wall()).unwrap();
        for start in 0..12 {
            let (ok, error) = match start {
                2 => (0, Some(ErrorKind::Timeout)),
                3..6 => (0, None),
                6 if then.is_some() => (0, then),
                _ => (100, None),
            };
            let phase = if start < 2 {
                Phase::Baseline
            } else {
                Phase::Fault
            };
            let mut interval = second(phase, f64::from(start), &vec![1000; ok]);
            interval.errors.extend(error.map(|kind| (kind, 2)));
            writer.interval(&interval).unwrap();
        }
        for (at, kind) in [
            (3.0, EventKind::ClientsMissing),
            (6.0, EventKind::ClientsBack),
            (cleared, EventKind::FaultCleared),
        ] {
            writer.event(&event(at, kind)).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
        let analysis = Analysis::of(&run).unwrap();
        let outages = &analysis.cells[0]
            .valid_trials()
            .next()
            .unwrap()
            .effects
            .unavailable;
        Vec::from_iter(
            outages
                .iter()
                .map(|outage| outage.length.duration().as_secs()),
        )
    };
    assert_eq!(outages(Some(ErrorKind::Timeout), 12.0), [5]);
    assert_eq!(outages(None, 12.0), [1]);
    assert_eq!(outages(Some(ErrorKind::Connection), 12.0), [1, 1]);
    assert_eq!(outages(Some(ErrorKind::Timeout), 4.0), [1, 1]);
}
