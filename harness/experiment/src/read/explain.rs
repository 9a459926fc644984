use vocab::problem::nearest;

use super::error::{FoundValue, PathStep, ReadError, ReadErrorKind, ValidNames};
use super::removed::replacement;
use crate::diagnostic::Diagnostic;
use crate::document::{MapEntry, SourceSpan, YamlNode};

/// Converts an error to a diagnostic in the terms of the file.
pub(super) fn explain(root: &YamlNode, error: &ReadError) -> Diagnostic {
    let path = error.path();
    let span = span_at(root, &path, error.part);
    match &error.kind {
        ReadErrorKind::Message(message) => Diagnostic::new(span, message.clone()),
        ReadErrorKind::Type { found, expected } => {
            let expected = in_plain_words(expected, found);
            let problem = Diagnostic::new(span, format!("found {found}, expected {expected}"))
                .label(format!("expected {expected}"));
            match (found, expected) {
                (FoundValue::Nothing, MAP) => problem.help("write `{}` for the defaults"),
                _ => problem,
            }
        }
        ReadErrorKind::UnknownField { name, expected } => match replacement(name, expected) {
            Some(help) => Diagnostic::new(span, format!("`{name}` was removed")).help(help),
            None => suggest(
                Diagnostic::new(span, format!("unknown field `{name}`")),
                name,
                expected,
            ),
        },
        ReadErrorKind::UnknownVariant { name, expected } => suggest(
            Diagnostic::new(span, format!("unknown name `{name}`")),
            name,
            expected,
        ),
        ReadErrorKind::MissingField(name) => missing(root, &path, name),
        ReadErrorKind::NoChoice { found, expected } => Diagnostic::new(
            span,
            format!("found {found}, expected one of {}", list(expected)),
        )
        .label("expected one of these names"),
        ReadErrorKind::BareChoice(name) => {
            Diagnostic::new(span, format!("`{name}` needs a value or its settings"))
                .label("expected more than this word")
                .help(format!(
                    "write `{{{name}: VALUE}}` or `{{{name}: {{SETTING: VALUE}}}}`"
                ))
        }
        ReadErrorKind::ChoiceWithSettings(name) => {
            Diagnostic::new(span, format!("`{name}` has no settings"))
                .label("expected a single word")
                .help(format!("write `{name}` alone"))
        }
        ReadErrorKind::Pruned => Diagnostic::new(span, "wrong"),
    }
}

fn span_at(root: &YamlNode, path: &[usize], part: PathStep) -> SourceSpan {
    let key = entry_at(root, path).map(|entry| entry.key.span);
    match (key, root.descendant(path)) {
        (Some(key), _) if part == PathStep::Key => key,
        // An empty value cannot be underlined, so its key is.
        (Some(key), Some(node)) if node.span.start == node.span.end => key,
        (_, node) => node.unwrap_or(root).span,
    }
}

/// The entry of a map whose value is at `path`.
fn entry_at<'a>(root: &'a YamlNode, path: &[usize]) -> Option<&'a MapEntry> {
    let (last, parents) = path.split_last()?;
    root.descendant(parents)?.entries().get(*last)
}

/// Reports a missing field at the key of the map that should contain it.
fn missing(root: &YamlNode, path: &[usize], name: &str) -> Diagnostic {
    let first = root.descendant(path).unwrap_or(root).first_key();
    match entry_at(root, path) {
        Some(MapEntry { key, .. }) => {
            Diagnostic::new(key.span, format!("`{name}` is missing in `{}`", key.text))
                .label("expected in this map")
        }
        None if path.is_empty() => missing_section(first, name),
        None => {
            Diagnostic::new(first, format!("`{name}` is missing")).label("expected in this map")
        }
    }
}

/// Reports a missing top-level section.
pub(crate) fn missing_section(span: SourceSpan, name: &str) -> Diagnostic {
    Diagnostic::new(span, format!("`{name}` is missing")).label("expected in this file")
}

fn suggest(problem: Diagnostic, name: &str, expected: ValidNames) -> Diagnostic {
    let problem = match expected {
        [] => problem.label("no name is expected here"),
        [only] => problem.label(format!("expected `{only}`")),
        several => problem.label(format!("expected one of {}", list(several))),
    };
    match name {
        "read" | "reads" if expected.contains(&"write") && expected.contains(&"clients") => {
            return problem
                .help("give the share of the writes instead, such as `write: 5%` for 95 % reads");
        }
        // A similar name could be a far weaker objective, such as `p99` for `p99.9th`.
        _ if expected.contains(&"p99.9") && name.contains(char::is_numeric) => return problem,
        _ => {}
    }
    // `raft` means `depfast-raft`.
    let part = || {
        expected
            .iter()
            .copied()
            .find(|full| name.len() > 2 && full.contains(name))
    };
    problem.did_you_mean(nearest(name, expected.iter().copied()).or_else(part))
}

fn list(names: ValidNames) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    quoted.join(", ")
}

const MAP: &str = "a map";

/// Replaces the names of Rust types in serde's messages.
fn in_plain_words<'a>(expected: &'a str, found: &FoundValue) -> &'a str {
    let too_large = matches!(found, FoundValue::Unsigned(number) if *number > u64::from(u32::MAX));
    match expected {
        "a nonzero u8" => "a whole number from 1 to 255",
        "a nonzero u32" if too_large => "a whole number from 1 to 4294967295",
        "u32" if too_large => "a whole number up to 4294967295",
        "u8" | "u16" | "u32" | "u64" | "usize" | "i32" | "i64" => "a whole number",
        "a nonzero u16" | "a nonzero u32" | "a nonzero u64" | "a nonzero usize" => {
            "a whole number from 1"
        }
        "f32" | "f64" => "a number",
        "a boolean" => "`true` or `false`",
        "a string" => "a text",
        "a sequence" => "a list",
        "map" => MAP,
        other if other.starts_with("struct") => MAP,
        other => other,
    }
}
