//! Runs the commands of `docs/start/tutorial.md` as the page shows them.

use std::fs;
use std::path::Path;

use testenv::MachineLock;

use crate::support::lab::Lab;
use crate::support::program::Program;
use crate::support::repeat::repeat_if_stalled;
use crate::support::{PROGRAM, needs_program};

const PAGE: &str = include_str!("../../../docs/start/tutorial.md");
const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../experiments/tutorial");

/// For each command of the page, in order: its part of the tutorial, its exit code, and phrases that both the page and the program must show.
const EXPECTED: [(&str, i32, &[&str]); 8] = [
    (
        "first",
        0,
        // The headline names the metric that suffered, which in a single trial depends on the other work on the machine.
        &[
            "one follower delayed by 100 ms, the",
            "of depfast-raft was",
            "--trials 5",
        ],
    ),
    ("first", 2, &["UNDECIDED  With", "no effect"]),
    ("store", 0, &["s1: leader", "one group"]),
    ("store", 0, &["wait for the slow member"]),
    ("store", 0, &["follower s2", "follower s3", "is confirmed"]),
    ("guard", 0, &["PASS  With"]),
    ("guard", 1, &["FAIL  With"]),
    (
        "audit",
        1,
        &["limited to 100 KB/s", "with that member killed"],
    ),
];

/// Returns the code blocks of the page that begin with this fence.
fn blocks(fence: &str) -> Vec<&'static str> {
    let rests = PAGE.split(fence).skip(1);
    rests
        .map(|rest| rest.split_once("```").unwrap().0)
        .collect()
}

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(FOLDER).join(file)).unwrap()
}

/// Runs a command line of the page.
fn run(lab: &Lab, line: &str, code: i32, phrases: &[&str]) {
    let arguments = line.strip_prefix("$ sudo depbench ").unwrap();
    let script = format!("exec \"$0\" {arguments}");
    let out = line.split_once(" --out ").map_or("out", |(_, out)| out);
    repeat_if_stalled(&lab.path().join(out), || {
        let command = lab.command("sh", &["-c", &script, PROGRAM]);
        let ended = Program::start(command, lab.path()).end();
        lab.assert_clean();
        let ended = if code == 2 { ended } else { ended.decided()? };
        let said = ended.expect(code).said();
        if said.contains("The cause is unknown") && !phrases.iter().all(|part| said.contains(part))
        {
            println!("{ended}");
            return Err(format!("`{line}` named no cause"));
        }
        ended.says(phrases);
        Ok(())
    });
}

/// Runs all commands that belong to one part, which uses this experiment.
fn follow(part: &str, experiment: &str) {
    let test = format!("tut{part}");
    let Some(lab) = Lab::as_root(&test).filter(|_| needs_program(&test, "python3")) else {
        return;
    };
    let file = format!("{experiment}.yaml");
    // The lab finds leftovers by the name of the experiment.
    let text = read(&file).replace(
        &format!("\nname: {experiment}\n"),
        &format!("\nname: {}\n", lab.name()),
    );
    fs::write(lab.path().join(file), text).unwrap();
    fs::write(lab.path().join("store.py"), read("store.py")).unwrap();
    for (block, (name, code, phrases)) in blocks("```console\n").into_iter().zip(EXPECTED) {
        if name == part {
            run(&lab, block.lines().next().unwrap(), code, phrases);
        }
    }
}

#[test]
fn the_page_shows_the_files_and_the_phrases_that_are_tested() {
    let files = ["first.yaml", "store.yaml", "guard.yaml"].map(read);
    for block in blocks("```yaml\n") {
        assert!(files.iter().any(|file| file.contains(block)), "{block}");
    }
    let sessions = blocks("```console\n");
    assert_eq!(sessions.len(), EXPECTED.len());
    assert_eq!(PAGE.matches("\n$ ").count(), EXPECTED.len());
    for (block, (_, _, phrases)) in sessions.into_iter().zip(EXPECTED) {
        assert!(
            phrases.iter().all(|phrase| block.contains(phrase)),
            "{block}"
        );
    }
}

#[test]
fn the_first_run_passes_and_a_fault_without_effect_is_invalid() {
    let _swap = MachineLock::swap();
    follow("first", "first");
}

#[test]
fn the_bug_of_the_store_is_named_and_confirmed() {
    follow("store", "store");
}

#[test]
fn the_guard_passes_without_the_bug_and_fails_with_it() {
    follow("guard", "guard");
}

#[test]
fn an_audit_finds_the_second_bug_of_the_store() {
    follow("audit", "guard");
}
