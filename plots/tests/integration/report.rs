//! Tests the figures and the report of a run, including the escaping of hostile content in its files.

use std::fs;
use std::path::PathBuf;

use depbench_plots::{PlotError, ReportFiles, report};
use results::{Analysis, InvalidCause, RunDir, Validity};

use crate::support::*;

fn draw(run: &RunDir) -> Result<ReportFiles, PlotError> {
    report(run, &Analysis::of(run)?)
}

fn svg(run: &RunDir, name: &str) -> String {
    fs::read_to_string(run.path().join("figures").join(name)).expect("the figure is there")
}

fn texts(svg: &str) -> Vec<&str> {
    svg.lines()
        .filter(|line| line.starts_with("<text"))
        .filter_map(|line| line.split_once('>')?.1.strip_suffix("</text>"))
        .collect()
}

fn assert_texts(svg: &str, expected: &[&str]) {
    let texts = texts(svg);
    for text in expected {
        assert!(texts.contains(text), "{text} in {texts:?}");
    }
}

#[test]
fn draws_all_figures_and_the_report_of_a_comparison() {
    let dir = tempfile::tempdir().unwrap();
    let run = comparison(&dir.path().join("run")).unwrap();
    let drawn = draw(&run).unwrap();
    // Systems, small multiples, throughput, distribution, and a timeline for each of twelve trials; each as SVG, PNG, PDF and CSV.
    assert_eq!(drawn.figures.len(), 4 * (4 + 12));
    for data in drawn
        .figures
        .iter()
        .filter(|path| path.extension().unwrap() == "csv")
    {
        assert!(
            fs::read_to_string(data).unwrap().lines().count() > 8,
            "{data:?}"
        );
    }

    let bars = svg(&run, "throughput.svg");
    // `invalid` marks a cell without a valid trial.
    let expected = [
        "depfast-raft",
        "share 5%",
        "1 of 3 trials invalid",
        "invalid",
    ];
    assert_texts(&bars, &expected);
    let words = texts(&bars);
    // The axis has three numbers, and three cells have three bars each. The fourth has none.
    let is_number = |text: &str| text.replace(',', "").parse::<u32>().is_ok();
    let numbers = words.iter().filter(|text| is_number(text)).count();
    assert_eq!(numbers, 3 + 3 * 3, "{words:?}");
    assert!(
        !bars.contains("no netem")
            && fs::read_to_string(&drawn.html)
                .unwrap()
                .contains("no netem")
    );
    // Both systems share the panel of each severity.
    let curves = svg(&run, "latency-cdf.svg");
    for name in ["depfast-raft", "etcd", "share 5%"] {
        assert_eq!(
            texts(&curves).iter().filter(|text| **text == name).count(),
            1,
            "{name}"
        );
    }

    let timeline = svg(&run, "timeline-etcd,share=5pct-1.svg");
    let expected = [
        "warmup",
        "baseline",
        "fault",
        "recovery",
        "p50",
        "p99",
        "fault on s2",
        "leader change",
        "process exit",
        "client notice",
        "requests failed",
        "with the fault: s2",
        "operations/s",
        "latency (ms)",
    ];
    assert_texts(&timeline, &expected);
    assert!(timeline.contains("<title>18.000 s, leader change s3: s2 → s3, term 5</title>"));
    let invalid = svg(&run, "timeline-etcd,share=50pct-1.svg");
    let is_reason = |text: &&str| text.starts_with("invalid: fault `slow`");
    assert!(texts(&invalid).iter().any(is_reason));

    let page = fs::read_to_string(drawn.html).unwrap();
    assert_eq!(page.matches("<svg").count(), 4 + 12);
    assert!(page.contains("etcd, share 50%, trials 1, 2, 3"));
    let (opening, _) = page.split_once("<h2").unwrap();
    assert!(
        opening.contains("id=\"digest\"")
            && opening.contains("by system and fault")
            && opening.contains("second by second")
    );
    // In its outage etcd served fewer than 99 of 100.
    assert!(page.contains("<td data-of=\"p99 (ms)\">not served</td>"));
    assert!(page.contains("the remaining requests were not served"));
    // The report needs no other file.
    for outside in ["src=", "@import", "stylesheet", "url("] {
        assert!(!page.contains(outside), "{outside}");
    }
    let links = page.split("<a href=\"").skip(1);
    let links: Vec<&str> = links.filter_map(|rest| rest.split('"').next()).collect();
    let files = links.iter().filter(|link| !link.starts_with('#'));
    assert_eq!(files.clone().count(), drawn.figures.len());
    for file in files {
        assert!(run.path().join(file).is_file(), "{file}");
    }
}

