//! Finds out whether the load generator, and not the system, set the pace.

use std::fmt;
use std::ops::Range;

use records::Environment;
use vocab::ids::NodeName;

use crate::cpu_usage::BaselineCpu;

/// The average use of a limit at which it holds a program back. Bursts reach the limit earlier, and helping threads add a little.
const AT_LIMIT: Range<f64> = 0.85..1.1;

/// A load generator that used all the CPU time that it could get in the baseline.
#[derive(Debug, Clone, PartialEq)]
pub struct GeneratorLimit {
    node: NodeName,
    cpus: f64,
    /// The share of the time for which it waited for a CPU, if it reached its limit only with that.
    waited: Option<f64>,
}

impl GeneratorLimit {
    pub(crate) fn of(cpu: &BaselineCpu, environment: &Environment) -> Option<GeneratorLimit> {
        cpu.clients.iter().find_map(|(node, cpus)| {
            let waited = cpu.client_waits.get(node).copied();
            GeneratorLimit::on(node, *cpus, waited, environment.cpus_of(node))
        })
    }

    /// depbench's own generator is limited by one CPU, and other programs may be limited by all of their node's. One that must
    /// share its CPU is at its limit with less, because it waits for the rest of the time.
    fn on(
        node: &NodeName,
        cpus: f64,
        waited: Option<f64>,
        of_node: Option<f64>,
    ) -> Option<GeneratorLimit> {
        let mut limits = [1.0].into_iter().chain(of_node);
        let is_full = limits.any(|limit| AT_LIMIT.contains(&(cpus / limit)));
        (is_full || AT_LIMIT.contains(&(cpus + waited?))).then(|| GeneratorLimit {
            node: node.clone(),
            cpus,
            waited: waited.filter(|_| !is_full),
        })
    }
}

impl fmt::Display for GeneratorLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let GeneratorLimit { node, cpus, waited } = self;
        write!(
            f,
            "the load generator on {node} was at its limit, with {cpus:.2} CPUs"
        )?;
        waited.iter().try_for_each(|share| {
            write!(
                f,
                " while it waited for a CPU for {:.0} % of the time",
                100.0 * share
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generator_that_always_runs_or_waits_is_at_its_limit() {
        let node = "c1".parse().unwrap();
        for (cpus, waited, is_at_limit) in [
            (0.95, None, true),
            (3.9, Some(0.5), true),
            (0.5, Some(0.49), true),
            (0.5, Some(0.1), false),
            (0.5, None, false),
            (2.0, Some(0.0), false),
        ] {
            let limit = GeneratorLimit::on(&node, cpus, waited, Some(4.0));
            assert_eq!(limit.is_some(), is_at_limit, "{cpus} and {waited:?}");
        }
    }
}
