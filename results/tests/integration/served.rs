//! Tests that unserved requests are counted, and that a fault is measured only while it was active.

use EventKind::{FaultCleared, FaultCommanded, FaultEffective};
use Phase::{Baseline, Fault};
use depbench_results as results;
use results::Analysis;
use results::stats::{BoundVerdict, Ops, Recovery, TrialAnalysis};
use results::*;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

const P99_AT_MOST_TWICE: &str = r#"{"of": "p99", "at_most": "2x"}"#;

/// A second: its phase, and how many operations succeeded, failed, and were never sent.
type Second = (Phase, usize, u64, u64);

const fn served(phase: Phase, count: usize) -> Second {
    (phase, count, 0, 0)
}

/// A baseline of one second, and then the fault.
fn faulty_after_first(counts: [usize; 7]) -> Vec<Second> {
    let phases = std::iter::once(Baseline).chain([Fault; 6]);
    let seconds = phases.zip(counts);
    seconds.map(|(phase, count)| served(phase, count)).collect()
}

/// A valid trial of these seconds and events.
fn write(run: &RunDir, number: u32, seconds_of: &[Second], events: &[(f64, EventKind, &str)]) {
    let phases = seconds_of.chunk_by(|previous, next| previous.0 == next.0);
    let phases = phases.map(|all| (all[0].0, Span::seconds(all.len() as u64)));
    let setup = TrialSetup {
        phases: PhaseSpan::in_turn(phases),
        ..setup("etcd", number)
    };
    let mut writer = run.trial(setup, wall()).unwrap();
    for (start, (phase, ok, failed, dropped)) in seconds_of.iter().enumerate() {
        let mut interval = second(*phase, start as f64, &vec![1000; *ok]);
        interval.errors.insert(ErrorKind::Timeout, *failed);
        interval.dropped = *dropped;
        writer.interval(&interval).unwrap();
    }
    for (at, kind, detail) in events {
        let event = event(*at, *kind).of("slow".parse().unwrap());
        writer.event(&event.with_detail(*detail)).unwrap();
    }
    writer.finish(Validity::Valid, wall()).unwrap();
}

/// Judges what is expected, and writes the tables.
fn analyse(run: &RunDir, expectations: &[&str]) -> Analysis {
    let mut analysis = Analysis::of(run).unwrap();
    let expectations = expectations.iter().map(|json| serde_json::from_str(json));
    analysis.expect(&expectations.collect::<Result<Vec<_>, _>>().unwrap());
    write_tables(run, &analysis).unwrap();
    analysis
}

/// Analyses three identical trials, and returns the verdict of the expectation as well.
fn judged(
    seconds: &[Second],
    events: &[(f64, EventKind, &str)],
    expectation: &str,
) -> (Analysis, BoundVerdict) {
    let run = run();
    (1..=3).for_each(|number| write(&run, number, seconds, events));
    let analysis = analyse(&run, &[expectation]);
    let verdict = analysis.cells[0].expectations[0].verdict;
    (analysis, verdict)
}