/// The second figure of HotOS'21: clients, and three groups of which one has a wait on a single member.
#[test]
fn draws_the_wait_graph_of_three_groups() {
    let dir = tempfile::tempdir().unwrap();
    let run = three_groups(&dir.path().join("run")).unwrap();
    let drawn = draw(&run).unwrap();
    let figure = drawn.figures.iter().find(|path| {
        let name = path.file_name().unwrap().to_str().unwrap();
        name.starts_with("waits-") && name.ends_with(".svg")
    });
    let figure = fs::read_to_string(figure.unwrap()).unwrap();
    assert_texts(&figure, &["shard 1", "shard 2", "shard 3", "c1", "s9"]);
    assert_texts(&figure, &["waits for this one"]);
    let words = texts(&figure);
    for (label, count) in [("2/3 × 12k", 6), ("1/1 × 90k", 3), ("1/1", 1)] {
        let found = words.iter().filter(|word| **word == label);
        assert_eq!(found.count(), count, "{label}");
    }
    let page = fs::read_to_string(drawn.html).unwrap();
    assert!(page.contains("Slowness spreads along edges"));
}

#[test]
fn drawing_is_deterministic() {
    let dir = tempfile::tempdir().unwrap();
    let run = single(&dir.path().join("run")).unwrap();
    let draw = |run: &RunDir| -> Vec<Vec<u8>> {
        let figures = draw(run).unwrap().figures;
        figures.iter().map(|path| fs::read(path).unwrap()).collect()
    };
    let before = draw(&run);
    assert_eq!(before, draw(&RunDir::open(run.path()).unwrap()));
}

#[test]
fn crowded_figures_stay_within_their_edges() {
    let dir = tempfile::tempdir().unwrap();
    let run = crowded(&dir.path().join("run")).unwrap();
    draw(&run).unwrap();
    let bars = svg(&run, "throughput.svg");
    // The two shares differ in their fault, so that their names must too.
    let words = texts(&bars);
    let is_share = |text: &&str| text.starts_with("quota.share 5%");
    assert!(words.iter().any(is_share), "{words:?}");
    assert!(!bars.contains("x=\"-"), "no text starts left of the figure");
}

#[test]
fn a_sweep_of_clients_gives_the_curve() {
    let dir = tempfile::tempdir().unwrap();
    let run = client_sweep(&dir.path().join("run")).unwrap();
    draw(&run).unwrap();
    let curve = svg(&run, "latency-throughput.svg");
    assert_texts(
        &curve,
        &[
            "depfast-raft",
            "etcd",
            "median latency (ms)",
            "p99 latency (ms)",
            "1",
            "256",
        ],
    );
    assert_texts(&curve, &["throughput (operations/s)"]);
    assert!(curve.contains("<title>64 clients: "));
}

#[test]
fn a_run_without_trials_or_with_only_a_begun_one_is_still_reported() {
    let dir = tempfile::tempdir().unwrap();
    let run = new_run(&dir.path().join("run"), "x", &[]).unwrap();
    let drawn = draw(&run).unwrap();
    assert!(drawn.figures.is_empty());
    let page = fs::read_to_string(drawn.html).unwrap();
    assert!(page.contains("No trial was started."));

    write_trial(&run, &Cell::new("etcd", 500.0, 2.0, 0.9), 0, 1, None).unwrap();
    let page = fs::read_to_string(draw(&run).unwrap().html).unwrap();
    assert!(page.contains("incomplete: the trial did not run to its end"));
    assert!(page.contains("no trial was valid, so there are no numbers"));
}

