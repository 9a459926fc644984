//! Tests the answer of a run, as shown in the terminal and in Markdown.

use depbench_results as results;
use results::Analysis;
use results::answer::Answer;
use results::*;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

const SLOW: &str = "one follower at 5 % of its CPU";

/// A cell: its target, its settings, its fault in words, and how many of 1,000 operations a second the fault leaves.
type Cell<'a> = (&'a str, &'a [(&'a str, &'a str)], &'a str, usize);

/// Analyses a run with `trials` trials of each cell, which differ by a few per cent. The trials in `invalid` are
/// invalid in every cell.
fn analysed(cells: &[Cell<'_>], trials: u32, invalid: &[u32], expect: &[&str]) -> Analysis {
    let run = run();
    for (index, (target, settings, _, left)) in cells.iter().enumerate() {
        for number in 1..=trials {
            let settings = settings
                .iter()
                .map(|(path, value)| ((*path).to_owned(), (*value).into()));
            let setup = TrialSetup {
                cell_index: index as u32,
                target: (*target).to_owned(),
                parameters: settings.collect(),
                phases: PhaseSpan::in_turn(
                    [Phase::Baseline, Phase::Fault].map(|phase| (phase, Span::seconds(1))),
                ),
                ..setup(&format!("cell{index}"), number)
            };
            let mut writer = run.trial(setup, wall()).unwrap();
            let left = left * [98, 100, 102][number as usize % 3] / 100;
            let latency = 1_000_000 / left as u64;
            writer
                .interval(&second(Phase::Baseline, 0.0, &[1000; 1000]))
                .unwrap();
            writer
                .interval(&second(Phase::Fault, 1.0, &vec![latency; left]))
                .unwrap();
            let reason = "an agent was lost:\nits last words".to_owned();
            let validity = if invalid.contains(&number) {
                Validity::invalid(InvalidCause::NodeFailed, reason)
            } else {
                Validity::Valid
            };
            writer.finish(validity, wall()).unwrap();
        }
    }
    let mut analysis = Analysis::of(&run).unwrap();
    let faults = analysis.cells.iter().zip(cells);
    let faults = faults
        .map(|(cell, (_, _, fault, _))| ((cell.id.clone(), Phase::Fault), (*fault).to_owned()));
    analysis.faults = faults.collect();
    analysis.expect(&Vec::from_iter(
        expect
            .iter()
            .map(|json| serde_json::from_str(json).unwrap()),
    ));
    analysis
}

fn terminal(analysis: &Analysis) -> String {
    Answer::of(analysis).for_terminal(&table::text(analysis), None)
}

/// The end of the output for several cells, which follows the table of their phases.
fn answer(analysis: &Analysis) -> String {
    terminal(analysis)
        .strip_prefix(&table::text(analysis))
        .unwrap()
        .to_owned()
}

/// Asserts that the non-empty lines start with the expected prefixes.
#[track_caller]
fn assert_begins(text: &str, expected: &[&str]) {
    let mut lines = text.lines().filter(|line| !line.is_empty());
    for start in expected {
        assert!(
            lines.next().unwrap().starts_with(start),
            "`{start}` in:\n{text}"
        );
    }
}

#[test]
fn the_answer_names_the_fault_and_comes_first() {
    let analysis = analysed(&[("etcd", &[], SLOW, 250)], 6, &[], &[]);
    let text = terminal(&analysis);
    let answer = text.lines().next().unwrap();
    let start =
        "With one follower at 5 % of its CPU, throughput fell to about a quarter (0.25, from 0.2";
    assert_begins(
        &text,
        &[
            start,
            "Verdict: measured. All 6 trials are valid",
            "Caveats: no CPU budgets; no separate disks. See the report.",
            "cell ",
        ],
    );
    assert!(answer.ends_with("); p99 rose about fourfold."), "{answer}");
    let markdown = Answer::of(&analysis).markdown();
    assert!(markdown.starts_with(answer), "{markdown}");
    let caveats = "<details><summary>Caveats: no CPU budgets; no separate disks.</summary>\n\n- no CPU budgets: not root.\n\n</details>";
    assert!(markdown.contains(caveats), "{markdown}");
}

#[test]
fn the_answer_gives_the_smallest_loss_of_the_slow_member() {
    let answer = |used_during: &[f64]| {
        let run = run();
        for (number, used) in (1..).zip(used_during) {
            let phases = PhaseSpan::in_turn(
                [Phase::Baseline, Phase::Fault].map(|phase| (phase, Span::seconds(1))),
            );
            let mut writer = run
                .trial(
                    TrialSetup {
                        phases,
                        ..setup("cell", number)
                    },
                    wall(),
                )
                .unwrap();
            for (phase, start) in [(Phase::Baseline, 0.0), (Phase::Fault, 1.0)] {
                writer
                    .interval(&second(phase, start, &[1000; 100]))
                    .unwrap();
            }
            for (moment, probe, value) in [
                (ProbeMoment::Before, "cpus_used", 0.2),
                (ProbeMoment::During, "cpus_used", *used),
                (ProbeMoment::During, "cpu_capacity", 8.0),
            ] {
                let reading = ProbeReading {
                    at: seconds(1.0),
                    fault: "slow".parse().unwrap(),
                    node: "s2".parse().unwrap(),
                    moment,
                    probe: probe.to_owned(),
                    value,
                    unit: "cpu".to_owned(),
                };
                writer.probe(&reading).unwrap();
            }
            writer.finish(Validity::Valid, wall()).unwrap();
        }
        terminal(&Analysis::of(&run).unwrap())
    };
    for (used, expected) in [
        (
            &[0.01][..],
            "The fault cut the CPU use of s2 by 95 %, from 0.200 to 0.010 CPUs.",
        ),
        (
            &[0.01, 0.17],
            "Where it was mildest, the fault cut the CPU use of s2 by 15 %",
        ),
        (&[0.21], "The fault did not reduce the CPU use of s2"),
    ] {
        let text = answer(used);
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_single_trial_reports_only_ratios_and_gives_advice() {
    let text = terminal(&analysed(&[("etcd", &[], SLOW, 500)], 1, &[], &[]));
    let answer =
        format!("With {SLOW}, throughput was 0.50 times normal; p99 was 2.00 times normal.");
    assert_begins(
        &text,
        &[
            &answer,
            "Verdict: measured.",
            "This is based on a single trial, which gives no confidence interval",
        ],
    );
    assert!(text.contains("--trials 5"), "{text}");
}

#[test]
fn cells_are_named_by_what_differs_and_the_fault_once() {
    let share = |share| {
        [
            ("faults.slow.type.cpu.quota.share", share),
            ("workload.clients", "8"),
        ]
    };
    let cells: [Cell<'_>; 3] = [
        ("redis", &share("5%"), SLOW, 1000),
        ("etcd", &share("5%"), SLOW, 500),
        (
            "etcd",
            &share("50%"),
            "one follower at 50 % of its CPU",
            800,
        ),
    ];
    assert_begins(
        &answer(&analysed(&cells, 6, &[], &[])),
        &[
            "With the fault of each cell (worst first",
            "cell             throughput          p99",
            "etcd, share 5%   0.50x [",
            "etcd, share 50%  0.80x [",
            "redis, share 5%  1.00x [",
            "Verdict: measured.",
        ],
    );
    let bound = r#"{"of": "throughput", "at_least": "0.1x"}"#;
    assert_begins(
        &answer(&analysed(&cells[..2], 6, &[], &[bound])),
        &[
            "With one follower at 5 % of its CPU (",
            "cell   verdict",
            "etcd   pass",
            "redis  pass",
            "Verdict: pass",
        ],
    );
}

#[test]
fn the_first_line_says_why_a_run_failed_or_is_undecided() {
    let cells: [Cell<'_>; 2] = [("redis", &[], SLOW, 800), ("etcd", &[], SLOW, 500)];
    let at_least = |bound| format!(r#"{{"of": "throughput", "at_least": "{bound}x"}}"#);
    let failed = analysed(&cells, 7, &[7], &[&at_least(0.9)]);
    let why = "For etcd with one follower at 5 % of its CPU, throughput was expected to be at least 0.9 times normal, but it was 0.50 (from 0.4";
    let invalid =
        "Trial 7 (etcd) is invalid: an agent was lost. The verdict is the same for 1 more trial.";
    let text = answer(&failed);
    assert_begins(
        &text,
        &[&format!("Verdict: fail. {why}"), invalid, "With one"],
    );
    assert!(
        text.contains("). The verdict is the same for 1 more cell.\n"),
        "{text}"
    );
    assert_begins(&Answer::of(&failed).markdown(), &[why, invalid, "With one"]);

    let mut open = analysed(&cells[..1], 6, &[], &[&at_least(0.8)]);
    let why = "With one follower at 5 % of its CPU, it is undecided whether throughput is at least 0.8 times normal: it was 0.80 (from 0.7";
    assert_begins(&terminal(&open), &[&format!("Verdict: undecided. {why}")]);
    open.planned = Some(9);
    assert_begins(
        &terminal(&open),
        &[
            "Verdict: undecided. Only 6 of 9 planned trials were run.",
            why,
        ],
    );

    let near = terminal(&analysed(&cells[..1], 6, &[], &[&at_least(0.795)]));
    let first = near.lines().next().unwrap();
    assert!(
        first.contains("). Measuring for about ") && first.ends_with(" more should decide it."),
        "{near}"
    );

    let none = terminal(&analysed(&cells[..1], 2, &[1, 2], &[&at_least(0.8)]));
    assert_begins(
        &none,
        &[
            "Verdict: undecided. Trials 1 and 2 are invalid: an agent was lost.",
            "With one follower at 5 % of its CPU, no trial was valid",
        ],
    );
}

#[test]
fn the_overview_lists_only_the_worst_of_many_cells() {
    let clients = Vec::from_iter((0..60).map(|clients| clients.to_string()));
    let settings = Vec::from_iter(
        clients
            .iter()
            .map(|clients| [("workload.clients", clients.as_str())]),
    );
    let cells = settings.iter().enumerate().map(|(index, settings)| {
        (
            "etcd",
            &settings[..],
            SLOW,
            if index == 50 { 100 } else { 1000 },
        )
    });
    let analysis = analysed(&Vec::from_iter(cells), 5, &[], &[]);
    let text = answer(&analysis);
    let tally = "Of 60 cells, throughput fell in 1 and stayed within 10 % in 59.";
    assert_begins(&text, &[tally, "With one", "cell ", "clients 50  0.10x ["]);
    assert!(
        text.contains("the worst 20 of 60 cells") && text.lines().count() < 30,
        "{text}"
    );
    let markdown = Answer::of(&analysis).markdown();
    let (shown, folded) = markdown.split_once("<details><summary>Each cell").unwrap();
    assert_eq!(shown.matches("| clients ").count(), 20);
    assert_eq!(folded.matches("**clients ").count(), 60);
}

#[test]
fn the_tally_leaves_out_cells_without_a_fault() {
    let cell: Cell<'_> = ("etcd", &[], SLOW, 500);
    let mut analysis = analysed(&[cell; 21], 5, &[], &[]);
    for trial in &mut analysis.cells[0].trials {
        trial.record.setup.phases.truncate(1);
    }
    let text = terminal(&analysis);
    let tally = "Of 20 cells with a fault, throughput fell in 20.";
    assert!(text.contains(tally), "{text}");
}

#[test]
fn escapes_user_text_in_markdown() {
    let mut analysis = analysed(
        &[("<b>", &[], "<i>", 500), ("[a](b)", &[], "<i>", 500)],
        1,
        &[],
        &[],
    );
    analysis.limitations = vec!["no </summary><img>: <img>".to_owned()];
    let markdown = Answer::of(&analysis).markdown().replace("\\<", "");
    assert!(
        !["<b>", "<i>", "<img", "[a]("]
            .iter()
            .any(|markup| markdown.contains(markup)),
        "{markdown}"
    );
}

#[test]
fn a_slightly_slower_service_has_recovered() {
    let is_reported = |fault: usize, recovery: usize| {
        let run = run();
        let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
        let phases = [
            (Phase::Baseline, 1000, 4),
            (Phase::Fault, fault, 2),
            (Phase::Recovery, recovery, 3),
        ];
        let seconds = phases
            .into_iter()
            .flat_map(|(phase, served, seconds)| vec![(phase, served); seconds]);
        for (at, (phase, served)) in (0..).zip(seconds) {
            writer
                .interval(&second(phase, f64::from(at), &vec![1000; served]))
                .unwrap();
        }
        for (at, kind) in [
            (4.0, EventKind::FaultEffective),
            (6.0, EventKind::FaultCleared),
        ] {
            writer.event(&event(at, kind)).unwrap();
        }
        writer.finish(Validity::Valid, wall()).unwrap();
        terminal(&Analysis::of(&run).unwrap()).contains("did not return to normal")
    };
    assert_eq!(
        [
            is_reported(1000, 900),
            is_reported(500, 900),
            is_reported(1000, 500)
        ],
        [false, false, true]
    );
}
