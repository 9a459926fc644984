use std::collections::BTreeSet;

use super::exclude::Exclusions;
use super::field::{find, is_fixed, put};
use super::resolve::Resolved;
use crate::budget::CopyBudget;
use crate::cell::Setting;
use crate::diagnostic::Diagnostic;
use crate::document::{MapEntry, MapKey, Scalar, Size, YamlNode, YamlValue};
use crate::read::read;
use crate::report::MAX_ERRORS;

/// More cells than this are a mistake: at a minute each they take most of a day.
pub(crate) const MAX_CELLS: usize = 1000;

/// Sections that are the same for all cells, and that no cell needs.
const SHARED: [&str; 5] = ["description", "sweep", "exclude", "cases", "figures"];

/// The labels and the selection of targets that a case applies to its sweep.
#[derive(Default)]
pub(crate) struct Variant {
    /// The case's labels, which precede the swept values.
    pub(crate) labels: Vec<Setting>,
    /// The indices of the targets that get cells. An empty set selects all.
    pub(crate) targets: BTreeSet<usize>,
}

/// The document of one cell.
pub(crate) struct SweepPoint {
    /// The cell's document. Only the first point of a sweep includes the shared sections, so that they are checked once.
    pub(crate) root: YamlNode,
    /// An index into `targets`.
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
    /// Returns the index of the target to which the axis belongs, if it sweeps a target's setting.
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

/// A target's index and its value index for each axis, which is `None` if the axis does not apply to the target.
type Choice = (usize, Vec<Option<usize>>);

/// The documents of all cells: every target at every point of the grid. Even with problems there is at least one, so
/// that the rest of the file can be judged. There is none only if the targets of a case have no cell.
pub(crate) fn points(
    root: &YamlNode,
    variant: &Variant,
    budget: &mut CopyBudget,
) -> (Vec<SweepPoint>, Vec<Diagnostic>) {
    let mut problems = Vec::new();
    match grid(root, variant, budget, &mut problems) {
        Ok(Some(points)) => return (points, problems),
        Ok(None) => {
            if let Some(entry) = root.entry("exclude").filter(|_| problems.is_empty()) {
                problems.push(Diagnostic::new(entry.key.span, "every cell is excluded"));
            }
        }
        Err(too_large) => problems.push(too_large),
    }
    let unswept = SweepPoint {
        root: root.clone(),
        target: 0,
        settings: variant.labels.clone(),
    };
    (vec![unswept], problems)
}

/// Builds the points of the grid, or returns `None` if every cell is excluded.
///
/// # Errors
/// The sweep is too large, which is found before any cell is made.
fn grid(
    root: &YamlNode,
    variant: &Variant,
    budget: &mut CopyBudget,
    problems: &mut Vec<Diagnostic>,
) -> Result<Option<Vec<SweepPoint>>, Diagnostic> {
    let blamed = root.entry("sweep").or(root.entry("targets"));
    let span = blamed.map_or(root.span, |entry| entry.key.span);
    let swept = root.get("sweep").map(YamlNode::entries).unwrap_or_default();
    budget.spend(root.size().times(swept.len()), span)?;
    let mut axes: Vec<ResolvedAxis> = Vec::new();
    for entry in swept {
        if problems.len() >= MAX_ERRORS {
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
    let exclusions = Exclusions::read(root, &swept, problems);
    let mut choices = choices(root, &axes, &exclusions).ok_or_else(|| {
        Diagnostic::new(span, format!("the sweep has more than {MAX_CELLS} cells"))
            .label("the number of cells is the product of the numbers of targets and of values for each field")
    })?;
    if choices.is_empty() {
        return Ok(None);
    }
    choices.retain(|(target, _)| variant.targets.is_empty() || variant.targets.contains(target));
    let lean = without(root, &SHARED);
    let labels = variant.labels.iter();
    let labels = labels.map(|label| Size::of_text(&label.path) + Size::of_text(&label.value));
    // Figures are not copied, but every panel is checked against every cell.
    let figures = Size {
        bytes: 0,
        ..root.get("figures").map(YamlNode::size).unwrap_or_default()
    };
    let common = lean.size() + labels.sum() + figures;
    budget.spend(common.times(choices.len()), span)?;
    for (_, chosen) in &choices {
        let values = axes.iter().zip(chosen).map(|(axis, choice)| {
            Size::of_text(&axis.key.text) + axis.values[choice.unwrap_or(0)].size()
        });
        budget.spend(values.sum(), span)?;
    }
    let documents = std::iter::once(root).chain(std::iter::repeat(&lean));
    let points = documents.zip(&choices);
    let points = points.map(|(root, choice)| point(root, variant, &axes, choice));
    Ok(Some(points.collect()))
}

/// A copy of a document in which these sections are empty. They keep their indices, by which paths are resolved.
pub(crate) fn without(root: &YamlNode, sections: &[&str]) -> YamlNode {
    let YamlValue::Map(entries) = &root.value else {
        return root.clone();
    };
    let emptied = |entry: &MapEntry| {
        let span = entry.node.span;
        let node = match &entry.node.value {
            _ if !sections.contains(&entry.key.text.as_str()) => entry.node.clone(),
            YamlValue::Map(_) => YamlNode::map(span, Vec::new()),
            YamlValue::List(_) => YamlNode::list(span, Vec::new()),
            YamlValue::Scalar(_) if !entry.node.is_null() => {
                YamlNode::scalar(span, Scalar::quoted(""))
            }
            _ => entry.node.clone(),
        };
        let key = entry.key.clone();
        MapEntry { key, node }
    };
    YamlNode::map(root.span, entries.iter().map(emptied).collect())
}

/// Enumerates the combinations that are not excluded, with the last axis changing fastest. Returns `None` if there are
/// too many.
fn choices(root: &YamlNode, axes: &[ResolvedAxis], exclusions: &Exclusions) -> Option<Vec<Choice>> {
    let targets = root
        .get("targets")
        .map_or(1, |targets| targets.elements().len().max(1));
    let only: Vec<_> = axes.iter().map(|axis| axis.target(root)).collect();
    let mut all = Vec::new();
    for target in 0..targets {
        let lengths = axes.iter().zip(&only).map(|(axis, only)| {
            only.is_none_or(|only| only == target)
                .then_some(axis.values.len())
        });
        let lengths: Vec<Option<usize>> = lengths.collect();
        let count = lengths.iter().flatten().copied();
        let count = count.fold(1, usize::saturating_mul);
        if count > MAX_CELLS - all.len() {
            return None;
        }
        for number in 0..count {
            let (mut chosen, mut rest) = (lengths.clone(), number);
            for digit in chosen.iter_mut().rev().flatten() {
                (*digit, rest) = (rest % *digit, rest / *digit);
            }
            if !exclusions.contain(target, &chosen) {
                all.push((target, chosen));
            }
        }
    }
    Some(all)
}

fn point(
    root: &YamlNode,
    variant: &Variant,
    axes: &[ResolvedAxis],
    (target, chosen): &Choice,
) -> SweepPoint {
    let mut point = SweepPoint {
        root: root.clone(),
        target: *target,
        settings: variant.labels.clone(),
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
    if is_fixed(path) {
        let problem = format!("`{path}` cannot be swept: it is the same for the whole experiment");
        let help = "sweep a field below `cluster`, `workload`, `phases`, `faults` or `targets`";
        return Err(wrong(problem).help(help));
    }
    let YamlValue::List(values) = &entry.node.value else {
        // The value is not a list, which deserialization reports.
        return Ok(None);
    };
    if values.is_empty() {
        let problem = format!("`{path}` has no values to sweep");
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

/// Formats a value for a cell's name, with the key of an enum variant first, as in `cpu.quota-5%`.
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

/// Labels each axis with the shortest unique suffix of its path.
fn label(axes: &mut [ResolvedAxis]) {
    let paths: Vec<String> = axes.iter().map(|axis| axis.key.text.clone()).collect();
    for (index, axis) in axes.iter_mut().enumerate() {
        let path = &paths[index];
        let ends = path.rmatch_indices('.').map(|(dot, _)| &path[dot + 1..]);
        let unique = |end: &&str| {
            let is_end = |other: &&String| {
                let before = other.strip_suffix(*end);
                before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
            };
            paths.iter().filter(is_end).count() == 1
        };
        axis.label = ends.into_iter().find(unique).unwrap_or(path).to_owned();
    }
}
