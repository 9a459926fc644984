use serde::de::DeserializeOwned;
use vocab::problem::nearest;

use super::deserializer::NodeReader;
use super::error::{PathStep, ReadError, ReadErrorKind};
use super::explain::explain;
use super::suggestion::suggestion;
use crate::diagnostic::Diagnostic;
use crate::document::{SourceSpan, YamlNode, YamlValue};
use crate::report::MAX_ERRORS;

/// Reads a whole document.
///
/// # Errors
/// All errors of types and names, in the order of the file.
pub(crate) fn read<T: DeserializeOwned>(root: &YamlNode) -> Result<T, Vec<Diagnostic>> {
    read_advising(root, &|_| true)
}

/// The error that [`read`] finds at one position, if it finds one there.
pub(crate) fn problem_at<T: DeserializeOwned>(
    root: &YamlNode,
    span: SourceSpan,
) -> Option<Diagnostic> {
    let found = read_advising::<T>(root, &|at| at == span).err()?;
    found.into_iter().find(|problem| problem.span == span)
}

/// Reads a document and suggests corrections. Other spellings are tried only at the positions that are `wanted`, because
/// each try reads the whole document again.
fn read_advising<T: DeserializeOwned>(
    root: &YamlNode,
    wanted: &dyn Fn(SourceSpan) -> bool,
) -> Result<T, Vec<Diagnostic>> {
    let first = match T::deserialize(NodeReader(root)) {
        Ok(value) => return Ok(value),
        Err(error) => error,
    };
    let mut found = Vec::new();
    let mut root = root.clone();
    let mut error = first;
    loop {
        found.extend(report::<T>(&root, &error, wanted));
        if found.len() >= MAX_ERRORS || !prune(&mut root, &error) {
            break;
        }
        match T::deserialize(NodeReader(&root)) {
            Ok(_) => break,
            Err(next) => error = next,
        }
    }
    found.sort_by_key(|problem| problem.span.start);
    Err(found)
}

/// The diagnostic of an error, unless it only follows from an earlier one.
fn report<T: DeserializeOwned>(
    root: &YamlNode,
    error: &ReadError,
    wanted: &dyn Fn(SourceSpan) -> bool,
) -> Option<Diagnostic> {
    let path = error.path();
    let problem = match &error.kind {
        ReadErrorKind::Pruned => return None,
        ReadErrorKind::MissingField(name) if is_reported(root.descendant(&path)?, name) => {
            return None;
        }
        _ => explain(root, error),
    };
    if problem.help.is_some() || error.part == PathStep::Key || !wanted(problem.span) {
        return Some(problem);
    }
    let heals = |patched: &YamlNode| match T::deserialize(NodeReader(patched)) {
        Ok(_) => true,
        Err(next) => next.path() != path,
    };
    Some(match suggestion(root, &path, heals) {
        Some(help) => problem.help(help),
        None => problem,
    })
}

/// Returns whether the field is missing because it was removed as invalid, under its own name or a misspelt one.
fn is_reported(node: &YamlNode, name: &str) -> bool {
    let mut pruned = node.entries().iter().filter(|entry| entry.node.is_pruned());
    pruned.any(|entry| nearest(&entry.key.text, [name]).is_some())
}

/// Removes the node with the error; false if that is the whole document.
fn prune(root: &mut YamlNode, error: &ReadError) -> bool {
    let path = error.path();
    if path.is_empty() {
        return false;
    }
    match root.descendant_mut(&path) {
        Some(node) if !node.is_pruned() => {
            node.value = YamlValue::Pruned;
            true
        }
        // Without progress the loop would not end.
        _ => false,
    }
}
