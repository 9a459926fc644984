//! Compares the peak throughput of systems, and their latency at a common rate.

use std::fmt;
use std::path::PathBuf;

use evidence::{CellEvidence, Metric};
use sheet::thousands;
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;
use vocab::numbers::{MedianRange, significant};

/// If the largest number of clients raises the throughput by more than this factor, the peak has not been reached. A
/// smaller rise is within the default tolerance of throughput.
const STILL_RISING_FACTOR: f64 = 1.05;

/// A system sustains a rate if it answers at least this share of the requests. With fewer, the p99 would be a request that
/// was not served.
const MIN_SUSTAINED_SHARE: f64 = 0.99;

/// The results of all systems, which are displayed with their ratios.
#[derive(Debug)]
pub struct SystemComparison {
    /// The first system is compared with each of the others.
    pub systems: Vec<SystemResult>,
    /// The rate of the open loop, in requests per second.
    pub offered: f64,
    /// The directories of the runs.
    pub runs: Vec<PathBuf>,
    /// A description of the machine and the load, which is printed first.
    pub conditions: String,
}

/// The results of one system in both runs.
#[derive(Debug)]
pub struct SystemResult {
    /// The name of the target, with any settings that distinguish it from the others.
    pub name: String,
    /// The result for each number of clients.
    pub closed: Vec<WithClients>,
    /// The result at the common rate, if the system's client supports an open loop.
    pub open: Option<AtRate>,
    /// The cell with the highest throughput, and the one at the common rate.
    pub cells: [Option<CellEvidence>; 2],
}

/// The medians of a system's trials in a closed loop.
#[derive(Debug, Clone, Copy)]
pub struct WithClients {
    /// The number of clients in the closed loop.
    pub clients: u32,
    /// Successful requests per second.
    pub rps: f64,
    /// The 99th percentile in milliseconds. It is infinite if more than 1 % of the requests were not served.
    pub p99: f64,
    /// The throughput that round trips and the disk of this machine allow.
    pub limit: Option<f64>,
    /// The share of one CPU that the load generator used. It cannot use more than one.
    pub generator: Option<f64>,
}

impl WithClients {
    /// Returns the result of a cell and the other points of its search, ordered by the number of clients.
    pub fn all_of(cell: &CellAnalysis, analysis: &Analysis) -> Vec<WithClients> {
        let search = analysis
            .searches
            .iter()
            .find(|search| search.cell == cell.id);
        let swept = || {
            cell.parameters
                .get("workload.clients")?
                .as_str()?
                .parse()
                .ok()
        };
        let clients = search.map_or_else(swept, |search| Some(search.found(0)?.at as u32));
        let tried = search
            .iter()
            .flat_map(|search| &search.points)
            .filter(|point| point.invalid.is_none());
        let tried = tried.map(|point| WithClients {
            clients: point.at as u32,
            rps: point.rps,
            p99: point.p99_ms.unwrap_or(f64::INFINITY),
            limit: None,
            generator: point.generator_cpu,
        });
        let mut all: Vec<_> = clients
            .and_then(|clients| WithClients::of(cell, clients))
            .into_iter()
            .chain(tried)
            .collect();
        all.sort_by_key(|point| point.clients);
        all.dedup_by_key(|point| point.clients);
        all
    }

    fn of(cell: &CellAnalysis, clients: u32) -> Option<WithClients> {
        let baseline = cell.phase(Phase::Baseline)?;
        let used = cell
            .valid_trials()
            .flat_map(|trial| trial.cpu.clients.values().copied());
        Some(WithClients {
            clients,
            rps: baseline.rps.median,
            p99: baseline.of_all?.p99.median,
            limit: None,
            generator: MedianRange::of(used).map(|used| used.median),
        })
    }
}

impl fmt::Display for WithClients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rps, p99) = (thousands(self.rps), Metric::P99.show(self.p99));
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
        let cost = significant(share / self.rps * 1e6);
        write!(
            f,
            "  load generator: {cost} µs of CPU per request, {:.0} % of its limit",
            share * 100.0
        )
    }
}

/// The medians of a system's trials at a constant rate.
#[derive(Debug, Clone, Copy)]
pub struct AtRate {
    /// Requests answered per second.
    pub carried: f64,
    /// The median latency in milliseconds. It is infinite if most requests were not served.
    pub p50: f64,
    /// The 99th percentile, in the same form.
    pub p99: f64,
}

impl AtRate {
    /// Returns `None` if the cell has no valid baseline.
    pub fn of(cell: &CellAnalysis) -> Option<AtRate> {
        let baseline = cell.phase(Phase::Baseline)?;
        let latency = baseline.of_all?;
        Some(AtRate {
            carried: baseline.rps.median,
            p50: latency.p50.median,
            p99: latency.p99.median,
        })
    }
}

impl SystemResult {
    /// Returns the highest throughput with any number of clients, in requests per second.
    pub fn peak(&self) -> f64 {
        self.closed
            .iter()
            .map(|point| point.rps)
            .fold(0.0, f64::max)
    }

