//! Finds the log line that explains why a program exited. The very last line is usually part of a stack trace.

use clusters::agent::wire::ExitCause;
use vocab::terminal::escape_control;

/// The maximum length of the quoted line in characters, so that it fits into a sentence or a table.
const MAX_CHARS: usize = 240;

/// The markers of fatal errors in C, C++ and Java servers, in lower case and with the most specific first.
const FATAL_MARKERS: [&str; 10] = [
    "outofmemoryerror",
    "assertion",
    "what():",
    "crashed by signal",
    "got signal",
    "exception in thread",
    "panic",
    "terminated by signal",
    "segmentation fault",
    "fatal",
];

/// The words with which the option parsers of Go, C, Python, Rust and Java refuse an argument, in lower case.
const REFUSALS: [&str; 9] = [
    "flag provided but not defined",
    "unknown flag",
    "unknown option",
    "unrecognized option",
    "unrecognised option",
    "unrecognized argument",
    "unexpected argument",
    "invalid option",
    "invalid value",
];

/// A program refuses its options before it does anything else, so it says that within this many lines.
const REFUSAL_LINES: usize = 5;

/// The number of final lines that are searched, because the markers also occur in harmless lines. A Redis crash report
/// has a few hundred lines.
const SEARCHED_LINES: usize = 500;

/// The messages that indicate a full disk, in lower case.
const NO_SPACE: [&str; 3] = [
    "no space left on device",
    "disk quota exceeded",
    "short write while writing to the aof file",
];

/// Returns the line that explains an exit, sanitised for a terminal. `logs` holds standard error and then standard
/// output. Returns `None` if `cause` is more informative.
pub(super) fn last_words(logs: [&str; 2], cause: Option<ExitCause>) -> Option<String> {
    let telling = || {
        logs.into_iter()
            .find_map(panic_message)
            .or_else(|| logs.into_iter().find_map(uncaught_exception))
            .or_else(|| sign(logs))
    };
    let line = match cause {
        // The process was killed before it could log anything.
        Some(ExitCause::OutOfMemory | ExitCause::Signal(nix::libc::SIGKILL)) => None,
        Some(ExitCause::Signal(_)) | None => telling(),
        Some(ExitCause::Code(_)) => logs
            .into_iter()
            .find_map(|log| log.lines().nth(refusal(log)?).map(str::to_owned))
            .or_else(telling)
            .or_else(|| ends(logs).next().map(str::to_owned)),
    }?;
    let mut words = Vec::from_iter(line.split_whitespace()).join(" ");
    if let Some((cut, _)) = words.char_indices().nth(MAX_CHARS) {
        words.replace_range(cut.., "…");
    }
    Some(escape_control(&words))
}

/// Returns the number of the line, from 0, in which a program refuses an option. A long usage text may follow it.
pub(super) fn refusal(log: &str) -> Option<usize> {
    let mut lines = log.lines().map(str::to_lowercase);
    let refuses = |line: String| REFUSALS.iter().any(|words| line.contains(words));
    let number = lines.by_ref().take(REFUSAL_LINES).position(refuses)?;
    // A server that only warned of an option goes on with its ordinary log.
    let next = Vec::from_iter(lines.take(REFUSAL_LINES));
    let has_ended = next.len() < REFUSAL_LINES || next.iter().any(|line| line.contains("usage"));
    has_ended.then_some(number)
}

/// Returns whether the program complained of a full disk towards its end.
pub(super) fn ran_out_of_space(logs: [&str; 2]) -> bool {
    let panics = logs.into_iter().filter_map(panic_message);
    let mut lines = panics.chain(ends(logs).map(str::to_owned));
    lines.any(|line| {
        NO_SPACE
            .iter()
            .any(|words| line.to_lowercase().contains(words))
    })
}

/// Returns whether the logs show a panic, or end with an uncaught exception.
pub(super) fn has_panicked(logs: [&str; 2]) -> bool {
    logs.into_iter().any(|log| {
        panic_message(log)
            .or_else(|| uncaught_exception(log))
            .is_some()
    })
}

