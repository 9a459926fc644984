//! Variants of an experiment that differ in several fields at once, which a sweep cannot express.

use std::collections::{BTreeSet, HashSet};

use results::Parameters;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::nearest;

use super::budget::CopyBudget;
use super::compare::{LABEL, SIDES};
use super::document::{MapEntry, YamlNode};
use super::report::MAX_ERRORS;
use super::sweep::{self, MAX_CELLS, SweepPoint, Variant, is_fixed, name_of, without};
use super::{Diagnostic, Setting, changes};

/// A variant of the experiment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Case {
    /// Labels of your choice that identify the cells of this case in tables and figures.
    pub labels: Parameters,
    /// The fields that this case overrides, by their dotted paths. Use `sweep.PATH` to sweep a field.
    #[serde(default, skip_serializing_if = "Parameters::is_empty")]
    pub set: Parameters,
    /// The names of the targets to measure in this case. The default is all targets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub targets: Vec<String>,
}

/// The documents of the cells of all cases, each on both sides of `compare`.
pub(super) fn points(root: &YamlNode, problems: &mut Vec<Diagnostic>) -> Vec<SweepPoint> {
    let (mut all, mut seen) = (Vec::new(), HashSet::new());
    let common = without(root, &["cases", "description"]);
    let mut budget = CopyBudget::default();
    let whole = root
        .get("compare")
        .map(|node| YamlNode::map(node.span, Vec::new()));
    let cases = match root.get("cases").map(YamlNode::elements) {
        Some(cases) if !cases.is_empty() => cases,
        _ => whole.as_slice(),
    };
    let sides = sides(root);
    for (case, (side, of_side)) in cases
        .iter()
        .flat_map(|case| sides.iter().map(move |side| (case, side)))
    {
        if problems.len() > MAX_ERRORS || budget.is_exceeded() {
            break;
        }
        let fields = case.get("set").map(YamlNode::entries).unwrap_or_default();
        let copies = (common.size() + case.size()).times(1 + fields.len() + of_side.len());
        if let Err(too_large) = budget.spend(copies, case.span) {
            problems.push(too_large);
            break;
        }
        let mut changed = common.clone();
        each(fields, problems, |entry| set(&mut changed, entry));
        each(of_side, problems, |entry| set(&mut changed, entry));
        let labels = case.get("labels").map(YamlNode::entries);
        let targets = case.get("targets").map(YamlNode::elements);
        let mut variant = Variant {
            labels: each(labels.unwrap_or_default(), problems, |entry| {
                label(&changed, entry)
            }),
            targets: BTreeSet::from_iter(each(targets.unwrap_or_default(), problems, |name| {
                target(root, name)
            })),
        };
        variant.labels.extend(side.clone());
        let (points, more) = sweep::points(&changed, &variant, &mut budget);
        problems.extend(more);
        if points.is_empty() {
            problems.push(Diagnostic::new(
                case.span,
                "every cell of this case is excluded",
            ));
        }
        for point in points {
            if !seen.insert((point.target, point.settings.clone())) {
                problems.push(Diagnostic::new(
                    case.span,
                    "an earlier case has the same labels",
                ));
                break;
            }
            all.push(point);
        }
        if all.len() > MAX_CELLS {
            problems.push(Diagnostic::new(
                case.span,
                format!("with this case there are more than {MAX_CELLS} cells"),
            ));
            break;
        }
    }
    all
}

/// The label of each side of `compare`, and the fields that it sets. Without `compare` there is one side, which changes nothing.
fn sides(root: &YamlNode) -> Vec<(Option<Setting>, &[MapEntry])> {
    let Some(compare) = root.get("compare").filter(|node| !node.is_null()) else {
        return vec![(None, &[])];
    };
    let side = |name: &str| {
        let label = Setting {
            path: LABEL.to_owned(),
            label: LABEL.to_owned(),
            value: name.to_owned(),
        };
        let fields = compare.get(name).map(YamlNode::entries);
        (Some(label), fields.unwrap_or_default())
    };
    SIDES.map(side).into()
}

/// Reads the parts of a case in turn, until there are more problems than are displayed.
fn each<P, T>(
    parts: &[P],
    problems: &mut Vec<Diagnostic>,
    mut read: impl FnMut(&P) -> Result<T, Diagnostic>,
) -> Vec<T> {
    let mut right = Vec::new();
    for part in parts {
        if problems.len() > MAX_ERRORS {
            break;
        }
        match read(part) {
            Ok(parsed) => right.push(parsed),
            Err(problem) => problems.push(problem),
        }
    }
    right
}

fn set(root: &mut YamlNode, MapEntry { key, node }: &MapEntry) -> Result<(), Diagnostic> {
    let path = key.text.as_str();
    if (is_fixed(path) && !matches!(path, "sweep" | "exclude")) || path == "expect" {
        return Err(Diagnostic::new(
            key.span,
            format!("`{path}` must be the same for all cases"),
        ));
    }
    changes::set(root, key, node)
}

fn label(root: &YamlNode, MapEntry { key, node }: &MapEntry) -> Result<Setting, Diagnostic> {
    if key.text == "target"
        || (key.text == LABEL && root.get("compare").is_some())
        || root
            .get("sweep")
            .is_some_and(|sweep| sweep.get(&key.text).is_some())
    {
        return Err(Diagnostic::new(
            key.span,
            format!("these cells have the label `{}` already", key.text),
        ));
    }
    let value = node
        .text()
        .ok_or_else(|| Diagnostic::new(node.span, "expected a string or a number"))?;
    Ok(Setting {
        path: key.text.clone(),
        label: key.text.clone(),
        value: value.to_owned(),
    })
}

fn target(root: &YamlNode, name: &YamlNode) -> Result<usize, Diagnostic> {
    let targets = root
        .get("targets")
        .map(YamlNode::elements)
        .unwrap_or_default();
    let names = || {
        targets
            .iter()
            .map(|target| name_of(target).map_or("", |(name, _)| name))
    };
    let text = name.text().unwrap_or_default();
    let unknown = || {
        Diagnostic::new(name.span, "expected the name of one of `targets`")
            .did_you_mean(nearest(text, names()))
    };
    names().position(|known| known == text).ok_or_else(unknown)
}
