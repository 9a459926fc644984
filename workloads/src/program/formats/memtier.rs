//! The line that memtier_benchmark updates every second.

use super::number::{after, before};
use super::{CommandLine, StatusFormat, Unreadable};
use crate::program::status::{Amount, OperationStatus, ParsedLines};

/// memtier_benchmark's count of operations includes those that the server refused, but it also prints a line for each of them.
#[derive(Debug, Default)]
pub(super) struct Memtier {
    operations: f64,
    connection_errors: f64,
    /// Refusals that were printed, and are not yet in a count of operations.
    refusals: f64,
}

/// Returns the increase of a counter that resets with each run.
fn growth(last: &mut f64, now: f64) -> f64 {
    let before = std::mem::replace(last, now);
    if before <= now { now - before } else { now }
}

impl StatusFormat for Memtier {
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool {
        if line.contains("handle error response:") {
            self.refusals += 1.0;
            return false;
        }
        let Some(operations) = before(line, " ops,").filter(|_| line.starts_with("[RUN #")) else {
            return false;
        };
        let answers = growth(&mut self.operations, operations);
        let refused = self.refusals.min(answers);
        self.refusals -= refused;
        let lost = before(line, " conn errors:").unwrap_or(0.0);
        let errors = refused + growth(&mut self.connection_errors, lost);
        // The printed mean includes refused requests.
        let mean = after(line, "/sec), ").filter(|_| refused == 0.0);
        let status = OperationStatus::new(
            "",
            Amount::New(answers - refused),
            Some(Amount::New(errors)),
        );
        parsed.statuses.push(status.with_mean(mean));
        true
    }

    fn advice(&self) -> &'static str {
        "memtier_benchmark prints a status line every second to its standard error, which must not be redirected"
    }

    fn check(&self, command: &CommandLine<'_>) -> Result<(), Unreadable> {
        if command.starts("memtier_benchmark")
            && command.has(|argument| argument == "--cluster-mode")
        {
            return Err(Unreadable::new(
                "with `--cluster-mode` memtier_benchmark counts redirected requests as done, and does not report how many there are",
                "leave out `--cluster-mode`, so that a redirection counts as an error",
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse_batch;
    use super::*;

    #[test]
    fn an_outage_has_no_operations() {
        let mut format = Memtier::default();
        for (line, expected) in [
            (
                "[RUN #1 17%,   1 secs]  1 threads  2 conns:       23811 ops,   23810 (avg:   23810) ops/sec, 1009.89KB/sec \
                 (avg: 1009.89KB/sec),  0.08 (avg:  0.08) msec latency",
                "all: 23811 ok, 0 failed, 0.080 ? ? ?",
            ),
            (
                "[RUN #1 33%,   2 secs]  1 threads  2 conns:       57312 ops,   33421 (avg:   28621) ops/sec, 1.38MB/sec \
                 (avg: 1.19MB/sec),  0.06 (avg:  0.07) msec latency",
                "all: 33501 ok, 0 failed, 0.060 ? ? ?",
            ),
            (
                "[RUN #1 50%,   3 secs]  1 threads  2 conns 2 conn errors:       57312 ops,       0 (avg:   19086) ops/sec, \
                 0.00KB/sec (avg: 809.63KB/sec),  -nan (avg:  0.07) msec latency",
                "all: 0 ok, 2 failed, ? ? ? ?",
            ),
        ] {
            assert_eq!(parse_batch(&mut format, line), [expected]);
        }
    }

    #[test]
    fn refusals_do_not_count_as_throughput() {
        let mut format = Memtier::default();
        let mut second = |refusals, total| {
            let refusal =
                "server 127.0.0.1:6379 handle error response: -ERR unknown command 'FOO'\n";
            let status = format!(
                "[RUN #1 50%,   0 secs]  1 threads  2 conns: {total:11} ops,       4 (avg:       4) ops/sec, 0.43KB/sec \
                 (avg: 0.43KB/sec),  0.25 (avg:  0.25) msec latency"
            );
            parse_batch(&mut format, &(refusal.repeat(refusals) + &status))
        };
        // The fifth refusal is printed before it is counted.
        assert_eq!(second(5, 4), ["all: 0 ok, 4 failed, ? ? ? ?"]);
        assert_eq!(second(0, 8), ["all: 3 ok, 1 failed, ? ? ? ?"]);
    }
}
