//! Parses the status lines of any program with a pattern from the experiment file.

use std::collections::BTreeSet;

use records::LatencyFigures;
use regex_lite::{Captures, Regex};
use vocab::problem::nearest;

use super::number::PrintedNumber;
use super::{StatusFormat, Unreadable};
use crate::program::names::{is_counted_already, is_failure, is_sum};
use crate::program::spec::DecimalMark;
use crate::program::status::{Amount, OperationStatus, ParsedLines};

/// The capture groups for operation counts. One of the first three is required.
const COUNTS: [&str; 6] = [
    "count",
    "total",
    "rate",
    "errors",
    "total_errors",
    "error_rate",
];

/// The capture groups for latencies, without their unit suffix.
const LATENCIES: [&str; 4] = ["mean", "p50", "p99", "max"];

/// The units of latencies, and how many milliseconds each is.
const UNITS: [(&str, f64); 3] = [("us", 0.001), ("ms", 1.0), ("s", 1000.0)];

/// The capture group for the operation's name.
const OPERATION: &str = "operation";

/// Matches the text that programs print for the mean of zero samples.
const NO_NUMBER: &str = r"(?i)[-+]?\b(nan|inf|infinity|n/a)\b";

/// A regular expression whose groups say what the numbers in a line are.
#[derive(Debug, Clone)]
pub(super) struct Pattern {
    regex: Regex,
    no_number: Regex,
    /// The decimal mark that the experiment names.
    declared_mark: Option<DecimalMark>,
    /// The decimal marks that the program's numbers have shown.
    shown_marks: BTreeSet<DecimalMark>,
    /// Whether successes and failures, respectively, have appeared under names other than a total.
    has_parts: [bool; 2],
    /// Whether the program lists failures by name, so that their absence means zero.
    names_failures: bool,
}

impl Pattern {
    /// Compiles a pattern.
    ///
    /// # Errors
    /// Fails if the regular expression is invalid, has an unknown group, or has no group for the number of operations.
    pub(super) fn new(
        text: &str,
        declared_mark: Option<DecimalMark>,
    ) -> Result<Pattern, Unreadable> {
        let compile = |text| {
            Regex::new(text).map_err(|error| Unreadable {
            message: format!("invalid regular expression: {error}"),
            help: "write the line that your program prints, with `(?<rate>[0-9.]+)` in the place of a number".to_owned(),
        })
        };
        let regex = compile(text)?;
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
            .find(|name| !known.iter().any(|group| group == *name))
        {
            return Err(Unreadable {
                message: format!("the group `{wrong}` has no meaning"),
                help: match nearest(wrong, known.iter().map(String::as_str)) {
                    Some(near) => format!("did you mean `{near}`?"),
                    None => format!("groups are {}", known.join(", ")),
                },
            });
        }
        if !names.iter().any(|name| COUNTS[..3].contains(name)) {
            return Err(Unreadable {
                message: "no group says how many operations there were".to_owned(),
                help: "name one `count` (since the line before), `total` (since the start) or `rate` (each second)"
                    .to_owned(),
            });
        }
        Ok(Pattern {
            regex,
            no_number: compile(NO_NUMBER)?,
            declared_mark,
            shown_marks: BTreeSet::new(),
            has_parts: [false; 2],
            names_failures: false,
        })
    }

    /// Returns one status for each match in `line`.
    fn statuses(&mut self, line: &str, parsed: &mut ParsedLines) -> Vec<OperationStatus> {
        let mut found = Vec::new();
        for groups in self.regex.captures_iter(line) {
            let names = self.regex.capture_names().flatten();
            let numbers = names.filter(|name| *name != OPERATION);
            let numbers: Vec<_> = numbers
                .filter_map(|name| Some((name, groups.name(name)?)))
                .collect();
            let marks = numbers
                .iter()
                .map(|(_, text)| PrintedNumber::new(text.as_str()));
            self.shown_marks
                .extend(marks.filter_map(PrintedNumber::decimal_mark));
            let only_shown = self
                .shown_marks
                .first()
                .filter(|_| self.shown_marks.len() == 1);
            let mark = self.declared_mark.or(only_shown.copied());
            let Some(status) = status(&groups, mark.unwrap_or(DecimalMark::Point)) else {
                continue;
            };
            for (name, text) in numbers {
                // A number of operations has no fraction.
                let is_whole = COUNTS.contains(&name) && !name.ends_with("rate");
                let number = text.as_str();
                if mark.is_none() && !is_whole && PrintedNumber::new(number).has_ambiguous_comma() {
                    parsed.objection = Some(format!(
                        "printed `{number}`, in which the comma may separate the thousands or the decimals: set \
                         `decimal_mark` to `point` or `comma` in `workload.command`"
                    ));
                } else if is_cut(line, &groups, text.range()) {
                    parsed.objection = Some(format!(
                        "printed `{line}`, of which the group `{name}` takes only `{number}`, a part of a number: let \
                         it take commas and points, as `(?<{name}>[0-9.,]+)` does"
                    ));
                }
            }
            found.push(status);
        }
        found
    }

