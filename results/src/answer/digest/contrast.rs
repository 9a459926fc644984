//! Chooses the cells that the headline sets side by side. They differ in one thing only.

use verdict::{Analysis, CellAnalysis};

use crate::answer::finding::{Finding, has_fault_phase, has_violation};
use crate::answer::is_of_system;

/// Of more systems than this, a sentence names only the worst and the mildest.
const MAX_SYSTEMS: usize = 3;

/// Returns the worst cell, followed by the other systems under the same conditions. If there are none, the mildest cell that differs
/// in a single setting follows. Without faults, the last load of the experiment stands for all.
pub(super) fn of<'f>(analysis: &Analysis, findings: &'f [Finding]) -> Vec<&'f Finding> {
    let cell = |finding: &Finding| &analysis.cells[finding.cell];
    let mut measured = Vec::from_iter(findings);
    measured.retain(|one| !cell(one).phases.is_empty() || cell(one).crashes().is_some());
    let has_faults = measured.iter().any(|one| has_fault_phase(cell(one)));
    measured.retain(|one| has_fault_phase(cell(one)) == has_faults);
    let (Some(&worst), Some(&last)) = (measured.first(), measured.last()) else {
        return Vec::new();
    };
    let model = if has_faults || has_violation(cell(worst)) || cell(worst).crashes().is_some() {
        worst
    } else {
        last
    };
    let mut systems: Vec<&Finding> = Vec::new();
    for &other in &measured {
        let is_alike = differing(cell(model), cell(other)).all(is_of_system);
        if is_alike
            && systems
                .iter()
                .all(|known| cell(known).target != cell(other).target)
        {
            systems.push(other);
        }
    }
    if systems.len() > MAX_SYSTEMS {
        systems.drain(1..systems.len() - 1);
    }
    if systems.len() > 1 {
        return systems;
    }
    let mildest = measured.into_iter().rfind(|other| {
        cell(other).target == cell(worst).target && differing(cell(worst), cell(other)).count() == 1
    });
    [worst].into_iter().chain(mildest).collect()
}

/// The paths of the settings in which two cells differ.
fn differing<'a>(a: &'a CellAnalysis, b: &'a CellAnalysis) -> impl Iterator<Item = &'a str> {
    let only_of_b = b
        .parameters
        .keys()
        .filter(|path| !a.parameters.contains_key(*path));
    let paths = a.parameters.keys().chain(only_of_b).map(String::as_str);
    paths.filter(|path| a.parameters.get(*path) != b.parameters.get(*path))
}
