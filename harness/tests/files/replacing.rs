//! Every command replaces a file in one step or not at all.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use crate::comparisons::write_run;
use crate::{printed, text};

const PROGRAM: &str = env!("CARGO_BIN_EXE_depbench");

/// A folder with two runs and an experiment.
fn folder() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    (1..=2).for_each(|number| write_run(dir.path(), number, 0.9, ""));
    let experiment = dir.path().join("runs/r1/experiment.yaml");
    fs::copy(experiment, dir.path().join("mine.yaml")).unwrap();
    dir
}

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for path in fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        if path.is_dir() {
            files.extend(contents(&path));
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

/// Runs a command that can create and empty files but not write to them, as on a full disk.
fn without_room(dir: &Path, command: &str) -> Output {
    let line = format!("trap '' XFSZ && ulimit -f 0 && exec \"$0\" {command}");
    let mut shell = Command::new("sh");
    shell.args(["-c", &line, PROGRAM]).current_dir(dir);
    shell.output().unwrap()
}

#[test]
fn a_write_that_fails_changes_no_file() {
    let dir = folder();
    let repeated = [
        "history runs --out history.csv",
        "report runs/r1",
        "man pages",
    ];
    for command in repeated {
        printed(dir.path(), command, 0);
    }
    let before = contents(dir.path());
    for command in repeated.into_iter().chain([
        "calibrate runs --into mine.yaml",
        "init --force mine.yaml",
        "init new.yaml",
        "reproduce atc22-fig7 --write new.yaml",
    ]) {
        let output = without_room(dir.path(), command);
        let said = text(&output.stderr);
        assert_eq!(output.status.code(), Some(4), "{command}: {said}");
        assert!(said.contains("File too large"), "{command}: {said}");
        assert!(contents(dir.path()) == before, "{command} changed a file");
    }
}

#[test]
fn a_file_keeps_its_link_and_its_mode() {
    let dir = folder();
    let [file, link] = ["mine.yaml", "link.yaml"].map(|name| dir.path().join(name));
    symlink("mine.yaml", &link).unwrap();
    fs::set_permissions(&file, Permissions::from_mode(0o640)).unwrap();
    printed(dir.path(), "calibrate runs --into link.yaml", 0);
    assert!(link.is_symlink());
    assert!(fs::read_to_string(&file).unwrap().contains("at_most"));
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o640);
}

#[test]
fn standard_output_takes_a_file_whether_it_is_a_pipe_or_not() {
    let dir = folder();
    let history = || {
        let mut command = Command::new(PROGRAM);
        command.args(["history", "runs", "--out", "/dev/stdout"]);
        command.current_dir(dir.path());
        command
    };
    let piped = history().output().unwrap().stdout;
    assert!(text(&piped).starts_with("time,run,"), "{}", text(&piped));
    let path = dir.path().join("redirected");
    let status = history().stdout(File::create(&path).unwrap()).status();
    assert!(status.unwrap().success());
    assert_eq!(fs::read(path).unwrap(), piped);
}

#[test]
fn a_run_that_cannot_be_judged_in_full_keeps_its_files() {
    for (file, right, wrong, message) in [
        (
            "experiment.yaml",
            "targets:",
            "tragets:",
            "did you mean `targets`?",
        ),
        (
            "environment.json",
            "\"format\": 2",
            "\"format\": 3",
            "the run has format 3",
        ),
    ] {
        let dir = folder();
        printed(dir.path(), "report runs/r1", 0);
        let path = dir.path().join("runs/r1").join(file);
        fs::write(
            &path,
            fs::read_to_string(&path).unwrap().replace(right, wrong),
        )
        .unwrap();
        let before = contents(dir.path());
        for command in [
            &["report", "runs/r1"][..],
            &["compare", "runs/r1", "runs/r2"],
            &["history", "runs"],
        ] {
            let output = crate::depbench_in(dir.path(), command);
            assert!(matches!(output.status.code(), Some(3 | 4)), "{output:?}");
            crate::assert_has(&text(&output.stderr), &[message]);
        }
        assert!(contents(dir.path()) == before, "{file}");
    }
}
