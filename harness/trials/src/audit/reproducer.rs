//! Writes the experiment of a finding as a short file.

use serde_json::Value;

use super::subject::Subject;

/// The YAML of an experiment, without the fields that have their default.
pub(super) fn text(subject: &Subject, mut document: Value, description: String) -> String {
    let spec = |document: &Value| subject.compile(document).map(|experiment| experiment.spec);
    let original = spec(&document);
    let mut open = vec![String::new()];
    while let Some(pointer) = open.pop() {
        match document.pointer(&pointer).cloned() {
            Some(Value::Array(items)) => {
                open.extend((0..items.len()).map(|index| format!("{pointer}/{index}")));
            }
            Some(Value::Object(fields)) => {
                // The default of `folder` depends on where the file is.
                for key in fields.keys().filter(|key| *key != "folder") {
                    let mut shorter = document.clone();
                    if let Some(Value::Object(fields)) = shorter.pointer_mut(&pointer) {
                        fields.shift_remove(key);
                    }
                    if original.is_ok() && spec(&shorter) == original {
                        document = shorter;
                    } else {
                        open.push(format!(
                            "{pointer}/{}",
                            key.replace('~', "~0").replace('/', "~1")
                        ));
                    }
                }
            }
            _ => {}
        }
    }
    if let Value::Object(fields) = &mut document {
        fields.shift_insert(1, "description".to_owned(), description.into());
    }
    serde_yaml::to_string(&document).expect("YAML can say all that JSON can")
}
