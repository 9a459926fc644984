//! Runs and audits that a release has stored, and everything that is computed from them.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use results::Metric;
use results::regression::RunMetrics;

use super::fixtures::{Release, files, json, names, read, unpack, words};
use super::formats::Formats;
use crate::runs::rows;
use crate::support::lab::Lab;
use crate::support::program::Ended;

/// Removes the files of a folder that do not begin with any of `kept`, so that none of them can pass for a new one.
fn remove_all_but(folder: &Path, kept: &[&str]) {
    for file in files(folder) {
        if !kept.iter().any(|kept| file.starts_with(kept)) {
            fs::remove_file(folder.join(file)).unwrap();
        }
    }
}

/// What a run records. Its other files are computed from these.
const RECORDINGS: [&str; 4] = [
    "trials/",
    "searches/",
    "environment.json",
    "experiment.yaml",
];

/// Returns the records of all trials below a folder, which change if anything is measured again.
fn trial_records(folder: &Path) -> Vec<String> {
    let records = files(folder)
        .into_iter()
        .filter(|file| file.ends_with("trial.json"));
    records.map(|file| read(&folder.join(file))).collect()
}

/// Removes what was computed in `folder`, and asserts that `command` brings all of it back without measuring.
fn assert_written_again(lab: &Lab, folder: &str, kept: &[&str], command: &str) -> Ended {
    println!("depbench {command}");
    let path = lab.path().join(folder);
    let (mut before, trials) = (Formats::of_folder(&path), trial_records(&path));
    // The faults of these runs are harmless, so a cause in them comes from noise, which better rules may dismiss. The run
    // with the searches has a real one.
    if ["runs/phases", "runs/paired"].contains(&folder) {
        before = before.without(&[".diagnoses[]."]);
    }
    if kept.is_empty() {
        fs::remove_dir_all(&path).unwrap();
    } else {
        remove_all_but(&path, kept);
    }
    let ended = lab.depbench(&words(command)).end();
    assert!(matches!(ended.status.code(), Some(0..=2)), "{ended}");
    ended.never_says(&["are left out"]);
    before.assert_kept_in(&Formats::of_folder(&path), folder);
    assert_eq!(trial_records(&path), trials);
    ended
}

/// Returns the exit code and the arguments of the recorded commands that begin with `start`.
fn recorded(release: &Release, start: &str) -> Vec<(i32, String)> {
    let mut commands = release.commands("results.txt");
    commands.retain(|(_, command)| command.starts_with(start));
    commands
}

/// Each recorded command ends with the place of its results.
fn output_of(command: &str) -> &str {
    command.rsplit_once(' ').unwrap().1
}

type Row = HashMap<String, String>;

/// Version 0.5.0 gave the gauge of a slow node more weight than the others, which moved a corrected ratio a little.
fn is_same(column: &str, before: &str, today: &str) -> bool {
    let is_corrected = column.contains("_ratio") && !column.ends_with("_measured");
    let numbers = before.parse::<f64>().ok().zip(today.parse::<f64>().ok());
    before == today
        || (is_corrected
            && numbers.is_some_and(|(before, today)| (today / before - 1.0).abs() < 0.01))
}

fn assert_same_numbers(release: &Release, mut before: Vec<Row>, today: &[Row]) {
    // The fault and recovery phases count different seconds than in version 0.1.0, so they are not compared.
    if release.name.starts_with("0.1.0-") {
        before.retain(|row| ["warmup", "baseline"].contains(&row["phase"].as_str()));
    }
    assert!(!before.is_empty());
    for row in before {
        let is_it = |today: &Row| {
            row.iter()
                .all(|(name, value)| is_same(name, value, &today[name]))
        };
        assert!(today.iter().any(is_it), "{row:?} is none of {today:?}");
    }
}

#[test]
fn runs_are_resumed_with_the_same_files_numbers_and_verdicts() {
    for release in Release::all() {
        let lab = release.unpack("results");
        let runs = recorded(&release, "run ");
        assert_eq!(runs.len(), names(&lab.path().join("runs")).len());
        let phases = lab.path().join("runs/phases");
        let tables = || ["trials.csv", "summary.csv"].map(|table| rows(&phases.join(table)));
        let numbers = tables();
        for (code, command) in runs {
            let run = output_of(&command);
            let verdict = || json(&lab.path().join(run).join("verdict.json"))["verdict"].take();
            let before = verdict();
            let ended = assert_written_again(
                &lab,
                run,
                &RECORDINGS,
                &format!("run --quiet --resume {run}"),
            );
            // A later version may decide what a release left undecided, as version 0.2.0 did for crashes.
            if before != "inconclusive" {
                ended.expect(code);
                assert_eq!(verdict(), before);
            }
        }
        for (before, today) in numbers.into_iter().zip(tables()) {
            assert_same_numbers(&release, before, &today);
        }
    }
}

