//! Tests load programs that report only some values. Missing values are empty in CSV files, and are shown as unknown.

use std::time::Duration;

use depbench_results as results;
use depbench_results::answer::{caveats, outages, unreported};
use results::answer::Answer;
use results::stats::{BoundVerdict, TrialData};
use results::{Analysis, *};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

const P99_AT_MOST_TWICE: &str = r#"{"of": "p99", "at_most": "2x"}"#;

/// Writes a valid trial with four seconds of baseline and two with the fault. `tell` fills in each interval.
fn trial(run: &RunDir, tell: impl Fn(&mut Interval)) {
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    let phases = [[Phase::Baseline; 4].as_slice(), &[Phase::Fault; 2]].concat();
    for (start, phase) in phases.into_iter().enumerate() {
        let mut interval = second(phase, start as f64, &[]);
        interval.op = Ops::All;
        interval.ok = 100;
        tell(&mut interval);
        writer.interval(&interval).unwrap();
    }
    let fault = [
        (4.0, EventKind::FaultCommanded),
        (4.0, EventKind::FaultEffective),
    ];
    for (at, kind) in fault {
        let event = event(at, kind).of("slow".parse().unwrap());
        writer.event(&event).unwrap();
    }
    writer.finish(Validity::Valid, wall()).unwrap();
}

fn read(run: &RunDir, file: &str) -> String {
    std::fs::read_to_string(run.path().join(file)).unwrap()
}

#[test]
fn handles_programs_that_report_only_throughput_and_a_mean() {
    let run = run();
    trial(&run, |second| {
        second.failures = FailureDetail::Nothing;
        second.figures.mean = Some(0.5);
    });
    let intervals = read(&run, "trials/etcd/1/intervals.csv");
    let first = intervals.lines().nth(1).unwrap();
    // The empty fields are the total of errors, their seven kinds, the late and dropped requests, and three latencies.
    let expected = format!(
        "baseline,0.000,1.000,all,100,100.0{}0.500,,,,,,,,,",
        ",".repeat(14)
    );
    assert_eq!(first, expected);

    let mut analysis = Analysis::of(&run).unwrap();
    analysis.expect(&[serde_json::from_str(P99_AT_MOST_TWICE).unwrap()]);
    let cell = &analysis.cells[0];
    let baseline = cell.trials[0].phase(Phase::Baseline, Ops::All).unwrap();
    assert_eq!(
        (baseline.n, baseline.errors, baseline.dropped),
        (400, None, None)
    );
    assert_eq!((baseline.latency, baseline.of_all), (None, None));
    assert_eq!((baseline.mean, baseline.max), (Some(0.5), None));
    let fault = cell.phase(Phase::Fault).unwrap();
    assert_eq!(
        cell.ratio(&Metric::Throughput, Phase::Fault)
            .unwrap()
            .estimate,
        1.0
    );
    assert_eq!(
        (fault.errors, cell.ratio(&Metric::P99, Phase::Fault)),
        (None, None)
    );
    assert_eq!(cell.expectations[0].verdict, BoundVerdict::Undecided);

    write_tables(&run, &analysis).unwrap();
    let trials = read(&run, "trials.csv");
    let first = trials.lines().nth(1).unwrap();
    assert!(
        first.contains("baseline,all,400,,,,4.000,100.0,,"),
        "{first}"
    );
    let text = table::text(&analysis);
    let row = text
        .lines()
        .find(|line| line.contains("baseline "))
        .unwrap();
    assert_eq!(row.matches("unknown").count(), 2, "{row}");
    assert!(row.contains("mean 0.5"), "{row}");
    let expected = "does not report whether requests failed, the percentiles of a phase, whether latency counts from";
    let text = unreported(&analysis.cells[0]).unwrap();
    assert!(text.contains(expected), "{text}");
}

#[test]
fn errors_without_a_reason_count() {
    let run = run();
    trial(&run, |second| {
        second.failures = FailureDetail::Count;
        second.errors.insert(ErrorKind::Unknown, 3);
        second.figures = LatencyFigures {
            mean: None,
            p50: Some(1.0),
            p99: Some(2.0),
            max: Some(second.start.seconds()),
        };
    });
    let data = TrialData::load(&run.trials().unwrap()[0]).unwrap();
    assert_eq!(data.intervals[0].errors[&ErrorKind::Unknown], 3);
    assert_eq!(
        (data.slots()[0].p99_ms, data.slots()[0].errors),
        (Some(2.0), Some(3))
    );
    let analysis = Analysis::of(&run).unwrap();
    let baseline = analysis.cells[0].trials[0].phase(Phase::Baseline, Ops::All);
    let baseline = baseline.unwrap();
    assert_eq!((baseline.errors, baseline.late), (Some(12), None));
    // The maximum of a phase can be derived from its seconds, but the p99 cannot.
    assert_eq!((baseline.max, baseline.of_all), (Some(3.0), None));
    let text = Answer::of(&analysis).markdown();
    assert!(
        text.contains("does not report why requests failed, the"),
        "{text}"
    );
}

