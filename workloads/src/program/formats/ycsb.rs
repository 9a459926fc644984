//! The status lines of YCSB (`-s`), of version 0.1 and later, and of YCSB-cpp.
//!
//! A line begins with the number of all operations since the start, whether they failed or not. Then comes a section for each
//! name that was measured. Its form depends on the program and on `measurementtype`.

use std::collections::BTreeMap;
use std::time::Duration;

use records::LatencyFigures;

use super::StatusFormat;
use super::number::{after, ungrouped};
use super::since_start::{Counted, SinceStart};
use crate::program::names::{is_counted_already, is_failure};
use crate::program::status::{Amount, OperationStatus, ParsedLines};
use crate::program::ycsb_names::{COMBINED, Measurement, YcsbOutcome};

/// YCSB-cpp rounds means to a hundredth of a microsecond.
const CPP_ROUNDING_MS: f64 = 0.000_005;

/// The counts are considered cumulative once they add up to the overall total in this many consecutive lines.
const LINES_UNTIL_CUMULATIVE: u32 = 3;

/// Counts look cumulative if their sum differs from the overall total by at most this share.
const CUMULATIVE_TOLERANCE: f64 = 0.02;

/// A line is tested for cumulative counts only if more than this share of the total comes from earlier lines.
const MIN_EARLIER_SHARE: f64 = 0.25;

#[derive(Debug, Default)]
pub(super) struct Ycsb {
    /// The lines of the current batch. A combined `measurementtype` continues a status on further lines.
    pending: Vec<String>,
    /// The seconds and the number of all operations in the last line.
    last: Option<(f64, f64)>,
    period: Option<Duration>,
    /// Whether any line has had a count for a recognised operation.
    has_counts: bool,
    /// The number of consecutive lines whose counts look cumulative.
    cumulative_lines: u32,
    since_start: SinceStart,
    lacks_status_option: bool,
    has_started: bool,
}

/// The seconds since the start and the number of all operations, with which a status line begins.
fn head(line: &str) -> Option<(f64, f64)> {
    let (seconds, total) = line.split_once(" operations;")?.0.rsplit_once(" sec: ")?;
    // A label and the date may come before the seconds.
    let seconds = seconds.rsplit(|c: char| !c.is_ascii_digit()).next()?;
    ungrouped(seconds).zip(ungrouped(total))
}

impl StatusFormat for Ycsb {
    fn read(&mut self, line: &str, _parsed: &mut ParsedLines) -> bool {
        if head(line).is_some() {
            self.pending.push(line.to_owned());
        } else if line.contains(&format!("[{COMBINED}")) && line.contains(": Count=") {
            match self.pending.last_mut() {
                Some(status) => status.push_str(line),
                None => self.pending.push(line.to_owned()),
            }
        } else {
            if line.starts_with("Command line:") {
                self.lacks_status_option = !line.split(' ').any(|argument| argument == "-s");
            }
            self.has_started |= line == "Starting test.";
            return false;
        }
        true
    }

    fn finish(&mut self, parsed: &mut ParsedLines) {
        for line in std::mem::take(&mut self.pending) {
            self.status(&line, parsed);
        }
    }

    fn advice(&self) -> &'static str {
        "YCSB prints a status line every second with `-s -p status.interval=1`"
    }

    fn period(&self) -> Option<Duration> {
        self.period
    }

    fn runs_silently(&self) -> bool {
        self.has_started && self.lacks_status_option && self.last.is_none()
    }
}

