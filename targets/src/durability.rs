use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::TargetSpec;

/// What an acknowledged write has survived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Durability {
    /// Synced to disk on a quorum.
    #[default]
    Fsync,
    /// In the memory of a quorum, as in the DepFast papers.
    Memory,
}

impl fmt::Display for Durability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Durability::Fsync => "fsync",
            Durability::Memory => "memory",
        })
    }
}

/// How the durability of acknowledged writes differs among systems, to be said beside their numbers; `None` if all are alike.
/// A system that is measured with both is not named: there it is what the experiment asks about.
pub fn unequal_durability<'t>(targets: impl IntoIterator<Item = &'t TargetSpec>) -> Option<String> {
    let (mut synced, mut in_memory) = (BTreeSet::new(), BTreeSet::new());
    for spec in targets {
        let name = spec.target().name();
        match spec.target().durability() {
            Durability::Fsync => synced.insert(name),
            Durability::Memory => in_memory.insert(name),
        };
    }
    let only = |these: &BTreeSet<&'t str>, others| {
        let names: Vec<_> = these.difference(others).copied().collect();
        (!names.is_empty()).then(|| match names.as_slice() {
            [before @ .., last] if !before.is_empty() => {
                format!("{} and {last}", before.join(", "))
            }
            alone => alone.concat(),
        })
    };
    let (synced, in_memory) = (only(&synced, &in_memory)?, only(&in_memory, &synced)?);
    Some(format!(
        "not equally durable: {synced} synced writes to disk before acknowledging them, {in_memory} kept them in memory"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Without further settings, systems are compared with equal durability.
    #[test]
    fn all_are_durable_by_default() {
        let all = TargetSpec::all();
        assert_eq!(unequal_durability(&all), None);
        for (index, spec) in all.iter().enumerate() {
            let mut mixed = all.clone();
            mixed[index] = spec.clone().with_durability(Durability::Memory);
            if spec.shipped().is_some() || matches!(spec, TargetSpec::Tidb(_)) {
                assert_eq!(&mixed[index], spec, "it must not be called what it is not");
                continue;
            }
            let message = unequal_durability(&mixed).unwrap();
            let name = spec.target().name();
            assert!(message.contains(&format!(", {name} kept")), "{message}");
            // It stands in the results.
            let recorded = mixed[index].target().constants();
            assert_eq!(recorded["durability"], "memory", "{name}");
            assert_eq!(unequal_durability([spec, &mixed[index]]), None, "{name}");
        }
    }
}
