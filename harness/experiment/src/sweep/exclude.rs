//! The cells of a sweep that `exclude` leaves out.

use std::collections::HashMap;

use serde_json::Value;
use vocab::problem::nearest;

use super::resolve::name_of;
use crate::diagnostic::Diagnostic;
use crate::document::{MapEntry, YamlNode};
use crate::read::read;
use crate::report::MAX_ERRORS;

/// A cell is excluded if it meets all conditions of one list.
pub(super) struct Exclusions(Vec<Vec<CellCondition>>);

/// A condition on a cell, which refers to targets, axes and values by their indices in the file.
enum CellCondition {
    Target(usize),
    Value {
        axis: usize,
        value: usize,
    },
    /// An invalid condition, which has been reported and matches no cell.
    Never,
}

impl Exclusions {
    /// Parses `exclude`. `swept` holds the path and the values of each axis.
    pub(super) fn read(
        root: &YamlNode,
        swept: &[(&str, &[YamlNode])],
        problems: &mut Vec<Diagnostic>,
    ) -> Exclusions {
        let swept: Vec<_> = swept
            .iter()
            .map(|(path, values)| (*path, places(values)))
            .collect();
        let mut checked = |entry| {
            if problems.len() >= MAX_ERRORS {
                return CellCondition::Never;
            }
            condition(root, &swept, entry).unwrap_or_else(|problem| {
                problems.push(problem);
                CellCondition::Never
            })
        };
        let lists = root
            .get("exclude")
            .map(YamlNode::elements)
            .unwrap_or_default();
        let lists = lists
            .iter()
            .map(YamlNode::entries)
            .filter(|entries| !entries.is_empty());
        Exclusions(
            lists
                .map(|entries| entries.iter().map(&mut checked).collect())
                .collect(),
        )
    }

    /// Returns whether a cell is excluded. `chosen` holds its value index for each axis that applies to its target.
    pub(super) fn contain(&self, target: usize, chosen: &[Option<usize>]) -> bool {
        let is_met = |condition: &CellCondition| match *condition {
            CellCondition::Target(wanted) => wanted == target,
            CellCondition::Value { axis, value } => chosen[axis] == Some(value),
            CellCondition::Never => false,
        };
        self.0
            .iter()
            .any(|conditions| conditions.iter().all(is_met))
    }
}

/// The index of each value of an axis, keyed by the parsed value.
type Places = HashMap<Option<Value>, usize>;

fn places(values: &[YamlNode]) -> Places {
    let values = values.iter().enumerate().rev();
    values
        .map(|(place, value)| (read(value).ok(), place))
        .collect()
}

fn condition(
    root: &YamlNode,
    swept: &[(&str, Places)],
    MapEntry { key, node }: &MapEntry,
) -> Result<CellCondition, Diagnostic> {
    if key.text == "target" {
        let targets = root
            .get("targets")
            .map(YamlNode::elements)
            .unwrap_or_default();
        let found = targets
            .iter()
            .position(|target| name_of(target).map(|(name, _)| name) == node.text());
        return found
            .map(CellCondition::Target)
            .ok_or_else(|| Diagnostic::new(node.span, "expected the name of one of `targets`"));
    }
    let Some(axis) = swept.iter().position(|(path, _)| *path == key.text) else {
        let known = swept.iter().map(|(path, _)| *path).chain(["target"]);
        let problem = format!(
            "`{}` is not swept, so no cell can be excluded by it",
            key.text
        );
        return Err(Diagnostic::new(key.span, problem).did_you_mean(nearest(&key.text, known)));
    };
    let value = *swept[axis].1.get(&read(node).ok()).ok_or_else(|| {
        Diagnostic::new(
            node.span,
            format!("`{}` is not swept over this value", key.text),
        )
    })?;
    Ok(CellCondition::Value { axis, value })
}
