use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::Workload;

use crate::TargetSpec;
use crate::notes::in_words;

/// Which members confirm that a read is up to date.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum ReadGuarantee {
    /// A majority of the members, for each read.
    Quorum,
    /// The leader alone, with or without a lease.
    Leader,
    /// There is no confirmation. A member answers from its own copy, which may be stale.
    Local,
}

/// Returns a note if the systems that depbench's clients read from differ in their read guarantees. A system that is
/// measured with several is omitted, because that difference is the subject of the experiment.
pub fn unequal_reads<'t>(
    cells: impl Iterator<Item = (&'t TargetSpec, &'t Workload)>,
) -> Option<String> {
    let mut of_system: BTreeMap<&str, BTreeSet<_>> = BTreeMap::new();
    for (spec, _) in cells.filter(|(_, load)| load.command.is_none() && load.has_reads()) {
        let target = spec.target();
        of_system
            .entry(target.name())
            .or_default()
            .insert(target.reads());
    }
    let mut systems: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for (name, kinds) in of_system {
        if let [kind] = Vec::from_iter(kinds)[..] {
            systems.entry(kind).or_default().push(name);
        }
    }
    let parts = Vec::from_iter(systems.iter().rev().map(|(kind, names)| {
        let names = in_words(names);
        match kind {
            Some(ReadGuarantee::Quorum) => {
                format!("{names} asked a majority of the members for each read")
            }
            Some(ReadGuarantee::Leader) => format!("{names} asked only the leader"),
            Some(ReadGuarantee::Local) => format!("{names} read copies that may have been behind"),
            None => format!("it is not known which members {names} asked"),
        }
    }));
    let known = systems.keys().flatten().count();
    let verdict = if known > 1 { "are not" } else { "may not be" };
    (parts.len() > 1).then(|| format!("reads {verdict} alike: {}", parts.join("; ")))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn unequal_reads_are_noted_if_the_load_has_any() {
        let note = |names: [&str; 2], load| {
            let specs: [TargetSpec; 2] = names.map(|name| from_value(json!({name: {}})).unwrap());
            let load: Workload = from_value(load).unwrap();
            unequal_reads(specs.iter().map(|spec| (spec, &load)))
        };
        assert_eq!(note(["etcd", "nats"], json!({})), None);
        assert_eq!(note(["etcd", "mongodb"], json!({"write": "50%"})), None);
        assert_eq!(
            note(["etcd", "nats"], json!({"write": "50%"})).unwrap(),
            "reads are not alike: nats asked only the leader; etcd asked a majority of the members for each read"
        );
    }
}
