//! Expands templates such as `{{ net }}.11`, which only refer to the inventory's own variables. Any other template needs
//! Ansible.

use super::groups::InventoryHost;
use crate::document::{Meaning, Quoting, Scalar, WholeNumber};

/// The limit on substitutions, because variables may refer to each other in a cycle.
const MAX_SUBSTITUTIONS: usize = 100;

const FOREIGN: &str = "only Ansible can evaluate this template";

/// Returns whether a text is a template.
pub(super) fn is_template(text: &str) -> bool {
    ["{{", "{%", "{#"].iter().any(|start| text.contains(start))
}

/// Substitutes a host's variables into a template.
///
/// # Errors
/// Returns the reason why the template cannot be expanded.
pub(super) fn fill(template: &str, host: &InventoryHost<'_>) -> Result<String, String> {
    let mut text = template.to_owned();
    for _ in 0..MAX_SUBSTITUTIONS {
        if !is_template(&text) {
            return Ok(text);
        }
        let (before, rest) = text.split_once("{{").ok_or(FOREIGN)?;
        let (name, after) = rest.split_once("}}").ok_or(FOREIGN)?;
        text = format!("{before}{}{after}", value(name.trim(), host)?);
    }
    Err(FOREIGN.to_owned())
}

fn value(name: &str, host: &InventoryHost<'_>) -> Result<String, String> {
    let own = host.key.text.as_str();
    let is_name = !name.is_empty()
        && !name.starts_with(|c: char| c.is_ascii_digit())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    match (name, host.variables.get(name)) {
        ("inventory_hostname", _) => Ok(own.to_owned()),
        ("inventory_hostname_short", _) => Ok(own.split('.').next().unwrap_or(own).to_owned()),
        (_, Some(entry)) => {
            let value = entry.node.as_scalar().ok_or(FOREIGN)?;
            Ok(as_python_writes(value))
        }
        (_, None) if is_name => Err(format!("no variable `{name}` is set for {own}")),
        _ => Err(FOREIGN.to_owned()),
    }
}

/// Formats a value as Python does, which is what Ansible substitutes. For example, `10.10` becomes `10.1`.
fn as_python_writes(scalar: &Scalar) -> String {
    let text = &scalar.text;
    if scalar.style == Quoting::Quoted || is_template(text) {
        return text.clone();
    }
    match (scalar.truth(), scalar.whole_number(), scalar.meaning()) {
        (Some(true), ..) => "True".to_owned(),
        (Some(false), ..) => "False".to_owned(),
        (_, _, Meaning::Nothing) => String::new(),
        (_, WholeNumber::Either(octal, _), _) => octal.to_string(),
        (_, _, Meaning::Number(number)) if !text.contains(['e', 'E']) => format!("{number:?}"),
        (_, WholeNumber::Is(number), _) if !text.contains(['e', 'E', 'o']) => number.to_string(),
        _ => text.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{MapKey, Source, parse};

    #[test]
    fn substitutes_only_inventory_variables() {
        let text = "net: 10.78.0\nrack: 10.10\nport: 022\nto: '{{ net }}.{{ last }}'\nlast: 1_1\na: '{{ b }}'\nb: '{{ a }}'\nlist: [1]";
        let root = parse(&Source::new("x", text)).0.unwrap();
        let entries = root.entries().iter();
        let key = MapKey {
            span: root.span,
            text: "s1.lan".to_owned(),
        };
        let host = InventoryHost {
            key: &key,
            roles: Vec::new(),
            groups: Vec::new(),
            variables: entries
                .map(|entry| (entry.key.text.as_str(), entry))
                .collect(),
        };
        let short = "{{ inventory_hostname }}-{{ inventory_hostname_short }}";
        for (template, filled) in [
            ("{{ net }}.11", Ok("10.78.0.11")),
            ("{{to}}", Ok("10.78.0.11")),
            ("r{{ rack }}:{{ port }}", Ok("r10.1:18")),
            (short, Ok("s1.lan-s1")),
            ("{{ x }}", Err("no variable `x` is set for s1.lan")),
            ("{{ net | upper }}", Err(FOREIGN)),
            ("{{ a }}", Err(FOREIGN)),
            ("{{ list }}", Err(FOREIGN)),
            ("{% if net %}", Err(FOREIGN)),
            ("{{ net", Err(FOREIGN)),
            ("{{ }}", Err(FOREIGN)),
            ("{{ 1 }}", Err(FOREIGN)),
        ] {
            let found = fill(template, &host);
            assert_eq!(found.as_deref().map_err(String::as_str), filled);
        }
    }
}
