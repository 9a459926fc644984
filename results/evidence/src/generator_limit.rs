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
}

impl GeneratorLimit {
    /// depbench's own generator is limited by one CPU, and other programs may be limited by all of their node's.
    pub(crate) fn of(cpu: &BaselineCpu, environment: &Environment) -> Option<GeneratorLimit> {
        let (node, cpus) = cpu.clients.iter().find(|(node, cpus)| {
            let mut limits = [1.0].into_iter().chain(environment.cpus_of(node));
            limits.any(|limit| AT_LIMIT.contains(&(*cpus / limit)))
        })?;
        Some(GeneratorLimit {
            node: node.clone(),
            cpus: *cpus,
        })
    }
}

impl fmt::Display for GeneratorLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let GeneratorLimit { node, cpus } = self;
        write!(
            f,
            "the load generator on {node} was at its limit, with {cpus:.2} CPUs"
        )
    }
}
