//! Checks the load generator against known delays and against redis-benchmark.

use std::fmt;
use std::num::NonZeroU32;
use std::time::Duration;

use clap::{Args, ValueEnum};
use vocab::units::{Rate, Span};
use workloads::accuracy::{load_known_delays, recording_cost};
use workloads::compare::{CompareError, ComparisonPlan, compare_with_redis_benchmark};

/// The largest accepted error of a measured percentile, in per cent.
const MAX_PERCENTILE_ERROR: f64 = 1.0;

/// The required requests per CPU second, relative to redis-benchmark.
const MIN_EFFICIENCY_RATIO: f64 = 1.2;

/// The limit on the share of a request's CPU time that recording takes.
const MAX_RECORDING_SHARE: f64 = 0.05;

/// The factor by which memory may grow after the first tenth of the load.
const MAX_MEMORY_GROWTH: f64 = 1.1;

/// Checks the accuracy and the cost of the load generator. Exits with 1 if a result is outside its bound.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench generator
  depbench bench generator --only memory --for 1h")]
pub struct GeneratorArgs {
    /// The checks to run, separated by commas.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "percentiles,stall,cost,memory"
    )]
    pub only: Vec<GeneratorCheck>,
    /// How long each load takes, from 3s to 24h.
    #[arg(long = "for", default_value = "60s", value_parser = length, value_name = "TIME")]
    length: Span,
}

fn length(text: &str) -> Result<Span, String> {
    let length = text
        .parse()
        .ok()
        .filter(|length| (Span::seconds(3)..=Span::seconds(24 * 3600)).contains(length));
    length.ok_or_else(|| "expected a time from 3s to 24h".to_owned())
}

/// A check that `--only` can select.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum GeneratorCheck {
    /// Compares p50, p99 and p99.9 with the known delays of a test server, in a closed and an open loop.
    Percentiles,
    /// Checks that p99 shows a server that stalls for a thirtieth of an open loop. Takes at most 10 minutes.
    Stall,
    /// Compares the CPU time per request with redis-benchmark's, and measures the share spent on recording.
    Cost,
    /// Checks that memory stops growing after the first tenth of the load.
    Memory,
}

/// A measured value and its bound.
#[derive(Debug)]
pub struct Checked {
    /// Whether the value is within the bound.
    pub holds: bool,
    words: String,
}

impl fmt::Display for Checked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:<8}{}",
            if self.holds { "holds" } else { "BROKEN" },
            self.words
        )
    }
}

impl GeneratorArgs {
    /// Runs one check.
    ///
    /// # Errors
    /// Fails if the load cannot be generated, or if Redis is not installed.
    pub fn check(&self, check: GeneratorCheck) -> Result<Vec<Checked>, CompareError> {
        match check {
            GeneratorCheck::Percentiles => self.percentiles(),
            GeneratorCheck::Stall => self.stall(),
            GeneratorCheck::Cost => self.cost(),
            GeneratorCheck::Memory => self.memory(),
        }
    }

    fn percentiles(&self) -> Result<Vec<Checked>, CompareError> {
        let mut lines = Vec::new();
        for (mode, rate) in [("closed", None), ("open", Some(Rate::whole(3000.0)))] {
            let found = load_known_delays(rate, self.length, Duration::ZERO)?;
            for percentile in [50.0, 99.0, 99.9] {
                let [measured, drawn] = [&found.measured, &found.drawn]
                    .map(|all| all.quantile_ms(percentile / 100.0).unwrap_or(f64::NAN));
                let off = (measured / drawn - 1.0) * 100.0;
                let words = format!(
                    "{mode} loop, p{percentile}: {measured:.2} ms for delays of {drawn:.2} ms, {off:+.2} % (within 1 %)"
                );
                lines.push(Checked {
                    holds: off.abs() <= MAX_PERCENTILE_ERROR,
                    words,
                });
            }
        }
        Ok(lines)
    }

    fn stall(&self) -> Result<Vec<Checked>, CompareError> {
        // In a longer load, the stall would come near the timeout of the requests.
        let length = self.length.min(Span::seconds(600));
        let stall = length.duration() / 30;
        let found = load_known_delays(Some(Rate::whole(1000.0)), length, stall)?;
        let p99 = found.measured.quantile_ms(0.99).unwrap_or(f64::NAN);
        // One request in a hundred is due at least this long before the stall ends.
        let least = (stall - length.duration() / 100).as_secs_f64() * 1e3;
        let words =
            format!("a stall of {stall:.1?} in {length}: p99 {p99:.0} ms (at least {least:.0} ms)");
        Ok(vec![Checked {
            holds: p99 >= least,
            words,
        }])
    }

    fn cost(&self) -> Result<Vec<Checked>, CompareError> {
        let count = |count| NonZeroU32::new(count).expect("it is not zero");
        let mut lines = Vec::new();
        for pipeline in [1, 16] {
            let plan = ComparisonPlan {
                connections: count(64),
                pipeline: count(pipeline),
                rounds: count(5),
                turn: self.length.duration() / 20,
            };
            let [ours, theirs] = compare_with_redis_benchmark(plan)?.medians_per_core();
            let (ratio, recording) = (ours / theirs, recording_cost(Rate::whole(ours), pipeline));
            let words = format!(
                "64 connections, {pipeline} in flight on each: {ours:.0} requests per CPU second, {ratio:.2} times redis-benchmark (at least 1.2)"
            );
            lines.push(Checked {
                holds: ratio >= MIN_EFFICIENCY_RATIO,
                words,
            });
            let words = format!(
                "  recording takes {:.0} ns, {:.1} % of a request (less than 5 %)",
                recording * 1e9,
                recording * ours * 100.0
            );
            lines.push(Checked {
                holds: recording * ours < MAX_RECORDING_SHARE,
                words,
            });
        }
        Ok(lines)
    }

    fn memory(&self) -> Result<Vec<Checked>, CompareError> {
        let all = load_known_delays(Some(Rate::whole(1000.0)), self.length, Duration::ZERO)?.memory;
        let [early, most] = [&all[..all.len().div_ceil(10)], &all].map(|part| {
            part.iter()
                .max()
                .map_or(f64::NAN, |bytes| *bytes as f64 / 1e6)
        });
        let words = format!(
            "memory in {}: at most {early:.1} MB in the first tenth, {most:.1} MB overall (within 10 %)",
            self.length
        );
        Ok(vec![Checked {
            holds: most <= early * MAX_MEMORY_GROWTH,
            words,
        }])
    }
}
