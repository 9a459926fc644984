use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;

/// The maximum length of a trial, whose intervals are all held in memory for the statistics.
const MAX_TRIAL_LENGTH: Span = Span::seconds(24 * 3600);

/// The minimum length of a phase, which must contain a one-second interval.
const MIN_PHASE_LENGTH: Span = Span::seconds(1);

/// How long each phase of a trial lasts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Phases {
    /// The load runs, but is not yet included in the results. If depbench's own clients write, this phase begins when the first
    /// write has succeeded. `0s` skips it.
    #[serde(default = "warmup")]
    pub warmup: Span,
    /// The phase without faults, with which the later phases are compared.
    #[serde(default = "baseline")]
    pub baseline: Span,
    /// The phase in which the faults are active. If a file has faults but not this phase, depbench chooses all
    /// lengths that are not given, as for a question.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<Span>,
    /// The phase after the faults have been cleared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Span>,
}

fn warmup() -> Span {
    Span::seconds(5)
}

fn baseline() -> Span {
    Span::seconds(10)
}

impl Default for Phases {
    fn default() -> Self {
        Phases {
            warmup: warmup(),
            baseline: baseline(),
            fault: None,
            recovery: None,
        }
    }
}

impl Phases {
    /// Returns the phases that take place, in chronological order.
    pub fn list(&self) -> Vec<(Phase, Span)> {
        Phase::ALL
            .into_iter()
            .filter_map(|phase| Some((phase, self.length(phase)?)))
            .collect()
    }

    /// Returns how long `phase` lasts; `None` if it does not take place.
    pub fn length(&self, phase: Phase) -> Option<Span> {
        match phase {
            Phase::Warmup => (self.warmup != Span::ZERO).then_some(self.warmup),
            Phase::Baseline => Some(self.baseline),
            Phase::Fault => self.fault,
            Phase::Recovery => self.recovery,
        }
    }

    /// Returns the time from the start of the load to `phase`, or `None` if it does not take place.
    pub fn start(&self, phase: Phase) -> Option<Duration> {
        let mut start = Duration::ZERO;
        for (listed, length) in self.list() {
            if listed == phase {
                return Some(start);
            }
            start += length.duration();
        }
        None
    }

    /// Returns the total length of the phases.
    pub fn total(&self) -> Span {
        self.list()
            .into_iter()
            .map(|(_, length)| length.duration())
            .fold(Duration::ZERO, Duration::saturating_add)
            .into()
    }
}

/// Says so if a phase of this length cannot be measured.
pub(super) fn too_short(length: Span) -> Option<String> {
    (length < MIN_PHASE_LENGTH)
        .then(|| format!("{length} is too short to measure, expected at least {MIN_PHASE_LENGTH}"))
}

impl Validate for Phases {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        for (phase, length) in self.list() {
            if let Some(problem) = too_short(length) {
                problems.add(at.key(&phase.to_string()), problem);
            }
        }
        if self.recovery.is_some() && self.length(Phase::Fault).is_none() {
            problems.add_with_help(
                at.key("recovery"),
                "a recovery without a fault phase has nothing to recover from",
                "add `fault: 15s`, or leave out `recovery`",
            );
        }
        if self.total() > MAX_TRIAL_LENGTH {
            problems.add(
                at.clone(),
                format!(
                    "the phases take {} together, expected at most {MAX_TRIAL_LENGTH}",
                    self.total()
                ),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_phases_that_take_place_are_listed() {
        let phases = Phases {
            warmup: Span::ZERO,
            recovery: Some(Span::seconds(3)),
            ..Phases::default()
        };
        let listed = phases.list();
        assert_eq!(
            listed,
            [
                (Phase::Baseline, Span::seconds(10)),
                (Phase::Recovery, Span::seconds(3))
            ]
        );
        assert_eq!(phases.total(), Span::seconds(13));
    }
}
