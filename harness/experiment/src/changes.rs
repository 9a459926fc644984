//! Command-line overrides for an experiment, such as `--set workload.clients=8` and `--trials 3`.

use super::compare::in_side;
use super::diagnostic::Diagnostic;
use super::document::{MapKey, Scalar, Source, SourceSpan, YamlNode, YamlValue, parse};
use super::paths::{Nodes, settle_field};
use super::sweep::{Resolved, exists, find, put, resolve};

/// An option of the command line that changes a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Override {
    /// `--set PATH=VALUE`: the path as in `sweep`, the value as in the file.
    Set(String),
    /// `--trials N`.
    Trials(String),
}

/// Where the programs will run once the changes are applied, which decides what their paths mean.
pub(super) fn nodes_after(root: &YamlNode, changes: &[Override]) -> Nodes {
    let mut changed = root.clone();
    let _reported_later = apply(
        &mut changed,
        &mut Source::new("", ""),
        changes,
        Nodes::Local,
    );
    Nodes::of(&changed)
}

/// Applies the changes to the document in turn, and adds their text to `source`.
pub(super) fn apply(
    root: &mut YamlNode,
    source: &mut Source,
    changes: &[Override],
    nodes: Nodes,
) -> Vec<Diagnostic> {
    let mut problems = Vec::new();
    for change in changes {
        let done = read(change, source).and_then(|(key, mut value)| {
            settle_field(&key.text, &mut value, nodes);
            set(root, &key, &value)
        });
        problems.extend(done.err());
    }
    problems
}

/// The field and its value, with their positions in the option.
fn read(change: &Override, source: &mut Source) -> Result<(MapKey, YamlNode), Diagnostic> {
    let (start, path, value) = match change {
        Override::Trials(count) => {
            let start = source.add_option(&format!("--trials {count}"));
            (start + "--".len(), "trials", count.as_str())
        }
        Override::Set(text) => {
            let start = source.add_option(&format!("--set {text}")) + "--set ".len();
            let Some((path, value)) = text.split_once('=') else {
                let span = SourceSpan::of(text).shifted(start);
                let problem = Diagnostic::new(span, "expected a field and its value");
                return Err(problem.help("write `--set workload.clients=8`"));
            };
            (start, path, value)
        }
    };
    let value_start = start + path.len() + 1;
    let (node, found) = parse(&Source::new("", value));
    if let Some(problem) = found.into_iter().next() {
        let span = problem.span.shifted(value_start);
        return Err(Diagnostic { span, ..problem });
    }
    let node = node
        .unwrap_or_else(|| YamlNode::scalar(SourceSpan::of(value), Scalar::plain(String::new())));
    let key = MapKey {
        span: SourceSpan::of(path).shifted(start),
        text: path.to_owned(),
    };
    Ok((key, node.moved(&|span| span.shifted(value_start))))
}

pub(super) fn set(root: &mut YamlNode, key: &MapKey, value: &YamlNode) -> Result<(), Diagnostic> {
    let resolved = match (key.text.strip_prefix("sweep."), in_side(&key.text)) {
        (Some(axis), _) => Resolved::below_root(&["sweep", axis]),
        (_, Some((side, field))) => Resolved::below_root(&["compare", side, field]),
        (None, None) => match find(root, key, value, "set") {
            Ok(resolved) => resolved,
            Err(problem) => choose(root, key, value).ok_or(problem)?,
        },
    };
    let axes = root.get("sweep").map(YamlNode::entries).unwrap_or_default();
    let mut axes = axes.iter().map(|axis| axis.key.text.clone());
    let swept = |path: &String| resolve(root, path).is_ok_and(|axis| resolved.is_inside(&axis));
    match axes.find(swept) {
        // Figures may name cells by the field, so it stays a label.
        Some(path)
            if path == key.text
                && root
                    .get("figures")
                    .is_some_and(|all| !all.elements().is_empty()) =>
        {
            put(
                root,
                &Resolved::below_root(&["sweep", &path]),
                key.span,
                &YamlNode::list(value.span, vec![value.clone()]),
            );
        }
        Some(path) if path == key.text => unsweep(root, &path),
        Some(path) => {
            let problem = format!("`{}` cannot be set: all of `{path}` is swept", key.text);
            let help = format!("set `{path}`, or its values: `--set sweep.{path}=[…]`");
            return Err(Diagnostic::new(key.span, problem).help(help));
        }
        None => {}
    }
    put(root, &resolved, key.span, value);
    Ok(())
}

/// Where a field holds one of several choices, setting another choice replaces it: `workload.mode.open.rate` replaces
/// `closed`.
fn choose(root: &mut YamlNode, key: &MapKey, value: &YamlNode) -> Option<Resolved> {
    let Resolved { indices, absent } = resolve(root, &key.text).ok()?;
    let mut with = root.clone();
    match &mut with.descendant_mut(&indices)?.value {
        YamlValue::Map(entries) if entries.len() == 1 => entries.clear(),
        _ => return None,
    }
    // The name of a fault's type has a dot.
    let dotted = absent.get(..2).map(|name| name.join("."));
    let dotted = dotted.map(|name| [&[name][..], &absent[2..]].concat());
    for absent in [Some(absent), dotted].into_iter().flatten() {
        let indices = indices.clone();
        let resolved = Resolved { indices, absent };
        if exists(&with, key, &resolved, value, "set").is_ok() {
            *root = with;
            return Some(resolved);
        }
    }
    None
}

/// Removes a field from the sweep, because it has a single value now.
fn unsweep(root: &mut YamlNode, path: &str) {
    if let Some(YamlValue::Map(axes)) = root.get_mut("sweep").map(|sweep| &mut sweep.value) {
        axes.retain(|axis| axis.key.text != path);
    }
}
