//! Rewrites the stored experiment of a run of version 0.6.0 or earlier into today's form.

use serde_json::{Map, Value, json};
use workloads::Keys;

use super::document::{SourceSpan, YamlNode};
use super::{compile, ycsb};

/// Why today's form cannot mean what a stored experiment meant. Its run must keep its tables and verdicts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unconvertible {
    /// A figure has `published` but no `claims`, so its panels were judged.
    #[error("a figure was judged by the shape of its panels")]
    ImpliedClaims,
    /// A claim has `accept`, which decided both its verdict and the number of its trials.
    #[error("a claim was judged with a wider margin")]
    WiderMargin,
    /// The cells of a YCSB load vary their `uniform` keys or share them with other loads, and their labels rest on that.
    #[error("its cells vary the keys of a YCSB load by the name `uniform`")]
    VariedKeys,
}

/// Rewrites a resolved experiment so that it has the same cells and claims. One in today's form keeps its meaning.
///
/// # Errors
/// The run cannot be judged again. Except with [`Unconvertible::VariedKeys`], the rewritten experiment still describes its cells.
pub fn convert(experiment: &mut Value) -> Result<(), Unconvertible> {
    let figures = elements(experiment, "figures").map(convert_figure);
    let figures = Vec::from_iter(figures);
    convert_keys(experiment)?;
    figures.into_iter().collect()
}

fn elements<'a>(map: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    let list = map.get_mut(list).and_then(Value::as_array_mut);
    list.into_iter().flatten()
}

fn remove(map: &mut Value, field: &str) -> Option<Value> {
    let removed = map.as_object_mut()?.shift_remove(field);
    removed.filter(|value| !value.is_null())
}

fn convert_figure(figure: &mut Value) -> Result<(), Unconvertible> {
    // Beside stated claims, these fields judged nothing, and a panel's claim only annotated its picture.
    for panel in elements(figure, "panels") {
        remove(panel, "within");
        let claim = remove(panel, "claim").unwrap_or_default();
        if let Some(says) = claim["says"].as_str() {
            let title = panel["title"].as_str().unwrap_or_default();
            panel["title"] = format!("{title} (published: {says})").trim_start().into();
        }
    }
    let margins = elements(figure, "claims").filter_map(|claim| remove(claim, "accept"));
    if margins.count() > 0 {
        return Err(Unconvertible::WiderMargin);
    }
    if elements(figure, "claims").next().is_none() && remove(figure, "published").is_some() {
        return Err(Unconvertible::ImpliedClaims);
    }
    Ok(())
}

/// Beside `ycsb`, uniform keys only gave the number of records.
fn convert_keys(experiment: &mut Value) -> Result<(), Unconvertible> {
    if !has_uniform_ycsb(experiment) {
        return Ok(());
    }
    let keys = experiment["workload"]["keys"].clone();
    if keys == json!(Keys::default()) {
        remove(&mut experiment["workload"], "keys");
    } else if let Some(records) = keys.get("uniform") {
        let keys = json!({"ycsb": records});
        let swept = experiment["sweep"].as_object();
        let is_fixed =
            swept.is_none_or(keeps_keys) && variants(experiment).all(|set| keeps_keys(set));
        if is_fixed && !experiment["workload"]["ycsb"].is_null() {
            experiment["workload"]["keys"] = keys;
        } else if is_fixed {
            for set in variants(experiment)
                .filter(|set| changes(set).iter().any(|(path, _)| *path == YCSB))
            {
                set.insert("workload.keys".to_owned(), keys.clone());
            }
        }
    }
    if has_uniform_ycsb(experiment) {
        return Err(Unconvertible::VariedKeys);
    }
    Ok(())
}

const YCSB: &str = "workload.ycsb";

fn has_uniform_ycsb(experiment: &Value) -> bool {
    let root = YamlNode::from_json(SourceSpan::default(), experiment);
    let (_, cells) = compile::documents(&root, &mut Vec::new());
    cells
        .iter()
        .any(|cell| ycsb::uniform_keys(&cell.root).is_some())
}

/// The fields that each case and each side of `compare` sets.
fn variants(experiment: &mut Value) -> impl Iterator<Item = &mut Map<String, Value>> {
    let mut sets = Vec::new();
    for (section, value) in experiment.as_object_mut().into_iter().flatten() {
        match (section.as_str(), value) {
            ("cases", Value::Array(cases)) => {
                sets.extend(cases.iter_mut().filter_map(|case| case.get_mut("set")));
            }
            ("compare", Value::Object(sides)) => sets.extend(sides.values_mut()),
            _ => {}
        }
    }
    sets.into_iter().filter_map(Value::as_object_mut)
}

/// The paths that are set or swept, each with its value or its list of values.
fn changes(set: &Map<String, Value>) -> Vec<(&str, &Value)> {
    let each = set.iter().flat_map(|(path, value)| match value {
        Value::Object(axes) if path == "sweep" => changes(axes),
        _ => vec![(path.strip_prefix("sweep.").unwrap_or(path), value)],
    });
    each.collect()
}

/// Whether these changes neither touch the keys nor switch `ycsb` off, so that the new keys reach only cells of YCSB.
fn keeps_keys(set: &Map<String, Value>) -> bool {
    changes(set)
        .into_iter()
        .all(|(path, value)| match (path, value) {
            (YCSB, Value::Array(values)) => !values.contains(&Value::Null),
            (YCSB, value) => !value.is_null(),
            _ => path != "workload" && !path.starts_with("workload.keys"),
        })
}
