//! Names cells by only the settings that distinguish them.

use std::collections::{BTreeMap, BTreeSet};

use verdict::CellAnalysis;

/// Returns a unique name for each cell. The name is empty if there is only one cell.
pub(super) fn full(cells: &[CellAnalysis]) -> Vec<String> {
    let names = by_fields(cells, |_| true);
    unique(names, |_| "", |index| cells[index].id.to_string())
}

/// Returns the names to show beside the descriptions of the cells' faults. They omit the fault settings, unless two
/// cells would then have the same name and description.
pub(super) fn beside(cells: &[CellAnalysis], faults: &[String]) -> Vec<String> {
    let full = full(cells);
    // Omit the fields below `faults`, and the label `fault` of a case.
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

/// Maps each field that distinguishes the cells to the shortest unique suffix of its path. A single cell keeps all its fields.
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
