//! Cells of a run against each other.

use vocab::ids::Phase;

use super::analysis::TrialAnalysis;
use super::bound::BoundVerdict;
use super::cell::looks;
use super::ratio::{Ratio, TrialPair};
use crate::metric::Metric;
use crate::record::Ops;
use crate::string_enum::string_enum;

/// How one cell compares with another in a phase: the ratios of trials with the same number, which ran one after the
/// other in random order, with the same load.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CellComparison {
    /// Of throughput.
    pub rps: Option<Ratio>,
    /// Of the 99th percentile of latency of all requests.
    pub p99: Option<Ratio>,
}

string_enum! {
    /// The result of a comparison.
    pub enum ComparisonOutcome {
        /// Neither was shown to be better or worse.
        Same = "no difference",
        /// More throughput or a shorter p99, by all of the interval, and nothing worse.
        Better = "better",
        /// Less throughput or a longer p99, by all of the interval.
        Worse = "worse",
        /// There are too few valid trials of both.
        TooFew = "too few trials",
    }
}

impl CellComparison {
    /// Of the trials of one cell against those of another.
    pub fn of(trials: &[TrialAnalysis], others: &[TrialAnalysis], phase: Phase) -> CellComparison {
        let ratio = |metric: Metric| {
            let valid = |trial: &&TrialAnalysis| trial.is_valid();
            let pairs = trials.iter().filter(valid).filter_map(|trial| {
                let number = trial.record.setup.id.number;
                let mut others = others.iter().filter(valid);
                let other = others.find(|other| other.record.setup.id.number == number)?;
                let value = |trial: &TrialAnalysis| metric.of(trial.phase(phase, Ops::All)?);
                Some(value(trial).zip(value(other)).map(|values| TrialPair {
                    values: values.into(),
                    noise: [trial, other].map(|one| one.interference.noise(phase)),
                }))
            });
            Ratio::of_shuffled_trials(pairs, looks(trials))
        };
        CellComparison {
            rps: ratio(Metric::Throughput),
            p99: ratio(Metric::P99),
        }
    }

    /// The result, with the default tolerances.
    pub fn outcome(&self) -> ComparisonOutcome {
        let both = [(Metric::Throughput, self.rps), (Metric::P99, self.p99)];
        let both = both.map(|(metric, ratio)| (metric.no_worse(None), ratio));
        let mirrored = both.map(|(bound, ratio)| (bound.mirrored(), ratio));
        let [is_worse, is_better] = [both, mirrored].map(|bounds| {
            BoundVerdict::of_all(bounds.map(|(bound, ratio)| bound.judge(ratio)))
                == BoundVerdict::Outside
        });
        if self.rps.is_none_or(|rps| rps.interval.is_none()) {
            ComparisonOutcome::TooFew
        } else if is_worse {
            ComparisonOutcome::Worse
        } else if is_better {
            ComparisonOutcome::Better
        } else {
            ComparisonOutcome::Same
        }
    }
}