/// The message of an exception of Node.js or Python with which a log ends.
fn uncaught_exception(log: &str) -> Option<String> {
    let lines = Vec::from_iter(ends([log, ""]));
    let (last, earlier) = lines.split_first()?;
    let message = if last.starts_with("Node.js v") {
        // The message follows the marker under the line that threw.
        let marker = earlier
            .iter()
            .position(|line| line.trim().chars().all(|c| c == '^'))?;
        lines[marker]
    } else {
        let header = earlier.iter().find(|line| !line.starts_with(' '))?;
        header
            .starts_with("Traceback (most recent")
            .then_some(*last)?
    };
    Some(message.to_owned())
}

/// The first panic of Go or Rust. Later ones mostly follow from it.
fn panic_message(log: &str) -> Option<String> {
    let mut lines = log.lines();
    let line = lines.find(|line| {
        line.starts_with("panic: ")
            || line.starts_with("fatal error: ")
            || line.contains("panicked at ")
    })?;
    // Rust prints the location in one line, and the message in the next.
    Some(match lines.next() {
        Some(message) if line.ends_with(':') => format!("{line} {message}"),
        _ => line.to_owned(),
    })
}

fn sign(logs: [&str; 2]) -> Option<String> {
    let with = |sign| ends(logs).find(|line| line.to_lowercase().contains(sign));
    FATAL_MARKERS.into_iter().find_map(with).map(str::to_owned)
}

/// The last lines of each log, the latest first.
fn ends(logs: [&str; 2]) -> impl Iterator<Item = &str> {
    let lines = logs
        .into_iter()
        .flat_map(|log| log.lines().rev().take(SEARCHED_LINES));
    lines.filter(|line| !line.trim().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(err: &str, out: &str) -> String {
        last_words([err, out], Some(ExitCause::Code(2))).unwrap()
    }

    #[test]
    fn finds_the_error_above_a_stack_trace() {
        let trace = "\tmain.go:12\n".repeat(2000);
        assert_eq!(
            said(&format!("up\npanic: no pilot\n\n{trace}"), "bye"),
            "panic: no pilot"
        );
        assert_eq!(
            said("thread 'a' panicked at a.rs:1:\nno log\nnote: x", ""),
            "thread 'a' panicked at a.rs:1: no log"
        );
        assert_eq!(
            said("a warning", "Redis crashed by signal: 11\nREPORT END"),
            "Redis crashed by signal: 11"
        );
        assert_eq!(said("up\ngiving up\n\n", "bye"), "giving up");
    }

    #[test]
    fn quotes_a_refused_option_instead_of_the_usage_text() {
        let refusal = "flag provided but not defined: -pre-vote";
        let usage = "--log-level 'info'\n  Only supports error, panic, or fatal.\n".repeat(40);
        assert_eq!(
            said(&format!("{refusal}\nusage: etcd [flags]\n{usage}"), ""),
            refusal
        );
        let refusal = "Error parsing command line: unrecognised option '--x'";
        assert_eq!(
            said(&format!("{refusal}\ntry 'mongod --help'\n"), ""),
            refusal
        );
        let warned = format!(
            "ignoring unknown option x\n{}giving up",
            "serving\n".repeat(9)
        );
        assert_eq!(said(&warned, ""), "giving up");
    }

    #[test]
    fn quotes_the_message_of_an_uncaught_exception() {
        let node = "not fatal\na.js:6\n  throw e;\n  ^\n\nError: late\n    at f (a.js:6:3) {\n  code: 5\n}\n\nNode.js v20.1.0\n";
        assert_eq!(said(node, "up"), "Error: late");
        let python =
            "not fatal\nTraceback (most recent call last):\n  File \"a.py\"\nOSError: late\n";
        assert_eq!(said(python, "up"), "OSError: late");
        assert!(has_panicked([python, ""]));
        assert!(!has_panicked([&format!("{python}shutting down\n"), ""]));
    }

    #[test]
    fn ignores_the_output_of_a_killed_program() {
        assert_eq!(
            last_words(["not fatal", ""], Some(ExitCause::OutOfMemory)),
            None
        );
        assert_eq!(last_words(["ready", ""], Some(ExitCause::Signal(11))), None);
    }

    #[test]
    fn last_words_are_truncated_and_escaped() {
        assert_eq!(said("a\t\u{1b}[2J", ""), "a \\u{1b}[2J");
        assert_eq!(said(&"ä".repeat(999), ""), "ä".repeat(MAX_CHARS) + "…");
    }
}
