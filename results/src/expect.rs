//! What an experiment expects of its outcome.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Factor;

use crate::stats::{Bound, BoundVerdict, CellAnalysis, Ratio};
use crate::string_enum::string_enum;

/// How a phase must compare with the baseline of the same trial; in paired windows, how those with the faults must
/// compare with those without.
///
/// It holds if the whole 95 % interval of the ratio keeps the bounds, it is broken if none of the interval does, and
/// otherwise it is inconclusive. Two to four trials have no interval: they decide if all of them agree.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// What is compared.
    pub of: Measure,
    /// The least ratio to the baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Factor>,
    /// The greatest ratio to the baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<Factor>,
    /// The phase that is compared: `fault` or `recovery`.
    #[serde(default = "fault")]
    pub during: Phase,
    /// Of which target it is expected; of every one otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
}

fn fault() -> Phase {
    Phase::Fault
}

string_enum! {
    /// What is compared.
    pub enum Measure {
        /// Successful operations per second.
        Throughput = "throughput",
        /// The median latency. Requests that were not served count as slower than any other.
        P50 = "p50",
        /// The 99th percentile of latency, counted in the same way.
        P99 = "p99",
        /// The median of the p99 of each second, which varies less from trial to trial.
        P99Median = "p99-median",
        /// The 95th percentile of the p99 of each second.
        P99P95 = "p99-p95",
        /// The p99 if every second weighs the same, however few requests it has.
        P99TimeWeighted = "p99-time-weighted",
    }
}

/// What came of an expectation in one cell.
#[derive(Debug, Clone, PartialEq)]
pub struct ExpectationResult {
    /// What was expected.
    pub expectation: Expectation,
    /// What was found; `None` if nothing could be compared.
    pub ratio: Option<Ratio>,
    /// How many trials count.
    pub valid_trials: usize,
    /// Whether that is inside the bounds.
    pub verdict: BoundVerdict,
}

impl Expectation {
    /// Judges it in a cell; `None` if it is about another target.
    pub fn judge(&self, cell: &CellAnalysis) -> Option<ExpectationResult> {
        if self
            .target
            .as_ref()
            .is_some_and(|name| *name != cell.target)
        {
            return None;
        }
        let ratio = self.ratio(cell);
        let bounds = [
            self.at_least.map(|least| Bound::AtLeast(least.ratio())),
            self.at_most.map(|most| Bound::AtMost(most.ratio())),
        ];
        let judgements = bounds.into_iter().flatten().map(|bound| bound.judge(ratio));
        Some(ExpectationResult {
            expectation: self.clone(),
            ratio,
            valid_trials: cell.valid_trials().count(),
            verdict: BoundVerdict::of_all(judgements),
        })
    }

    fn ratio(&self, cell: &CellAnalysis) -> Option<Ratio> {
        match (cell.tolerance, self.during) {
            (Some(tolerance), Phase::Fault) => match self.of {
                Measure::Throughput => tolerance.rps,
                Measure::P99 => tolerance.p99,
                _ => None,
            },
            _ => {
                let phase = cell.phase(self.during)?;
                match self.of {
                    Measure::Throughput => phase.rps_ratio,
                    Measure::P50 => phase.p50_ratio,
                    Measure::P99 => phase.p99_ratio,
                    Measure::P99Median => phase.tail_ratio.median,
                    Measure::P99P95 => phase.tail_ratio.p95,
                    Measure::P99TimeWeighted => phase.tail_ratio.time_weighted,
                }
            }
        }
    }
}

impl Validate for Expectation {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        match (self.at_least, self.at_most) {
            (None, None) => problems.add_with_help(
                at.clone(),
                "nothing is expected",
                "write `at_least: 0.95x` or `at_most: 1.1x`, as a ratio to the baseline",
            ),
            (Some(least), Some(most)) if least > most => problems.add(
                at.key("at_most"),
                format!("{most} is less than `at_least: {least}`"),
            ),
            _ => {}
        }
        if self.during <= Phase::Baseline {
            problems.add_with_help(
                at.key("during"),
                format!("`{}` cannot be compared with the baseline", self.during),
                "write `during: fault` or `during: recovery`",
            );
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} during {}", self.of, self.during)?;
        match (self.at_least, self.at_most) {
            (Some(least), Some(most)) => write!(f, " {least} to {most} of the baseline"),
            (Some(least), None) => write!(f, " at least {least} the baseline"),
            (None, Some(most)) => write!(f, " at most {most} the baseline"),
            (None, None) => Ok(()),
        }
    }
}

impl fmt::Display for ExpectationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = match self.verdict {
            BoundVerdict::Inside => "holds",
            BoundVerdict::Outside => "BROKEN",
            BoundVerdict::Inconclusive => "inconclusive",
        };
        write!(f, "{word}: {}: ", self.expectation)?;
        let Some(ratio) = self.ratio else {
            return f.write_str(match self.valid_trials {
                0 => "no valid trial",
                _ => "nothing to compare: the baseline served too few, the faults were not in force, or the program that made \
                      the load does not tell",
            });
        };
        f.write_str(&ratio.show(3))?;
        if let Some(why) = ratio.no_interval() {
            write!(f, ": {} values, {why}", ratio.count)?;
        }
        match ratio.not_compared {
            0 => Ok(()),
            others => write!(f, "; {others} more could not be compared"),
        }
    }
}
