//! Checks that every reference to a secret has a value by the time it is needed.

use clusters::secrets::{Field, json_fields, references};
use serde_json::json;
use vocab::placeholders::is_name;
use vocab::problem::{FieldPath, Problems};

use super::SecretSource;
use crate::Spec;

/// Checks the load and the target with this index.
pub(crate) fn check(spec: &Spec, index: usize, problems: &mut Problems) {
    let is_inline = |source: &SecretSource| matches!(source, SecretSource::Inline { .. });
    // In a file that declares no secret, text that looks like a reference is meant literally.
    let declares_any = !spec.secrets.values().all(is_inline)
        || spec
            .targets
            .iter()
            .any(|entry| !entry.target().form_secrets().is_empty());
    let Some(target) = spec.targets.get(index).filter(|_| declares_any) else {
        return;
    };
    let (root, passed) = (FieldPath::root(), target.target().form_secrets());
    let at = root.key("targets").index(index);
    let declared = spec.secrets.keys().map(|name| (name, root.key("secrets")));
    for (name, at) in declared.chain(
        passed
            .keys()
            .map(|name| (name, at.key("command").key("form_secrets"))),
    ) {
        if !is_name(name) {
            problems.add(at.key(name), "the name of a secret has lowercase letters, digits and underscores, and starts with a letter");
        } else if passed.contains_key(name) && spec.secrets.contains_key(name) {
            problems.add(
                at.key(name),
                format!("`{name}` is in both `secrets` and `form_secrets`"),
            );
        }
    }
    let (mut target, mut workload) = (json!(target), json!(spec.workload));
    let of_load = json_fields(&mut workload, root.key("workload"));
    for field in json_fields(&mut target, at).into_iter().chain(of_load) {
        for (_, name) in references(field.text) {
            let (message, help) = match spec.secrets.get(name) {
                Some(source) if is_inline(source) => continue,
                _ if !field.takes_secrets() || matches!(field.keys()[..], [_, _, "version"]) => (
                    "this field cannot use a secret".to_owned(),
                    "docs/guides/logins.md lists the fields that can",
                ),
                Some(_) => continue,
                None if !passed.contains_key(name) => (
                    format!("unknown secret `{name}`"),
                    "declare it in `secrets`, or in the target's `form_secrets`",
                ),
                None if precedes_form(&field) => (
                    format!("this field is needed before `form` has printed `{name}`"),
                    "use it in `leader`, `term`, `group`, `metrics`, `stop` or the load",
                ),
                None => continue,
            };
            problems.add_with_help(field.path.clone(), message, help);
        }
    }
}

fn precedes_form(field: &Field<'_>) -> bool {
    matches!(
        field.keys()[..],
        [
            "targets",
            _,
            "lists" | "files" | "env" | "prepare" | "start" | "ready" | "form",
            ..
        ]
    )
}