/// Drawing is costly, and resuming draws the same report, so one run is enough for this command.
#[test]
fn a_run_is_reported_with_the_same_files() {
    let lab = Release::all().pop().unwrap().unpack("results");
    assert_written_again(&lab, "runs/paired", &RECORDINGS, "report runs/paired").expect(0);
}

#[test]
fn runs_are_compared_and_summed_up_in_the_same_files() {
    for release in Release::all() {
        let lab = release.unpack("results");
        let comparisons = recorded(&release, "compare ");
        // A run from before `compare` can be compared too. Its single trials leave that undecided.
        if comparisons.is_empty() {
            lab.depbench(&["compare", "runs/phases", "runs/phases"])
                .end()
                .expect(2);
        }
        for (code, command) in comparisons {
            assert_written_again(&lab, output_of(&command), &[], &command).expect(code);
        }
        for (code, command) in recorded(&release, "history ") {
            let file = lab.path().join(output_of(&command));
            let before = Formats::of_folder(file.parent().unwrap());
            fs::remove_file(&file).unwrap();
            lab.depbench(&words(&command)).end().expect(code);
            before.assert_kept_in(&Formats::of_folder(file.parent().unwrap()), "the history");
        }
        for (code, command) in recorded(&release, "reproduce ") {
            assert_written_again(&lab, output_of(&command), &["experiments/"], &command)
                .expect(code);
        }
    }
}

#[test]
fn audits_are_resumed_with_the_same_files_and_findings() {
    for release in Release::with_command("audit") {
        let lab = release.unpack("results");
        assert_written_again(
            &lab,
            "overview",
            &[],
            "audit --overview audit --out overview",
        )
        .expect(0);
        let findings = names(&lab.path().join("audit/findings"));
        assert!(!findings.is_empty());
        for finding in findings {
            lab.depbench(&["plan", &format!("audit/findings/{finding}")])
                .end()
                .expect(0);
        }
        fs::copy(
            lab.path().join("audit/accept.yaml"),
            lab.path().join("known.yaml"),
        )
        .unwrap();
        assert_written_again(
            &lab,
            "audit",
            &["plan.json", "run/"],
            "audit --resume audit",
        )
        .expect(1);
        lab.depbench(&words("audit --resume audit --accept known.yaml"))
            .end()
            .expect(0);
    }
}

#[test]
fn catalogues_are_accepted_and_keep_their_scenarios() {
    let lab = Lab::new("catalogue");
    for release in Release::with_command("audit") {
        fs::copy(
            release.path("catalogue.yaml"),
            lab.path().join("catalogue.yaml"),
        )
        .unwrap();
        let catalogue: serde_json::Value =
            serde_yaml::from_str(&release.read("catalogue.yaml")).unwrap();
        let mut only = Vec::new();
        for scenario in catalogue["scenarios"].as_array().unwrap() {
            let name = scenario["name"].as_str().unwrap();
            let roles = scenario["roles"].as_array().unwrap().iter();
            only.extend(roles.map(|role| format!("--only={}-{name}", role.as_str().unwrap())));
        }
        // The accept file is read after the plan is made, so a missing one ends a valid audit before it starts a cluster.
        for options in ["--catalogue=catalogue.yaml", &only.join(" ")] {
            let command = format!("audit --target=depfast-raft --accept=missing.yaml {options}");
            lab.depbench(&words(&command))
                .end()
                .expect(3)
                .says(&["missing.yaml"]);
        }
    }
}

/// Version 0.2.0 kept no histograms of its windows. The archive has its raw results of the tutorial's `guard.yaml`, with other paths.
#[test]
fn windows_without_histograms_give_the_same_throughput() {
    // That version printed 1.014 as the upper end, which left out the ratio of the hold.
    let lab = unpack("windows-0.2.0");
    lab.depbench(&["report", "guard"])
        .end()
        .expect(0)
        .says(&["holds: throughput", "0.987x ["]);
}

/// Earlier versions stored each pair of windows as if it were a trial.
#[test]
fn stored_metrics_of_windows_have_one_overall_ratio() {
    for release in Release::with_command("compare") {
        let lab = release.unpack("results");
        let stored = RunMetrics::read(&lab.path().join("runs/paired/metrics.json")).unwrap();
        let mut metrics = stored.cells[0].metrics.iter();
        let ratio = metrics.find(|metric| metric.relative && metric.of == Metric::Throughput);
        assert!(ratio.unwrap().windows.is_some(), "{}", release.name);
    }
}
