//! Cells of a run against each other.

use vocab::ids::Phase;

use super::analysis::TrialAnalysis;
use super::bound::{Bound, BoundVerdict};
use super::phase::PhaseSummary;
use super::ratio::Ratio;
use crate::record::Ops;
use crate::string_enum::string_enum;

/// Smaller differences do not count: equal systems differ by as much from trial to trial.
const MIN_THROUGHPUT_RATIO: f64 = 0.95;
const MAX_LATENCY_RATIO: f64 = 1.1;

/// How one cell compares with another in a phase: the ratios of trials with the same number, which ran one after the
/// other with the same load.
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
        /// Neither better nor worse.
        Same = "no difference",
        /// Interference on the machines leaves it open.
        NotQuiet = "not quiet",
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
        let ratio = |pick: fn(&PhaseSummary) -> Option<f64>| {
            let valid = |trial: &&TrialAnalysis| trial.is_valid();
            let pairs = trials.iter().filter(valid).filter_map(|trial| {
                let number = trial.record.setup.id.number;
                let mut others = others.iter().filter(valid);
                let other = others.find(|other| other.record.setup.id.number == number)?;
                let value = |trial: &TrialAnalysis| trial.phase(phase, Ops::All).and_then(pick);
                let disturbed =
                    trial.interference.affects(phase) || other.interference.affects(phase);
                Some((value(trial).zip(value(other)), disturbed))
            });
            Ratio::of(pairs)
        };
        CellComparison {
            rps: ratio(|one| Some(one.rps)),
            p99: ratio(|one| Some(one.of_all?.p99)),
        }
    }

    /// The result.
    pub fn outcome(&self) -> ComparisonOutcome {
        let (Some(rps), Some(p99)) = (self.rps, self.p99) else {
            return ComparisonOutcome::TooFew;
        };
        let is_outside = |bound: Bound, ratio: Ratio| {
            bound.judge(Some(ratio)) == BoundVerdict::Outside && is_clear(ratio)
        };
        if rps.interval.is_none() {
            match rps.disturbed {
                0 => ComparisonOutcome::TooFew,
                _ => ComparisonOutcome::NotQuiet,
            }
        } else if is_outside(Bound::AtLeast(MIN_THROUGHPUT_RATIO), rps)
            || is_outside(Bound::AtMost(MAX_LATENCY_RATIO), p99)
        {
            ComparisonOutcome::Worse
        } else if is_outside(Bound::AtMost(1.0 / MIN_THROUGHPUT_RATIO), rps)
            || is_outside(Bound::AtLeast(1.0 / MAX_LATENCY_RATIO), p99)
        {
            ComparisonOutcome::Better
        } else {
            ComparisonOutcome::Same
        }
    }
}

/// Whether the interval is farther from 1 than it is wide, as factors. Five trials that are alike all lie on one side
/// in one of 16 cases, but so far to one side in one of 800.
fn is_clear(ratio: Ratio) -> bool {
    ratio.interval.is_some_and(|(low, high)| match high < 1.0 {
        true => high * high <= low,
        false => low * low >= high,
    })
}
