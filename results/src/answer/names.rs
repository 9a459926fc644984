//! What cells are called: by what tells them apart, and by nothing else.

use std::collections::{BTreeMap, BTreeSet};

use crate::stats::CellAnalysis;

/// The name of each cell among all of them. It is empty if there is only one.
pub(super) fn full(cells: &[CellAnalysis]) -> Vec<String> {
    let names = by_fields(cells, |_| true);
    unique(names, |_| "", |index| cells[index].id.to_string())
}

/// The name of each cell beside the words for its fault, which it does not repeat unless those words are the same for two cells
/// that would have the same name.
pub(super) fn beside(cells: &[CellAnalysis], faults: &[String]) -> Vec<String> {
    let full = full(cells);
    // Fields below `faults`, and the label `fault` of a case.
    let names = by_fields(cells, |path| path != "fault" && !path.starts_with("faults"));
    unique(names, |index| &faults[index], |index| full[index].clone())
}

fn by_fields(cells: &[CellAnalysis], wanted: fn(&str) -> bool) -> Vec<String> {
    let fields = field_names(cells);
    let targets_differ = cells.iter().any(|cell| cell.target != cells[0].target);
    let name = |cell: &CellAnalysis| {
        let settings = cell
            .parameters
            .iter()
            .filter(|(path, _)| cells.len() > 1 && wanted(path));
        let settings = settings.filter_map(|(path, value)| {
            let value = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            Some(format!("{} {value}", fields.get(path.as_str())?))
        });
        let target = targets_differ.then(|| cell.target.clone());
        Vec::from_iter(target.into_iter().chain(settings)).join(", ")
    };
    cells.iter().map(name).collect()
}

/// Replaces the names that occur twice in the same group.
fn unique<'a>(
    names: Vec<String>,
    group: impl Fn(usize) -> &'a str,
    longer: impl Fn(usize) -> String,
) -> Vec<String> {
    let mut seen: BTreeMap<(&str, String), usize> = BTreeMap::new();
    for (index, name) in names.iter().enumerate() {
        *seen.entry((group(index), name.clone())).or_default() += 1;
    }
    let names = names.into_iter().enumerate();
    names
        .map(|(index, name)| match seen[&(group(index), name.clone())] {
            1 => name,
            _ => longer(index),
        })
        .collect()
}

/// The fields that tell cells apart, or all of a cell that is alone, each with the shortest end of its path that no
/// other field has.
pub fn field_names(cells: &[CellAnalysis]) -> BTreeMap<&str, &str> {
    let paths: BTreeSet<&str> = cells
        .iter()
        .flat_map(|cell| cell.parameters.keys().map(String::as_str))
        .collect();
    let differs = |path: &str| {
        let first = cells[0].parameters.get(path);
        cells.len() == 1 || cells.iter().any(|cell| cell.parameters.get(path) != first)
    };
    let named = paths.iter().filter(|path| differs(path));
    named.map(|path| (*path, short(path, &paths))).collect()
}

fn short<'a>(path: &'a str, all: &BTreeSet<&str>) -> &'a str {
    let starts = path.rmatch_indices('.').map(|(dot, _)| dot + 1).chain([0]);
    let mut ends = starts.map(|start| &path[start..]);
    let shared = |end: &str| {
        let dotted = format!(".{end}");
        let has = |other: &&&str| **other == end || other.ends_with(&dotted);
        all.iter().filter(has).count() > 1
    };
    ends.find(|end| !shared(end)).unwrap_or(path)
}