#[test]
fn nothing_in_the_files_becomes_markup() {
    let hostile = "</title></style><script>alert(1)</script><img src=x onerror=alert(1)>\"'&";
    let dir = tempfile::tempdir().unwrap();
    let mut environment = environment("x", &[hostile]).unwrap();
    environment.provider = hostile.to_owned();
    environment.command = vec![hostile.to_owned()];
    environment
        .versions
        .insert(hostile.to_owned(), hostile.to_owned());
    environment.machines[0].host = hostile.to_owned();
    let run = RunDir::create(&dir.path().join("run"), hostile, &environment).unwrap();
    let leaked: &'static str = Box::leak(hostile.to_owned().into_boxed_str());
    let cell = Cell::new(leaked, 300.0, 2.0, 0.9).setting(leaked, hostile);
    let reason = hostile.to_owned();
    write_trial(&run, &cell, 0, 1, Some(Validity::Valid)).unwrap();
    write_trial(
        &run,
        &cell,
        0,
        2,
        Some(Validity::invalid(InvalidCause::Unknown, reason)),
    )
    .unwrap();
    let drawn = draw(&run).unwrap();
    let is_text = |path: &&PathBuf| path.extension().is_some_and(|end| end == "svg");
    let figures = drawn.figures.iter().filter(is_text);
    for path in figures.chain([&drawn.html, &run.path().join("junit.xml")]) {
        let text = fs::read_to_string(path).unwrap();
        let harmless = !text.contains("<script>alert") && !text.contains("<img");
        assert!(harmless, "{path:?}");
        let name = text.contains("&lt;script&gt;") || text.contains("&#60;script&#62;");
        assert!(name, "{path:?} shows the name");
    }
}

#[test]
fn replaces_bidi_overrides_and_terminal_controls() {
    let dir = tempfile::tempdir().unwrap();
    let run = foreign(&dir.path().join("run")).unwrap();
    let drawn = draw(&run).unwrap();
    let bars = svg(&run, "throughput.svg");
    let page = fs::read_to_string(drawn.html).unwrap();
    for text in [&bars, &page] {
        assert!(text.contains("/opt/日本語/redis") && text.contains("\u{fffd}sider"));
        let obeyed = |c: char| c == '\u{202e}' || (c.is_control() && !c.is_whitespace());
        assert!(!text.contains(obeyed));
    }
    // The end of a long path is kept, because it distinguishes the path from others.
    let words = texts(&bars);
    let left_out = words.iter().position(|line| *line == "…").unwrap();
    assert!(words[left_out + 1..][..2].concat().ends_with("/redis"));
}

#[test]
fn a_report_that_cannot_be_written_names_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let run = single(&dir.path().join("run")).unwrap();
    fs::create_dir(run.path().join("report.html")).unwrap();
    let error = draw(&run).unwrap_err().to_string();
    let names_it = error.contains("cannot write") && error.contains("report.html");
    assert!(names_it, "{error}");
}

/// Returns the report's finding for a cell with `trials` trials and `outage` seconds of outage.
fn finding(trials: u32, outage: u32) -> String {
    let dir = tempfile::tempdir().unwrap();
    let run = new_run(&dir.path().join("run"), "x", &[]).unwrap();
    let mut cell = Cell::new("etcd", 100.0, 4.0, 0.5);
    cell.outage = outage;
    for number in 1..=trials {
        write_trial(&run, &cell, 0, number, Some(Validity::Valid)).unwrap();
    }
    let page = fs::read_to_string(draw(&run).unwrap().html).unwrap();
    let (_, finding) = page.split_once("<p>With the fault, ").unwrap();
    finding.split_once("</p>").unwrap().0.to_owned()
}

#[test]
fn the_wording_of_the_answer_reflects_its_certainty() {
    let five = finding(5, 0);
    assert!(
        five.starts_with("throughput fell by about ") && five.contains(", from 0."),
        "{five}"
    );
    assert!(
        five.contains("The service was normal again within "),
        "{five}"
    );
    let single = finding(1, 0);
    assert!(
        single.starts_with("throughput was 0.") && !single.contains("fell"),
        "{single}"
    );
}

#[test]
fn an_outage_has_a_sentence_of_its_own() {
    let part = finding(2, 3);
    let said = ". No client was served for 3.0 s of the fault phase. ";
    assert!(part.contains(said), "{part}");
    assert!(
        part.contains("The leader changed in every trial, within "),
        "{part}"
    );
    let all = finding(5, 15);
    let start = "throughput fell to zero; p99 is unknown because too many requests were not served. No client was served in the fault phase.";
    assert!(all.starts_with(start), "{all}");
}
