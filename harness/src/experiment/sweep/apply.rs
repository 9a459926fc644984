use std::collections::BTreeSet;

use super::exclude::Exclusions;
use super::field::{FIXED, find, put};
use super::resolve::Resolved;
use crate::experiment::cell::Setting;
use crate::experiment::diagnostic::Diagnostic;
use crate::experiment::document::{MapEntry, MapKey, YamlNode, YamlValue};
use crate::experiment::read::read;
use crate::experiment::report::MOST_ERRORS;

/// More cells than this are a mistake: at a minute each they take most of a day.
pub(crate) const MOST_CELLS: usize = 1000;

/// The document of one cell.
pub(crate) struct SweepPoint {
    pub(crate) root: YamlNode,
    /// Which of the `targets`.
    pub(crate) target: usize,
    pub(crate) settings: Vec<Setting>,
}

/// A swept field that exists.
struct ResolvedAxis<'a> {
    key: &'a MapKey,
    values: &'a [YamlNode],
    resolved: Resolved,
    label: String,
}

impl ResolvedAxis<'_> {
    /// The only target that it matters to, if it is a setting of one.
    fn target(&self, root: &YamlNode) -> Option<usize> {
        let targets = root
            .entries()
            .iter()
            .position(|entry| entry.key.text == "targets")?;
        match self.resolved.indices.as_slice() {
            [list, index, ..] if *list == targets => Some(*index),
            _ => None,
        }
    }
}

/// The documents of all cells: every target at every point of the grid. Even with problems there is at least one, so
/// that the rest of the file can be judged.
pub(crate) fn points(root: &YamlNode) -> (Vec<SweepPoint>, Vec<Diagnostic>) {
    let mut problems = Vec::new();
    let mut axes: Vec<ResolvedAxis> = Vec::new();
    for entry in root.get("sweep").map(YamlNode::entries).unwrap_or_default() {
        if problems.len() >= MOST_ERRORS {
            break;
        }
        match axis(root, entry, &axes) {
            Ok(axis) => axes.extend(axis),
            Err(problem) => problems.push(problem),
        }
    }
    label(&mut axes);
    let swept: Vec<_> = axes
        .iter()
        .map(|axis| (axis.key.text.as_str(), axis.values))
        .collect();
    let exclusions = Exclusions::read(root, &swept, &mut problems);
    let targets = root
        .get("targets")
        .map_or(1, |targets| targets.elements().len().max(1));
    let mut points = Vec::new();
    for target in 0..targets {
        let combinations = combinations(&axes, |axis| {
            axis.target(root).is_none_or(|only| only == target)
        });
        let Some(combinations) = combinations.filter(|new| points.len() + new.len() <= MOST_CELLS)
        else {
            let span = root
                .entry("sweep")
                .map_or(root.span, |entry| entry.key.span);
            let message = format!("the sweep has more than {MOST_CELLS} cells");
            problems
                .push(Diagnostic::new(span, message).label("multiply the values, and the targets"));
            break;
        };
        points.extend(
            combinations
                .into_iter()
                .filter(|chosen| !exclusions.contain(target, chosen))
                .map(|chosen| point(root, target, &axes, &chosen)),
        );
    }
    if points.is_empty() {
        if let Some(entry) = root.entry("exclude").filter(|_| problems.is_empty()) {
            problems.push(Diagnostic::new(entry.key.span, "every cell is excluded"));
        }
        points.push(SweepPoint {
            root: root.clone(),
            target: 0,
            settings: Vec::new(),
        });
    }
    (points, problems)
}

/// For each combination the chosen value of each axis; `None` stands for an axis that does not matter here.
fn combinations(
    axes: &[ResolvedAxis],
    matters: impl Fn(&ResolvedAxis) -> bool,
) -> Option<Vec<Vec<Option<usize>>>> {
    let mut all: Vec<Vec<Option<usize>>> = vec![Vec::new()];
    for axis in axes {
        let choices: Vec<Option<usize>> = match matters(axis) {
            true => (0..axis.values.len()).map(Some).collect(),
            false => vec![None],
        };
        if all.len() * choices.len() > MOST_CELLS {
            return None;
        }
        let longer = |chosen: Vec<Option<usize>>| {
            choices
                .iter()
                .map(move |choice| [chosen.as_slice(), &[*choice]].concat())
                .collect::<Vec<_>>()
        };
        all = all.into_iter().flat_map(longer).collect();
    }
    Some(all)
}

