use vocab::problem::{FieldPath, Problems};

/// Rejects a string that is not a JSON pointer, and suggests a translation from the notations of `JSONPath` and jq.
pub fn check_json_pointer(text: &str, at: FieldPath, problems: &mut Problems) {
    if !text.is_empty() && !text.starts_with('/') {
        problems.add_with_help(
            at,
            format!("`{text}` is not a JSON pointer"),
            format!("write `{}`", translate(text)),
        );
    }
}

fn translate(path: &str) -> String {
    let steps = path
        .trim_start_matches('$')
        .split(['.', '[', ']', '"', '\'']);
    steps
        .filter(|step| !step.is_empty())
        .flat_map(|step| ["/", step])
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn translates_other_notations() {
        for path in [
            "$.kvs[0].value",
            ".kvs[0].value",
            "kvs.0.value",
            "$['kvs'][0]['value']",
            "kvs/0/value",
        ] {
            assert_eq!(super::translate(path), "/kvs/0/value");
        }
    }
}
