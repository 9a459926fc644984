//! Caveats about the systems' members, which are shown with the results. Each system is passed with the number of
//! servers in its cell.

use std::collections::{BTreeMap, BTreeSet};

use crate::TargetSpec;

/// Returns a note if the systems differ in their number of members. There is none if all share one size, because any
/// other sizes are then the subject of the experiment.
pub fn unequal_sizes<'t>(cells: impl Iterator<Item = (&'t TargetSpec, usize)>) -> Option<String> {
    let mut of_system: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
    for (spec, servers) in cells {
        let sizes = of_system.entry(spec.target().name()).or_default();
        sizes.insert(spec.target().members(servers));
    }
    let shared = of_system
        .values()
        .cloned()
        .reduce(|common, other| &common & &other)?;
    if !shared.is_empty() {
        return None;
    }
    let mut systems: BTreeMap<BTreeSet<usize>, Vec<&str>> = BTreeMap::new();
    for (name, sizes) in of_system {
        systems.entry(sizes).or_default().push(name);
    }
    let parts = systems.iter().map(|(sizes, names)| {
        let sizes: Vec<String> = sizes.iter().map(usize::to_string).collect();
        match sizes.join(" or ").as_str() {
            "1" => format!("{} ran on a single server", in_words(names)),
            sizes => format!("{} had {sizes} members", in_words(names)),
        }
    });
    let parts: Vec<String> = parts.collect();
    Some(format!("not equally replicated: {}", parts.join("; ")))
}

/// The systems whose members cannot be asked whether they are one group; `None` if there is none.
pub fn unproven_groups<'t>(cells: impl Iterator<Item = (&'t TargetSpec, usize)>) -> Option<String> {
    let unproven = cells.filter_map(|(spec, servers)| {
        let target = spec.target();
        (target.members(servers) > 1 && !target.reports_membership()).then(|| target.name())
    });
    let names = Vec::from_iter(unproven.collect::<BTreeSet<_>>());
    (!names.is_empty()).then(|| {
        format!(
            "it is not known whether the members of {} were one group (add a `group` question to the target to check this)",
            in_words(&names)
        )
    })
}

/// Formats a list as `a, b and c`.
pub(crate) fn in_words(names: &[&str]) -> String {
    match names {
        [before @ .., last] if !before.is_empty() => format!("{} and {last}", before.join(", ")),
        alone => alone.concat(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::systems::example;
    use crate::{Etcd, Redis};

    #[test]
    fn a_single_server_is_not_compared_as_an_equal() {
        let etcd = TargetSpec::Etcd(Etcd::default());
        let redis = TargetSpec::Redis(Redis::default());
        assert_eq!(
            unequal_sizes([(&etcd, 3), (&etcd, 5), (&redis, 3)].into_iter()).unwrap(),
            "not equally replicated: redis ran on a single server; etcd had 3 or 5 members"
        );
        assert_eq!(unequal_sizes([(&etcd, 3), (&etcd, 5)].into_iter()), None);
        assert_eq!(
            unequal_sizes([(&etcd, 1), (&etcd, 3), (&redis, 3)].into_iter()),
            None
        );
    }

    #[test]
    fn notes_a_group_whose_membership_cannot_be_queried() {
        let all = TargetSpec::all();
        assert_eq!(unproven_groups(all.iter().map(|spec| (spec, 3))), None);
        let is_unproven = |fields, servers| {
            let spec = TargetSpec::Command(Box::new(example(&fields)));
            unproven_groups([(&spec, servers)].into_iter()).is_some()
        };
        assert!(is_unproven(json!({"driver": "none"}), 3));
        assert!(is_unproven(json!({"group": {"text": "one"}}), 3));
        assert!(!is_unproven(json!({"driver": "none"}), 1));
        assert!(!is_unproven(json!({"driver": "redis"}), 3));
        let asked = json!({"driver": "mysql", "group": {"command": ["x"]}});
        assert!(!is_unproven(asked, 3));
    }
}
