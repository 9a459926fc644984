use std::fmt;
use std::path::PathBuf;

use results::table;

/// More clients that carry this many times as much, or more, have not found the peak yet.
const RISES: f64 = 1.05;

/// A rate is carried if this share of it is answered.
const CARRIED: f64 = 0.99;

/// What the systems did.
#[derive(Debug)]
pub struct SystemComparison {
    pub(super) systems: Vec<SystemResult>,
    /// What the open loop offered, per second.
    pub(super) offered: f64,
    /// The directories of the runs.
    pub(super) runs: Vec<PathBuf>,
    /// What every number was measured with.
    pub(super) conditions: String,
}

/// What one system did.
#[derive(Debug)]
pub(super) struct SystemResult {
    pub(super) name: String,
    pub(super) closed: Vec<WithClients>,
    /// At the rate offered to all, if its load has an open loop.
    pub(super) open: Option<AtRate>,
}

/// What a system did in a closed loop: medians of its rounds.
#[derive(Debug, Clone, Copy)]
pub(super) struct WithClients {
    pub(super) clients: u32,
    pub(super) rps: f64,
    /// In milliseconds; infinite if more than 1 % were not served.
    pub(super) p99: f64,
    /// The throughput that round trips and the disk of this machine allow.
    pub(super) limit: Option<f64>,
    /// What the load generator used of the one CPU that it can use.
    pub(super) generator: Option<f64>,
}

impl fmt::Display for WithClients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rps, p99) = (table::thousands(self.rps), latency(self.p99));
        write!(f, "{:>6} clients {rps:>10}/s  p99 {p99:>10}", self.clients)?;
        if let Some(limit) = self.limit {
            write!(
                f,
                "  {:>3.0} % of the machine's limit",
                self.rps / limit * 100.0
            )?;
        }
        let Some(share) = self.generator else {
            return Ok(());
        };
        let cost = table::significant(share / self.rps * 1e6);
        write!(
            f,
            "  load generator: {cost} µs of CPU a request, {:.0} % of its limit",
            share * 100.0
        )
    }
}

/// What a system did at a constant rate: medians of its rounds.
#[derive(Debug, Clone, Copy)]
pub(super) struct AtRate {
    /// Requests answered per second.
    pub(super) carried: f64,
    /// In milliseconds; infinite if so many were not served.
    pub(super) p50: f64,
    pub(super) p99: f64,
}

impl SystemResult {
    /// The highest throughput of any size of the closed loop, per second.
    pub(super) fn peak(&self) -> f64 {
        self.closed.iter().map(|one| one.rps).fold(0.0, f64::max)
    }

    /// Why more clients may carry more than the peak that was found, if so.
    fn beyond(&self) -> Option<String> {
        let mut points: Vec<(u32, f64)> = (self.closed.iter())
            .map(|one| (one.clients, one.rps))
            .collect();
        points.sort_by_key(|(clients, _)| *clients);
        let ((clients, last), fewer) = points.split_last()?;
        let next = format!("--clients {clients},{},{}", clients * 2, clients * 4);
        let before = fewer.iter().map(|(_, rps)| *rps).reduce(f64::max);
        match before {
            None => Some(format!(
                "only {clients} clients were tried; look for the peak with {next}"
            )),
            Some(before) if *last > before * RISES => Some(format!(
                "throughput still rises at {clients} clients, the peak lies beyond: look there with {next}"
            )),
            Some(_) => None,
        }
    }
}

impl SystemComparison {
    fn is_carried(&self, open: &AtRate) -> bool {
        open.carried >= self.offered * CARRIED && open.p99.is_finite()
    }
}

