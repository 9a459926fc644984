//! Refuses the rates in a user's file that could be in bits or in bytes.

use vocab::units::ByteRate;

use crate::diagnostic::Diagnostic;
use crate::document::{YamlNode, YamlValue};

/// The fields whose texts are passed on to other programs, or only shown.
const FREE_TEXT: [&str; 6] = [
    "targets",
    "workload",
    "secrets",
    "description",
    "labels",
    "figures",
];

/// Removes the ambiguous rates below this node, and adds them to `problems`.
pub(crate) fn ambiguous_rates(node: &mut YamlNode, problems: &mut Vec<Diagnostic>) {
    if let Some(message) = node.text().and_then(ByteRate::ambiguity) {
        problems.push(Diagnostic::new(node.span, message));
        node.value = YamlValue::Pruned;
    }
    for element in node.elements_mut() {
        ambiguous_rates(element, problems);
    }
    for entry in node.entries_mut() {
        let field = entry.key.text.split('.').next().unwrap_or_default();
        if !FREE_TEXT.contains(&field) {
            ambiguous_rates(&mut entry.node, problems);
        }
    }
}
