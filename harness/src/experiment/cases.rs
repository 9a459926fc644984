//! Variants of an experiment that differ in several fields at once, which no grid can say.

use results::Parameters;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::nearest;

use super::document::{MapEntry, YamlNode};
use super::report::MOST_ERRORS;
use super::sweep::{self, FIXED, MOST_CELLS, SweepPoint, name_of};
use super::{Diagnostic, Setting, changes};

/// A variant of the experiment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Case {
    /// Names and values of your choice, which its cells have in tables and figures.
    pub labels: Parameters,
    /// Fields by their paths, and their values in this case; `sweep.PATH` sweeps one.
    #[serde(default, skip_serializing_if = "Parameters::is_empty")]
    pub set: Parameters,
    /// The names of the targets that it is measured with; all otherwise.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub targets: Vec<String>,
}

/// The documents of the cells of all cases.
pub(super) fn points(root: &YamlNode, problems: &mut Vec<Diagnostic>) -> Vec<SweepPoint> {
    let (mut all, mut seen) = (Vec::new(), Vec::new());
    for case in root
        .get("cases")
        .map(YamlNode::elements)
        .unwrap_or_default()
    {
        if problems.len() > MOST_ERRORS {
            break;
        }
        let mut changed = root.clone();
        for entry in case.get("set").map(YamlNode::entries).unwrap_or_default() {
            problems.extend(set(&mut changed, entry).err());
        }
        // Every cell gets a copy of the document.
        for unused in ["cases", "figures"] {
            if let Some(list) = changed.get_mut(unused) {
                *list = YamlNode::list(list.span, Vec::new());
            }
        }
        let labels = case
            .get("labels")
            .map(YamlNode::entries)
            .unwrap_or_default()
            .iter();
        let labels: Vec<_> = labels
            .filter_map(|entry| {
                label(&changed, entry)
                    .map_err(|problem| problems.push(problem))
                    .ok()
            })
            .collect();
        let targets = case
            .get("targets")
            .map(YamlNode::elements)
            .unwrap_or_default()
            .iter();
        let targets: Vec<_> = targets
            .filter_map(|name| {
                target(root, name)
                    .map_err(|problem| problems.push(problem))
                    .ok()
            })
            .collect();
        let (mut points, more) = sweep::points(&changed);
        problems.extend(more);
        points.retain(|point| targets.is_empty() || targets.contains(&point.target));
        if points.is_empty() {
            problems.push(Diagnostic::new(
                case.span,
                "every cell of this case is excluded",
            ));
        }
        for mut point in points {
            point.settings.splice(0..0, labels.clone());
            let name = (point.target, point.settings.clone());
            if seen.contains(&name) {
                problems.push(Diagnostic::new(
                    case.span,
                    "an earlier case has the same labels",
                ));
                break;
            }
            seen.push(name);
            all.push(point);
        }
        if all.len() > MOST_CELLS {
            problems.push(Diagnostic::new(
                case.span,
                format!("with this case there are more than {MOST_CELLS} cells"),
            ));
            break;
        }
    }
    all
}

fn set(root: &mut YamlNode, MapEntry { key, node }: &MapEntry) -> Result<(), Diagnostic> {
    let path = key.text.as_str();
    if (FIXED.contains(&path) && !matches!(path, "sweep" | "exclude")) || path == "expect" {
        return Err(Diagnostic::new(
            key.span,
            format!("`{path}` is the same for all cases"),
        ));
    }
    changes::set(root, key, node.clone())
}

fn label(root: &YamlNode, MapEntry { key, node }: &MapEntry) -> Result<Setting, Diagnostic> {
    if key.text == "target"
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
        .ok_or_else(|| Diagnostic::new(node.span, "expected a text or a number"))?;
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
