//! The checks that a verdict must pass besides its interval. Each is a pure function of a bound and a ratio.

use std::fmt;

use evidence::{Ratio, Rule};

use crate::bound::{Bound, BoundVerdict};

/// A check that can leave a bound undecided although its interval lies on one side. It is displayed as the reason for that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Check {
    /// A pass rests on all trials, because those without a ratio may be the worst.
    AllCompared,
    /// Other work on the machines cannot have brought the verdict about.
    Undisturbed,
    /// A pass does not rest on a baseline that dipped or was still rising.
    SteadyBaseline,
    /// A verdict does not rest on a change that the control trials showed without any fault.
    Drift,
    /// A pass does not overlook the trials that were not served.
    AllServed,
    /// A pass does not rest on faults that ended before their harm had fully shown.
    SettledHarm,
    /// A failure does not rest on requests that waited for one of depbench's own clients.
    EnoughClients,
    /// A pass does not rest on a fault that took almost nothing.
    FeltFault,
}

impl Check {
    /// All checks, in the order in which their reasons are given.
    pub const ALL: [Check; 8] = [
        Check::FeltFault,
        Check::EnoughClients,
        Check::AllServed,
        Check::AllCompared,
        Check::Undisturbed,
        Check::SteadyBaseline,
        Check::Drift,
        Check::SettledHarm,
    ];

    /// Whether this check objects to the verdict that the estimate of a ratio suggests.
    pub fn objects(self, bound: Bound, ratio: &Ratio) -> bool {
        let doubts = ratio.doubts;
        let possible = match self {
            Check::AllCompared => {
                return Rule::AllCompared.applies()
                    && ratio.not_compared > 0
                    && bound.keeps(ratio.estimate);
            }
            Check::Undisturbed => doubts.disturbed.filter(|_| Rule::Undisturbed.applies()),
            Check::EnoughClients => doubts.few_clients.filter(|_| Rule::EnoughClients.applies()),
            Check::FeltFault => doubts.mild_fault.filter(|_| Rule::FeltFault.applies()),
            Check::SteadyBaseline => doubts.unsteady_baseline,
            Check::SettledHarm => doubts.growing_harm,
            Check::Drift => doubts.drift,
            Check::AllServed => doubts.unserved.filter(|_| Rule::AllServed.applies()),
        };
        possible.is_some_and(|range| {
            bound.of_range(range) != bound.of_range((ratio.estimate, ratio.estimate))
        })
    }

    /// Returns the verdict of the interval, or "undecided" with the first check that objects to it.
    pub fn judge(bound: Bound, ratio: &Ratio) -> (BoundVerdict, Option<Check>) {
        let verdict = ratio.interval.map(|interval| bound.of_range(interval));
        let Some(verdict) = verdict.filter(|verdict| *verdict != BoundVerdict::Undecided) else {
            return (BoundVerdict::Undecided, None);
        };
        match Check::ALL.iter().find(|check| check.objects(bound, ratio)) {
            Some(check) => (BoundVerdict::Undecided, Some(*check)),
            None => (verdict, None),
        }
    }
}

impl Bound {
    /// Judges a ratio by its interval and by all checks.
    pub(crate) fn judge(self, ratio: Option<Ratio>) -> BoundVerdict {
        ratio.map_or(BoundVerdict::Undecided, |ratio| {
            Check::judge(self, &ratio).0
        })
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Check::AllCompared => "the measurements that could not be compared may have been the worst",
            Check::Undisturbed => {
                "the machines were not quiet, and disturbed one phase so much more than the other that this could be the cause"
            }
            Check::SteadyBaseline => {
                "a baseline that dipped or was still getting faster may make the fault look milder, so lengthen \
                 `phases.warmup`"
            }
            Check::EnoughClients => "requests waited inside depbench for a free client, so deciding it takes more clients",
            Check::FeltFault => "the fault took almost nothing, so deciding it takes a more severe fault or a higher load",
            Check::SettledHarm => "the harm grew in the trial with a longer fault, or one trial was far worse than the others, so deciding it takes more long faults",
            Check::Drift => "the control trials changed so much without any fault that this could be the cause, so lengthen `phases.warmup`",
            Check::AllServed => "the mean leaves out the trials that were not served, because they had no throughput or too many failed requests",
        })
    }
}
