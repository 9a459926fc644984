//! Extracts literal secrets from a document.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use vocab::problem::{FieldPath, PathSegment};

use super::{MASK, detect, is_ordinary, mask, reference, references, splice};

/// A string field of an experiment, and its path.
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
            [
                ..,
                "prepare"
                    | "start"
                    | "form"
                    | "stop"
                    | "version"
                    | "command"
                    | "run"
                    | "http"
                    | "each"
            ] | [.., "write" | "read", "path" | "body" | "json"]
                | [.., "login", "user" | "password" | "database"]
        );
        keys.iter()
            .any(|key| matches!(*key, "targets" | "target" | "workload"))
            && (is_sent || self.entry_name().is_some())
    }

    /// Returns the name of the variable, header or file that the field defines.
    fn entry_name(&self) -> Option<&str> {
        let keys = self.keys();
        let (name, above) = keys.split_last()?;
        above
            .iter()
            .any(|key| matches!(*key, "env" | "headers" | "files"))
            .then_some(*name)
    }

    fn position(&self) -> Option<usize> {
        match self.path.segments().last()? {
            PathSegment::Index(index) => Some(*index),
            PathSegment::Key(_) => None,
        }
    }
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

/// Replaces the obvious secrets by references with names that are not `taken`, and returns their values by name. Filling these
/// in restores each text exactly, so a setting that is mistaken for a secret keeps its effect.
pub fn extract(
    mut fields: Vec<Field<'_>>,
    mut taken: BTreeSet<String>,
) -> BTreeMap<String, String> {
    fields.retain(Field::takes_secrets);
    let used = fields.iter().flat_map(|field| references(field.text));
    taken.extend(used.map(|(_, name)| name.to_owned()));
    let mut names = BTreeMap::<String, String>::new();
    let mut previous = String::new();
    for field in &mut fields {
        let follows_option =
            field.position() > Some(0) && previous.starts_with('-') && !previous.contains('=');
        let label = field.entry_name().or(follows_option.then_some(&previous));
        let whole = match field.keys()[..] {
            [.., "login", "password"] => detect::in_password(field.text),
            _ => label.and_then(|label| detect::in_value(label, field.text)),
        };
        let found = match whole {
            Some(whole) => vec![whole],
            None => detect::in_text(field.text),
        };
        previous = std::mem::take(field.text);
        let parts = found.into_iter().map(|found| {
            let name = names.entry(previous[found.range.clone()].to_owned());
            (
                found.range,
                reference(name.or_insert_with(|| unique(&found.name, &mut taken))),
            )
        });
        *field.text = splice(&previous, parts);
    }
    // The name of a program is looked up before anything is filled in.
    fields.retain(|field| field.position() != Some(0) || field.entry_name().is_some());
    for (value, name) in names.iter().rev().filter(|(value, _)| !is_ordinary(value)) {
        for field in &mut fields {
            *field.text = replace_repeats(field.text, value, name);
        }
    }
    names
        .into_iter()
        .map(|(value, name)| (name, value))
        .collect()
}

fn unique(name: &str, taken: &mut BTreeSet<String>) -> String {
    let numbered = (2..).map(|number| format!("{name}_{number}"));
    let mut names = [name.to_owned()].into_iter().chain(numbered);
    names
        .find(|name| taken.insert(name.clone()))
        .expect("there are more numbers than secrets")
}

/// Replaces a known secret where no keyword precedes it, as in `redis-cli -a VALUE` or `mysql -pVALUE`.
fn replace_repeats(text: &str, value: &str, name: &str) -> String {
    let joins = |c: char| c.is_alphanumeric() || "_-./{".contains(c);
    let ranges = text
        .match_indices(value)
        .map(|(start, _)| start..start + value.len());
    let alone = ranges.filter(|range| {
        let (before, after) = (&text[..range.start], &text[range.end..]);
        (!before.ends_with(joins) || before.ends_with("-p"))
            && !after.starts_with(joins)
            && !before.ends_with(super::REFERENCE_PREFIX)
    });
    splice(text, alone.map(|range| (range, reference(name))))
}

/// Replaces all secrets in settings by the same mask, so that settings are equal whatever their secrets are and wherever
/// those come from.
pub fn redact_json(settings: &mut Value) {
    let found = extract(json_fields(settings, FieldPath::root()), BTreeSet::new());
    for value in found.values().filter(|value| !is_ordinary(value)) {
        super::register(value, "");
    }
    for field in json_fields(settings, FieldPath::root()) {
        *field.text = without_references(field.text);
    }
}

/// Redacts a command line or another string, whose secrets need not be registered.
pub fn redact(text: &str) -> String {
    let text = without_references(&mask(text));
    splice(
        &text,
        detect::in_text(&text)
            .into_iter()
            .map(|found| (found.range, MASK)),
    )
}

fn without_references(text: &str) -> String {
    splice(text, references(text).map(|(range, _)| (range, MASK)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::secrets::{Secret, SecretValues};

    #[test]
    fn ordinary_word_is_replaced_only_where_it_is_a_password() {
        let target = |plain: &str, distinct: &str| {
            json!({"target": {
                "driver": "postgres",
                "env": {"PGPASSWORD": plain, "PGUSER": "postgres"},
                "start": ["postgres", "--requirepass", distinct],
                "stop": ["cli", "-a", distinct],
            }})
        };
        let mut settings = target("postgres", "made-up-7");
        extract(
            json_fields(&mut settings, FieldPath::root()),
            ["requirepass".to_owned()].into(),
        );
        assert_eq!(
            settings,
            target("{secret:pgpassword}", "{secret:requirepass_2}")
        );
    }

    #[test]
    fn the_password_of_a_login_is_a_secret_whatever_it_looks_like() {
        for password in ["true", "a{name}", "Basic x ", "{secret:password}"] {
            let mut settings = json!({"target": {"login": {"password": password}}});
            extract(
                json_fields(&mut settings, FieldPath::root()),
                BTreeSet::new(),
            );
            assert_eq!(settings["target"]["login"]["password"], "{secret:password}");
        }
    }

    proptest! {
        #[test]
        fn filling_in_restores_every_text(
            argv in prop::collection::vec(r#"(--token|password|-u|Bearer |x://|abc-123|\{name\}|\{secret:|[ =:@"'ä$\\{}\n1]){0,12}"#, 1..5),
        ) {
            let mut settings = json!({"target": {"start": argv}});
            let found = extract(json_fields(&mut settings, FieldPath::root()), BTreeSet::new());
            let values = SecretValues::from_iter(found.into_iter().map(|(name, value)| (name, Secret::Inline(value))));
            let fields = json_fields(&mut settings, FieldPath::root());
            prop_assert_eq!(Vec::from_iter(fields.iter().map(|field| values.fill(field.text))), argv);
        }
    }
}
