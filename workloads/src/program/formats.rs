//! How the status lines of each program are read. A format gives the right numbers, or it objects and names what would help.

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
use super::status::Told;

/// Reads what one run of a program prints.
pub(super) trait StatusFormat {
    /// Takes any line, and adds what it tells to `told`. Returns whether it is a status line.
    fn read(&mut self, line: &str, told: &mut Told) -> bool;

    /// Completes `told` once all lines have been read that came together.
    fn finish(&mut self, _told: &mut Told) {}

    /// What makes the program print a status line every second, as advice to the user.
    fn advice(&self) -> &'static str;

    /// The time between its status lines, if the program has told it.
    fn period(&self) -> Option<Duration> {
        None
    }

    /// Whether the program has said that it is running, and with options by which it prints no status.
    fn runs_silently(&self) -> bool {
        false
    }

    /// What is wrong with a command line that is known to be of this program.
    fn check(&self, _command: &CommandLine<'_>) -> Result<(), Unreadable> {
        Ok(())
    }
}

/// Why the lines of a program could not be read, and what would help.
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
    /// Whether it starts this program itself. Nothing is known of the options that a script passes on.
    fn starts(&self, program: &str) -> bool {
        self.0.first().and_then(|path| path.rsplit('/').next()) == Some(program)
    }

    fn has(&self, is_it: impl Fn(&str) -> bool) -> bool {
        self.0.iter().skip(1).any(|argument| is_it(argument))
    }
}

/// The formats that have a name, as the experiment file has it.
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

/// The name of the known format that has this status line.
pub(super) fn recognise(line: &str) -> Option<&'static str> {
    let mut known = known().into_iter();
    known.find_map(|(name, mut format)| format.read(line, &mut Told::default()).then_some(name))
}

/// The reader of what the program of `command` prints.
///
/// # Errors
/// When its pattern is wrong.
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

    /// What a format makes of lines that come together: a text for each kind of operation with its successes, its errors,
    /// and its mean, median, p99 and longest latency; or the objection.
    pub(super) fn told(format: &mut dyn StatusFormat, lines: &str) -> Vec<String> {
        let mut told = Told::default();
        for line in lines.lines() {
            format.read(line.trim(), &mut told);
        }
        format.finish(&mut told);
        if let Some(objection) = told.objection {
            return vec![objection];
        }
        let amount = |amount| match amount {
            Some(Amount::New(count)) => format!("{count}"),
            Some(Amount::Total(total)) => format!("{total} so far"),
            Some(Amount::Rate(rate)) => format!("{rate}/s"),
            None => "?".to_owned(),
        };
        let texts = told.statuses.iter().map(|status| {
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
