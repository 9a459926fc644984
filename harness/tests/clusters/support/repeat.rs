//! The only condition on which a test may run its experiment again.

use std::fs;
use std::path::{Path, PathBuf};

use results::{EventKind, HistoryVerdict, InvalidCause, TrialRecord, TrialState, Validity};

use super::kept::keep;
use super::stalls::StallWatch;

/// What a stall can do to a trial: it delays a fault, stops the service, or distorts a probe.
const CAUSES_OF_STALLS: [InvalidCause; 4] = [
    InvalidCause::FaultLate,
    InvalidCause::Unhealthy,
    InvalidCause::NoEffect,
    InvalidCause::WrongEffect,
];

/// Makes an attempt, which writes the folder `results` and may return a reason why it was inconclusive. It is repeated once if
/// the machine had a stall meanwhile.
///
/// # Panics
/// Panics if there was no stall, if a stall cannot explain what happened, or if the repetition is inconclusive too.
pub fn repeat_if_stalled<T>(results: &Path, attempt: impl Fn() -> Result<T, String>) -> T {
    let attempt = || {
        let _none = fs::remove_dir_all(results);
        let outcome = attempt();
        hidden_attempt(results).map_or(outcome, Err)
    };
    let watch = StallWatch::start();
    let outcome = attempt();
    let stall = watch.end();
    let reason = match outcome {
        Ok(done) => return done,
        Err(reason) => reason.replace('\n', " "),
    };
    let stall = excuse(results, stall).unwrap_or_else(|why| panic!("{why}: {reason}"));
    let kept = keep(results);
    // `scripts/test.sh` counts and lists these lines.
    println!(
        "repeated: {stall}, and the run is kept in {}: {reason}",
        kept.display()
    );
    attempt().unwrap_or_else(|again| panic!("the repetition was inconclusive too: {again}"))
}

/// Returns the stall if it excuses the run, and otherwise why the test fails.
fn excuse(results: &Path, stall: Option<String>) -> Result<String, String> {
    match (defect(results), stall) {
        (Some(defect), _) => Err(format!("no stall explains that {defect}")),
        (None, None) => Err("the run was inconclusive, although the machine had no stall".into()),
        (None, Some(stall)) => Ok(stall),
    }
}

/// Describes something in the results that no stall explains.
fn defect(results: &Path) -> Option<String> {
    let exit = EventKind::ProcessExited.as_str();
    let is_early_exit = |events: &PathBuf| {
        let is_abandoned = events
            .components()
            .any(|part| part.as_os_str() == "attempts");
        is_abandoned && fs::read_to_string(events).unwrap().contains(exit)
    };
    if files(results, "events.csv").iter().any(is_early_exit) {
        return Some("a member ended before its fault".to_owned());
    }
    records(results).find_map(|record| match (record.history, record.state) {
        (Some(HistoryVerdict::Violated { .. }), _) => Some("a history is violated".to_owned()),
        (
            _,
            TrialState::Complete {
                validity: Validity::Invalid { cause, reason },
                ..
            },
        ) => {
            // The cause is that of the first objection, and a fault's residue is objected to last.
            let has_residue = reason.contains("left something behind");
            (has_residue || !CAUSES_OF_STALLS.contains(&cause))
                .then(|| format!("a trial is invalid ({cause}: {reason})"))
        }
        _ => None,
    })
}

/// Returns why depbench itself has repeated a trial, which would otherwise hide a crash or a lost agent from the test.
fn hidden_attempt(results: &Path) -> Option<String> {
    records(results).find_map(|record| match record.validity() {
        Validity::Invalid {
            cause: InvalidCause::NodeFailed | InvalidCause::WorkerDied,
            reason,
        } => Some(reason),
        _ => record.earlier_attempts.into_iter().next(),
    })
}

fn records(folder: &Path) -> impl Iterator<Item = TrialRecord> {
    let read = |path| serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
    files(folder, "trial.json").into_iter().map(read)
}

fn files(folder: &Path, name: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_name() == name {
            found.push(entry.path());
        } else if entry.file_type().unwrap().is_dir() {
            found.extend(files(&entry.path(), name));
        }
    }
    found
}

mod tests {
    use std::cell::Cell;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;
    use crate::support::lab::Lab;
    use crate::support::needs_program;
    use crate::support::store::{REDIS, describe_store, install_store};

    fn recorded(case: &str) -> Lab {
        let package = env!("CARGO_MANIFEST_DIR");
        let archive = format!("{package}/tests/recorded/runs/{case}.tar.gz");
        let lab = Lab::new("repeat");
        let unpacked = lab.command("tar", &["-xf", &archive]).status();
        assert!(unpacked.unwrap().success());
        lab
    }

    fn after_a_stall(lab: &Lab) -> Result<String, String> {
        excuse(lab.path(), Some("a stall".to_owned()))
    }

    #[test]
    fn only_a_stall_excuses_an_inconclusive_run() {
        let lab = recorded("fault-without-effect");
        assert_eq!(after_a_stall(&lab), Ok("a stall".to_owned()));
        assert!(excuse(lab.path(), None).is_err());
    }

    #[test]
    fn no_stall_excuses_lost_writes_or_a_crash() {
        for (case, words) in [("lost-writes", "violated"), ("crash", "member-ended")] {
            let why = after_a_stall(&recorded(case)).unwrap_err();
            assert!(why.contains(words), "{why}");
        }
    }

    #[test]
    fn no_stall_excuses_a_lost_agent_or_a_fault_that_was_not_cleared() {
        for (cause, reason) in [
            (InvalidCause::NodeFailed, "node s1 lost its agent"),
            (InvalidCause::FaultFailed, "cannot undo"),
            (
                InvalidCause::Unhealthy,
                "a gap; slow on s1 left something behind",
            ),
        ] {
            let lab = recorded("fault-without-effect");
            let mut record = records(lab.path()).next().unwrap();
            record.state = TrialState::Complete {
                validity: Validity::invalid(cause, reason),
                ended: record.began,
            };
            let text = serde_json::to_vec(&record).unwrap();
            fs::write(lab.path().join("trial.json"), text).unwrap();
            assert!(after_a_stall(&lab).unwrap_err().contains(reason));
        }
    }

    /// Each store fails only in its first start, as it would in a rare race. depbench itself repeats the second one's trial.
    #[test]
    fn a_store_that_crashes_once_fails_its_test_in_the_first_run() {
        if !needs_program("crashes once", "python3") {
            return;
        }
        for (flaw, words) in [
            ("--crashes, --after=1", "member-ended"),
            ("--exits=0.5", "a member ended before its fault"),
        ] {
            let lab = Lab::new("once");
            install_store(lab.path());
            let switches = format!("--takes=10, {flaw}, --starts=1, '--counter={{folder}}/starts'");
            let body = describe_store(1, "memory", REDIS, &switches)
                + "workload: {clients: 8, connections: 8}
phases: {warmup: 0s, baseline: 2s, fault: 3s}
faults: [{type: {process.pause: {for: 1ms, period: 100ms}}, on: {node: s1}}]
";
            let runs = Cell::new(0);
            let run = || {
                runs.set(runs.get() + 1);
                lab.start(&body).end()
            };
            let test = catch_unwind(AssertUnwindSafe(|| drop(lab.valid(run))));
            let panic = test.unwrap_err().downcast::<String>().unwrap();
            assert!(panic.contains(words) && runs.get() == 1, "{panic}");
        }
    }
}
