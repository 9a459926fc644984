//! The cells of a sweep that `exclude` leaves out.

use vocab::problem::nearest;

use super::resolve::name_of;
use crate::experiment::diagnostic::Diagnostic;
use crate::experiment::document::{MapEntry, YamlNode};
use crate::experiment::read::read;

/// A cell is excluded if it meets all conditions of one list.
pub(super) struct Exclusions(Vec<Vec<CellCondition>>);

/// By the places of targets, swept fields and their values in the file.
enum CellCondition {
    Target(usize),
    Value {
        axis: usize,
        value: usize,
    },
    /// It is wrong, which is reported.
    Never,
}

impl Exclusions {
    /// `swept` has the path and the values of each axis.
    pub(super) fn read(
        root: &YamlNode,
        swept: &[(&str, &[YamlNode])],
        problems: &mut Vec<Diagnostic>,
    ) -> Exclusions {
        let mut checked = |entry| {
            condition(root, swept, entry).unwrap_or_else(|problem| {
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

    /// `chosen` has the cell's value of each axis that matters to its target.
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

fn condition(
    root: &YamlNode,
    swept: &[(&str, &[YamlNode])],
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
    let plain = |node| read::<serde_json::Value>(node).ok();
    let value = swept[axis]
        .1
        .iter()
        .position(|value| plain(value) == plain(node));
    let value = value.ok_or_else(|| {
        Diagnostic::new(
            node.span,
            format!("`{}` is not swept over this value", key.text),
        )
    })?;
    Ok(CellCondition::Value { axis, value })
}