    /// Parses a line that fails to match only because a latency is `nan`, as happens during an outage.
    fn without_latencies(&self, line: &str) -> Vec<OperationStatus> {
        let with = |number: &str| {
            let line = self.no_number.replace_all(line, number);
            let found = self.regex.captures_iter(&line);
            let found = found.filter_map(|groups| status(&groups, DecimalMark::Point));
            let found = found.map(|status| OperationStatus {
                latency: LatencyFigures::default(),
                ..status
            });
            found.collect::<Vec<_>>()
        };
        if !self.no_number.is_match(line) {
            return Vec::new();
        }
        // The pattern may expect integers or decimals, so try both. A result that depends on the substitute was not really
        // printed.
        let tried = [("0", "1"), ("0.0", "1.0")].into_iter();
        let mut tried = tried.map(|(zero, one)| (with(zero), with(one)));
        let found = tried.find(|(found, other)| !found.is_empty() && found == other);
        found.map(|(statuses, _)| statuses).unwrap_or_default()
    }
}

impl StatusFormat for Pattern {
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool {
        let mut found = self.statuses(line, parsed);
        if found.is_empty() {
            found = self.without_latencies(line);
        }
        let is_status = !found.is_empty();
        parsed.statuses.extend(found);
        is_status
    }

    fn finish(&mut self, parsed: &mut ParsedLines) {
        parsed
            .statuses
            .retain(|status| !is_counted_already(&status.name));
        for status in &parsed.statuses {
            let failed = is_failure(&status.name);
            self.names_failures |= failed;
            self.has_parts[usize::from(failed)] |= !is_sum(&status.name);
        }
        parsed.statuses.retain(|status| {
            !(is_sum(&status.name) && self.has_parts[usize::from(is_failure(&status.name))])
        });
        for status in &mut parsed.statuses {
            if is_failure(&status.name) {
                status.errors = Some(std::mem::replace(&mut status.ok, Amount::New(0.0)));
            } else if self.names_failures {
                status.errors.get_or_insert(Amount::New(0.0));
            }
        }
    }

    fn advice(&self) -> &'static str {
        "the program must print a line that matches the pattern every second, and must not keep its lines in a buffer"
    }
}

/// Whether the match begins or ends in the middle of a number, as `([0-9.]+) ops/s` does in `197,00 ops/s`. Lines of
/// values that commas separate look the same, but they have no spaces, or a comma on the other side of the value too.
fn is_cut(line: &str, groups: &Captures<'_>, number: std::ops::Range<usize>) -> bool {
    let whole = groups.get(0).map_or(0..0, |whole| whole.range());
    let (before, after) = (
        &line.as_bytes()[..number.start],
        &line.as_bytes()[number.end..],
    );
    let cut_before = number.start == whole.start
        && matches!(before, [.., b'0'..=b'9', b',' | b'.'])
        && !after.starts_with(b",");
    let cut_after = number.end == whole.end
        && matches!(after, [b',', b'0'..=b'9', ..])
        && !before.ends_with(b",");
    line.contains(' ') && (cut_before || cut_after)
}

