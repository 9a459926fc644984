//! The control trials of `measure`. They have the phases of a cell but no fault, and show what warming up and drift do to a ratio.

use results::{Design, Goal};
use vocab::ids::{CellId, Phase};

use super::cell::CellNames;
use super::{Cell, Experiment, Setting, Spec};

/// Names the control of each cell whose ratio is judged. Cells that differ only in their faults share it.
pub(super) fn assign(spec: &Spec, cells: &mut [Cell], names: &mut CellNames) {
    let Some(rule) = spec.measure.filter(|_| spec.compare.is_none()) else {
        return;
    };
    let asks_for_ratio = |cell: &Cell| {
        let name = cell.target.target().name();
        let mut expected = spec.expected_ratios().filter(|bound| !bound.is_absolute());
        rule.until == Goal::Claims
            || expected.any(|bound| bound.target.is_none_or(|target| target == name))
    };
    let dead = Vec::from_iter(cells.iter().filter_map(|cell| cell.dead_reference.clone()));
    let mut known: Vec<(Cell, CellId)> = Vec::new();
    for cell in cells {
        if cell.faults.is_empty() || !asks_for_ratio(cell) || dead.contains(&cell.id) {
            continue;
        }
        let control = cell.without_faults(&CellId::new(""));
        let place = known.iter().position(|(other, _)| *other == control);
        let place = place.unwrap_or_else(|| {
            let label = Setting {
                path: String::new(),
                label: "control".to_owned(),
                value: (known.len() + 1).to_string(),
            };
            known.push((control, names.unique(cell.target.target().name(), &[label])));
            known.len() - 1
        });
        cell.control = Some(known[place].1.clone());
    }
}

impl Cell {
    fn without_faults(&self, id: &CellId) -> Cell {
        let mut cell = Cell {
            id: id.clone(),
            control: Some(id.clone()),
            faults: Vec::new(),
            dead_reference: None,
            settings: Vec::new(),
            ..self.clone()
        };
        // A control is no part of the verdict, so nobody would read its history.
        cell.workload.sample_keys = 0;
        cell
    }

    /// Returns what `measure` may add to the trials of this cell.
    pub fn design(&self) -> Design {
        let lasts = |fault: &faults::FaultSpec| fault.is_plain() && !fault.takes_turns();
        let mut of_phase = self
            .faults
            .iter()
            .filter(|fault| fault.during == Phase::Fault);
        Design {
            control: self.control.clone(),
            may_lengthen: of_phase.all(lasts) && self.target.target().longest_load().is_none(),
        }
    }
}

impl Experiment {
    /// Returns the cell of each set of control trials, with the cells that share it.
    pub fn controls(&self) -> Vec<(Cell, Vec<&Cell>)> {
        let mut controls: Vec<(Cell, Vec<&Cell>)> = Vec::new();
        for (cell, id) in self
            .cells
            .iter()
            .filter_map(|cell| Some((cell, cell.control.as_ref()?)))
        {
            match controls.iter_mut().find(|(control, _)| control.id == *id) {
                Some((_, users)) => users.push(cell),
                None => controls.push((cell.without_faults(id), vec![cell])),
            }
        }
        controls
    }
}

#[cfg(test)]
mod tests {
    fn users(rest: &str) -> Vec<usize> {
        let text = format!(
            "name: x\ncluster: {{local: {{servers: 3}}}}\ntargets: [etcd, depfast-raft]\nfaults: [{{name: slow, type: net.delay=40ms, on: {{role: leader}}}}]\n{rest}"
        );
        let experiment = crate::from_text("x", text).unwrap();
        let controls = experiment.controls();
        assert!(controls.iter().all(|(cell, _)| cell.faults.is_empty()));
        controls.iter().map(|(_, users)| users.len()).collect()
    }

    #[test]
    fn the_faults_of_one_system_and_load_share_their_controls() {
        let faults = "expect: [p99 <= 2x]\nsweep: {faults.slow.on.role: [leader, follower]}";
        assert_eq!(users(faults), [2, 2]);
        assert_eq!(
            users("expect: [p99 <= 2x]\nsweep: {workload.clients: [8, 16]}"),
            [1; 4]
        );
    }

    #[test]
    fn only_ratios_that_measure_decides_get_controls() {
        assert_eq!(users("expect: [{of: p99, at_most: 2x, target: etcd}]"), [1]);
        assert_eq!(users("expect: [p99 <= 50ms]"), [0; 0]);
        assert_eq!(users(""), [0; 0]);
        assert_eq!(
            users("phases: {fault: 5s}\ntrials: 5\nexpect: [p99 <= 2x]"),
            [0; 0]
        );
    }
}