impl Ycsb {
    fn status(&mut self, line: &str, parsed: &mut ParsedLines) {
        let sections: Vec<Section<'_>> = line.split('[').skip(1).filter_map(Section::of).collect();
        self.has_counts |= !sections.is_empty();
        let mut statuses = self.by_operation(&sections);
        if let Some((seconds, total)) = head(line) {
            let last = self.last.replace((seconds, total));
            if last.is_some_and(|(before, _)| before == 0.0) && seconds > 0.0 {
                self.period = Duration::try_from_secs_f64(seconds).ok();
            }
            let earlier = last
                .map(|(_, earlier)| earlier)
                .filter(|earlier| *earlier <= total);
            let earlier = earlier.unwrap_or(0.0);
            if self.has_counts {
                self.check_counts(&sections, earlier, total, parsed);
            } else if total > 0.0 {
                statuses.push(from_total(line, total - earlier, parsed));
            }
            // YCSB's first line is out of step with those that follow, so the phases should not begin with it.
            if seconds == 0.0 && last.is_none() {
                return;
            }
        }
        parsed.statuses.extend(statuses);
    }

    fn by_operation(&mut self, sections: &[Section<'_>]) -> Vec<OperationStatus> {
        let mut found = BTreeMap::new();
        for section in sections {
            let Measurement { op, outcome, .. } = section.measured;
            // YCSB lists failures as soon as one occurs, so their absence means zero.
            let nothing = || OperationStatus::new(op, Amount::New(0.0), Some(Amount::New(0.0)));
            let status = found.entry(op).or_insert_with(nothing);
            let (count, latency) = section.since_last_line(&mut self.since_start);
            match outcome {
                YcsbOutcome::Ok => {
                    status.ok = Amount::New(count);
                    if status.latency == LatencyFigures::default() {
                        status.latency = latency;
                    }
                }
                YcsbOutcome::OkFromDueTime => status.latency = latency,
                YcsbOutcome::Failed => {
                    if let Some(Amount::New(errors)) = &mut status.errors {
                        *errors += count;
                    }
                }
                YcsbOutcome::Unknown if count > 0.0 => status.errors = None,
                YcsbOutcome::Unknown => {}
            }
        }
        found.into_values().collect()
    }

    /// Raises an objection if a port of YCSB uses YCSB's format but cumulative counts, as YCSB-cpp has.
    fn check_counts(
        &mut self,
        sections: &[Section<'_>],
        earlier: f64,
        total: f64,
        parsed: &mut ParsedLines,
    ) {
        let counted = sections.iter().filter(|section| {
            !section.is_ycsb_cpp() && section.measured.outcome != YcsbOutcome::OkFromDueTime
        });
        let counted: f64 = counted.map(|section| section.count).sum();
        let is_cumulative = earlier > total * MIN_EARLIER_SHARE
            && (counted - total).abs() <= total * CUMULATIVE_TOLERANCE;
        self.cumulative_lines = if is_cumulative {
            self.cumulative_lines + 1
        } else {
            0
        };
        if self.cumulative_lines >= LINES_UNTIL_CUMULATIVE {
            parsed.objection = Some(
                "prints counts since its start, whereas those of YCSB are since the line before: read its lines with a \
                 `pattern` that has the group `total`"
                    .to_owned(),
            );
        }
    }
}

/// With `measurementtype` `histogram`, `timeseries` or `raw` only the growth of the total is known, and the names of the
/// operations in that time.
fn from_total(line: &str, new: f64, parsed: &mut ParsedLines) -> OperationStatus {
    let words: Vec<&str> = line.split([' ', '[']).collect();
    let names = words.windows(2).filter_map(|pair| match *pair {
        [name, next] if next.starts_with("AverageLatency") || next == "count:" => Some(name),
        [name, next] if next.starts_with("Count=") && after(next, "=") != Some(0.0) => Some(name),
        _ => None,
    });
    let is_operation = |name: &&str| !is_counted_already(name) && !name.starts_with("CLEANUP");
    let (failed, served): (Vec<&str>, Vec<&str>) = names
        .filter(is_operation)
        .partition(|name| is_failure(name));
    if !failed.is_empty() && !served.is_empty() {
        parsed.objection = Some(
            "does not report how many of its operations failed, and some did: run YCSB with `-p measurementtype=hdrhistogram`"
                .to_owned(),
        );
    }
    let (ok, errors) = if failed.is_empty() {
        (new, 0.0)
    } else {
        (0.0, new)
    };
    OperationStatus::new("", Amount::New(ok), Some(Amount::New(errors)))
}

/// `READ: Count=188431, Max=154495, …, 99=3513]`, with latencies in microseconds.
struct Section<'a> {
    name: &'a str,
    measured: Measurement<'a>,
    count: f64,
    numbers: &'a str,
}

impl Section<'_> {
    fn of(text: &str) -> Option<Section<'_>> {
        let (name, numbers) = text.split(']').next()?.split_once(':')?;
        Some(Section {
            name,
            measured: Measurement::of(name)?,
            count: after(numbers, " Count=")?,
            numbers,
        })
    }

    /// YCSB-cpp has no commas between its numbers, and all of them are cumulative.
    fn is_ycsb_cpp(&self) -> bool {
        self.numbers.contains(" Max=") && !self.numbers.contains(", ")
    }

