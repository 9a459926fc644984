//! The descriptions of faults that `depbench list` and `depbench check` print.

use node::facts::Facts;

use crate::available::{Availability, Candidate, available, candidates};
use crate::backend::Topology;
use crate::kinds::{FaultType, list};

/// A node's support for one fault.
#[derive(Debug, Clone)]
pub struct CheckRow {
    /// The name in the experiment file.
    pub fault: &'static str,
    /// Whether the fault is available, and with which backend.
    pub availability: Availability,
    /// The backends that could inject the fault, the best first.
    pub candidates: Vec<Candidate>,
}

impl CheckRow {
    /// Checks one fault against the given machine and topology.
    pub fn of(kind: &FaultType, facts: &Facts, topology: Topology) -> CheckRow {
        CheckRow {
            fault: kind.name(),
            availability: available(kind, facts, topology),
            candidates: candidates(kind, facts, topology),
        }
    }
}

/// Checks a typical fault of each type against the given machine and topology.
pub fn check_table(facts: &Facts, topology: Topology) -> Vec<CheckRow> {
    typical()
        .map(|kind| CheckRow::of(&kind, facts, topology))
        .collect()
}

/// Returns one fault of each type, with the parameters of the papers.
pub(crate) fn typical() -> impl Iterator<Item = FaultType> {
    list().iter().map(|fault| {
        let first: Result<FaultType, _> = fault.about.examples[0].parse();
        first.expect("every example is a fault")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_is_listed_with_documented_parameters() {
        for fault in list() {
            assert!(!fault.parameters.is_empty() && !fault.about.backends.is_empty());
            let bare = fault
                .parameters
                .iter()
                .find(|parameter| parameter.description.is_empty());
            assert!(bare.is_none(), "{}: {bare:?}", fault.name);
        }
        let delay = list().iter().find(|fault| fault.name == "net.delay");
        let optional = delay.unwrap().parameters.iter();
        let optional: Vec<&str> = optional
            .filter(|parameter| parameter.optional)
            .map(|parameter| parameter.name.as_str())
            .collect();
        assert_eq!(
            optional,
            [
                "jitter",
                "distribution",
                "correlation",
                "order",
                "direction"
            ]
        );
    }
}
