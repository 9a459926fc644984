//! Sets a field of a document, by the path that a sweep or the command line names.

use vocab::problem::nearest;

use super::axis::Sweep;
use super::resolve::{Resolved, paths, resolve};
use crate::diagnostic::Diagnostic;
use crate::document::{MapEntry, MapKey, Source, SourceSpan, YamlNode, YamlValue, parse};
use crate::read::{problem_at, read};
use crate::spec::Spec;

/// Fields that have one value for the whole experiment.
const FIXED: [&str; 12] = [
    "name",
    "description",
    "targets",
    "sweep",
    "exclude",
    "trials",
    "seed",
    "cases",
    "figures",
    "skip_impossible",
    "measure",
    "compare",
];

/// Returns whether `path` names a field in [`FIXED`], or a part of `measure` or `compare`.
pub(crate) fn is_fixed(path: &str) -> bool {
    FIXED.contains(&path) || path.starts_with("measure.") || path.starts_with("compare.")
}

/// Finds the field that `key` names, in order to store `value` in it. `done` names the action in error messages, such as
/// `swept`.
pub(crate) fn find(
    root: &YamlNode,
    key: &MapKey,
    value: &YamlNode,
    done: &str,
) -> Result<Resolved, Diagnostic> {
    let resolved = resolve(root, &key.text).map_err(|nowhere| {
        Diagnostic::new(key.span, nowhere.message).did_you_mean(nowhere.nearest.as_deref())
    })?;
    if !resolved.absent.is_empty() {
        exists(root, key, &resolved, value, done)?;
    }
    Ok(resolved)
}

/// Replaces the value at a path, adding keys that are not there.
pub(crate) fn put(root: &mut YamlNode, resolved: &Resolved, span: SourceSpan, value: &YamlNode) {
    let Some(mut node) = root.descendant_mut(&resolved.indices) else {
        return;
    };
    for key in &resolved.absent {
        let YamlValue::Map(entries) = &mut node.value else {
            return;
        };
        // Two swept fields may lie in the same map that the file leaves out.
        let index = entries
            .iter()
            .position(|entry| entry.key.text == *key)
            .unwrap_or_else(|| {
                entries.push(MapEntry::new(key.clone(), YamlNode::map(span, Vec::new())));
                entries.len() - 1
            });
        node = &mut entries[index].node;
    }
    *node = value.clone();
}

/// Checks a field that the file leaves out, by reading the file with it: an unknown name is an error then.
pub(crate) fn exists(
    root: &YamlNode,
    key: &MapKey,
    resolved: &Resolved,
    value: &YamlNode,
    done: &str,
) -> Result<(), Diagnostic> {
    let mut with = root.clone();
    put(&mut with, resolved, key.span, value);
    let Some(mut problem) = problem_at::<Spec>(&with, key.span) else {
        return Ok(());
    };
    problem.message = format!("`{}` cannot be {done}: {}", key.text, problem.message);
    let is_guess = |help: &String| help.starts_with("did you mean");
    if problem
        .help
        .as_ref()
        .is_none_or(|help| resolved.absent.len() > 1 && is_guess(help))
    {
        let known = known_paths(root);
        problem = problem.did_you_mean(nearest(&key.text, known.iter().map(String::as_str)));
    }
    Err(problem)
}

/// The paths of the file, with every default written out if it can be read.
fn known_paths(root: &YamlNode) -> Vec<String> {
    let resolved = read::<Spec>(root).ok().and_then(|spec| {
        let sweep = Sweep::default();
        serde_yaml::to_string(&Spec { sweep, ..spec }).ok()
    });
    let written_out = resolved.and_then(|text| parse(&Source::new("", text)).0);
    let mut known = paths(written_out.as_ref().unwrap_or(root));
    known.retain(|path| {
        !FIXED.contains(&path.split('.').next().unwrap_or(path)) || path.starts_with("targets.")
    });
    known
}
