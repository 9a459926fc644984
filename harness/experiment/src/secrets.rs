//! Defines the `secrets` section, and reads each value from its source.

mod check;
mod inline;
mod misplaced;

pub(crate) use misplaced::register_misplaced;

use std::collections::BTreeMap;
use std::path::Path;

use clusters::secrets::{Secret, SecretValues};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems};

pub(super) use self::check::check;
pub(super) use self::inline::{InlineSecrets, settle};
use super::Experiment;
use super::load::read_up_to;

/// A secret must fit into the job of a load worker several times.
const MAX_SECRET_BYTES: u64 = 16 << 10;

/// Where the controller finds the value of a secret. A value is a text of up to 16 KiB.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum SecretSource {
    /// The environment variable with this name.
    Env(String),
    /// The file at this path, without its final line breaks. A relative path starts at the experiment file.
    File(String),
    /// depbench writes this in place of a secret that was spelt out in an experiment or a Compose project.
    Inline {
        /// The original experiment or Compose file, unless the secret came from the command line.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        experiment: Option<String>,
    },
}

impl SecretSource {
    fn read(&self, name: &str) -> Result<Secret, String> {
        let (bytes, place) = match self {
            SecretSource::Env(variable) => {
                let value = std::env::var_os(variable).ok_or_else(|| {
                    format!("the variable {variable} is not set; with sudo, pass it on by `sudo --preserve-env={variable}`")
                })?;
                (
                    value.into_encoded_bytes(),
                    format!("the variable {variable}"),
                )
            }
            SecretSource::File(path) => {
                let bytes = read_up_to(Path::new(path), MAX_SECRET_BYTES);
                (
                    bytes.map_err(|error| format!("cannot read {path}: {error}"))?,
                    path.clone(),
                )
            }
            SecretSource::Inline { experiment } => {
                let variable = format!("DEPBENCH_SECRET_{}", name.to_uppercase());
                let original = || inline::of_original(experiment.as_ref()?).remove(name);
                return std::env::var(&variable).ok().or_else(original).map(Secret::Inline).ok_or_else(|| {
                    format!("depbench has not stored it, and it is not in the original file; set the variable {variable}")
                });
            }
        };
        let text = str::from_utf8(&bytes)
            .unwrap_or_default()
            // Some editors begin a file with a byte order mark.
            .trim_start_matches('\u{feff}')
            .trim_end_matches(['\r', '\n']);
        if text.is_empty() || text.contains('\0') || bytes.len() as u64 > MAX_SECRET_BYTES {
            return Err(format!(
                "{place} must hold a text of 1 to {MAX_SECRET_BYTES} bytes"
            ));
        }
        Ok(Secret::External(text.to_owned()))
    }
}

/// Reads the secrets of an experiment that is about to be used. `inline` holds those that were just extracted from its
/// text.
pub(super) fn load(
    experiment: &Experiment,
    mut inline: BTreeMap<String, String>,
    problems: &mut Problems,
) {
    let mut values = Vec::new();
    for (name, source) in &experiment.spec.secrets {
        match inline
            .remove(name)
            .map(Secret::Inline)
            .map_or_else(|| source.read(name), Ok)
        {
            Ok(secret) => values.push((name.clone(), secret)),
            Err(reason) => problems.add(
                FieldPath::root().key("secrets").key(name),
                format!("the secret `{name}` has no value: {reason}"),
            ),
        }
    }
    let values = SecretValues::from_iter(values);
    values.register(serde_json::json!(experiment.spec));
    values.make_current();
}