    fn since_last_line(&self, since_start: &mut SinceStart) -> (f64, LatencyFigures) {
        let count = self.count;
        let millis = |label| Some(after(self.numbers, label).filter(|_| count > 0.0)? / 1000.0);
        let mean = millis(" Avg=");
        if self.is_ycsb_cpp() {
            let added = since_start.added(self.name, Counted { count, mean }, CPP_ROUNDING_MS);
            let latency = LatencyFigures {
                mean: added.mean,
                ..LatencyFigures::default()
            };
            return (added.count, latency);
        }
        let latency = LatencyFigures {
            mean,
            p50: millis(" 50="),
            p99: millis(" 99="),
            max: millis(" Max="),
        };
        (count, latency)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse_batch;
    use super::*;

    fn alone(lines: &str) -> Vec<String> {
        parse_batch(&mut Ycsb::default(), lines)
    }

    #[test]
    fn lines_of_ycsb_are_read() {
        let line = "2017-05-20 18:55:44:512 10 sec: 376385 operations; 37634.74 current ops/sec; est completion in \
                    2 minutes [READ: Count=188431, Max=154495, Min=157, Avg=548.39, 90=739, 99=3513, 99.9=15359, \
                    99.99=44991] [INSERT: Count=189530, Max=160383, Min=177, Avg=534.86, 90=744, 99=2779, 99.9=11935, \
                    99.99=41439] ";
        let expected = [
            "write: 189530 ok, 0 failed, 0.535 ? 2.779 160.383",
            "read: 188431 ok, 0 failed, 0.548 ? 3.513 154.495",
        ];
        let mut format = Ycsb::default();
        let first =
            "2017-05-20 18:55:34:606 0 sec: 3 operations; [READ: Count=3, Max=9, Min=7, Avg=8]";
        assert_eq!(parse_batch(&mut format, first), [""; 0]);
        assert_eq!(parse_batch(&mut format, line), expected);
        assert_eq!(format.period(), Some(Duration::from_secs(10)));
        for other in [
            "[OVERALL], RunTime(ms), 20892",
            "DBWrapper: report latency for each error is false",
            "",
        ] {
            assert!(!format.read(other, &mut ParsedLines::default()), "{other}");
        }
    }

    #[test]
    fn ycsb_cpp_counts_are_cumulative() {
        let mut format = Ycsb::default();
        parse_batch(
            &mut format,
            "2026-12-26 15:36:51 1 sec: 1529 operations; [READ: Count=1005 Max=58.51 Min=0.13 Avg=100.00] \
             [UPDATE: Count=524 Max=18.31 Min=0.28 Avg=70.00]",
        );
        let line = "2026-12-26 15:36:52 2 sec: 1637 operations; [READ: Count=1105 Max=9058.51 Min=0.12 Avg=200.00] \
                    [UPDATE: Count=524 Max=18.31 Min=0.28 Avg=70.00] [UPDATE-FAILED: Count=8 Max=8.31 Min=0.28 Avg=0.69]";
        let expected = [
            "read: 100 ok, 0 failed, 1.205 ? ? ?",
            "write: 0 ok, 8 failed, ? ? ? ?",
        ];
        assert_eq!(parse_batch(&mut format, line), expected);
        let nothing = [
            "read: 0 ok, 0 failed, ? ? ? ?",
            "write: 0 ok, 0 failed, ? ? ? ?",
        ];
        for _ in 0..5 {
            assert_eq!(parse_batch(&mut format, line), nothing);
        }
    }

    #[test]
    fn detects_cumulative_counts_of_other_ports() {
        let last_of = |count: fn(u32) -> u32| {
            let mut format = Ycsb::default();
            let mut last = Vec::new();
            for second in 1..=4 {
                let (total, count) = (second * 100, count(second));
                let line = format!(
                    "{second} sec: {total} operations; [READ: Count={count}, Max=9, Min=7, Avg=8]"
                );
                last = parse_batch(&mut format, &line);
            }
            last.remove(0)
        };
        assert!(last_of(|second| second * 100).starts_with("prints counts since its start"));
        // An operation of a workload may also consist of several requests.
        assert!(last_of(|_| 100).starts_with("read: 100 ok"));
        assert!(last_of(|_| 400).starts_with("read: 400 ok"));
    }

    #[test]
    fn each_operation_counts_once() {
        let line = "2020-06-03 11:21:32:197 5150 sec: 4500101 operations; 824.7 current ops/sec; est completion in 14 \
                    hours 27 minutes [READ: Count=1649, Max=274175, Min=604, Avg=1935.02, 90=3375, 99=6399, \
                    99.9=21471, 99.99=274175] [READ-MODIFY-WRITE: Count=792, Max=274943, Min=1065, Avg=2940.32, \
                    90=4159, 99=7103, 99.9=42655, 99.99=274943] [VERIFY: Count=1651, Max=141, Min=27, Avg=56.92, \
                    90=74, 99=92, 99.9=114, 99.99=141] [CLEANUP: Count=1, Max=5, Min=5, Avg=5, 90=5, 99=5, 99.9=5, \
                    99.99=5] [READ-FAILED: Count=3, Max=9, Min=7, Avg=8, 90=9, 99=9, 99.9=9, 99.99=9] \
                    [Intended-READ: Count=1649, Max=974175, Min=604, Avg=2935.02, 90=3375, 99=9399, 99.9=91471, \
                    99.99=974175] [Intended-READ-FAILED: Count=3, Max=9, Min=7, Avg=8, 90=9, 99=9, 99.9=9, 99.99=9] ";
        // Latencies from the due time take precedence.
        assert_eq!(
            alone(line),
            ["read: 1649 ok, 3 failed, 2.935 ? 9.399 974.175"]
        );
    }

    #[test]
    fn per_record_scan_latencies_are_not_failures() {
        // This line also uses a German locale.
        let line = "2026-12-26 15:37:25:211 2 sec: 395 operations; 200 current ops/sec; est completion in 1 second \
                    [SCAN-LATENCY-PER-RECORD: Count=193, Max=10799, Min=93, Avg=852,97, 50=298, 90=2491, 99=10719, \
                    99.9=10799, 99.99=10799] [SCAN: Count=179, Max=8375, Min=86, Avg=702,65, 50=271, 90=1780, 99=6271, \
                    99.9=8375, 99.99=8375] ";
        assert_eq!(
            alone(line),
            ["read: 179 ok, 0 failed, 0.703 0.271 6.271 8.375"]
        );
        let unheard_of = line.replace("LATENCY-PER-RECORD", "SOMETHING");
        assert_eq!(
            alone(&unheard_of),
            ["read: 179 ok, ? failed, 0.703 0.271 6.271 8.375"]
        );
    }

    #[test]
    fn an_outage_has_no_latency() {
        let line = "2026-11-23 10:00:07:001 7 sec: 900 operations; 0 current ops/sec; [UPDATE: Count=0, Max=0, \
                    Min=9223372036854775807, Avg=NaN, 90=0, 99=0, 99.9=0, 99.99=0] ";
        assert_eq!(alone(line), ["write: 0 ok, 0 failed, ? ? ? ?"]);
    }

    #[test]
    fn a_combined_measurement_goes_over_several_lines() {
        let lines = "2026-12-26 15:37:17:278 2 sec: 392 operations; 201 current ops/sec; est completion in 1 second \
                     [HdrREAD: Count=119, Max=5795, Min=122, Avg=669.18, 50=261, 90=2597, 99=4747, 99.9=5795, 99.99=5795]
                     RawREAD count: 110, average latency(us): 595.27 [HdrUPDATE-FAILED: Count=78, Max=4887, Min=154, \
                     Avg=459.94, 50=260, 90=382, 99=4887, 99.9=4887, 99.99=4887]
                     RawUPDATE-FAILED count: 78, average latency(us): 459.91 ";
        let expected = [
            "read: 119 ok, 0 failed, 0.669 0.261 4.747 5.795",
            "write: 0 ok, 78 failed, ? ? ? ?",
        ];
        assert_eq!(alone(lines), expected);
    }

    #[test]
    fn a_total_with_failures_does_not_count_as_throughput() {
        for section in [
            "[NAME AverageLatency(us)=530.25] ",
            "NAME count: 93, average latency(us): 555.47 ",
        ] {
            let mut format = Ycsb::default();
            let mut second = |total: u32, names: &[&str]| {
                let sections: String = names
                    .iter()
                    .map(|name| section.replace("NAME", name))
                    .collect();
                let line = format!(
                    "2026-12-26 15:37:13:620 1 sec: {total} operations; 172.83 current ops/sec; {sections}"
                );
                parse_batch(&mut format, &line).remove(0)
            };
            assert_eq!(
                second(200, &["READ", "UPDATE"]),
                "all: 200 ok, 0 failed, ? ? ? ?"
            );
            assert_eq!(second(200, &[]), "all: 0 ok, 0 failed, ? ? ? ?");
            let failed = second(450, &["READ-FAILED", "READ-MODIFY-WRITE"]);
            assert_eq!(failed, "all: 0 ok, 250 failed, ? ? ? ?");
            let mixed = second(600, &["READ", "UPDATE-FAILED"]);
            assert!(
                mixed.ends_with("`-p measurementtype=hdrhistogram`"),
                "{mixed}"
            );
        }
    }

    #[test]
    fn a_run_without_status_lines_is_noticed() {
        let runs_silently = |lines| {
            let mut format = Ycsb::default();
            parse_batch(&mut format, lines);
            format.runs_silently()
        };
        assert!(runs_silently("Command line: -t -db redis\nStarting test."));
        assert!(!runs_silently("Command line: -t -db redis"));
        assert!(!runs_silently(
            "Command line: -t -s -db redis\nStarting test."
        ));
        // A properties file can also enable status lines.
        assert!(!runs_silently(
            "Command line: -t -P mine\nStarting test.\n0 sec: 0 operations;"
        ));
    }
}