impl fmt::Display for SystemComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.conditions)?;
        for system in &self.systems {
            writeln!(f, "{}", system.name)?;
            for point in &system.closed {
                writeln!(f, "  {point}")?;
            }
            if let Some(beyond) = system.beyond() {
                writeln!(f, "  {beyond}")?;
            }
            if let Some(open) = &system.open {
                let carried = match self.is_carried(open) {
                    true => String::new(),
                    false => format!("  only {}/s were carried", table::thousands(open.carried)),
                };
                let offered = table::thousands(self.offered);
                let (p50, p99) = (latency(open.p50), latency(open.p99));
                writeln!(f, "  offered {offered:>8}/s  p50 {p50}  p99 {p99}{carried}")?;
            } else {
                writeln!(f, "  its client has no open loop")?;
            }
        }
        let Some((first, others)) = self.systems.split_first() else {
            return Ok(());
        };
        for other in others {
            let open = [first, other].map(|system| system.beyond().is_some());
            let what = if open.contains(&true) {
                "highest throughput that was seen"
            } else {
                "peak throughput"
            };
            write!(
                f,
                "\n{} / {}: {what} {:.2}x",
                first.name,
                other.name,
                first.peak() / other.peak()
            )?;
            if let (Some(ours), Some(theirs)) = (&first.open, &other.open) {
                let offered = table::thousands(self.offered);
                match self.is_carried(ours) && self.is_carried(theirs) {
                    true => write!(f, ", p99 at {offered}/s {:.2}x", ours.p99 / theirs.p99),
                    false => write!(
                        f,
                        ", p99 at {offered}/s not comparable: not both carried it"
                    ),
                }?;
            }
        }
        let runs: Vec<_> = self.runs.iter().map(|run| run.to_string_lossy()).collect();
        write!(f, "\nruns: {}", runs.join(", "))
    }
}

/// In milliseconds, unless it is that of a request that nobody served.
fn latency(ms: f64) -> String {
    match ms.is_finite() {
        true => format!("{} ms", table::significant(ms)),
        false => "not served".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn system(name: &str, closed: &[(u32, f64)]) -> SystemResult {
        SystemResult {
            name: name.to_owned(),
            closed: closed
                .iter()
                .map(|(clients, rps)| WithClients {
                    clients: *clients,
                    rps: *rps,
                    p99: 5.0,
                    limit: None,
                    generator: Some(0.25),
                })
                .collect(),
            open: Some(AtRate {
                carried: 6.0,
                p50: 1.0,
                p99: 2.0,
            }),
        }
    }

    #[test]
    fn the_cost_of_a_request_is_told() {
        let line = system("x", &[(64, 100_000.0)]).closed[0].to_string();
        assert!(
            line.ends_with("2.50 µs of CPU a request, 25 % of its limit"),
            "{line}"
        );
    }

    #[test]
    fn a_peak_that_was_not_reached_is_told() {
        let beyond = |closed: &[(u32, f64)]| system("x", closed).beyond();
        assert_eq!(
            beyond(&[(64, 9_000.0), (256, 14_000.0), (512, 14_500.0)]),
            None
        );
        assert_eq!(
            beyond(&[(64, 9_000.0), (256, 14_000.0), (512, 12_000.0)]),
            None
        );
        let told = beyond(&[(512, 21_000.0), (64, 9_000.0), (256, 14_000.0)]).unwrap();
        assert!(told.ends_with("--clients 512,1024,2048"), "{told}");
        assert!(
            beyond(&[(64, 9_000.0)])
                .unwrap()
                .starts_with("only 64 clients")
        );

        let mut comparison = SystemComparison {
            systems: vec![
                system("one", &[(64, 10.0), (256, 20.0)]),
                system("two", &[(64, 10.0), (256, 10.0)]),
            ],
            offered: 6.0,
            runs: Vec::new(),
            conditions: String::new(),
        };
        let text = comparison.to_string();
        assert!(
            text.contains("one / two: highest throughput that was seen 2.00x"),
            "{text}"
        );
        comparison.systems[0] = system("one", &[(64, 20.0), (256, 20.0)]);
        let text = comparison.to_string();
        assert!(
            text.contains("one / two: peak throughput 2.00x, p99 at 6/s 1.00x"),
            "{text}"
        );
        comparison.systems[1].open = Some(AtRate {
            carried: 5.0,
            p50: 1.0,
            p99: f64::INFINITY,
        });
        let text = comparison.to_string();
        let told = "p50 1.00 ms  p99 not served  only 5/s were carried";
        assert!(text.contains(told), "{text}");
        assert!(text.contains("p99 at 6/s not comparable"), "{text}");
    }
}
