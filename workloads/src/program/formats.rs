//! Parsers for the status lines of each program. A parser either returns correct numbers, or raises an objection with a remedy.

mod go_ycsb;
mod memtier;
mod number;
mod pattern;
mod pgbench;
mod redis_benchmark;
mod since_start;
mod sysbench;
mod ycsb;

use std::time::Duration;

use pattern::Pattern;

use super::spec::{CommandLoad, StatusLines};
use super::status::ParsedLines;

/// A parser for the output of one run of a program.
pub(super) trait StatusFormat {
    /// Parses a line and adds its data to `parsed`. Returns whether it is a status line.
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool;

    /// Completes `parsed` after the last line of a batch.
    fn finish(&mut self, _parsed: &mut ParsedLines) {}

    /// Returns advice on how to make the program print a status line every second.
    fn advice(&self) -> &'static str;

    /// Returns the period of the status lines, if the program has reported it.
    fn period(&self) -> Option<Duration> {
        None
    }

    /// Returns whether the output shows that the program is running with its status lines disabled.
    fn runs_silently(&self) -> bool {
        false
    }

    /// Validates the program's command line.
    fn check(&self, _command: &CommandLine<'_>) -> Result<(), Unreadable> {
        Ok(())
    }
}

/// The reason why a program's output cannot be parsed, with a remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Unreadable {
    pub(super) message: String,
    pub(super) help: String,
}

impl Unreadable {
    fn new(message: &str, help: &str) -> Unreadable {
        Unreadable {
            message: message.to_owned(),
            help: help.to_owned(),
        }
    }
}

/// A program and its arguments.
pub(super) struct CommandLine<'a>(pub(super) &'a [String]);

impl CommandLine<'_> {
    /// Returns whether the command starts `program` directly. The options that a wrapper script passes are unknown.
    fn starts(&self, program: &str) -> bool {
        self.0.first().and_then(|path| path.rsplit('/').next()) == Some(program)
    }

    fn has(&self, predicate: impl Fn(&str) -> bool) -> bool {
        self.0.iter().skip(1).any(|argument| predicate(argument))
    }
}

/// Returns the built-in formats, with their names in the experiment file.
fn known() -> [(&'static str, Box<dyn StatusFormat>); 6] {
    [
        ("ycsb", Box::<ycsb::Ycsb>::default()),
        ("go-ycsb", Box::<go_ycsb::GoYcsb>::default()),
        (
            "redis-benchmark",
            Box::<redis_benchmark::RedisBenchmark>::default(),
        ),
        ("memtier", Box::<memtier::Memtier>::default()),
        ("pgbench", Box::<pgbench::Pgbench>::default()),
        ("sysbench", Box::new(sysbench::Sysbench)),
    ]
}

/// Returns the name of the built-in format that recognises `line` as a status line.
pub(super) fn recognise(line: &str) -> Option<&'static str> {
    let mut known = known().into_iter();
    known.find_map(|(name, mut format)| {
        format
            .read(line, &mut ParsedLines::default())
            .then_some(name)
    })
}

/// Creates the parser for the output of `command`.
///
/// # Errors
/// Fails if the pattern is invalid.
pub(super) fn of(command: &CommandLoad) -> Result<Box<dyn StatusFormat>, Unreadable> {
    Ok(match &command.prints {
        StatusLines::Ycsb => Box::<ycsb::Ycsb>::default(),
        StatusLines::GoYcsb => Box::<go_ycsb::GoYcsb>::default(),
        StatusLines::RedisBenchmark => Box::<redis_benchmark::RedisBenchmark>::default(),
        StatusLines::Memtier => Box::<memtier::Memtier>::default(),
        StatusLines::Pgbench => Box::<pgbench::Pgbench>::default(),
        StatusLines::Sysbench => Box::new(sysbench::Sysbench),
        StatusLines::Pattern(text) => Box::new(Pattern::new(text, command.decimal_mark)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::status::Amount;

    /// Parses a batch of lines. Returns the objection if there is one, and otherwise a string for each kind of operation with its
    /// successes, its errors, and its mean, median, p99 and maximum latency.
    pub(super) fn parse_batch(format: &mut dyn StatusFormat, lines: &str) -> Vec<String> {
        let mut parsed = ParsedLines::default();
        for line in lines.lines() {
            format.read(line.trim(), &mut parsed);
        }
        format.finish(&mut parsed);
        if let Some(objection) = parsed.objection {
            return vec![objection];
        }
        let amount = |amount| match amount {
            Some(Amount::New(count)) => format!("{count}"),
            Some(Amount::Total(total)) => format!("{total} so far"),
            Some(Amount::Rate(rate)) => format!("{rate}/s"),
            None => "?".to_owned(),
        };
        let texts = parsed.statuses.iter().map(|status| {
            let latency = status.latency;
            let latency = [latency.mean, latency.p50, latency.p99, latency.max];
            let latency = latency.map(|ms| ms.map_or("?".into(), |ms| format!("{ms:.3}")));
            let (ok, errors) = (amount(Some(status.ok)), amount(status.errors));
            format!(
                "{}: {ok} ok, {errors} failed, {}",
                status.ops,
                latency.join(" ")
            )
        });
        texts.collect()
    }

    #[test]
    fn a_line_belongs_to_one_format() {
        for (line, expected) in [
            ("2026-12-26 15:36:50 0 sec: 0 operations;", Some("ycsb")),
            (
                "READ   - Takes(s): 1.0, Count: 94, OPS: 94.0",
                Some("go-ycsb"),
            ),
            (
                "progress: 1.0 s, 464.7 tps, lat 3.969 ms stddev 4.837",
                Some("pgbench"),
            ),
            (
                "[ 1s ] thds: 1 eps: 1459.61 lat (ms,50%): 0.28",
                Some("sysbench"),
            ),
            ("[RUN #1] Launching threads now...", None),
        ] {
            assert_eq!(recognise(line), expected, "{line}");
        }
        for (name, _) in known() {
            assert!(
                serde_json::from_value::<StatusLines>(name.into()).is_ok(),
                "{name}"
            );
        }
    }
}