#[test]
fn a_distribution_gives_percentiles() {
    let run = run();
    trial(&run, |second| {
        second.failures = FailureDetail::Count;
        second.errors.insert(ErrorKind::Unknown, 3);
        (0..100).for_each(|_| second.latency.record_micros(1000));
    });
    let analysis = Analysis::of(&run).unwrap();
    let baseline = analysis.cells[0].phase(Phase::Baseline).unwrap();
    let of_all = baseline.of_all.unwrap();
    assert_eq!((of_all.p50.median, of_all.p99.median), (1.0, f64::INFINITY));
    let told = unreported(&analysis.cells[0]).unwrap();
    assert!(!told.contains("percentiles"), "{told}");
}

/// Analyses a load program that prints a line at intervals of `every` seconds from `offset` on. It is served 100 times
/// a second, except while the only server is paused for `pause` seconds at the start of the fault phase. That phase
/// lasts from 30 s to 70 s.
fn paused(offset: f64, every: f64, pause: f64) -> Analysis {
    let run = run();
    let lengths = [(Phase::Baseline, 30), (Phase::Fault, 40)];
    let phases = PhaseSpan::in_turn(lengths.map(|(phase, length)| (phase, Span::seconds(length))));
    let setup = TrialSetup {
        phases: phases.clone(),
        ..setup("redis", 1)
    };
    let mut writer = run.trial(setup, wall()).unwrap();
    for start in (0..300).map(|line| offset + f64::from(line) * every) {
        let end = start + every;
        let holds = |span: &&PhaseSpan| span.start <= seconds(start) && seconds(end) <= span.end();
        if let Some(span) = phases.iter().find(holds) {
            let length = Duration::from_secs_f64(every).into();
            let mut interval = Interval::new(span.phase, seconds(start), length, Ops::All);
            let paused = (end.min(30.0 + pause) - start.max(30.0)).max(0.0);
            interval.ok = (100.0 * (every - paused)).round() as u64;
            interval.failures = FailureDetail::Nothing;
            writer.interval(&interval).unwrap();
        }
    }
    for (at, kind) in [
        (30.0, EventKind::FaultCommanded),
        (30.0, EventKind::FaultEffective),
        (30.0 + pause, EventKind::FaultCleared),
    ] {
        let event = event(at, kind).of("pause".parse().unwrap());
        writer.event(&event).unwrap();
    }
    writer.finish(Validity::Valid, wall()).unwrap();
    Analysis::of(&run).unwrap()
}

#[test]
fn detects_an_outage_at_any_reporting_interval_and_offset() {
    for every in [0.5, 1.0, 2.0, 10.0] {
        for offset in [0.0, 0.3, 0.62, 0.9].map(|share| share * every) {
            for pause in [28.0, 40.0] {
                let analysis = paused(offset, every, pause);
                let cell = &analysis.cells[0];
                let ratio = cell.ratio(&Metric::Throughput, Phase::Fault);
                let case = format!("every {every} s from {offset} s on, paused for {pause} s");
                assert!(
                    ratio.is_some_and(|ratio| ratio.estimate < 0.01),
                    "{case}: {ratio:?}"
                );
                assert!(
                    outages(cell)[0].starts_with("no client was served"),
                    "{case}"
                );
            }
        }
    }
}

#[test]
fn unreported_time_is_listed_as_a_caveat() {
    let holes = |every| {
        let caveats = caveats(&paused(0.6 * every, every, 40.0).cells[0]);
        let mut caveats = Vec::from_iter(caveats.into_iter().map(|(_, caveat)| caveat));
        caveats.retain(|caveat| caveat.starts_with("there is no data"));
        caveats
    };
    assert_eq!(holes(1.0), [""; 0]);
    let holes = holes(10.0);
    let expected = "there is no data for 10.0 s of the fault phase";
    assert!(holes[1].starts_with(expected), "{holes:?}");
}
