use faults::spec::Direction;
use faults::{FaultScope, FaultSpec};
use vocab::ids::FaultName;

use super::{Cell, Phases, Spec};

impl Spec {
    /// The faults whose time overlaps with that of another one.
    pub fn overlapping_faults(&self) -> Vec<&FaultName> {
        let has_company = |fault: &&FaultSpec| {
            let others = self.faults.iter().filter(|other| other.name != fault.name);
            others
                .into_iter()
                .any(|other| overlap(&self.phases, fault, other))
        };
        let together = self.faults.iter().filter(has_company);
        together.map(|fault| &fault.name).collect()
    }
}

impl Cell {
    /// Returns whether another fault may queue the same outgoing packets as `fault` at the same time.
    pub fn shares_packets(&self, fault: &FaultSpec) -> bool {
        let is_outgoing = |fault: &FaultSpec| {
            matches!(
                fault.kind.queued_direction(),
                Some(Direction::Out | Direction::Both)
            )
        };
        is_outgoing(fault)
            && self.faults.iter().any(|other| {
                other.name != fault.name
                    && is_outgoing(other)
                    && !are_apart(&fault.on, &other.on)
                    && overlap(&self.phases, fault, other)
            })
    }
}

/// Returns whether two places name different senders or receivers. Roles prove nothing, because they move.
fn are_apart(one: &FaultScope, other: &FaultScope) -> bool {
    let (senders, links) = (
        one.sender().zip(other.sender()),
        one.link.as_ref().zip(other.link.as_ref()),
    );
    senders.is_some_and(|(one, other)| one != other)
        || links.is_some_and(|(one, other)| one != other)
}

/// Returns whether two faults may be in force at the same time.
pub(super) fn overlap(phases: &Phases, one: &FaultSpec, other: &FaultSpec) -> bool {
    if one.during != other.during {
        return false;
    }
    let Some(phase) = phases.length(one.during) else {
        return true;
    };
    let whole = |fault: &FaultSpec| {
        let begin = fault.at.duration();
        let length = fault.length.unwrap_or(phase).duration();
        (begin, begin.saturating_add(length))
    };
    let ((begin, end), (other_begin, other_end)) = (whole(one), whole(other));
    begin < other_end && other_begin < end
}
