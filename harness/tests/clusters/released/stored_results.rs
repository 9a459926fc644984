//! Runs and audits that a release has stored, and everything that is computed from them.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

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
    // The changelog names what replaces these uncorrected ratios.
    before = before.without(&["_ratio_measured", "[].measured"]);
    // The faults of these runs are harmless, so a cause in them comes from noise, which better rules may dismiss. The run
    // with the searches has a real one.
    if folder == "runs/phases" {
        before = before.without(&[".diagnoses[]."]);
    }
    if kept.is_empty() {
        fs::remove_dir_all(&path).unwrap();
    } else {
        remove_all_but(&path, kept);
    }
    let ended = lab.depbench(&words(command)).end();
    assert!(matches!(ended.status.code(), Some(0..=2)), "{ended}");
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

fn assert_same_numbers(release: &Release, mut before: Vec<Row>, today: &[Row]) {
    // The fault and recovery phases count different seconds than in version 0.1.0, so they are not compared.
    if release.name.starts_with("0.1.0-") {
        before.retain(|row| ["warmup", "baseline"].contains(&row["phase"].as_str()));
    }
    assert!(!before.is_empty());
    for row in before {
        let is_it = |today: &Row| {
            // Releases took the median of the trials' ratios, and some corrected it.
            let mut measured = row.iter().filter(|(name, _)| !name.contains("_ratio"));
            measured.all(|(name, value)| *value == today[name])
        };
        assert!(today.iter().any(is_it), "{row:?} is none of {today:?}");
    }
}

/// The release whose run `phases` has a figure that was judged by its panels.
const IMPLIED_CLAIMS: &str = "0.1.0-44e8c45";

/// Gives the figure of a run a claim, as its user must before the run is judged again.
fn state_a_claim(run: &Path) {
    let file = run.join("experiment.yaml");
    let mut experiment: serde_json::Value = serde_yaml::from_str(&read(&file)).unwrap();
    experiment["figures"][0]["claims"] =
        serde_json::json!([{"says": "Half remains.", "at_least": "0.5x"}]);
    fs::write(file, experiment.to_string()).unwrap();
}

#[test]
fn a_run_with_implied_claims_keeps_its_files_and_can_be_compared() {
    let name = IMPLIED_CLAIMS.to_owned();
    let lab = Release { name }.unpack("results");
    let run = lab.path().join("runs/phases");
    let contents = || {
        Vec::from_iter(
            files(&run)
                .iter()
                .map(|file| fs::read(run.join(file)).unwrap()),
        )
    };
    let before = contents();
    for (code, command) in [(0, "report runs/phases"), (3, "run --resume runs/phases")] {
        lab.depbench(&words(command))
            .end()
            .expect(code)
            .says(&["because a figure was judged by the shape of its panels"]);
    }
    lab.depbench(&words("compare runs/phases runs/phases"))
        .end()
        .expect(2);
    assert!(contents() == before);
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
        if release.name == IMPLIED_CLAIMS {
            state_a_claim(&phases);
        }
        for (code, command) in runs {
            let run = output_of(&command);
            if run == "runs/paired" {
                continue;
            }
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
    let name = IMPLIED_CLAIMS.to_owned();
    let lab = Release { name }.unpack("results");
    state_a_claim(&lab.path().join("runs/phases"));
    assert_written_again(&lab, "runs/phases", &RECORDINGS, "report runs/phases").expect(0);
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
    for release in Release::with_results_of("audit") {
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
    for release in Release::with_interface() {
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

#[test]
fn runs_of_paired_windows_keep_their_files_and_are_not_compared() {
    const WHY: &str = "because it was measured in paired windows";
    for release in Release::all() {
        let lab = release.unpack("results");
        let run = lab.path().join("runs/paired");
        // The archives hold no pages.
        fs::write(run.join("report.html"), "the page").unwrap();
        let contents = || {
            Vec::from_iter(
                files(&run)
                    .iter()
                    .map(|file| (file.clone(), fs::read(run.join(file)).unwrap())),
            )
        };
        let before = contents();
        let mut commands = vec![
            (0, "report runs/paired"),
            (3, "run --resume runs/paired"),
            (3, "compare runs/phases runs/paired --force"),
            (3, "history runs/paired"),
            (0, "history runs --force"),
        ];
        if run.join("metrics.json").exists() {
            commands.push((3, "compare runs/paired/metrics.json runs/phases --force"));
        }
        for (code, command) in commands {
            lab.depbench(&words(command))
                .end()
                .expect(code)
                .says(&[WHY]);
        }
        lab.depbench(&["logs", "runs/paired"])
            .end()
            .expect(0)
            .says(&["window-started"]);
        assert!(contents() == before, "{}", release.name);
    }
}

/// The archive has only the recordings of a run of version 0.2.0, from which no verdict may be derived in another way.
#[test]
fn recordings_of_paired_windows_get_no_new_verdict() {
    let lab = unpack("windows-0.2.0");
    let run = lab.path().join("guard");
    let before = files(&run);
    lab.depbench(&["report", "guard"])
        .end()
        .expect(3)
        .says(&["measured in paired windows"]);
    assert_eq!(files(&run), before);
}
