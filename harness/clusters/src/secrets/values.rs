//! The values of secrets, and how they are filled into what is sent to a node.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Mutex, PoisonError};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use vocab::problem::FieldPath;
use workloads::DriverSettings;

use super::extract::{extract, is_unlabelled};
use super::field::Filling;
use super::{json_fields, references, splice};

/// The secrets of the one experiment that a controller uses at a time. They are stored separately, so that no copy of
/// the experiment can contain them.
static CURRENT: Mutex<SecretValues> = Mutex::new(SecretValues(BTreeMap::new()));

/// The value of a secret. It has neither `Debug` nor `Serialize` on purpose.
#[derive(Clone)]
pub enum Secret {
    /// A value that was written in the experiment, so it is already quoted for its context.
    Inline(String),
    /// A value from the environment, a file or `form`, which is treated as data in every context.
    External(String),
}

/// Secrets by their names.
#[derive(Clone, Default)]
pub struct SecretValues(BTreeMap<String, Secret>);

impl FromIterator<(String, Secret)> for SecretValues {
    fn from_iter<T: IntoIterator<Item = (String, Secret)>>(secrets: T) -> SecretValues {
        SecretValues(secrets.into_iter().collect())
    }
}

impl SecretValues {
    /// Returns the secrets of the experiment in use.
    pub fn current() -> SecretValues {
        CURRENT
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Makes these the secrets of the experiment in use.
    pub fn make_current(self) {
        *CURRENT.lock().unwrap_or_else(PoisonError::into_inner) = self;
    }

    /// Registers for masking these values, and all that is guessed in the `settings` of their experiment as it was written.
    pub fn register(&self, mut settings: serde_json::Value) {
        let mut fields = json_fields(&mut settings, FieldPath::root());
        for field in &mut fields {
            let is_escaped = field.filling() == Filling::BeforeSecrets;
            let inline =
                references(field.text).filter_map(|(range, name)| match self.0.get(name)? {
                    Secret::Inline(value) if is_escaped => {
                        Some((range, without_placeholders(value)))
                    }
                    Secret::Inline(value) => Some((range, value.clone())),
                    Secret::External(_) => None,
                });
            *field.text = splice(field.text, inline);
        }
        let declared = self.0.iter().filter_map(|(name, secret)| match secret {
            Secret::Inline(_) if is_unlabelled(name) => None,
            Secret::Inline(value) | Secret::External(value) => Some(value.clone()),
        });
        extract(fields, BTreeSet::new(), declared.collect());
    }

    /// Adds more values, which replace those of the same name.
    pub fn with(mut self, more: SecretValues) -> SecretValues {
        self.0.extend(more.0);
        self
    }

    /// Whether the value of this name comes from outside the experiment file.
    pub fn is_external(&self, name: &str) -> bool {
        matches!(self.0.get(name), Some(Secret::External(_)))
    }

    /// Resolves the references in a text, and leaves unknown ones unchanged.
    pub fn fill(&self, text: &str) -> String {
        self.fill_escaped(text, str::to_owned)
    }

    /// Resolves the references in each text.
    pub fn fill_all<'t>(&self, texts: impl IntoIterator<Item = &'t mut String>) {
        for text in texts {
            *text = self.fill(text);
        }
    }

    /// Resolves the references in a URL, with percent-encoded values.
    pub fn fill_url(&self, url: &str) -> String {
        self.fill_escaped(url, percent_encoded)
    }

    /// Resolves the references in the load's requests and its adapter.
    pub fn fill_driver(&self, settings: &DriverSettings) -> DriverSettings {
        let mut settings = serde_json::json!(settings);
        for field in json_fields(&mut settings, FieldPath::root()) {
            let escape: fn(&str) -> String = match field.keys()[..] {
                ["http", _, "path" | "form"] => percent_encoded,
                ["http", _, "json"] => |value| without_placeholders(&json_escaped(value)),
                ["http", ..] => without_placeholders,
                _ => str::to_owned,
            };
            *field.text = self.fill_escaped(field.text, escape);
        }
        serde_json::from_slice(settings.to_string().as_bytes())
            .expect("only free texts have changed")
    }

    fn fill_escaped(&self, text: &str, escape: fn(&str) -> String) -> String {
        let known = references(text).filter_map(|(range, name)| match self.0.get(name)? {
            Secret::Inline(value) => Some((range, value.clone())),
            Secret::External(value) => Some((range, escape(value))),
        });
        splice(text, known)
    }
}

fn percent_encoded(value: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(value, RESERVED).collect()
}

fn json_escaped(value: &str) -> String {
    let quoted = serde_json::json!(value).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// Escapes what looks like a placeholder. The worker fills in `{key}` and `{value}` later, and must find neither in a secret.
pub(super) fn without_placeholders(value: &str) -> String {
    let pieces = value.split_inclusive('}').map(|piece| {
        let Ok(piece) = vocab::placeholders::fill(piece, |found| {
            Ok::<_, Infallible>(["{{", found.name, "}}"].concat())
        });
        piece
    });
    pieces.collect()
}
