//! When the phases of a trial begin.

use std::time::Duration;

use vocab::ids::Phase;
use vocab::units::Span;

use crate::trial::error::TrialError;

/// How long after the end of the last phase the worker must have said that it is done.
const DONE_TIMEOUT: Duration = Duration::from_secs(30);

/// The phases of a trial, and how many have begun.
pub(super) struct PhasePlan {
    lengths: Vec<(Phase, Span)>,
    begun: usize,
    /// For how long the load may go on after the phases.
    overtime: Duration,
}

impl PhasePlan {
    pub(super) fn new(lengths: Vec<(Phase, Span)>, overtime: Option<Span>) -> PhasePlan {
        PhasePlan {
            lengths,
            begun: 0,
            overtime: overtime.map(Span::duration).unwrap_or_default(),
        }
    }

    /// Returns the start of the next phase, relative to the start of the load. After the last phase, it returns the
    /// workers' deadline.
    pub(super) fn next_moment(&self) -> Duration {
        let over: Duration = self.lengths[..self.begun]
            .iter()
            .map(|(_, length)| length.duration())
            .sum();
        over + self
            .lengths
            .get(self.begun)
            .map_or(self.overtime + DONE_TIMEOUT, |_| Duration::ZERO)
    }

    pub(super) fn begin_next(&mut self) -> Result<Phase, TrialError> {
        let (phase, _) = self.lengths.get(self.begun).ok_or_else(|| {
            TrialError::Load(format!(
                "the load worker did not end within {DONE_TIMEOUT:?}"
            ))
        })?;
        self.begun += 1;
        Ok(*phase)
    }

    pub(super) fn current(&self) -> Option<Phase> {
        self.lengths[..self.begun].last().map(|(phase, _)| *phase)
    }
}
