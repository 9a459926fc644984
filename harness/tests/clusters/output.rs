//! Tests that a run finishes even if its output is closed, blocked or on a full disk.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write as _};
use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;
use std::process::{Command, Stdio};

use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use results::RunDir;

use crate::support::bystander::Bystander;
use crate::support::lab::{Lab, QUICK};
use crate::support::program::Program;
use crate::support::small_disk::SmallDisk;
use crate::support::{NOBODY, PROGRAM, needs_root, wait_until};

/// Returns a `depbench run` command for an experiment, with an empty standard input.
fn run(lab: &Lab, experiment: &str) -> Command {
    let (file, out) = (lab.file(experiment), lab.out());
    let arguments = [
        "run",
        file.to_str().unwrap(),
        "--out",
        out.to_str().unwrap(),
    ];
    let mut command = lab.command(PROGRAM, &arguments);
    command.stdin(Stdio::null());
    command
}

#[test]
fn a_run_survives_closed_pipes_and_full_disks() {
    let lab = Lab::new("pipe");
    // As in `depbench run … 2>&1 | head -n 1`.
    let mut command = run(&lab, QUICK);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    drop(child.stdout.take());
    let mut line = String::new();
    let mut read = BufReader::new(child.stderr.take().unwrap());
    read.read_line(&mut line).unwrap();
    drop(read);
    let code = child.wait().unwrap().code();
    lab.assert_clean();
    assert!(line.starts_with("1 trial, about"), "{line}");
    assert_eq!(code, Some(0), "{:?}", lab.validities());
    assert!(lab.out().join("report.html").exists());

    // All trials are complete, so resuming only prints and draws the results.
    let resume = || lab.command(PROGRAM, &["run", "--resume", lab.out().to_str().unwrap()]);
    let full = || File::create("/dev/full").unwrap();
    let status = resume().stdout(full()).stderr(full()).status().unwrap();
    assert_eq!(status.code(), Some(0));
    let told = resume().stdout(full()).output();
    let told = String::from_utf8(told.unwrap().stderr).unwrap();
    assert!(
        told.contains("warning: cannot write to standard output: No space left"),
        "{told}"
    );
    if needs_root("figures on a full disk") {
        figures_without_room(&lab);
    }
}

/// The table is printed although no figure can be written, and the exit code says that they are missing.
fn figures_without_room(lab: &Lab) {
    let disk = SmallDisk::mount(&lab.path().join("small"), 16 << 20);
    let results = disk.path().join("results");
    let measured = copy(&lab.out(), &results);
    // Tables still fit.
    disk.resize(measured + (64 << 10));
    let results = results.to_str().unwrap();
    let ended = lab.depbench(&["run", "--resume", results]).end();
    ended.expect(4).says(&[
        "warning: the report is not complete: cannot write",
        "No space left on device",
        &format!("draw it again with: depbench report {results}"),
    ]);
    assert!(ended.out.contains("baseline"), "{ended}");
    // For `report`, the files are the whole purpose of the command.
    let ended = lab.depbench(&["report", results]).end();
    ended.expect(4).says(&["baseline", "check free space"]);
}

/// Copies a run's results without its figures and report, and returns the space that they use.
fn copy(from: &Path, to: &Path) -> u64 {
    fs::create_dir(to).unwrap();
    let mut size = 0;
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let to = to.join(entry.file_name());
        if entry.file_name() == "figures" || entry.file_name() == "report.html" {
            continue;
        }
        size += if entry.path().is_dir() {
            copy(&entry.path(), &to)
        } else {
            // Round up to whole pages.
            fs::copy(entry.path(), to).unwrap().next_multiple_of(4096)
        };
    }
    size
}

/// As with Ctrl-C at `depbench run … 2>&1 | tee log`, which ends `tee` as well.
#[test]
fn an_interrupted_run_whose_reader_has_gone() {
    let lab = Lab::new("tee");
    let mut command = run(&lab, &QUICK.replace("baseline: 1s", "baseline: 60s"));
    command.stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let measuring = lines.find(|line| line.as_ref().is_ok_and(|line| line.contains("baseline")));
    assert!(measuring.is_some());
    drop(lines);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(130));
    lab.assert_clean();
}

/// As with Ctrl-S at a terminal, or a pager that reads no further.
#[test]
fn a_reader_that_waits_does_not_hold_up_the_run() {
    let lab = Lab::new("held");
    let (read, mut write) = io::pipe().unwrap();
    fcntl(&write, FcntlArg::F_SETPIPE_SZ(4096)).unwrap();
    let room = fcntl(&write, FcntlArg::F_GETPIPE_SZ).unwrap();
    write.write_all(&vec![b'.'; room as usize]).unwrap();
    let mut command = run(&lab, QUICK);
    let mut child = command.stdout(Stdio::null()).stderr(write).spawn().unwrap();
    // This would keep the other end open.
    drop(command);
    wait_until("the trial is measured", || {
        assert_eq!(child.try_wait().unwrap(), None);
        RunDir::open(&lab.out()).is_ok_and(|run| !run.completed_trials().unwrap().is_empty())
    });
    drop(read);
    let code = child.wait().unwrap().code();
    assert_eq!(code, Some(0), "{:?}", lab.validities());
    lab.assert_clean();
}

/// Runs are named after the second in which they start, so the names could collide.
#[test]
fn two_runs_at_once_on_a_machine_that_is_not_quiet() {
    let lab = Lab::new("twins");
    let file = lab.file(QUICK);
    let cpus = std::thread::available_parallelism().unwrap().get();
    let busy: Vec<Bystander> = (0..cpus).map(|_| Bystander::start()).collect();
    let mut runs = [0, 1].map(|_| lab.depbench(&["run", file.to_str().unwrap()]));
    for run in &mut runs {
        run.until("warning: this machine is not quiet: other programs use", 1);
    }
    drop(busy);
    let ended = runs.map(Program::end);
    for ended in &ended {
        ended.expect(0);
    }
    lab.assert_clean();
    assert_eq!(fs::read_dir(lab.path().join("runs")).unwrap().count(), 2);
}

#[test]
fn a_file_that_root_replaces_keeps_its_owner() {
    let Some(lab) = Lab::as_root("owner") else {
        return;
    };
    let file = lab.file("");
    chown(&file, Some(NOBODY), Some(NOBODY)).unwrap();
    lab.depbench(&["init", "--force"]).end().expect(0);
    assert!(fs::read_to_string(&file).unwrap().contains("targets:"));
    let replaced = file.metadata().unwrap();
    assert_eq!((replaced.uid(), replaced.gid()), (NOBODY, NOBODY));
}
