//! Decides which cells of a run may be compared with each other.

use std::collections::BTreeMap;

use experiment::{Cell, Experiment};
use results::Search;
use vocab::ids::CellId;

/// Gives the same number to cells that differ only in their target or its settings.
pub(super) fn numbered(experiment: &Experiment, searches: &[Search]) -> BTreeMap<CellId, usize> {
    // The sides of `compare` have their own ratios, which decide the verdict.
    if experiment.spec.compare.is_some() {
        return BTreeMap::new();
    }
    let cells = &experiment.cells;
    cells
        .iter()
        // A search gives its cell a load or a severity of its own.
        .filter(|cell| searches.iter().all(|search| search.cell != cell.id))
        .filter_map(|cell| {
            let first = cells.iter().position(|other| are_equal(cell, other))?;
            Some((cell.id.clone(), first))
        })
        .collect()
}

fn are_equal(a: &Cell, b: &Cell) -> bool {
    a.workload == b.workload
        && a.faults == b.faults
        && a.phases == b.phases
        && a.servers() == b.servers()
        && a.cluster == b.cluster
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use experiment::from_text;

    fn groups(fields: &str) -> usize {
        let text = format!(
            "name: x
cluster: {{local: {{servers: 5}}}}
targets: [{{depfast-raft: {{}}}}, {{etcd: {{}}}}]
trials: 3
{fields}"
        );
        let experiment = from_text("x.yaml", text).unwrap();
        BTreeSet::from_iter(numbered(&experiment, &[]).into_values()).len()
    }

    #[test]
    fn only_the_target_and_its_settings_may_differ() {
        assert_eq!(groups("sweep: {targets.etcd.endpoints: [leader, all]}"), 1);
        for fields in [
            "sweep: {workload.clients: [64, 128]}",
            "sweep: {replicas: [3, 5]}",
            "sweep: {phases.baseline: [2s, 4s]}",
            "cases: [{labels: {x: a}}, {labels: {x: b}, set: {workload.value: 3KiB}}]",
        ] {
            assert_eq!(groups(fields), 2, "{fields}");
        }
    }

    #[test]
    fn the_sides_of_a_comparison_are_left_out() {
        assert_eq!(groups("compare: {reference: {}, candidate: {}}"), 0);
    }
}
