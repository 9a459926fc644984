//! Placeholders in the texts of an experiment file: `{name}` stands for a value that differs by node.
//!
//! `{{name}}` is the text `{name}` itself, and `${name}` is left to shells. Braces around anything else than a word of small
//! letters, digits and underscores have no meaning, so that JSON and most configuration files can be written as they are.

/// A placeholder of a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Placeholder<'t> {
    /// The word between its braces.
    pub name: &'t str,
    /// The text after the closing brace.
    pub rest: &'t str,
}

/// Replaces every placeholder in `text` with its value.
///
/// # Errors
/// Returns the first error from `value`.
pub fn fill<E>(
    text: &str,
    mut value: impl FnMut(Placeholder<'_>) -> Result<String, E>,
) -> Result<String, E> {
    let mut filled = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(brace) = rest.find('{') {
        let (before, from) = rest.split_at(brace);
        filled.push_str(before);
        let escaped = from.strip_prefix("{{").and_then(word);
        let escaped = escaped.filter(|found| found.rest.starts_with('}'));
        let plain = word(&from[1..]).filter(|_| !before.ends_with('$'));
        rest = if let Some(Placeholder { name, rest }) = escaped {
            filled.extend(["{", name, "}"]);
            &rest[1..]
        } else if let Some(placeholder) = plain {
            filled.push_str(&value(placeholder)?);
            placeholder.rest
        } else {
            filled.push('{');
            &from[1..]
        };
    }
    filled.push_str(rest);
    Ok(filled)
}

/// Whether a text can be the name of a placeholder.
pub fn is_name(text: &str) -> bool {
    let is_part = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    text.starts_with(|c: char| c.is_ascii_lowercase()) && text.chars().all(is_part)
}

/// The word at the start of `text`, if a closing brace follows it.
fn word(text: &str) -> Option<Placeholder<'_>> {
    // Stopping at the next brace of either kind avoids quadratic time on a text with many opening braces.
    let (name, rest) = text.split_at(text.find(['{', '}'])?);
    let rest = rest.strip_prefix('}')?;
    is_name(name).then_some(Placeholder { name, rest })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    fn filled(text: &str) -> String {
        let value = |found: Placeholder<'_>| Ok::<_, Infallible>(found.name.to_uppercase());
        fill(text, value).unwrap()
    }

    #[test]
    fn only_words_in_braces_are_replaced() {
        for (text, expected) in [
            ("http://{address}:{port}/{name}", "http://ADDRESS:PORT/NAME"),
            ("{name}{index}", "NAMEINDEX"),
            (
                r#"{"a": {"b": "{name}"}, "c": {}}"#,
                r#"{"a": {"b": "NAME"}, "c": {}}"#,
            ),
            (
                "jetstream {store_dir: '{data}'}",
                "jetstream {store_dir: 'DATA'}",
            ),
            (
                "a{2,3} {Name} {9} { name } {",
                "a{2,3} {Name} {9} { name } {",
            ),
            ("echo ${name} $name", "echo ${name} $name"),
            ("{{name}} ${{name}} {{{name}}}", "{name} ${name} {{name}}"),
            ("{{name} {ä}", "{NAME {ä}"),
        ] {
            assert_eq!(filled(text), expected, "{text}");
        }
    }

    #[test]
    fn stops_at_the_first_error() {
        let refused = fill("{one} {two}", |found| {
            Err::<String, _>(found.name.to_owned())
        });
        assert_eq!(refused.unwrap_err(), "one");
    }
}
