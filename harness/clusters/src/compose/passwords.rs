//! Finds the secrets of a project, so that neither its derived experiment nor the logs of its services show them.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use serde_json::{Map, Value, json};
use vocab::problem::FieldPath;

use super::Project;
use crate::secrets::{extract, is_secret_name, json_fields};

/// A larger file among Compose's `secrets` is hardly something that a server prints.
const MAX_SECRET_BYTES: u64 = 64 << 10;

impl Project {
    /// The variables that hold passwords by their names, or by `x-depbench.secrets`. After Compose has replaced them, nothing
    /// else may show that a text is secret.
    pub(super) fn password_variables(&self, files: &[PathBuf]) -> BTreeSet<String> {
        let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let texts = Vec::from_iter(files.iter().flat_map(fs::read_to_string));
        let uses = texts.iter().flat_map(|text| text.split('$').skip(1));
        let used =
            uses.filter_map(|rest| rest.trim_start_matches('{').split(|c| !is_part(c)).next());
        let sources = self.declared().into_iter().flat_map(Map::values);
        let declared = sources.filter_map(|source| source["env"].as_str());
        let names = used.filter(|name| is_secret_name(name)).chain(declared);
        let is_valid = |name: &&str| {
            name.starts_with(|c: char| !c.is_ascii_digit()) && name.chars().all(is_part)
        };
        names.filter(is_valid).map(str::to_owned).collect()
    }

    fn declared(&self) -> Option<&Map<String, Value>> {
        self.additions.get("secrets")?.as_object()
    }

    /// Replaces the secrets in `additions` by references, and registers those of the whole project for masking.
    pub(super) fn hide_secrets(&mut self, mut passwords: Vec<String>) {
        passwords.extend(
            self.secrets
                .values()
                .filter_map(|secret| match &secret.file {
                    Some(file)
                        if file.is_file() && file.metadata().ok()?.len() <= MAX_SECRET_BYTES =>
                    {
                        fs::read_to_string(file).ok()
                    }
                    _ => secret.content.clone(),
                }),
        );
        passwords.retain(|password| !password.is_empty());
        let configs = self.configs.iter();
        let configs =
            Map::from_iter(configs.map(|(name, config)| (name.clone(), json!(config.content))));
        let services = self.services.iter().map(|(name, service)| {
            json!({
                "name": name,
                "image": service.image,
                "env": service.environment,
                "start": service.entrypoint,
                "command": service.command,
                "run": service.healthcheck.test,
            })
        });
        let services = Vec::from_iter(services.chain([json!({"files": configs})]));
        let mut settings =
            json!({"target": self.additions, "services": services, "name": self.name});

        let logins = self.login_passwords();
        let declared = self.declared().into_iter().flat_map(Map::keys);
        let taken = declared.chain(logins.keys()).cloned().collect();
        passwords.extend(logins.values().cloned());
        let fields = json_fields(&mut settings, FieldPath::root());
        self.hidden = extract(fields, taken, passwords);
        self.hidden.extend(logins);
        if let Value::Object(additions) = settings["target"].take() {
            self.additions = additions;
        }
    }
}
