//! All trials of a run measure the same build of its server.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use results::Validity;

use crate::support::PROGRAM;
use crate::support::lab::{LIGHT, Lab, QUICK};
use crate::support::program::Program;
use crate::support::store::{REDIS, describe_store, install_store};

/// Installs the test store, and returns an experiment of two trials with it.
fn experiment(lab: &Lab, fields: &str, baseline: &str) -> String {
    install_store(lab.path());
    let store = describe_store(1, "memory", &format!("{REDIS}\n      {fields}"), "");
    format!("{store}{LIGHT}phases: {{warmup: 0s, baseline: {baseline}}}\ntrials: 2\n")
}

/// Changes a program without changing what it does or prints.
fn rebuild(program: &Path) {
    let mut file = File::options().append(true).open(program).unwrap();
    file.write_all(b"# another build\n").unwrap();
}

fn forget_trial(lab: &Lab, trial: &str) {
    fs::remove_dir_all(lab.out().join("trials").join(trial)).unwrap();
}

/// Asserts that the run is not resumed, and that its results stay as they are.
fn assert_refused(lab: &Lab, resume: impl FnOnce() -> Program, change: &str) {
    let before = lab.results().environment().clone();
    let ended = resume().end();
    ended
        .expect(3)
        .says(&["one result would mix two builds", change]);
    assert_eq!(lab.validities(), [Validity::Valid]);
    assert_eq!(*lab.results().environment(), before);
    lab.assert_clean();
}

#[test]
fn a_program_without_a_version_is_known_by_its_checksum() {
    let lab = Lab::new("rebuilt");
    lab.run_valid(&experiment(&lab, "", "1s"));
    forget_trial(&lab, "own/2");
    rebuild(&lab.path().join("store.py"));
    assert_refused(&lab, || lab.resume(), "store.py had the checksum");

    // Only the content counts.
    install_store(lab.path());
    lab.assert_sound(&lab.resume().end(), 2);
}

#[test]
fn a_run_without_checksums_is_held_to_its_version() {
    let lab = Lab::new("version");
    let version = lab.path().join("version");
    fs::write(&version, "store 1.0").unwrap();
    let command = format!("version: [cat, {}]", version.display());
    lab.run_valid(&experiment(&lab, &command, "1s"));
    forget_trial(&lab, "own/2");
    // The record is now as earlier releases wrote it.
    let path = lab.out().join("trials/own/1/trial.json");
    let mut record: serde_json::Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    record.as_object_mut().unwrap().remove("programs").unwrap();
    fs::write(path, record.to_string()).unwrap();

    fs::write(&version, "store 2.0").unwrap();
    assert_refused(
        &lab,
        || lab.resume(),
        "own was store 1.0, and is now store 2.0",
    );
    fs::write(&version, "store 1.0").unwrap();
    lab.assert_sound(&lab.resume().end(), 2);
}

#[test]
fn a_built_in_store_is_the_build_of_depbench() {
    let lab = Lab::new("own-build");
    lab.run_valid(&format!("{QUICK}trials: 2\n"));
    forget_trial(&lab, "depfast-raft/2");
    let copy = lab.path().join("copy");
    fs::copy(PROGRAM, &copy).unwrap();
    rebuild(&copy);
    let resume = || {
        let command = lab.command(copy.to_str().unwrap(), &["run", "--resume", "out"]);
        Program::start(command, lab.path())
    };
    assert_refused(&lab, resume, "depbench had the checksum");

    // Without trials of the first build, there is nothing to mix.
    forget_trial(&lab, "depfast-raft/1");
    lab.assert_sound(&resume().end(), 2);
}

#[test]
fn a_run_stops_if_its_program_changes_between_two_trials() {
    let lab = Lab::new("between");
    let mut run = lab.start(&experiment(&lab, "", "3s"));
    run.until("baseline", 1);
    rebuild(&lab.path().join("store.py"));
    let ended = run.end();
    ended
        .expect(4)
        .says(&["was changed during the run", "store.py had the checksum"]);
    assert_eq!(lab.validities(), [Validity::Valid]);
    lab.assert_clean();
}