#[test]
fn an_outage_breaks_every_bound_of_latency() {
    // In a closed loop, the requests before the fault takes effect are fast, and then each of 64 clients waits for 5 s.
    let outage = [
        served(Baseline, 1000),
        served(Baseline, 1000),
        served(Fault, 100),
        served(Fault, 0),
        served(Fault, 0),
        served(Fault, 0),
        served(Fault, 0),
        (Fault, 0, 64, 0),
    ];
    for quantile in ["p50", "p99"] {
        let expectation = format!(r#"{{"of": "{quantile}", "at_most": "2x"}}"#);
        let (analysis, verdict) = judged(&outage, &[], &expectation);
        assert_eq!(verdict, BoundVerdict::Outside, "{quantile}");
        let text = table::text(&analysis);
        let broken = format!("BROKEN: {quantile} during fault at most 2x the baseline: not served");
        assert!(text.contains(&broken), "{text}");
        // The outage is reported before the cell's numbers.
        let first = text.lines().nth(2).unwrap();
        let said = "etcd  no client was served in the last 5.0 s of the fault phase";
        assert_eq!(first, said);
    }
    let none = [served(Baseline, 9), served(Fault, 0)];
    let text = table::text(&judged(&none, &[], P99_AT_MOST_TWICE).0);
    let said = "etcd  no client was served in the fault phase\n";
    assert!(text.contains(said), "{text}");
    assert!(text.contains("0/s  not served  not served"), "{text}");
}

#[test]
fn a_pause_is_reported_before_the_numbers_of_its_phase() {
    // All clients of a closed loop waited for 3 s: too few requests for a percentile to show.
    let pause = [1000, 0, 0, 0, 1000].map(|count| served(Fault, count));
    let pause = [&[served(Baseline, 1000)], &pause[..]].concat();
    let text = table::text(&judged(&pause, &[], P99_AT_MOST_TWICE).0);
    let first = text.lines().nth(2).unwrap();
    let said = "etcd  no client was served for 3.0 s of the fault phase";
    assert_eq!(first, said);
    // A slow service that answers now and then has no pauses.
    let slow = [1, 0, 0, 1, 0, 1].map(|count| served(Fault, count));
    let slow = [&[served(Baseline, 3)], &slow[..]].concat();
    let text = table::text(&judged(&slow, &[], P99_AT_MOST_TWICE).0);
    assert!(!text.contains("no client was served"), "{text}");
}

#[test]
fn failed_and_dropped_requests_count_as_slowest() {
    for (during, ratio, expected) in [
        ((Fault, 995, 5, 0), 1.0, BoundVerdict::Inside),
        ((Fault, 980, 20, 0), f64::INFINITY, BoundVerdict::Outside),
        ((Fault, 980, 0, 20), f64::INFINITY, BoundVerdict::Outside),
    ] {
        let seconds = [served(Baseline, 1000), during];
        let (analysis, verdict) = judged(&seconds, &[], P99_AT_MOST_TWICE);
        let fault = analysis.cells[0].phase(Fault).unwrap();
        // The latency of those that succeeded is still there.
        assert_eq!(fault.latency.unwrap().p99.median, 1.0, "{during:?}");
        let found = analysis.cells[0]
            .ratio(&Metric::P99, Phase::Fault)
            .unwrap()
            .estimate;
        assert_eq!((found, verdict), (ratio, expected), "{during:?}");
    }
}

#[test]
fn trials_with_few_requests_cannot_keep_a_bound_on_p99() {
    let with = |fault| judged(&[served(Baseline, 100), fault], &[], P99_AT_MOST_TWICE);
    assert_eq!(with(served(Fault, 123)).1, BoundVerdict::Inside);
    let (analysis, verdict) = with(served(Fault, 122));
    assert_eq!(verdict, BoundVerdict::Undecided);
    let line = analysis.cells[0].expectations[0].to_string();
    assert!(line.contains("only 366 requests"), "{line}");
    assert_eq!(with((Fault, 10, 10, 0)).1, BoundVerdict::Outside);
}

#[test]
fn requests_that_are_never_answered_are_failures() {
    let seconds = faulty_after_first([100, 100, 100, 100, 100, 0, 0]);
    let (_, verdict) = judged(&seconds, &[], r#"{"of": "errors", "at_most": "5%"}"#);
    assert_eq!(verdict, BoundVerdict::Outside);
}

#[test]
fn a_baseline_without_service_makes_the_trial_invalid() {
    let run = run();
    let dead = [served(Baseline, 0), served(Baseline, 0), served(Fault, 50)];
    let down = [
        served(Baseline, 900),
        served(Baseline, 0),
        served(Baseline, 0),
        served(Fault, 0),
    ];
    write(&run, 1, &dead, &[]);
    write(&run, 2, &down, &[]);
    // Without anything to compare, a pause at the end is only a low throughput.
    write(&run, 3, &down[..3], &[]);
    let analysis = analyse(&run, &[r#"{"of": "throughput", "at_least": "0x"}"#]);
    let cell = &analysis.cells[0];
    let reasons = cell.invalid();
    let expected = [
        "no client was served in the baseline",
        "no client was served in the last 2.0 s of the baseline",
    ];
    assert_eq!(reasons.len(), expected.len(), "{reasons:?}");
    for ((_, reason), expected) in reasons.iter().zip(expected) {
        assert!(reason.starts_with(expected), "{reason}");
    }
    assert_eq!(cell.expectations[0].verdict, BoundVerdict::Undecided);
}

#[test]
fn an_outage_is_judged_from_when_it_began() {
    let is_valid = |last_of_baseline, in_fault: [usize; 2]| {
        let baseline = [900, 900, last_of_baseline].map(|count| served(Baseline, count));
        let fault = in_fault.map(|count| served(Fault, count));
        one_trial(&[&baseline[..], &fault].concat(), &[]).is_valid()
    };
    assert!(!is_valid(0, [0, 0]), "it began before the fault");
    assert!(is_valid(900, [0, 0]), "it began with the fault");
    assert!(is_valid(0, [900, 0]), "the pause was short, and over");
}

fn one_trial(seconds: &[Second], events: &[(f64, EventKind, &str)]) -> TrialAnalysis {
    let run = run();
    write(&run, 1, seconds, events);
    let mut analysis = Analysis::of(&run).unwrap();
    analysis.cells.remove(0).trials.remove(0)
}

#[test]
fn zero_throughput_is_not_recovery_after_an_uneven_baseline() {
    // The median second has too few requests to be the normal one, so their mean of 252 counts.
    let baseline = [1000, 0, 4, 4].map(|count| served(Baseline, count));
    let recovery = |counts: [usize; 3]| {
        let after = counts.map(|count| served(Phase::Recovery, count));
        let seconds = [&baseline[..], &after].concat();
        let trial = one_trial(&seconds, &[(4.0, FaultCleared, "")]);
        trial.effects.recovery
    };
    assert_eq!(recovery([0, 0, 0]), Recovery::NotWithin(Span::seconds(3)));
    assert_eq!(recovery([0, 220, 230]), Recovery::After(Span::seconds(1)));
}

#[test]
fn measures_a_fault_only_while_it_was_active() {
    let counts = [100, 100, 100, 100, 65, 30, 30, 30, 31, 100];
    let phase = |second| match second {
        0..2 => Baseline,
        2..8 => Fault,
        _ => Phase::Recovery,
    };
    let seconds = (0..).zip(counts);
    let seconds: Vec<Second> = seconds
        .map(|(at, count)| served(phase(at), count))
        .collect();
    let events = [
        (2.01, FaultCommanded, ""),
        (4.5, FaultEffective, ""),
        // The fault is also cleared late.
        (8.9, FaultCleared, ""),
    ];
    let trial = one_trial(&seconds, &events);
    let fault = trial.phase(Fault, Ops::All).unwrap();
    let found = (fault.rps, fault.covered, fault.left_out);
    assert_eq!(found, (30.0, Span::seconds(3), Span::seconds(3)));
    assert_eq!(trial.phase(Phase::Recovery, Ops::All).unwrap().rps, 100.0);
    assert_eq!(trial.effects.degradation, Some(0.7));
}

#[test]
fn the_healthy_start_of_a_second_does_not_flatter_a_severe_fault() {
    let events = [(1.0, FaultCommanded, ""), (1.125, FaultEffective, "")];
    for (first, later, rps) in [
        (130, 4, 4.0),
        // Neither a harmless fault nor a brief harm loses its first second.
        (1060, 1000, 1010.0),
        (130, 1000, 855.0),
    ] {
        let seconds = faulty_after_first([1000, first, later, later, later, later, later]);
        let trial = one_trial(&seconds, &events);
        assert_eq!(trial.phase(Fault, Ops::All).unwrap().rps, rps);
    }
}

#[test]
fn reports_an_outage_relative_to_the_counted_time() {
    // The fault of a phase of 6 s is in force for 4 of them, and in these nobody is served.
    let seconds = faulty_after_first([100, 100, 0, 0, 0, 0, 100]);
    let events = [
        (2.0, FaultCommanded, ""),
        (2.1, FaultEffective, ""),
        (6.0, FaultCleared, ""),
    ];
    let (analysis, verdict) = judged(&seconds, &events, P99_AT_MOST_TWICE);
    assert_eq!(verdict, BoundVerdict::Outside);
    let text = table::text(&analysis);
    let said = "etcd  no client was served in the fault phase while its faults were active\n";
    assert!(text.contains(said), "{text}");
}

#[test]
fn a_fault_that_comes_and_goes_within_seconds_counts_from_first_to_last() {
    let seconds = faulty_after_first([100, 80, 50, 40, 60, 80, 100]);
    let stretches = [1.5, 3.5].map(|from| {
        [
            (from, FaultCommanded, ""),
            (from + 0.01, FaultEffective, ""),
            (from + 1.0, FaultCleared, ""),
        ]
    });
    let trial = one_trial(&seconds, &stretches.concat());
    let fault = trial.phase(Fault, Ops::All).unwrap();
    assert!(fault.comparable);
    assert_eq!((fault.rps, fault.covered), (45.0, Span::seconds(2)));
}

#[test]
fn a_phase_whose_fault_was_barely_active_is_not_compared() {
    let seconds = [
        served(Baseline, 100),
        served(Fault, 100),
        served(Fault, 100),
    ];
    let events = [
        (1.0, FaultCommanded, ""),
        (2.6, FaultEffective, ""),
        (3.0, FaultCleared, ""),
    ];
    let throughput = r#"{"of": "throughput", "at_least": "0.9x"}"#;
    let (analysis, verdict) = judged(&seconds, &events, throughput);
    let cell = &analysis.cells[0];
    let fault = cell.phase(Fault).unwrap();
    assert_eq!(
        (
            fault.rps.median,
            cell.ratio(&Metric::Throughput, Phase::Fault)
        ),
        (100.0, None)
    );
    assert_eq!(verdict, BoundVerdict::Undecided);
    assert_eq!(cell.trials[0].effects.degradation, None);
    let text = answer::Answer::of(&analysis).markdown();
    let said = "The fault phase is not compared with the baseline";
    assert!(text.contains(said), "{text}");
}

#[test]
fn a_run_that_version_0_1_0_recorded_is_judged() {
    // Nobody is served for most of its fault phase; 0.1.0 said "holds: 0.900x" of it.
    let recorded = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/version-0.1.0");
    let run = RunDir::open(recorded.as_ref()).unwrap();
    let mut analysis = Analysis::of(&run).unwrap();
    let throughput = r#"{"of": "throughput", "at_least": "0.9x", "during": "recovery"}"#;
    analysis
        .expect(&[P99_AT_MOST_TWICE, throughput].map(|json| serde_json::from_str(json).unwrap()));
    let cell = &analysis.cells[0];
    assert_eq!(cell.valid_trials().count(), 3);
    let baseline = cell.phase(Baseline).unwrap();
    assert_eq!(baseline.latency.unwrap().p99.median, 1.002);
    let judgements = cell.expectations.iter().map(|result| result.verdict);
    assert!(judgements.eq([BoundVerdict::Outside, BoundVerdict::Inside]));
}

#[test]
fn computes_per_second_and_time_weighted_tails() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    // A closed loop that is slow, and so sends little, in two seconds of ten.
    for start in 0..10 {
        let micros = if start < 2 {
            vec![2000; 10]
        } else {
            vec![100; 1000]
        };
        writer
            .interval(&second(Baseline, f64::from(start), &micros))
            .unwrap();
    }
    writer.finish(Validity::Valid, wall()).unwrap();
    let phase = &analyse(&run, &[]).cells[0].trials[0].phases[0];
    let (whole, tail) = (phase.of_all.unwrap().p99, phase.tail.unwrap());
    assert_eq!(
        [whole, tail.median, tail.p95, tail.time_weighted],
        [0.1, 0.1, 2.0, 2.0]
    );
}

#[test]
fn no_tail_metric_hides_an_outage() {
    for measure in ["p99-median", "p99-p95", "p99-time-weighted"] {
        let expectation = format!(r#"{{"of": "{measure}", "at_most": "2x"}}"#);
        let mut seconds = faulty_after_first([1000; 7]);
        assert_eq!(judged(&seconds, &[], &expectation).1, BoundVerdict::Inside);
        for bad in [served(Fault, 0), (Fault, 100, 900, 0)] {
            seconds[3] = bad;
            assert_eq!(
                judged(&seconds, &[], &expectation).1,
                BoundVerdict::Outside,
                "{measure}"
            );
        }
    }
}

#[test]
fn a_load_at_a_fixed_rate_has_recovered_when_it_is_back_at_that_rate() {
    let seconds = [Baseline, Baseline, Phase::Recovery].map(|phase| served(phase, 150));
    let trial = one_trial(&seconds, &[(2.0, FaultCleared, "")]);
    assert_eq!(trial.effects.recovery, Recovery::After(Span::ZERO));
}

#[test]
fn a_fault_that_misses_its_planned_phase_makes_the_trial_invalid() {
    let cause = |planned: Option<Phase>, commanded: f64, effective: f64| {
        let (run, setup) = (run(), setup("etcd", 1));
        let mut writer = run.trial(setup, wall()).unwrap();
        writer.fault_phases(planned);
        for (phase, starts) in [(Baseline, 0..4), (Fault, 4..6), (Phase::Recovery, 6..9)] {
            for start in starts {
                writer
                    .interval(&second(phase, start.into(), &[1000; 50]))
                    .unwrap();
            }
        }
        for (at, kind) in [
            (commanded, FaultCommanded),
            (effective, FaultEffective),
            (effective + 2.0, FaultCleared),
        ] {
            writer.event(&event(at, kind)).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
        analyse(&run, &[]).cells[0].trials[0].record.invalid_cause()
    };
    let late = Some(InvalidCause::FaultLate);
    assert_eq!(cause(Some(Fault), 4.0, 4.1), None);
    assert_eq!(cause(Some(Fault), 6.5, 6.6), late);
    assert_eq!(cause(Some(Fault), 4.0, 6.6), late);
    assert_eq!(cause(Some(Phase::Recovery), 6.5, 6.6), None);
    // An earlier version stored no plan.
    assert_eq!(cause(None, 4.0, 6.6), late);
}

#[test]
fn a_rising_baseline_is_mentioned_only_if_it_could_change_the_conclusion() {
    let rising = [500, 500, 750, 750, 1000, 1000].map(|count| served(Baseline, count));
    let seconds = [&rising[..], &[served(Fault, 1000); 6]].concat();
    let run = run();
    (1..=3).for_each(|number| write(&run, number, &seconds, &[]));
    for (expectations, is_mentioned) in [
        (&[][..], true),
        (&[r#"{"of": "throughput", "at_least": "90%"}"#], true),
        (&[r#"{"of": "p50", "at_most": "50ms"}"#], false),
    ] {
        let analysis = analyse(&run, expectations);
        let answer = results::answer::Answer::of(&analysis);
        let said = results::answer::Digest::of(&analysis, &answer, "run".as_ref()).markdown();
        assert_eq!(said.contains("getting faster"), is_mentioned, "{said}");
    }
}
