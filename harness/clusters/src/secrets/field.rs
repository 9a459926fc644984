//! The texts of a document, and what each may hold.

use serde_json::Value;
use vocab::problem::{FieldPath, PathSegment};

/// The fields that hold a program and its arguments.
const COMMAND_LINES: [&str; 7] = [
    "prepare", "start", "form", "stop", "version", "command", "run",
];

/// A string field of an experiment, or of the `services` of a Compose project, and its path.
pub struct Field<'a> {
    /// The field's place in the experiment.
    pub path: FieldPath,
    /// The field's value.
    pub text: &'a mut String,
}

impl Field<'_> {
    /// Returns the keys that lead to the field. Keys of sweeps and cases are dotted paths, and are split.
    pub fn keys(&self) -> Vec<&str> {
        let keys = self
            .path
            .segments()
            .iter()
            .filter_map(|segment| match segment {
                PathSegment::Key(key) => Some(key.split('.')),
                PathSegment::Index(_) => None,
            });
        keys.flatten().collect()
    }

    /// Returns whether references to secrets are resolved in this field.
    pub fn takes_secrets(&self) -> bool {
        let keys = self.keys();
        let is_sent = matches!(
            keys[..],
            [.., "http" | "each"]
                | [.., "write" | "read", "path" | "body" | "json"]
                | [.., "login", "user" | "password" | "database"]
        );
        keys.iter()
            .any(|key| matches!(*key, "targets" | "target" | "workload" | "services"))
            && (is_sent || self.is_in_command_line() || self.entry_name().is_some())
    }

    fn is_in_command_line(&self) -> bool {
        let keys = self.keys();
        keys.last().is_some_and(|key| COMMAND_LINES.contains(key))
    }

    /// Returns whether this is the name of a program, which is looked up before anything is filled in.
    pub(super) fn is_program(&self) -> bool {
        self.position() == Some(0) && self.is_in_command_line() && self.entry_name().is_none()
    }

    /// Returns whether the text is only for readers.
    pub(super) fn is_prose(&self) -> bool {
        !self.takes_secrets() && matches!(self.keys()[..], [.., "description" | "note" | "title"])
    }

    /// Returns whether this is the body of a request that must be JSON.
    pub(super) fn is_json(&self) -> bool {
        matches!(self.keys()[..], [.., "write" | "read", "json"])
    }

    /// Returns when the placeholders of the field are filled in.
    pub(super) fn filling(&self) -> Filling {
        let keys = self.keys();
        let is_in_request = keys
            .windows(2)
            .any(|pair| matches!(pair, ["http", "write" | "read"]));
        match keys[..] {
            ["services", ..] => Filling::Never,
            _ if is_in_request => Filling::AfterSecrets,
            [.., "login", _] | [.., "version"] if self.entry_name().is_none() => Filling::Never,
            _ => Filling::BeforeSecrets,
        }
    }

    /// Returns the name of the variable, header or file that the field defines.
    pub(super) fn entry_name(&self) -> Option<&str> {
        let keys = self.keys();
        let (name, above) = keys.split_last()?;
        above
            .iter()
            .any(|key| matches!(*key, "env" | "headers" | "files"))
            .then_some(*name)
    }

    pub(super) fn position(&self) -> Option<usize> {
        match self.path.segments().last()? {
            PathSegment::Index(index) => Some(*index),
            PathSegment::Key(_) => None,
        }
    }
}

/// When the placeholders of a field are filled in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Filling {
    Never,
    /// A secret of such a field must hold `{name}` where the file has `{{name}}`.
    BeforeSecrets,
    AfterSecrets,
}

/// Returns all string fields of `value` in order. `path` is the location of `value`.
pub fn json_fields(value: &mut Value, path: FieldPath) -> Vec<Field<'_>> {
    match value {
        Value::String(text) => vec![Field { path, text }],
        Value::Array(all) => (0..)
            .zip(all)
            .flat_map(|(index, child)| json_fields(child, path.index(index)))
            .collect(),
        Value::Object(all) => all
            .iter_mut()
            .flat_map(|(key, child)| json_fields(child, path.key(key)))
            .collect(),
        _ => Vec::new(),
    }
}
