use std::fmt;

use records::Environment;

/// Displays the machine, the nodes and the program versions of a run.
#[derive(Debug)]
pub struct Conditions<'a>(pub &'a Environment);

impl fmt::Display for Conditions<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Conditions(environment) = self;
        for machine in &environment.machines {
            writeln!(
                f,
                "{}, {} CPUs, {}",
                machine.processor, machine.cpus, machine.kernel
            )?;
        }
        for node in &environment.nodes {
            let cpus: Vec<String> = node.pinned_to.iter().map(ToString::to_string).collect();
            let cpus = if cpus.is_empty() {
                "any CPU".to_owned()
            } else {
                format!("CPU {}", cpus.join(","))
            };
            let budget = node.budget.as_deref().unwrap_or("no budget");
            writeln!(f, "  {} on {cpus}, {budget}, {}", node.node, node.disk)?;
        }
        for (name, version) in &environment.versions {
            writeln!(f, "  {name}: {version}")?;
        }
        for note in &environment.limitations {
            writeln!(f, "  note: {note}")?;
        }
        Ok(())
    }
}