fn status(groups: &Captures<'_>, mark: DecimalMark) -> Option<OperationStatus> {
    let number = |name: &str| PrintedNumber::new(groups.name(name)?.as_str()).value(mark);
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
    let errors = errors.or_else(|| number("error_rate").map(Amount::Rate));
    let name = groups.name(OPERATION).map_or("", |name| name.as_str());
    Some(OperationStatus {
        latency: LatencyFigures {
            mean: latency("mean"),
            p50: latency("p50"),
            p99: latency("p99"),
            max: latency("max"),
        },
        ..OperationStatus::new(name, ok, errors)
    })
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse_batch;
    use super::*;

    const RATE_AND_MEAN: &str = r"(?<rate>[0-9.,]+) ops/s, mean (?<mean_ms>[0-9.,]+) ms";

    fn pattern(text: &str) -> Pattern {
        Pattern::new(text, None).unwrap()
    }

    #[test]
    fn capture_group_names_identify_the_numbers() {
        let mut pattern =
            pattern(r"(?<rate>[0-9.,]+) ops/s, (?<errors>\d+) errors, p99 (?<p99_us>\d+) us");
        let found = parse_batch(&mut pattern, "12 s: 5,021.5 ops/s, 3 errors, p99 1320 us");
        assert_eq!(found, ["all: 5021.5/s ok, 3 failed, ? ? 1.320 ?"]);
        assert!(!pattern.read("connected to 3 servers", &mut ParsedLines::default()));
    }

    #[test]
    fn a_sum_is_not_added_to_its_parts_and_failures_are_errors() {
        let text = r"(?<operation>\w+): (?<total>\d+)";
        let mut parts = pattern(text);
        let found = parse_batch(
            &mut parts,
            "ALL: 9511\nREAD: 4700; UPDATE: 4811; READ_MODIFY_WRITE: 12",
        );
        let expected = [
            "read: 4700 so far ok, ? failed, ? ? ? ?",
            "write: 4811 so far ok, ? failed, ? ? ? ?",
        ];
        assert_eq!(found, expected);
        let found = parse_batch(
            &mut parts,
            "READ: 4700\nREAD_ERROR: 5\nTOTAL: 9511\nTOTAL_ERROR: 5",
        );
        let expected = [
            "read: 4700 so far ok, 0 failed, ? ? ? ?",
            "read: 0 ok, 5 so far failed, ? ? ? ?",
        ];
        assert_eq!(found, expected);
        // The total is used if its parts are not listed.
        let found = parse_batch(&mut pattern(text), "TOTAL: 9511\nREAD_ERROR: 5");
        assert_eq!(found[0], "all: 9511 so far ok, 0 failed, ? ? ? ?");
    }

    #[test]
    fn infers_the_decimal_mark_from_other_numbers() {
        for (line, expected) in [
            (
                "1 s: 197,00 ops/s, mean 0,25 ms",
                "all: 197/s ok, ? failed, 0.250 ? ? ?",
            ),
            (
                "1 s: 197,00 ops/s, mean 1,250 ms",
                "all: 197/s ok, ? failed, 1.250 ? ? ?",
            ),
            (
                "1 s: 5.021 ops/s, mean 0,25 ms",
                "all: 5021/s ok, ? failed, 0.250 ? ? ?",
            ),
            (
                "1 s: 5,021 ops/s, mean 0.25 ms",
                "all: 5021/s ok, ? failed, 0.250 ? ? ?",
            ),
            (
                "1 s: 197 ops/s, mean 1.250 ms",
                "all: 197/s ok, ? failed, 1.250 ? ? ?",
            ),
        ] {
            assert_eq!(
                parse_batch(&mut pattern(RATE_AND_MEAN), line),
                [expected],
                "{line}"
            );
        }
        let found = parse_batch(&mut pattern("(?<count>[0-9,]+) done"), "5,021 done");
        assert_eq!(found, ["all: 5021 ok, ? failed, ? ? ? ?"]);
    }

    #[test]
    fn rejects_an_ambiguous_comma() {
        let line = "1 s: 5,021 ops/s, mean 2 ms";
        let found = parse_batch(&mut pattern(RATE_AND_MEAN), line);
        assert!(
            found[0].contains("`5,021`") && found[0].contains("`decimal_mark`"),
            "{found:?}"
        );
        for (mark, rate) in [(DecimalMark::Point, "5021"), (DecimalMark::Comma, "5.021")] {
            let found = parse_batch(&mut Pattern::new(RATE_AND_MEAN, Some(mark)).unwrap(), line);
            assert_eq!(found, [format!("all: {rate}/s ok, ? failed, 2.000 ? ? ?")]);
        }
    }

    #[test]
    fn rejects_a_partial_match_of_a_number() {
        for (text, line, is_cut) in [
            ("(?<rate>[0-9.]+) ops/s", "1 s: 197,00 ops/s", true),
            (r"(?<rate>\d+) ops/s", "1 s: 197.5 ops/s", true),
            (r"rate (?<rate>\d+)", "rate 5,021", true),
            (r"(?<count>\d+)$", "12,197", false),
            (r"(?<count>\d+),(?<errors>\d+)$", "Dec 26,197,3", false),
            (r"rate (?<rate>\d+)", "rate 197, 3 errors", false),
        ] {
            let found = parse_batch(&mut pattern(text), line);
            assert_eq!(found[0].contains("a part of a number"), is_cut, "{found:?}");
        }
    }

    #[test]
    fn a_line_without_a_latency_still_reports_the_outage() {
        for text in [
            RATE_AND_MEAN,
            r"(?<rate>[0-9.]+) ops/s, mean (?<mean_ms>\d+\.\d+) ms",
        ] {
            for mean in ["-nan", "NaN", "inf", "N/A"] {
                let found = parse_batch(&mut pattern(text), &format!("0.0 ops/s, mean {mean} ms"));
                assert_eq!(found, ["all: 0/s ok, ? failed, ? ? ? ?"]);
            }
            assert_eq!(
                parse_batch(&mut pattern(text), "nan ops/s, mean nan ms"),
                [""; 0]
            );
        }
    }

    #[test]
    fn wrong_patterns_are_explained() {
        for (pattern, message, help) in [
            (
                "(?<rate>",
                "invalid regular expression",
                "in the place of a number",
            ),
            (
                r"(?<rate>\d+) (?<p99_m>\d+)",
                "the group `p99_m` has no meaning",
                "`p99_ms`",
            ),
            (r"(?<errors>\d+)", "no group says how many", "`total`"),
        ] {
            let wrong = Pattern::new(pattern, None).unwrap_err();
            assert!(wrong.message.contains(message), "{wrong:?}");
            assert!(wrong.help.contains(help), "{wrong:?}");
        }
    }
}