fn point(
    root: &YamlNode,
    target: usize,
    axes: &[ResolvedAxis],
    chosen: &[Option<usize>],
) -> SweepPoint {
    let mut point = SweepPoint {
        root: root.clone(),
        target,
        settings: Vec::new(),
    };
    for (axis, choice) in axes.iter().zip(chosen) {
        let value = &axis.values[choice.unwrap_or(0)];
        put(&mut point.root, &axis.resolved, axis.key.span, value);
        if choice.is_some() {
            let value = short(value);
            let (path, label) = (axis.key.text.clone(), axis.label.clone());
            point.settings.push(Setting { path, label, value });
        }
    }
    point
}

fn axis<'a>(
    root: &YamlNode,
    entry: &'a MapEntry,
    earlier: &[ResolvedAxis],
) -> Result<Option<ResolvedAxis<'a>>, Diagnostic> {
    let (key, path) = (&entry.key, entry.key.text.as_str());
    let wrong = |message: String| Diagnostic::new(key.span, message);
    if FIXED.contains(&path) {
        let problem = format!("`{path}` cannot be swept: it is the same for the whole experiment");
        let help = "sweep a field below `cluster`, `workload`, `phases`, `faults` or `targets`";
        return Err(wrong(problem).help(help));
    }
    let YamlValue::List(values) = &entry.node.value else {
        // Not a list: reading the types says so.
        return Ok(None);
    };
    if values.is_empty() {
        let problem = format!("`{path}` is swept over no value");
        return Err(Diagnostic::new(entry.node.span, problem));
    }
    repeated(values)?;
    let resolved = find(root, key, &values[0], "swept")?;
    let mut earlier = earlier.iter();
    if let Some(other) = earlier.find(|other| other.resolved.overlaps(&resolved)) {
        let other = &other.key.text;
        return Err(wrong(format!("`{path}` and `{other}` set the same field")));
    }
    Ok(Some(ResolvedAxis {
        key,
        values,
        resolved,
        label: path.to_owned(),
    }))
}

fn repeated(values: &[YamlNode]) -> Result<(), Diagnostic> {
    let mut seen = BTreeSet::new();
    for value in values {
        if let Ok(json) = read::<serde_json::Value>(value)
            && !seen.insert(json.to_string())
        {
            let problem = format!("{} is swept twice", short(value));
            return Err(Diagnostic::new(value.span, problem));
        }
    }
    Ok(())
}

/// A value as it goes into a name: what is written, after the key of a choice: `cpu.quota-5%`.
fn short(value: &YamlNode) -> String {
    let mut words = Vec::new();
    if let [choice] = value.entries() {
        words.push(choice.key.text.as_str());
    }
    scalars(value, &mut words);
    words.join("-")
}

fn scalars<'a>(value: &'a YamlNode, words: &mut Vec<&'a str>) {
    words.extend(value.text());
    let entries = value.entries().iter().map(|entry| &entry.node);
    for inner in value.elements().iter().chain(entries) {
        scalars(inner, words);
    }
}

/// Gives each axis the shortest end of its path that tells it from the others.
fn label(axes: &mut [ResolvedAxis]) {
    let paths: Vec<String> = axes.iter().map(|axis| axis.key.text.clone()).collect();
    for (index, axis) in axes.iter_mut().enumerate() {
        let path = &paths[index];
        let ends = path.rmatch_indices('.').map(|(dot, _)| &path[dot + 1..]);
        let unique = |end: &&str| {
            let is_end = |other: &&String| other == end || other.ends_with(&format!(".{end}"));
            paths.iter().filter(is_end).count() == 1
        };
        axis.label = ends.into_iter().find(unique).unwrap_or(path).to_owned();
    }
}
