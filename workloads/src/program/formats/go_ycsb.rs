//! The status lines of go-ycsb: one for each name of an operation, with numbers since the start.

use super::StatusFormat;
use super::number::after;
use super::since_start::{Counted, SinceStart};
use crate::program::names::{is_counted_already, is_failure, is_sum};
use crate::program::status::{Amount, OperationStatus, ParsedLines};

/// go-ycsb truncates the mean to whole microseconds, so adding this gives the midpoint of the possible values.
const HALF_MICROSECOND: f64 = 0.0005;

#[derive(Debug, Default)]
pub(super) struct GoYcsb(SinceStart);

impl StatusFormat for GoYcsb {
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool {
        let Some((name, numbers)) = line.split_once(" - Takes(s): ") else {
            return false;
        };
        let Some(count) = after(numbers, "Count:") else {
            return false;
        };
        let name = name.trim();
        if is_sum(name) || is_counted_already(name) {
            return true;
        }
        let mean = after(numbers, "Avg(us):").map(|micros| micros / 1000.0 + HALF_MICROSECOND);
        let added = self
            .0
            .added(name, Counted { count, mean }, HALF_MICROSECOND);
        // go-ycsb lists failures as soon as one occurs, so their absence means zero.
        let (some, none) = (Amount::New(added.count), Amount::New(0.0));
        parsed.statuses.push(if is_failure(name) {
            OperationStatus::new(name, none, Some(some))
        } else {
            OperationStatus::new(name, some, Some(none)).with_mean(added.mean)
        });
        true
    }

    fn advice(&self) -> &'static str {
        "go-ycsb prints a status line every second with `--interval 1`, if `outputstyle` and `measurementtype` keep their \
         defaults"
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse_batch;
    use super::*;

    fn lines(rows: &[(&str, u32, u32)]) -> String {
        let lines = rows.iter().map(|(name, count, mean)| {
            format!(
                "{name:6} - Takes(s): 1.0, Count: {count}, OPS: 94.0, Avg(us): {mean}, Min(us): 81, Max(us): 4111, \
                 50th(us): 210, 90th(us): 402, 95th(us): 511, 99th(us): 3001, 99.9th(us): 4111, 99.99th(us): 4111"
            )
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn each_operation_counts_once_and_only_when_it_is_new() {
        let mut format = GoYcsb::default();
        let first = [
            ("READ", 100, 200),
            ("READ_MODIFY_WRITE", 50, 700),
            ("TOTAL", 150, 300),
            ("UPDATE", 50, 500),
        ];
        assert_eq!(parse_batch(&mut format, &lines(&first)).len(), 2);
        let second = [
            ("READ", 110, 400),
            ("READ_ERROR", 7, 90),
            ("READ_MODIFY_WRITE", 57, 700),
            ("TOTAL", 160, 431),
            ("UPDATE", 50, 500),
        ];
        let second = parse_batch(&mut format, &lines(&second));
        assert!(
            second[0].starts_with("read: 10 ok, 0 failed, 2.40"),
            "{second:?}"
        );
        let others = [
            "read: 0 ok, 7 failed, ? ? ? ?",
            "write: 0 ok, 0 failed, ? ? ? ?",
        ];
        assert_eq!(second[1..], others);
    }
}
