//! The conditions on which a test may run its experiment again.

use std::fs;
use std::path::Path;

use results::{HistoryVerdict, TrialRecord};

/// How often an inconclusive experiment is run before its test fails. A wrong verdict is never repeated.
pub const MAX_ATTEMPTS: usize = 3;

/// Makes an attempt again while it returns a reason why it was inconclusive, [`MAX_ATTEMPTS`] times at most. Each attempt
/// starts without the folder `results`.
pub fn until_conclusive<T>(results: &Path, attempt: impl Fn() -> Result<T, String>) -> T {
    let mut reason = String::new();
    for _ in 0..MAX_ATTEMPTS {
        let _none = fs::remove_dir_all(results);
        match attempt() {
            Ok(done) => return done,
            Err(why) => reason = why,
        }
        report_repeat(results, &reason);
    }
    panic!("{MAX_ATTEMPTS} runs were inconclusive: {reason}");
}

/// Reports that the inconclusive run below `results` is repeated, in the form that `scripts/test.sh` lists in its summary.
///
/// # Panics
/// Panics if the run has found wrong data, even in an invalid trial, because the next attempt would hide that.
pub fn report_repeat(results: &Path, reason: &str) {
    assert_no_violation(results);
    println!("repeated: {reason}");
}

fn assert_no_violation(folder: &Path) {
    if let Ok(record) = fs::read(folder.join("trial.json")) {
        let history = serde_json::from_slice::<TrialRecord>(&record)
            .unwrap()
            .history;
        let is_violated = matches!(history, Some(HistoryVerdict::Violated { .. }));
        assert!(
            !is_violated,
            "a violated history is not repeated: {history:?}"
        );
    }
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().unwrap().is_dir() {
            assert_no_violation(&entry.path());
        }
    }
}

#[test]
#[should_panic(expected = "a violated history is not repeated")]
fn a_run_that_lost_writes_is_not_repeated() {
    let run = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/recorded/runs/lost-writes.tar.gz"
    );
    let lab = super::lab::Lab::new("repeat");
    assert!(
        lab.command("tar", &["-xf", run])
            .status()
            .unwrap()
            .success()
    );
    report_repeat(lab.path(), "the trial was invalid");
}
