use faults::FaultSpec;
use vocab::ids::FaultName;

use super::Spec;

impl Spec {
    /// The faults whose time overlaps with that of another one.
    pub fn overlapping_faults(&self) -> Vec<&FaultName> {
        let has_company = |fault: &&FaultSpec| {
            let others = self.faults.iter().filter(|other| other.name != fault.name);
            others.into_iter().any(|other| overlap(self, fault, other))
        };
        let together = self.faults.iter().filter(has_company);
        together.map(|fault| &fault.name).collect()
    }
}

/// Returns whether two faults may be in force at the same time.
pub(super) fn overlap(spec: &Spec, one: &FaultSpec, other: &FaultSpec) -> bool {
    if one.during != other.during {
        return false;
    }
    let Some(phase) = spec.phases.length(one.during) else {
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
