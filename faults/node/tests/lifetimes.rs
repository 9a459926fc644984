//! Tests the cleanup after processes die: crashes at every step of the journal, live and dead owners, and the guardian.
//!
//! The test binary re-executes itself with a role in its environment, to act as the process that is killed.

#![expect(clippy::unwrap_used, reason = "a test fails where it cannot go on")]

/// Pairs test functions with their names, because this binary does not use the standard test harness.
macro_rules! tests {
    ($($test:ident),+ $(,)?) => {
        &[$((stringify!($test), $test)),+]
    };
}

#[path = "lifetimes/adopted.rs"]
mod adopted;
#[path = "lifetimes/crash.rs"]
mod crash;
#[path = "lifetimes/guardian.rs"]
mod guardian;
#[path = "lifetimes/heal.rs"]
mod heal;
#[path = "lifetimes/role.rs"]
mod role;
#[path = "lifetimes/stage.rs"]
mod stage;

use std::panic::catch_unwind;
use std::process::ExitCode;

type Test = (&'static str, fn());

const TESTS: [&[Test]; 4] = [crash::TESTS, heal::TESTS, guardian::TESTS, adopted::TESTS];

fn main() -> ExitCode {
    if let Some(code) = role::play() {
        return code;
    }
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let has_flag = |flag: &str| arguments.iter().any(|argument| argument == flag);
    // No test here is ignored. nextest would leave out every test that this listed.
    if has_flag("--ignored") {
        return ExitCode::SUCCESS;
    }
    if has_flag("--list") {
        let tests = TESTS.into_iter().flatten();
        tests.for_each(|(name, _)| println!("{name}: test"));
        return ExitCode::SUCCESS;
    }
    let wanted = arguments.iter().find(|argument| !argument.starts_with('-'));
    let mut failed = 0;
    for (name, test) in TESTS.into_iter().flatten() {
        let matches = |wanted: &String| {
            if has_flag("--exact") {
                name == wanted
            } else {
                name.contains(wanted.as_str())
            }
        };
        if !wanted.is_none_or(matches) {
            continue;
        }
        let outcome = catch_unwind(test);
        println!(
            "test {name} ... {}",
            if outcome.is_ok() { "ok" } else { "FAILED" }
        );
        failed += u32::from(outcome.is_err());
    }
    match failed {
        0 => ExitCode::SUCCESS,
        _ => ExitCode::FAILURE,
    }
}
