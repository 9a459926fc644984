//! Selects cells by their labels, for panels and claims.

use records::Parameters;
use serde_json::Value;
use vocab::problem::{FieldPath, Problems, nearest};

pub(super) fn label_text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// Whether `labels` matches every label in `wanted`. A list matches any of its values.
pub(super) fn select(wanted: &Parameters, labels: &Parameters) -> bool {
    wanted.iter().all(|(label, wanted)| {
        let is_match = |wanted: &Value| {
            labels
                .get(label)
                .is_some_and(|value| label_text(value) == label_text(wanted))
        };
        wanted
            .as_array()
            .map_or_else(|| is_match(wanted), |any| any.iter().any(is_match))
    })
}

/// Returns whether every label in `named` exists in some cell. The first unknown label is added to `problems`.
pub(super) fn check_known(
    named: &[(&str, Vec<&String>)],
    cells: &[Parameters],
    at: &FieldPath,
    problems: &mut Problems,
) -> bool {
    let known = || cells.iter().flat_map(Parameters::keys).map(String::as_str);
    for (field, labels) in named {
        let is_unknown = |label: &&&String| !known().any(|known| known == label.as_str());
        if let Some(label) = labels.iter().find(is_unknown) {
            let help = nearest(label, known()).map_or_else(
                || "labels are `target`, swept paths and those of `cases`".to_owned(),
                |near| format!("did you mean `{near}`?"),
            );
            let problem = format!("no cell has the label `{label}`");
            problems.add_with_help(at.key(field), problem, help);
            return false;
        }
    }
    true
}