    /// Compares the throughput of two systems at their peaks, or their latency at the common rate.
    fn ratio_to(&self, other: &SystemResult, metric: &Metric) -> String {
        let [own, other] = [self, other]
            .map(|system| system.cells[usize::from(!metric.more_is_better())].as_ref());
        let ratio = own
            .zip(other)
            .and_then(|(own, other)| own.ratio_to(other, metric, Phase::Baseline));
        ratio.map_or("not comparable".to_owned(), |ratio| ratio.show(2))
    }

    /// Returns a hint if more clients might reach a higher throughput.
    fn beyond(&self) -> Option<String> {
        let mut points: Vec<(u32, f64)> = (self.closed.iter())
            .map(|point| (point.clients, point.rps))
            .collect();
        points.sort_by_key(|(clients, _)| *clients);
        let ((clients, last), fewer) = points.split_last()?;
        let next = format!("--clients {clients},{},{}", clients * 2, clients * 4);
        let before = fewer.iter().map(|(_, rps)| *rps).reduce(f64::max);
        match before {
            None => Some(format!(
                "only {clients} clients were tried; look for the peak with {next}"
            )),
            Some(before) if *last > before * STILL_RISING_FACTOR => Some(format!(
                "throughput still rises at {clients} clients; look for the peak with {next}"
            )),
            Some(_) => None,
        }
    }
}

impl SystemComparison {
    fn is_sustained(&self, open: &AtRate) -> bool {
        open.carried >= self.offered * MIN_SUSTAINED_SHARE && open.p99.is_finite()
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
                let carried = if self.is_sustained(open) {
                    String::new()
                } else {
                    format!("  only {}/s were served", thousands(open.carried))
                };
                let offered = thousands(self.offered);
                let (p50, p99) = (Metric::P50.show(open.p50), Metric::P99.show(open.p99));
                writeln!(f, "  offered {offered:>8}/s  p50 {p50}  p99 {p99}{carried}")?;
            } else {
                writeln!(f, "  its client does not support an open loop")?;
            }
        }
        let Some((first, others)) = self.systems.split_first() else {
            return Ok(());
        };
        for other in others {
            let open = [first, other].map(|system| system.beyond().is_some());
            let what = if open.contains(&true) {
                "highest measured throughput"
            } else {
                "peak throughput"
            };
            write!(
                f,
                "\n{} / {}: {what} {}",
                first.name,
                other.name,
                first.ratio_to(other, &Metric::Throughput)
            )?;
            if let (Some(ours), Some(theirs)) = (&first.open, &other.open) {
                let offered = thousands(self.offered);
                if self.is_sustained(ours) && self.is_sustained(theirs) {
                    write!(
                        f,
                        ", p99 at {offered}/s {}",
                        first.ratio_to(other, &Metric::P99)
                    )
                } else {
                    write!(
                        f,
                        ", p99 at {offered}/s not comparable: at least one system could not sustain that rate"
                    )
                }?;
            }
        }
        let runs: Vec<_> = self.runs.iter().map(|run| run.to_string_lossy()).collect();
        write!(f, "\nruns: {}", runs.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use model::fixture::setup;
    use model::{Machine, Simulation, Store};
    use rand::prelude::*;
    use vocab::units::Span;

    use super::*;

    fn system(name: &str, closed: &[(u32, f64)]) -> SystemResult {
        let peak = closed.iter().map(|(_, rps)| *rps).fold(0.0, f64::max);
        let mut simulation = Simulation::new(
            Store::sound(peak * 1e3),
            Machine::Quiet,
            StdRng::seed_from_u64(1),
        );
        let trials = (1..=3).map(|number| {
            let trial = simulation.trial(&[(Phase::Baseline, Span::seconds(1))], |_| (false, 1.0));
            model::analyse(trial.contents(setup(name, number)))
        });
        let cell = Some(CellEvidence::new(&setup(name, 1), trials.collect()));
        SystemResult {
            cells: [cell.clone(), cell],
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
    fn the_cost_of_a_request_is_reported() {
        let line = system("x", &[(64, 100_000.0)]).closed[0].to_string();
        assert!(
            line.ends_with("2.50 µs of CPU per request, 25 % of its limit"),
            "{line}"
        );
    }

    #[test]
    fn a_peak_that_was_not_reached_is_reported() {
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
            text.contains("one / two: highest measured throughput 2.00x"),
            "{text}"
        );
        comparison.systems[0] = system("one", &[(64, 20.0), (256, 20.0)]);
        let text = comparison.to_string();
        assert!(
            text.contains("one / two: peak throughput 2.00x [1.96, 2.05], p99 at 6/s 1.00x ["),
            "{text}"
        );
        comparison.systems[1].open = Some(AtRate {
            carried: 5.0,
            p50: 1.0,
            p99: f64::INFINITY,
        });
        let text = comparison.to_string();
        let told = "p50 1.00 ms  p99 not served  only 5/s were served";
        assert!(text.contains(told), "{text}");
        assert!(text.contains("p99 at 6/s not comparable"), "{text}");
    }
}
