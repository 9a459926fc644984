//! A crash is a result, and the trials that survived cannot make up for it.

use depbench_results as results;
use results::Analysis;
use results::answer::Answer;
use results::regression::{Calibration, RunComparison, RunMetrics};
use results::stats::BoundVerdict::{Inside, Outside, Undecided};
use results::*;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

const SOUND: &str = "vvvvvv";
const CRASHES: &str = "vvvvvvci";

/// A run whose cells have a letter for each trial: valid, crashed or invalid. The fault costs the valid ones nothing.
fn analysed(cells: &[&str]) -> (TempRun, Analysis) {
    let run = run();
    for (index, trials) in cells.iter().enumerate() {
        for (number, kind) in (1..).zip(trials.chars()) {
            let mut setup = setup(&format!("cell{index}"), number);
            setup.phases = PhaseSpan::in_turn(
                [Phase::Baseline, Phase::Fault].map(|phase| (phase, Span::seconds(1))),
            );
            let mut writer = run.trial(setup, wall()).unwrap();
            let (served, validity) = match kind {
                'v' => (1000, Validity::Valid),
                _ => (
                    1,
                    Validity::Invalid {
                        cause: InvalidCause::MemberEnded,
                        reason: "it ended".to_owned(),
                    },
                ),
            };
            writer
                .interval(&second(Phase::Baseline, 0.0, &[1000; 1000]))
                .unwrap();
            writer
                .interval(&second(Phase::Fault, 1.0, &vec![1000; served]))
                .unwrap();
            if kind == 'c' {
                writer.crashed(Crash {
                    node: "s1".parse().unwrap(),
                    cause: "exit code 2".to_owned(),
                    last_words: "=panic".to_owned(),
                });
            }
            writer.finish(validity, wall()).unwrap();
        }
    }
    let analysis = Analysis::of(&run).unwrap();
    (run, analysis)
}

fn metrics(trials: &str) -> RunMetrics {
    let (run, analysis) = analysed(&[trials]);
    let metrics = RunMetrics::of(run.environment(), &analysis, |_| serde_json::Value::Null);
    metrics.write(run.path()).unwrap();
    RunMetrics::read(&run.path().join(RunMetrics::FILE)).unwrap()
}

#[test]
fn one_crash_breaks_an_expectation_that_other_trials_meet() {
    let (run, mut analysis) = analysed(&[SOUND, CRASHES]);
    assert_eq!(Answer::of(&analysis).verdict, Outside);
    analysis
        .expect(&[serde_json::from_str(r#"{"of": "throughput", "at_least": "0.5x"}"#).unwrap()]);
    let verdicts = [0, 1].map(|cell| analysis.cells[cell].expectations[0].verdict);
    assert_eq!(verdicts, [Inside, Outside]);
    assert_eq!(
        analysis.cells[1].phase(Phase::Fault).unwrap().rps.min,
        1000.0
    );
    assert_eq!(analysis.cells[1].invalid().len(), 1);
    let worst = &Answer::of(&analysis).paragraphs[0].text;
    assert!(
        worst.contains("crashed, 1 of 7, and its log says \"=panic\". In the 6 trials without"),
        "{worst}"
    );

    write_tables(&run, &analysis).unwrap();
    let read = |file| std::fs::read_to_string(run.path().join(file)).unwrap();
    assert!(read("crashes.csv").ends_with("last_words\ncell1,etcd,{},1,7,'=panic\n"));
    assert!(read("summary.csv").contains("cell1,etcd,{},fault,all,6,2,"));
}

#[test]
fn a_candidate_is_worse_only_if_it_alone_crashes() {
    for (sides, outcome, verdict) in [
        ([SOUND, "vvvvvc"], ComparisonOutcome::Worse, Outside),
        (["vvvvvc", SOUND], ComparisonOutcome::Undecided, Undecided),
        (["c", "c"], ComparisonOutcome::Undecided, Outside),
    ] {
        let (_run, mut analysis) = analysed(&sides);
        let cells = [&analysis.cells[0], &analysis.cells[1]];
        let comparison = CandidateComparison::of(
            "etcd".to_owned(),
            cells,
            &[Metric::Throughput],
            &[],
            "20%".parse().unwrap(),
        );
        assert_eq!(comparison.outcome(), outcome);
        assert!(comparison.sentence().contains(" crashed, 1 of "));
        analysis.comparisons = vec![comparison];
        assert_eq!(Answer::of(&analysis).verdict, verdict);
    }
}

#[test]
fn a_run_that_crashes_passes_no_comparison() {
    for (a, b, verdict) in [
        (SOUND, CRASHES, Outside),
        (SOUND, "c", Outside),
        (CRASHES, CRASHES, Undecided),
        (CRASHES, SOUND, Inside),
    ] {
        for names in [&[][..], &["baseline.throughput".to_owned()]] {
            let comparison = RunComparison::of(&metrics(a), &metrics(b), Some(0.5), names);
            assert_eq!(
                Assertion::overall(&comparison.assertions()),
                verdict,
                "{comparison:?}"
            );
        }
    }
}

#[test]
fn no_bound_is_proposed_from_survivors() {
    let calibration = Calibration::of(&[metrics(CRASHES)], &[Metric::Throughput]);
    assert_eq!(
        calibration.yaml,
        "expect:\n  # no bound for etcd: cell0 crashed, 1 of 7\n"
    );
}

#[test]
fn no_trial_is_added_after_a_crash() {
    let rule = serde_json::from_str(r#"{"until": "decided", "longest": "600s"}"#).unwrap();
    let wanted =
        |trials, least| Blocks::of(&[&analysed(&[trials]).1.cells[0]]).wanted(least, rule, false);
    assert_eq!(
        [wanted("vi", 2), wanted("vc", 2), wanted("vc", 5)],
        [3, 2, 5]
    );
}
