//! The distinct systems of an experiment, for commands that bring their own load and faults.

use super::{Cell, Experiment};

/// A target in one set-up, which stands for all cells that differ only in their load or faults.
pub struct System<'a> {
    /// The target's name, with the settings that its cells share.
    pub name: String,
    /// The system's first cell.
    pub cell: &'a Cell,
    /// All cells of the system.
    pub cells: Vec<&'a Cell>,
}

impl Experiment {
    /// Returns the distinct systems, in the order of the file.
    pub fn systems(&self) -> Vec<System<'_>> {
        let is_alike = |a: &Cell, b: &Cell| {
            (&a.target, &a.cluster, a.servers()) == (&b.target, &b.cluster, b.servers())
        };
        let mut systems: Vec<System<'_>> = Vec::new();
        for cell in &self.cells {
            if systems.iter().any(|known| is_alike(known.cell, cell)) {
                continue;
            }
            let cells = Vec::from_iter(self.cells.iter().filter(|other| is_alike(cell, other)));
            let shared: String = cell
                .settings
                .iter()
                .filter(|setting| cells.iter().all(|other| other.settings.contains(setting)))
                .map(|setting| format!(", {} {}", setting.label, setting.value))
                .collect();
            let name = format!("{}{shared}", cell.target.target().name());
            systems.push(System { name, cell, cells });
        }
        systems
    }
}

#[cfg(test)]
mod tests {

    #[test]
    fn cells_that_differ_only_in_their_load_are_one_system() {
        let text = "name: a\ncluster: {local: {servers: 5}}\ntargets: [{etcd: {}}]\nsweep: {replicas: [3, 5], workload.write: [100%, 50%]}";
        let experiment = crate::from_text("a.yaml", text.to_owned()).unwrap();
        let found = experiment.systems();
        let found = Vec::from_iter(
            found
                .iter()
                .map(|system| (system.name.as_str(), system.cells.len())),
        );
        assert_eq!(found, [("etcd, replicas 3", 2), ("etcd, replicas 5", 2)]);
    }
}
