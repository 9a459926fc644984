//! The intermediate reports of sysbench 1.0 (`--report-interval`).

use super::number::after;
use super::{CommandLine, StatusFormat, Unreadable};
use crate::program::status::{Amount, OperationStatus, ParsedLines};

#[derive(Debug)]
pub(super) struct Sysbench;

impl StatusFormat for Sysbench {
    fn read(&mut self, line: &str, parsed: &mut ParsedLines) -> bool {
        // Scripts without a database have events in place of transactions.
        let rate = after(line, " tps: ").or_else(|| after(line, " eps: "));
        let Some(rate) = rate.filter(|_| line.contains("s ] thds: ")) else {
            return false;
        };
        // The report that its Lua scripts can call has no colon there.
        let errors = after(line, " err/s: ").or_else(|| after(line, " err/s "));
        let mut status = OperationStatus::new("", Amount::Rate(rate), errors.map(Amount::Rate));
        // sysbench prints one percentile. The default is the 95th, which the results do not store.
        let percentile = |label| after(line, label).filter(|_| rate > 0.0);
        status.latency.p50 = percentile("(ms,50%):");
        status.latency.p99 = percentile("(ms,99%):");
        parsed.statuses.push(status);
        true
    }

    fn advice(&self) -> &'static str {
        "sysbench prints a status line every second with `--report-interval=1`"
    }

    fn check(&self, command: &CommandLine<'_>) -> Result<(), Unreadable> {
        let may_report = |argument: &str| {
            let option = argument.replace('_', "-");
            option.starts_with("--report-interval") || option.starts_with("--config-file")
        };
        if command.starts("sysbench") && !command.has(may_report) {
            return Err(Unreadable::new(
                "sysbench prints no status lines without `--report-interval`",
                "add `--report-interval=1` to its arguments",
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
    fn lines_of_sysbench_are_read() {
        for (line, expected) in [
            (
                "[ 3s ] thds: 16 tps: 1893.08 qps: 1893.08 (r/w/o: 0.00/1893.08/0.00) lat (ms,99%): 14.46 err/s: 2.00 \
                 reconn/s: 0.00",
                "all: 1893.08/s ok, 2/s failed, ? ? 14.460 ?",
            ),
            (
                "[ 2s ] thds: 1 tps: 7097.77 qps: 7097.77 (r/w/o: 0.00/7097.77/0.00) lat (ms,95%): 0.16 err/s: 0.00 \
                 reconn/s: 0.00",
                "all: 7097.77/s ok, 0/s failed, ? ? ? ?",
            ),
            (
                "[ 4s ] thds: 1 tps: 0.00 qps: 0.00 (r/w/o: 0.00/0.00/0.00) lat (ms,99%): 0.00 err/s: 0.00 reconn/s: 0.00",
                "all: 0/s ok, 0/s failed, ? ? ? ?",
            ),
            (
                "[ 1s ] thds: 1 eps: 1459.61 lat (ms,50%): 0.28",
                "all: 1459.61/s ok, ? failed, ? 0.280 ? ?",
            ),
        ] {
            assert_eq!(parse_batch(&mut Sysbench, line), [expected]);
        }
        assert_eq!(
            parse_batch(&mut Sysbench, "[ 1s ] queue length: 0, concurrency: 1"),
            [""; 0]
        );
    }
}
