//! Absolute bounds, further percentiles and the longest outage.

use std::ops::Range;

use depbench_results::answer::{Answer, Digest};
use depbench_results::stats::BoundVerdict::{self, Inside, Outside, Undecided};
use depbench_results::stats::Recovery::NotWithin;
use depbench_results::{Analysis, ErrorKind, OpKind, PhaseSpan, TrialSetup, Validity};
use model::fixture::{run, second, seconds, setup, wall};
use vocab::ids::Phase::{Baseline, Fault, Recovery};
use vocab::units::Span;

/// Three trials with a request every 10 ms, which takes 10 ms. From second 4 to 10, one in 25 takes 80 ms. Those that are due in
/// the `outage` are never answered. A load that is not `exact` does not say when its answers came.
fn measured(outage: &Range<f64>, exact: bool) -> Analysis {
    let run = run();
    for number in 1..=3 {
        let phases = PhaseSpan::in_turn([(Baseline, Span::seconds(4)), (Fault, Span::seconds(6))]);
        let mut writer = run
            .trial(
                TrialSetup {
                    phases,
                    ..setup("etcd", number)
                },
                wall(),
            )
            .unwrap();
        for start in 0..10 {
            let mut interval = second(if start < 4 { Baseline } else { Fault }, start.into(), &[]);
            for step in 0..100 {
                let at = f64::from(start) + f64::from(step) / 100.0;
                if outage.contains(&at) {
                    continue;
                }
                interval.ok += 1;
                interval
                    .latency
                    .record_micros(if start >= 4 && step % 25 == 0 {
                        80_000
                    } else {
                        10_000
                    });
                interval.note_answer(seconds(at));
            }
            interval.answered.take_if(|_| !exact);
            writer.interval(&interval).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
    }
    Analysis::of(&run).unwrap()
}

fn judged(analysis: &mut Analysis, metric: &str, limit: &str) -> BoundVerdict {
    let side = if metric == "throughput" {
        "at_least"
    } else {
        "at_most"
    };
    analysis
        .expect(&[serde_json::from_value(serde_json::json!({"of": metric, side: limit})).unwrap()]);
    analysis.cells[0].expectations[0].verdict
}

#[test]
fn values_and_any_percentile_are_judged() {
    let mut analysis = measured(&(0.0..0.0), true);
    for (metric, limit, verdict) in [
        ("p95", "50ms", Inside),
        ("p97.5", "50ms", Outside),
        ("p97.5", "2x", Outside),
        ("p95", "2x", Inside),
        ("p99", "0.1s", Inside),
        // This would need 3,688 requests.
        ("p99.9", "1s", Undecided),
        ("throughput", "90/s", Inside),
        ("throughput", "150/s", Outside),
        ("throughput", "90%", Inside),
        ("outage", "300ms", Inside),
    ] {
        assert_eq!(
            judged(&mut analysis, metric, limit),
            verdict,
            "{metric} {limit}"
        );
    }
}

#[test]
fn the_answer_says_if_the_healthy_system_misses_the_bound_too() {
    let mut analysis = measured(&(0.0..0.0), true);
    for (limit, is_missed) in [("5ms", true), ("50ms", false)] {
        assert_eq!(judged(&mut analysis, "p99", limit), Outside);
        let text = Digest::of(&analysis, &Answer::of(&analysis), "run".as_ref()).text(None, false);
        assert_eq!(
            text.contains("even without the fault it was no better than 10.0 ms"),
            is_missed,
            "{text}"
        );
    }
}

#[test]
fn an_outage_never_passes_because_of_where_it_lies() {
    for (outage, exact, limit, verdict) in [
        // Every second has some successes.
        (5.1..6.9, true, "1.5s", Outside),
        (5.1..6.9, true, "2s", Inside),
        (5.1..6.9, false, "1.5s", Undecided),
        // These begin and end within one second, in which no request fails or is slow.
        (5.1..5.9, true, "500ms", Outside),
        (5.1..5.9, true, "900ms", Inside),
        (5.1..5.9, false, "500ms", Undecided),
        (5.0..8.0, false, "2s", Outside),
        // Nobody knows how long these would have lasted.
        (7.0..10.0, true, "60s", Undecided),
        (7.0..10.0, true, "2s", Outside),
    ] {
        assert_eq!(
            judged(&mut measured(&outage, exact), "outage", limit),
            verdict,
            "{outage:?} {exact} {limit}"
        );
    }
}

#[test]
fn a_latency_bound_of_any_size_is_broken_if_nothing_is_served() {
    assert_eq!(
        judged(&mut measured(&(4.0..10.0), true), "p50", "10s"),
        Outside
    );
}

#[test]
fn the_answer_warns_if_the_load_can_hide_the_delay() {
    let mut analysis = measured(&(0.0..0.0), true);

    for (ms, is_hidden) in [(2, true), (70, false)] {
        analysis
            .delays
            .insert(analysis.cells[0].id.clone(), Span::millis(ms));
        let text =
            Digest::of(&analysis, &Answer::of(&analysis), "my run".as_ref()).text(None, false);
        assert_eq!(text.contains("can hide a delay"), is_hidden, "{text}");
        assert!(
            text.contains("depbench audit 'my run/experiment.yaml'"),
            "{text}"
        );
    }
}

/// Three trials that serve 100 requests of 10 ms each second, except that the recovery begins with these counts and latencies.
fn recovering(first: &[(u64, u64)]) -> Analysis {
    let run = run();
    for number in 1..=3 {
        let phases = [Baseline, Fault, Recovery];
        let planned = TrialSetup {
            phases: PhaseSpan::in_turn(phases.map(|phase| (phase, Span::seconds(10)))),
            ..setup("etcd", number)
        };
        let mut writer = run.trial(planned, wall()).unwrap();
        for start in 0..30_usize {
            let (count, ms) = *start
                .checked_sub(20)
                .and_then(|index| first.get(index))
                .unwrap_or(&(100, 10));
            let mut interval = second(phases[start / 10], start as f64, &[]);
            interval.ok = count;
            for _ in 0..count {
                interval.latency.record_micros(1000 * ms);
            }
            writer.interval(&interval).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
    }
    Analysis::of(&run).unwrap()
}

/// Reads are nine tenths of the load, so the total is back at 92 %.
#[test]
fn a_service_has_not_recovered_while_most_writes_fail() {
    let run = run();
    for number in 1..=3 {
        let phases = [Baseline, Fault, Recovery];
        let planned = TrialSetup {
            phases: PhaseSpan::in_turn(phases.map(|phase| (phase, Span::seconds(10)))),
            ..setup("etcd", number)
        };
        let mut writer = run.trial(planned, wall()).unwrap();
        for start in 0..30_usize {
            let (phase, failed) = (phases[start / 10], if start < 10 { 0 } else { 16 });
            let mut writes = second(phase, start as f64, &vec![1000; 20 - failed]);
            writes.errors.insert(ErrorKind::Server, failed as u64);
            let mut reads = second(phase, start as f64, &[1000; 180]);
            reads.op = OpKind::Read.into();
            writer.interval(&writes).unwrap();
            writer.interval(&reads).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
    }
    let mut analysis = Analysis::of(&run).unwrap();
    let expected = serde_json::json!({"of": "recovery", "at_most": "5s", "during": "recovery"});
    analysis.expect(&[serde_json::from_value(expected).unwrap()]);
    let cell = &analysis.cells[0];
    assert_eq!(cell.expectations[0].verdict, Outside);
    assert_eq!(
        cell.trials[0].effects.recovery,
        NotWithin(Span::seconds(10))
    );
}

#[test]
fn a_recovery_counts_only_if_it_lasts_and_leaves_no_backlog() {
    let (normal, slow, backlog, down) = ((100, 10), (50, 20), (150, 900), (0, 0));
    let expected = serde_json::json!({"of": "recovery", "at_most": "3s", "during": "recovery"});
    for (first, verdict, shown) in [
        (&[down, normal, normal, normal, slow][..], Inside, "1.0 s"),
        // One normal second does not make up for this dip.
        (&[down, normal, slow], Undecided, "3.0 s"),
        (&[backlog; 4], Outside, "4.0 s"),
        (&[normal, slow, slow].repeat(3), Outside, "9.0 s"),
        (&[normal, slow, slow, slow], Outside, "4.0 s"),
        (&[normal, normal, normal, normal, down], Outside, "5.0 s"),
        (&[slow; 10], Outside, "not recovered"),
        (&[(75, 13); 10], Undecided, "not recovered"),
    ] {
        let mut analysis = recovering(first);
        analysis.expect(&[serde_json::from_value(expected.clone()).unwrap()]);
        assert_eq!(
            analysis.cells[0].expectations[0].verdict, verdict,
            "{first:?}"
        );
        let table = Digest::of(&analysis, &Answer::of(&analysis), "run".as_ref()).table;
        assert_eq!(
            table.rows.last().unwrap()[..3],
            ["time to recover", "", shown]
        );
    }
}
