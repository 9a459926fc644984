//! Status lines of any program, by a pattern in the experiment file.

use regex_lite::{Captures, Regex};
use results::{LatencyFigures, Ops};
use vocab::problem::nearest;

use super::status::{Amount, OperationStatus, kind};

/// The groups that numbers of operations can have; one of the first three is needed.
const COUNTS: [&str; 6] = [
    "count",
    "total",
    "rate",
    "errors",
    "total_errors",
    "error_rate",
];

/// The groups of latencies, before their unit.
const LATENCIES: [&str; 4] = ["mean", "p50", "p99", "max"];

/// The units of latencies, and how many milliseconds each is.
const UNITS: [(&str, f64); 3] = [("us", 0.001), ("ms", 1.0), ("s", 1000.0)];

/// The group of the operation's name.
const OPERATION: &str = "operation";

/// A regular expression whose groups say what the numbers in a line are.
#[derive(Debug, Clone)]
pub(super) struct Pattern(Regex);

/// What is wrong with a pattern, and what would help.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct WrongPattern {
    pub(super) message: String,
    pub(super) help: String,
}

impl Pattern {
    /// Reads a pattern.
    ///
    /// # Errors
    /// When it is no regular expression, has groups without a meaning, or none for how many operations there were.
    pub(super) fn new(text: &str) -> Result<Pattern, WrongPattern> {
        let regex = Regex::new(text).map_err(|error| WrongPattern {
            message: format!("no regular expression: {error}"),
            help: "write the line that your program prints, with `(?<rate>[0-9.]+)` in the place of a number".to_owned(),
        })?;
        let latencies = LATENCIES.iter();
        let latencies = latencies.flat_map(|name| UNITS.map(|(unit, _)| format!("{name}_{unit}")));
        let others = COUNTS.iter().chain([&OPERATION]);
        let known: Vec<String> = others
            .map(|name| (*name).to_owned())
            .chain(latencies)
            .collect();
        let names: Vec<&str> = regex.capture_names().flatten().collect();
        if let Some(wrong) = names
            .iter()
            .find(|name| !known.iter().any(|one| one == *name))
        {
            return Err(WrongPattern {
                message: format!("the group `{wrong}` has no meaning"),
                help: match nearest(wrong, known.iter().map(String::as_str)) {
                    Some(near) => format!("did you mean `{near}`?"),
                    None => format!("groups are {}", known.join(", ")),
                },
            });
        }
        if !names.iter().any(|name| COUNTS[..3].contains(name)) {
            return Err(WrongPattern {
                message: "no group says how many operations there were".to_owned(),
                help: "name one `count` (since the line before), `total` (since the start) or `rate` (each second)"
                    .to_owned(),
            });
        }
        Ok(Pattern(regex))
    }

    /// What a line tells, once for each place that matches; `None` if none does.
    pub(super) fn read(&self, line: &str) -> Option<Vec<OperationStatus>> {
        let found: Vec<OperationStatus> = self
            .0
            .captures_iter(line)
            .filter_map(|one| status(&one))
            .collect();
        (!found.is_empty()).then_some(found)
    }
}

fn status(groups: &Captures<'_>) -> Option<OperationStatus> {
    let number = |name: &str| {
        let text = groups.name(name)?.as_str().replace(',', "");
        text.parse().ok().filter(|number: &f64| number.is_finite())
    };
    let latency = |name: &str| {
        let mut units = UNITS.iter();
        units.find_map(|(unit, millis)| Some(number(&format!("{name}_{unit}"))? * millis))
    };
    let count = number("count").map(Amount::New);
    let total = number("total").map(Amount::Total);
    let ok = count
        .or(total)
        .or_else(|| number("rate").map(Amount::Rate))?;
    let errors = number("errors").map(Amount::New);
    let errors = errors.or_else(|| number("total_errors").map(Amount::Total));
    let name = groups.name(OPERATION).map_or("", |name| name.as_str());
    Some(OperationStatus {
        name: name.to_owned(),
        ops: match name {
            "" => Ops::All,
            name => kind(name),
        },
        ok,
        errors: errors.or_else(|| number("error_rate").map(Amount::Rate)),
        latency: LatencyFigures {
            mean: latency("mean"),
            p50: latency("p50"),
            p99: latency("p99"),
            max: latency("max"),
        },
    })
}

#[cfg(test)]
mod tests {
    use results::OpKind;

    use super::*;

    #[test]
    fn groups_say_what_the_numbers_are() {
        let pattern = r"(?<rate>[0-9.,]+) ops/s, (?<errors>\d+) errors, p99 (?<p99_us>\d+) us";
        let pattern = Pattern::new(pattern).unwrap();
        let found = pattern
            .read("12 s: 5,021.5 ops/s, 3 errors, p99 1320 us")
            .unwrap();
        assert_eq!(
            (found[0].ok, found[0].errors),
            (Amount::Rate(5021.5), Some(Amount::New(3.0)))
        );
        assert_eq!((found[0].ops, found[0].latency.p99), (Ops::All, Some(1.32)));
        assert_eq!(pattern.read("connected to 3 servers"), None);
    }

    #[test]
    fn lines_of_sysbench_are_read() {
        let line = "[ 3s ] thds: 16 tps: 1893.08 qps: 1893.08 (r/w/o: 0.00/1893.08/0.00) lat (ms,99%): 14.46 err/s: \
                    2.00 reconn/s: 0.00";
        let pattern =
            r"tps: (?<rate>[0-9.]+) .*\(ms,99%\): (?<p99_ms>[0-9.]+) err/s: (?<error_rate>[0-9.]+)";
        let found = Pattern::new(pattern).unwrap().read(line).unwrap();
        assert_eq!(found[0].ok, Amount::Rate(1893.08));
        assert_eq!(found[0].errors, Some(Amount::Rate(2.0)));
        assert_eq!(found[0].latency.p99, Some(14.46));
    }

    #[test]
    fn one_line_may_tell_of_several_operations() {
        // As go-ycsb has it, but in one line.
        let line = "READ   - Takes(s): 10.0, Count: 4700, OPS: 470.1; UPDATE - Takes(s): 10.0, Count: 4811, OPS: 481.2";
        let pattern =
            Pattern::new(r"(?<operation>\w+) +- Takes\(s\): [0-9.]+, Count: (?<total>\d+)")
                .unwrap();
        let found = pattern.read(line).unwrap();
        let found = found.iter().map(|one| (one.name.as_str(), one.ops, one.ok));
        let expected = [
            ("READ", OpKind::Read.into(), Amount::Total(4700.0)),
            ("UPDATE", OpKind::Write.into(), Amount::Total(4811.0)),
        ];
        assert!(found.eq(expected));
    }

    #[test]
    fn wrong_patterns_are_explained() {
        for (pattern, message, help) in [
            (
                "(?<rate>",
                "no regular expression",
                "in the place of a number",
            ),
            (
                r"(?<rate>\d+) (?<p99_m>\d+)",
                "the group `p99_m` has no meaning",
                "`p99_ms`",
            ),
            (r"(?<errors>\d+)", "no group says how many", "`total`"),
        ] {
            let wrong = Pattern::new(pattern).unwrap_err();
            assert!(wrong.message.contains(message), "{wrong:?}");
            assert!(wrong.help.contains(help), "{wrong:?}");
        }
    }
}
