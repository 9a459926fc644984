//! What `depbench list` and `depbench check` show of the faults.

use node::facts::Facts;
use schemars::JsonSchema;

use crate::available::{Availability, Candidate, available, candidates};
use crate::backend::Topology;
use crate::kinds::{FaultInfo, FaultType, list};

/// A fault that depbench has.
#[derive(Debug, Clone)]
pub struct CatalogEntry {
    /// The name in the experiment file.
    pub name: &'static str,
    /// What can be set.
    pub parameters: Vec<Parameter>,
    /// What else is true of it.
    pub about: FaultInfo,
    /// The parameter that a value without a name is for, if that depends on the value.
    pub(crate) parameter_for: fn(&str) -> Option<&'static str>,
}

/// A parameter of a fault.
#[derive(Debug, Clone)]
pub struct Parameter {
    /// The name in the experiment file.
    pub name: String,
    /// The description from the schema.
    pub description: String,
    /// Whether it may be left out.
    pub optional: bool,
}

/// What a node can do of one fault.
#[derive(Debug, Clone)]
pub struct CheckRow {
    /// The name in the experiment file.
    pub fault: &'static str,
    /// Whether, and how.
    pub availability: Availability,
    /// The backends that could inject the fault, the best first.
    pub candidates: Vec<Candidate>,
}

impl CheckRow {
    /// What a machine with these means, joined to the others like this, can do of one fault.
    pub fn of(kind: &FaultType, facts: &Facts, topology: Topology) -> CheckRow {
        CheckRow {
            fault: kind.name(),
            availability: available(kind, facts, topology),
            candidates: candidates(kind, facts, topology),
        }
    }
}

/// The same for a typical fault of each type.
pub fn check_table(facts: &Facts, topology: Topology) -> Vec<CheckRow> {
    typical()
        .map(|kind| CheckRow::of(&kind, facts, topology))
        .collect()
}

/// One of each type, with the parameters of the papers.
pub(crate) fn typical() -> impl Iterator<Item = FaultType> {
    list().iter().map(|fault| {
        let first: Result<FaultType, _> = fault.about.examples[0].parse();
        first.expect("every example is a fault")
    })
}

/// The fields of a parameter type with their documentation, from its schema, so that the two cannot drift apart.
pub(crate) fn parameters<T: JsonSchema>() -> Vec<Parameter> {
    let schema = schemars::schema_for!(T).to_value();
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let fields = schema["properties"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    let parameter = |(name, field): (String, serde_json::Value)| Parameter {
        description: field["description"].as_str().unwrap_or_default().to_owned(),
        optional: !required.iter().any(|other| *other == name.as_str()),
        name,
    };
    fields.into_iter().map(parameter).collect()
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
                .find(|one| one.description.is_empty());
            assert!(bare.is_none(), "{}: {bare:?}", fault.name);
        }
        let delay = list().iter().find(|fault| fault.name == "net.delay");
        let optional = delay.unwrap().parameters.iter();
        let optional: Vec<&str> = optional
            .filter(|one| one.optional)
            .map(|one| one.name.as_str())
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
