use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::mpsc::Sender;

use results::{ErrorKind, Interval, Latency, table};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use workloads::report::{LoadReport, LoadTotals};

/// Prints a load worker's reports as one line per second, followed by a summary.
pub(super) struct Printer {
    line: Vec<u8>,
    /// The summary of the time after the warmup.
    whole: LoadSummary,
    warmup_errors: u64,
    /// Receives the totals when they are printed.
    totals: Sender<LoadTotals>,
}

#[derive(Default)]
struct LoadSummary {
    seconds: f64,
    last_start: Option<TrialTime>,
    ok: u64,
    errors: BTreeMap<ErrorKind, u64>,
    late: u64,
    dropped: u64,
    latency: Latency,
}

impl LoadSummary {
    fn add(&mut self, interval: &Interval) {
        // Writes and reads of one second come one after the other.
        if self.last_start != Some(interval.start) {
            self.last_start = Some(interval.start);
            self.seconds += interval.length.as_secs_f64();
        }
        self.ok += interval.ok;
        for (kind, count) in &interval.errors {
            *self.errors.entry(*kind).or_default() += count;
        }
        self.late += interval.late;
        self.dropped += interval.dropped;
        self.latency.merge(&interval.latency);
    }
}

impl Write for Printer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for byte in bytes {
            match byte {
                b'\n' => {
                    let line = std::mem::take(&mut self.line);
                    let report = serde_json::from_slice(&line).map_err(io::Error::other)?;
                    self.show(&report, &mut io::stdout().lock())?;
                }
                byte => self.line.push(*byte),
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stdout().flush()
    }
}

impl Printer {
    pub(super) fn new(totals: Sender<LoadTotals>) -> Printer {
        Printer {
            line: Vec::new(),
            whole: LoadSummary::default(),
            warmup_errors: 0,
            totals,
        }
    }

    fn show(&mut self, report: &LoadReport, out: &mut impl Write) -> io::Result<()> {
        match report {
            LoadReport::Preloading { done, of } => writeln!(out, "preloading: {done} of {of} keys"),
            LoadReport::Ready { connected } => writeln!(out, "{connected} connections"),
            LoadReport::Interval(interval) => {
                match interval.phase {
                    Phase::Warmup => self.warmup_errors += interval.error_count(),
                    _ => self.whole.add(interval),
                }
                let rate = interval.ok as f64 / interval.length.as_secs_f64();
                writeln!(
                    out,
                    "{:>6.1}s  {:<8}  {:<5}  {:>9}/s  {}{}",
                    interval.start.seconds() + interval.length.as_secs_f64(),
                    interval.phase.to_string(),
                    interval.op.to_string(),
                    table::thousands(rate),
                    quantiles(&interval.latency),
                    errors(interval.error_count()),
                )
            }
            LoadReport::Notice(notice) => {
                let detail = clusters::secrets::mask(&notice.detail);
                writeln!(out, "{}", vocab::terminal::escape_control(&detail))
            }
            LoadReport::Done(totals) => {
                // The receiver lives as long as the load.
                let _heard = self.totals.send(totals.clone());
                self.summary(totals, out)
            }
            // The worker's own error reports a failure, and operations are only recorded on request.
            LoadReport::Failed { .. }
            | LoadReport::Started { .. }
            | LoadReport::Operation(_)
            | LoadReport::Check(_) => Ok(()),
        }
    }

    fn summary(&self, totals: &LoadTotals, out: &mut impl Write) -> io::Result<()> {
        let LoadSummary {
            seconds,
            ok,
            errors: failed,
            late,
            dropped,
            latency,
            ..
        } = &self.whole;
        let rate = table::thousands(*ok as f64 / seconds.max(f64::MIN_POSITIVE));
        let seconds = (seconds * 1e3).round() / 1e3;
        writeln!(
            out,
            "\n{ok} operations in {seconds} s, {rate}/s  {}{}",
            quantiles(latency),
            errors(failed.values().sum())
        )?;
        for (kind, count) in failed {
            writeln!(out, "  {kind}: {count}")?;
        }
        if late + dropped > 0 {
            writeln!(out, "  sent late: {late}, never sent: {dropped}")?;
        }
        if self.warmup_errors > 0 {
            writeln!(
                out,
                "not counted above: {} errors in the warm-up",
                self.warmup_errors
            )?;
        }
        writeln!(
            out,
            "load generator: {:.0} % of one CPU",
            totals.cpu_share * 100.0
        )
    }
}

fn quantiles(latency: &Latency) -> String {
    let milliseconds = |quantile| {
        latency
            .quantile_ms(quantile)
            .map_or("-".to_owned(), table::significant)
    };
    format!(
        "p50 {} ms  p99 {} ms  p99.9 {} ms",
        milliseconds(0.5),
        milliseconds(0.99),
        milliseconds(0.999)
    )
}

fn errors(count: u64) -> String {
    match count {
        0 => String::new(),
        count => format!("  {count} errors"),
    }
}

#[cfg(test)]
mod tests {
    use results::OpKind;
    use vocab::units::Span;

    use super::*;

    #[test]
    fn summary_excludes_the_warmup() {
        let mut printer = Printer::new(std::sync::mpsc::channel().0);
        for (phase, start, failed) in [(Phase::Warmup, 0, 150), (Phase::Baseline, 500_000_000, 299)]
        {
            let mut interval = Interval::new(
                phase,
                TrialTime::from_nanos(start),
                Span::millis(500),
                OpKind::Write,
            );
            interval.errors.insert(ErrorKind::Server, failed);
            (interval.late, interval.dropped) = (2, 1);
            printer
                .show(&LoadReport::Interval(interval), &mut io::sink())
                .unwrap();
        }
        let totals = LoadTotals {
            errors: [(ErrorKind::Server, 449)].into(),
            late: 4,
            dropped: 2,
            ..LoadTotals::default()
        };
        let mut out = Vec::new();
        printer.show(&LoadReport::Done(totals), &mut out).unwrap();
        let out = String::from_utf8(out).unwrap();
        let expected = "299 errors\n  server: 299\n  sent late: 2, never sent: 1\nnot counted above: 150 errors in the warm-up\n";
        assert!(out.contains("in 0.5 s") && out.contains(expected), "{out}");
    }
}
