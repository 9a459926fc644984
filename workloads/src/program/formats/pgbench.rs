//! The progress lines of pgbench (`-P`).

use super::number::{after, before};
use super::{CommandLine, StatusFormat, Unreadable};
use crate::program::status::{Amount, OperationStatus, ParsedLines};

#[derive(Debug, Default)]
pub(super) struct Pgbench {
    /// The number of clients that have aborted since the last line. pgbench does not count their transactions as failed.
    aborted: f64,
}

impl StatusFormat for Pgbench {
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool {
        if line.contains("client ") && line.contains(" aborted") {
            self.aborted += 1.0;
            return false;
        }
        let Some(rate) = before(line, " tps, lat ").filter(|_| line.contains("progress: ")) else {
            return false;
        };
        // With `--latency-limit`, pgbench skips transactions that are too late already.
        let unserved = std::mem::take(&mut self.aborted) + before(line, " skipped").unwrap_or(0.0);
        // Versions before 15 do not count failures.
        let errors = before(line, " failed").map(|failed| Amount::New(failed + unserved));
        let mean = after(line, " lat ").filter(|_| rate > 0.0);
        parsed
            .statuses
            .push(OperationStatus::new("", Amount::Rate(rate), errors).with_mean(mean));
        true
    }

    fn advice(&self) -> &'static str {
        "pgbench prints a status line every second with `-P 1`"
    }

    fn check(&self, command: &CommandLine<'_>) -> Result<(), Unreadable> {
        let is_progress = |argument: &str| match argument.strip_prefix("--") {
            Some(long) => long.split('=').next() == Some("progress"),
            // Short options can be joined, as in `-nP1`.
            None => argument.starts_with('-') && argument.contains('P'),
        };
        if command.starts("pgbench") && !command.has(is_progress) {
            return Err(Unreadable::new(
                "pgbench prints no status lines without `-P`",
                "add `--progress=1` to its arguments",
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
    fn lines_of_pgbench_are_read() {
        for (lines, expected) in [
            (
                "progress: 2.0 s, 716.9 tps, lat 2.800 ms stddev 2.501, 0 failed",
                "all: 716.9/s ok, 0 failed, 2.800 ? ? ?",
            ),
            (
                "progress: 4.0 s, 0.0 tps, lat 0.000 ms stddev 0.000, 0 failed",
                "all: 0/s ok, 0 failed, ? ? ? ?",
            ),
            (
                "progress: 1798299408.210 s, 44.0 tps, lat 190.294 ms stddev 832.312, 0 failed, lag 6.398 ms, 196 skipped, \
                 0 retried, 0 retries",
                "all: 44/s ok, 196 failed, 190.294 ? ? ?",
            ),
            (
                "pgbench: error: client 1 aborted in command 5 (SQL) of script 0; perhaps the backend died while processing
                 progress: 5.0 s, 12.0 tps, lat 2.000 ms stddev 0.500, 2 failed",
                "all: 12/s ok, 3 failed, 2.000 ? ? ?",
            ),
            // Old versions print this form.
            (
                "progress: 4.0 s, 0.0 tps, lat -nan ms stddev -nan",
                "all: 0/s ok, ? failed, ? ? ? ?",
            ),
        ] {
            assert_eq!(parse_batch(&mut Pgbench::default(), lines), [expected]);
        }
        let summary = "tps = 560.312 (without initial connection time)";
        assert_eq!(parse_batch(&mut Pgbench::default(), summary), [""; 0]);
    }
}
