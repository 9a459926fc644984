//! Finds the differences between the settings and environments of two runs.

mod portable;

use std::collections::BTreeSet;

use records::Environment;
use serde_json::{Value, json};

use super::RunMetrics;

impl RunMetrics {
    /// Lists the differences that make two runs incomparable: those in the machines, load, cluster, faults or phases.
    pub fn incompatibilities(&self, later: &RunMetrics) -> Vec<String> {
        let later = &later.named_as(self);
        let mut found = self.cell_differences(
            later,
            &["cluster", "replicas", "workload", "phases", "faults"],
        );
        differences(
            &hardware(&self.environment),
            &hardware(&later.environment),
            "",
            &mut found,
        );
        if self
            .cells
            .iter()
            .chain(&later.cells)
            .any(|cell| cell.settings.is_null())
        {
            found.push("the settings of a cell are unknown: its experiment.yaml cannot be read, or lacks it".to_owned());
        }
        if !self.cells.iter().any(|cell| later.cell(&cell.id).is_some()) {
            found.push("they have no cell in common".to_owned());
        }
        found
    }

    /// Lists the differences whose effect a comparison is meant to measure: those in programs, kernels and the targets' settings.
    pub(super) fn changes(&self, later: &RunMetrics) -> Vec<String> {
        let software = |environment: &Environment| {
            let kernels: BTreeSet<_> = environment
                .machines
                .iter()
                .map(|machine| &machine.kernel)
                .collect();
            let nodes = environment.nodes.iter();
            let disks: BTreeSet<_> = nodes.filter_map(|node| node.disk_budget.as_ref()).collect();
            json!({"disk_budgets": disks, "depbench": environment.program, "versions": portable::versions(&environment.versions), "kernels": kernels})
        };
        let mut found = self.cell_differences(later, &["target"]);
        differences(
            &software(&self.environment),
            &software(&later.environment),
            "",
            &mut found,
        );
        found
    }

    fn cell_differences(&self, later: &RunMetrics, parts: &[&str]) -> Vec<String> {
        let mut found = Vec::new();
        for (before, now) in self
            .cells
            .iter()
            .filter_map(|cell| Some((cell, later.cell(&cell.id)?)))
        {
            let [before, now] = [before, now].map(|cell| portable::settings(&cell.settings));
            for part in parts {
                differences(&before[part], &now[part], part, &mut found);
            }
        }
        found.sort();
        found.dedup();
        found
    }
}

/// Describes the hardware without host names and with memory rounded to GiB, because equivalent cloud machines differ in both.
fn hardware(environment: &Environment) -> Value {
    let used = environment.machines.iter().filter(|machine| {
        environment
            .nodes
            .iter()
            .any(|node| node.host == machine.host)
    });
    let machines = used.map(|machine| {
        let memory = machine.memory_bytes as f64 / f64::from(1 << 30);
        format!("{} x {}, {memory:.0} GiB", machine.cpus, machine.processor)
    });
    json!({"provider": environment.provider, "machines": machines.collect::<BTreeSet<_>>()})
}

/// Appends a line for each difference between two values, such as `workload.clients was 64, is 256`.
pub fn differences(before: &Value, now: &Value, at: &str, changes: &mut Vec<String>) {
    let below = |name: &str| match at {
        "" => name.to_owned(),
        _ => format!("{at}.{name}"),
    };
    match (before, now) {
        (Value::Object(old), Value::Object(new)) => {
            let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            for name in names {
                differences(&before[name], &now[name], &below(name), changes);
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            for (index, (before, now)) in old.iter().zip(new).enumerate() {
                differences(before, now, &below(&index.to_string()), changes);
            }
        }
        _ if before != now => changes.push(format!("{at} was {before}, is {now}")),
        _ => {}
    }
}
