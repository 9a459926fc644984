//! Reduces results to what a user's script relies on: the names of files, their columns, and their keys with their types.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::fixtures::{files, read};

/// A set of facts, such as `trials.csv`, `trials.csv: rps` and `verdict.json: .valid is a number`.
#[derive(Default)]
pub(super) struct Formats(BTreeSet<String>);

impl Formats {
    pub(super) fn of_folder(folder: &Path) -> Formats {
        let mut formats = Formats::default();
        for file in files(folder) {
            formats.add_file(&file, &folder.join(&file));
        }
        formats
    }

    pub(super) fn of_json(value: &Value) -> Formats {
        let mut formats = Formats::default();
        formats.add_json("", value);
        formats
    }

    pub(super) fn add_file(&mut self, name: &str, path: &Path) {
        self.0.insert(name.to_owned());
        match name.rsplit('.').next() {
            Some("csv") => {
                let mut table = csv::Reader::from_path(path).unwrap();
                let columns = table.headers().unwrap().iter();
                self.0
                    .extend(columns.map(|column| format!("{name}: {column}")));
            }
            Some("json" | "jsonl") => {
                for value in serde_json::Deserializer::from_str(&read(path)).into_iter() {
                    self.add_json(&format!("{name}: "), &value.unwrap());
                }
            }
            _ => {}
        }
    }

    fn add_json(&mut self, at: &str, value: &Value) {
        let kind = match value {
            Value::Null => return,
            Value::Bool(_) => "a boolean",
            Value::Number(_) => "a number",
            Value::String(_) => "a string",
            Value::Array(elements) => {
                for element in elements {
                    self.add_json(&format!("{at}[]"), element);
                }
                "an array"
            }
            Value::Object(fields) => {
                for (key, field) in fields {
                    let at = format!("{at}.{key}");
                    self.add_json(&at, field);
                    self.0.insert(at);
                }
                "an object"
            }
        };
        self.0.insert(format!("{at} is {kind}"));
    }

    /// Leaves out the facts that contain any of `parts`.
    pub(super) fn without(mut self, parts: &[&str]) -> Formats {
        self.0
            .retain(|fact| !parts.iter().any(|part| fact.contains(part)));
        self
    }

    #[track_caller]
    pub(super) fn assert_kept_in(&self, today: &Formats, what: &str) {
        assert!(!self.0.is_empty(), "nothing is recorded of {what}");
        let lost = &self.0 - &today.0;
        assert!(lost.is_empty(), "{what} has lost: {lost:#?}");
    }
}
