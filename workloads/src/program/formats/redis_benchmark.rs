//! The line that redis-benchmark 6.2 and later, and valkey-benchmark, update four times a second.

use super::number::after;
use super::{CommandLine, StatusFormat, Unreadable};
use crate::program::status::{Amount, OperationStatus, ParsedLines};

/// redis-benchmark records any longer latency as 3 s. Its histogram has three digits, so a mean of such requests may be a little
/// lower.
const LATENCY_CAP_MS: f64 = 2990.0;

/// After this many lines without an answer, the requests in flight may have waited for 3 s.
const IDLE_LINES_UNTIL_CAP: u32 = 11;

/// The messages that redis-benchmark prints when a server has refused or redirected a request.
const REFUSALS: [&str; 2] = ["Error from server", "slots configuration changed"];

#[derive(Debug, Default)]
pub(super) struct RedisBenchmark {
    /// The number of consecutive lines that reported no replies.
    idle_lines: u32,
}

impl StatusFormat for RedisBenchmark {
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool {
        let Some((test, numbers)) = line.split_once(": rps=") else {
            if REFUSALS.iter().any(|refusal| line.contains(refusal)) {
                parsed.objection.get_or_insert_with(|| {
                    format!(
                        "counts requests that were refused or redirected as done, and there were some (`{line}`): make \
                         the load with depbench's own clients, or with memtier_benchmark"
                    )
                });
            }
            return false;
        };
        let Some(rate) = after(numbers, "").filter(|_| numbers.contains("avg_msec=")) else {
            return false;
        };
        // The mean is `nan` if there were no replies.
        let mean = after(numbers, "avg_msec=");
        let mean =
            mean.filter(|mean| *mean < LATENCY_CAP_MS && self.idle_lines < IDLE_LINES_UNTIL_CAP);
        self.idle_lines = if rate > 0.0 { 0 } else { self.idle_lines + 1 };
        parsed
            .statuses
            .push(OperationStatus::new(test, Amount::Rate(rate), None).with_mean(mean));
        true
    }

    fn advice(&self) -> &'static str {
        "redis-benchmark prints status lines from version 6.2 on, unless it has the option `--csv`"
    }

    fn check(&self, command: &CommandLine<'_>) -> Result<(), Unreadable> {
        let is_benchmark = command.starts("redis-benchmark") || command.starts("valkey-benchmark");
        if is_benchmark && command.has(|argument| argument == "--csv") {
            return Err(Unreadable::new(
                "with `--csv` the program prints no status lines while it runs",
                "leave out `--csv`; depbench writes CSV files of its own",
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::parse_batch;
    use super::*;

    const OUTAGE: &str = "SET: rps=0.0 (overall: 12166.5) avg_msec=-nan (overall: 0.092)";

    #[test]
    fn lines_of_redis_benchmark_are_read() {
        let mut format = RedisBenchmark::default();
        let line = "GET: rps=98932.0 (overall: 97251.7) avg_msec=0.259 (overall: 0.263)";
        assert_eq!(
            parse_batch(&mut format, line),
            ["read: 98932/s ok, ? failed, 0.259 ? ? ?"]
        );
        assert_eq!(
            parse_batch(&mut format, OUTAGE),
            ["write: 0/s ok, ? failed, ? ? ? ?"]
        );
        let others = "====== SET ======\n  throughput summary: 97370.98 requests per second";
        assert_eq!(parse_batch(&mut format, others), [""; 0]);
    }

    #[test]
    fn the_mean_of_capped_latencies_is_unknown() {
        let after_outage = |lines: usize, mean: &str| {
            let back =
                format!("SET: rps=3504.0 (overall: 3210.5) avg_msec={mean} (overall: 0.463)");
            let lines = format!("{OUTAGE}\n").repeat(lines) + &back;
            parse_batch(&mut RedisBenchmark::default(), &lines)
                .pop()
                .unwrap()
        };
        assert_eq!(
            after_outage(4, "6.880"),
            "write: 3504/s ok, ? failed, 6.880 ? ? ?"
        );
        assert_eq!(
            after_outage(15, "6.880"),
            "write: 3504/s ok, ? failed, ? ? ? ?"
        );
        assert_eq!(
            after_outage(0, "2999.296"),
            "write: 3504/s ok, ? failed, ? ? ? ?"
        );
    }

    #[test]
    fn refusals_do_not_count_as_throughput() {
        for line in [
            "WARNING: Cluster slots configuration changed, fetching new one...",
            "Error from server 10.0.0.1:6379: CLUSTERDOWN The cluster is down.",
        ] {
            let found = parse_batch(&mut RedisBenchmark::default(), line);
            assert!(
                found[0].starts_with("counts requests that were refused"),
                "{found:?}"
            );
        }
    }
}
