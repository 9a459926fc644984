//! Adds the cells that `never: worse-than-dead` compares with, in which the slow member is killed instead.

use faults::spec::{ClientTraffic, Reaction, Schedule};
use faults::{FaultScope, FaultSpec, Resolve};
use results::stats::Symptom;
use targets::Target;
use vocab::ids::{CellId, Phase};
use vocab::problem::{FieldPath, Problems};

use super::cell::CellNames;
use super::{Cell, Setting, Spec};

fn of_fault_phase(faults: &[FaultSpec]) -> impl Iterator<Item = &FaultSpec> {
    faults.iter().filter(|fault| fault.during == Phase::Fault)
}

/// Returns the scope of a fault without the fields that only apply to network faults.
fn victims(fault: &FaultSpec) -> FaultScope {
    FaultScope {
        node: fault.on.sender().cloned(),
        link: None,
        to: None,
        clients: ClientTraffic::Included,
        resolve: Resolve::Once,
        ..fault.on.clone()
    }
}

pub(super) fn check(spec: &Spec, target: &dyn Target, problems: &mut Problems) {
    let Some(index) = spec.forbids(Symptom::WorseThanDead, target) else {
        return;
    };
    let mut scopes = Vec::from_iter(of_fault_phase(&spec.faults).map(victims));
    scopes.dedup();
    let problem = if spec.compare.is_some() {
        "`worse-than-dead` cannot be combined with `compare`"
    } else if scopes.len() != 1 {
        "`worse-than-dead` needs faults in the fault phase that are all on the same members"
    } else if !target.can_restart() {
        "`worse-than-dead` needs a trial that kills a member, and a member of this target cannot be started again"
    } else {
        return;
    };
    problems.add(
        FieldPath::root().key("expect").index(index).key("never"),
        problem,
    );
}

impl Cell {
    /// Returns a copy of the cell in which the slow members are killed, or `None` if it has no fault. The caller must
    /// name the copy.
    fn with_dead_members(&self) -> Option<Cell> {
        let slow = of_fault_phase(&self.faults).next()?;
        let kill = FaultSpec {
            kind: "process.kill".parse().ok()?,
            on: victims(slow),
            schedule: Schedule::Step,
            find: None,
            allow: vec![Reaction::Restart, Reaction::Exit],
            ..slow.clone()
        };
        let mut cell = Cell {
            id: CellId::new(""),
            faults: vec![kill],
            must_catch_up: false,
            settings: Vec::new(),
            ..self.clone()
        };
        // Only the time without the member counts, so it does not matter what the member remembers after its restart.
        cell.phases.recovery = None;
        cell.workload.sample_keys = 0;
        Some(cell)
    }
}

fn label(state: &str) -> Setting {
    Setting {
        path: "member".to_owned(),
        label: "member".to_owned(),
        value: state.to_owned(),
    }
}

/// Appends the references to `cells`. Cells that differ only in the type of their faults share one.
pub(super) fn add(spec: &Spec, cells: &mut Vec<Cell>, names: &mut CellNames) {
    let mut references: Vec<(Cell, Vec<usize>)> = Vec::new();
    for (index, cell) in cells.iter().enumerate() {
        let Some(dead) = spec
            .forbids(Symptom::WorseThanDead, cell.target.target())
            .and_then(|_| cell.with_dead_members())
        else {
            continue;
        };
        match references.iter_mut().find(|(known, _)| *known == dead) {
            Some((_, users)) => users.push(index),
            None => references.push((dead, vec![index])),
        }
    }
    for (mut dead, users) in references {
        dead.settings = cells[users[0]].settings.clone();
        dead.settings.retain(|setting| {
            users
                .iter()
                .all(|user| cells[*user].settings.contains(setting))
        });
        dead.settings.push(label("killed"));
        dead.id = names.unique(dead.target.target().name(), &dead.settings);
        for user in users {
            cells[user].settings.push(label("slow"));
            cells[user].dead_reference = Some(dead.id.clone());
        }
        cells.push(dead);
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn severities_share_a_reference_and_roles_do_not() {
        let text = "name: x
cluster: {local: {servers: 3}}
targets: [{etcd: {}}]
phases: {fault: 10s}
faults: [{name: f, type: {net.delay: {delay: 1ms}}, on: {role: leader, clients: exempt}}]
sweep: {faults.f.on.role: [leader, follower], faults.f.type.net.delay.delay: [10ms, 20ms]}
expect: [{never: worse-than-dead}]";
        let cells = crate::from_text("x", text.to_owned()).unwrap().cells;
        assert_eq!(cells.len(), 6);
        for cell in &cells[..4] {
            let dead = cells
                .iter()
                .find(|dead| Some(&dead.id) == cell.dead_reference.as_ref());
            let kill = &dead.unwrap().faults[0];
            assert_eq!(
                (kill.kind.name(), kill.on.role),
                ("process.kill", cell.faults[0].on.role)
            );
            assert!(!kill.on.is_network_related());
        }
    }
}
