//! Names what makes the cells of a run unequal, although the experiment does not vary it by name.

use std::collections::{BTreeMap, BTreeSet};

use experiment::{Cell, Experiment};
use results::Analysis;
use targets::{Endpoints, WriteGuarantee};
use vocab::ids::CellId;

/// Describes each cell's placement of clients, durability and CPUs, as far as they are not the same in all cells.
pub(super) fn of(experiment: &Experiment, analysis: &Analysis) -> BTreeMap<CellId, Vec<String>> {
    let measured = analysis.cells.iter();
    let cpus =
        BTreeMap::from_iter(measured.filter_map(|cell| Some((&cell.id, cell.server_cpus()?))));
    let mut found = BTreeMap::<_, Vec<_>>::new();
    let mut add = |fields: &[&str], describe: &dyn Fn(&Cell) -> Option<String>| {
        let cells = experiment.cells.iter();
        let described = Vec::from_iter(cells.filter_map(|cell| Some((cell, describe(cell)?))));
        if BTreeSet::from_iter(described.iter().map(|(_, words)| words)).len() < 2 {
            return;
        }
        for (cell, words) in described {
            let mut swept = cell
                .settings
                .iter()
                .flat_map(|setting| setting.path.split('.'));
            if !swept.any(|key| fields.contains(&key)) {
                found.entry(cell.id.clone()).or_default().push(words);
            }
        }
    };
    add(&["endpoints"], &placement);
    add(&["durability"], &|cell| Some(durability(cell).to_owned()));
    add(&["budget", "cpu"], &|cell| {
        let is_group = cell.target.target().members(cell.servers()) > 1;
        Some(cpus.get(&cell.id).filter(|_| is_group)?.to_string())
    });
    found
}

fn placement(cell: &Cell) -> Option<String> {
    let target = cell.target.target();
    // A load program chooses its members itself.
    if cell.workload.command.is_some() || target.members(cell.servers()) == 1 {
        return None;
    }
    Some(match target.endpoints() {
        Some(Endpoints::All) => "clients at all members".to_owned(),
        Some(Endpoints::Member(node)) => format!("clients at {node}"),
        Some(Endpoints::Leader) | None => "clients at the leader".to_owned(),
    })
}

fn durability(cell: &Cell) -> &'static str {
    match cell.target.target().guarantee() {
        WriteGuarantee::Fsync => "synced writes",
        WriteGuarantee::FsyncOne => "writes synced on one member",
        WriteGuarantee::Memory => "writes in memory",
        WriteGuarantee::Unknown => "unknown durability",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_unasked_is_named() {
        for (rest, expected) in [
            (
                "[etcd, depfast-raft]",
                "clients at the leader; clients at all members",
            ),
            ("[{etcd: {endpoints: leader}}, depfast-raft]", ""),
            (
                "[{depfast-copilot: {durability: memory}}, depfast-raft]",
                "writes in memory; synced writes",
            ),
            ("[etcd]\nsweep: {targets.etcd.endpoints: [all, leader]}", ""),
        ] {
            let text = format!("name: x\ncluster: {{local: {{servers: 3}}}}\ntargets: {rest}");
            let found = of(
                &experiment::from_text("x", text).unwrap(),
                &Analysis::default(),
            );
            assert_eq!(
                Vec::from_iter(found.into_values().flatten()).join("; "),
                expected
            );
        }
    }
}
