//! The cases that `depbench bench faults` runs to compare requested severities with measured ones.

pub use crate::fidelity::{BackgroundWork, DemandProof, FidelityCase, Measure, Work};
use crate::kinds::{FaultType, list};
use crate::tolerance::Tolerance;

impl FidelityCase {
    /// Parses the fault of this case.
    pub fn kind(&self) -> FaultType {
        let kind: Result<FaultType, _> = self.fault.parse();
        kind.unwrap_or_else(|error| panic!("{}: {error}", self.fault))
    }

    /// Returns the permitted deviation from the expected value.
    pub fn tolerance(&self) -> Tolerance {
        let tolerance = self.kind().about().tolerance;
        tolerance.unwrap_or(Tolerance::Points(0.0))
    }
}

/// The cases of all fault types.
pub fn cases() -> impl Iterator<Item = &'static FidelityCase> {
    list().iter().flat_map(|fault| fault.about.cases)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::presets::{PRESETS, Preset};

    #[test]
    fn every_fault_with_a_number_is_measured() {
        for fault in list() {
            let about = fault.about;
            let is_measured = !about.cases.is_empty();
            assert_eq!(is_measured, about.tolerance.is_some(), "{}", fault.name);
            let mut names = about.cases.iter().map(|case| case.kind().name());
            assert!(names.all(|name| name == fault.name), "{}", fault.name);
        }
    }

    #[test]
    fn cases_include_the_papers_faults() {
        let kinds: Vec<FaultType> = cases().map(FidelityCase::kind).collect();
        let papers = PRESETS.iter().map(Preset::fault);
        for kind in papers.filter(|kind| kind.about().tolerance.is_some()) {
            assert!(kinds.contains(&kind), "{kind}");
        }
    }
}
