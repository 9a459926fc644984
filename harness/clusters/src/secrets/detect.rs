//! Recognises secrets by the text that precedes them, as in `--password=x`, `Authorization: Bearer x` or
//! `redis://me:x@host`.

use std::ops::Range;

use super::{REFERENCE_PREFIX, splice};

/// The suffixes that mark a name as a secret. Names that only contain such a word, like `password_file`, are settings.
const SECRET_ENDINGS: [&str; 16] = [
    "password",
    "passwd",
    "passphrase",
    "_pass",
    "_pwd",
    "secret",
    "token",
    "apikey",
    "api_key",
    "secret_key",
    "access_key",
    "private_key",
    "authorization",
    "cookie",
    "cli_auth",
    "credentials",
];

/// Redis separates these from their values by a space only.
const DIRECTIVES: [&str; 2] = ["requirepass", "masterauth"];

/// Names with such an ending that are not followed by a secret.
const SETTING_ENDINGS: [&str; 6] = [
    "no_password",
    "skip_password",
    "empty_password",
    "cluster_token",
    "initial_token",
    "proxy_pass",
];

const SWITCHES: [&str; 8] = ["true", "false", "yes", "no", "on", "off", "none", "null"];

const QUOTES: [char; 2] = ['"', '\''];

/// A secret in a text.
pub(super) struct Found {
    /// The secret's name in the text, normalised for use in a reference.
    pub(super) name: String,
    pub(super) range: Range<usize>,
}

/// The secret in the value of a variable, a header or an option, if its name announces one.
pub(super) fn in_value(label: &str, value: &str) -> Option<Found> {
    let (name, start) = if is_login_option(label) && !value.contains("://") {
        let mut colons = value.match_indices(':').map(|(at, _)| at + 1);
        (
            "password".to_owned(),
            colons.find(|end| !value[..*end].ends_with(REFERENCE_PREFIX))?,
        )
    } else {
        (secret_name(label)?, scheme_length(value))
    };
    let range = start..value.trim_end().len();
    let is_next_option = label.starts_with('-') && value.starts_with('-');
    (is_literal(value.get(range.clone())?) && !is_next_option).then_some(Found { name, range })
}

/// The secret in a field that is known to be a password, and has no placeholders.
pub(super) fn in_password(value: &str) -> Option<Found> {
    (!value.is_empty() && !value.contains(REFERENCE_PREFIX)).then(|| Found {
        name: "password".to_owned(),
        range: 0..value.len(),
    })
}

/// The secrets in an argument, a URL, a script or a configuration file. They do not overlap.
pub(super) fn in_text(text: &str) -> Vec<Found> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    let (mut all, mut offset) = (Vec::new(), 0);
    while let Some(gap) = text[offset..].find(is_word) {
        let start = offset + gap;
        offset = text[start..]
            .find(|c| !is_word(c))
            .map_or(text.len(), |length| start + length);
        let (word, rest) = (&text[start..offset], &text[offset..]);
        let found = if rest.starts_with("://") {
            in_url(rest)
        } else if word == "KEY-----" && text[..start].ends_with("PRIVATE ") {
            in_private_key(rest)
        } else if text
            .get(..=offset)
            .is_some_and(|so_far| so_far.ends_with(REFERENCE_PREFIX))
        {
            None
        } else {
            after_label(word, rest, start == 0)
        };
        if let Some(found) = found {
            let found = found.shifted(offset);
            offset = found.range.end;
            all.push(found);
        }
    }
    all
}

/// Overwrites the obvious secrets in a line, and leaves everything else at its offset.
pub fn blank_out(line: &str) -> String {
    let found = in_text(line).into_iter();
    splice(
        line,
        found.map(|Found { range, .. }| (range.clone(), "*".repeat(range.len()))),
    )
}

impl Found {
    fn shifted(self, by: usize) -> Found {
        let range = self.range.start + by..self.range.end + by;
        Found { range, ..self }
    }
}

fn in_url(rest: &str) -> Option<Found> {
    let authority = rest["://".len()..]
        .split(['/', ' ', '\n', '"', '\''])
        .next()?;
    let (login, _) = authority.rsplit_once('@')?;
    Some(in_value("--user", login)?.shifted("://".len()))
}

fn in_private_key(rest: &str) -> Option<Found> {
    let (key, after) = rest.split_once("-----")?;
    let range = key.len() - key.trim_start().len()..key.trim_end().len();
    let name = "private_key".to_owned();
    (after.starts_with("END") && !range.is_empty() && !key.contains('{'))
        .then_some(Found { name, range })
}

fn after_label(label: &str, rest: &str, is_first_word: bool) -> Option<Found> {
    if !is_login_option(label) && secret_name(label).is_none() {
        return None;
    }
    let is_option = label.starts_with('-');
    let unquoted = rest.strip_prefix(QUOTES).unwrap_or(rest);
    let next = unquoted.trim_start_matches(|c| c == ' ' || c == '\t' || c == ',' && is_option);
    let value = match next.strip_prefix(['=', ':']) {
        Some(value) if rest.starts_with("= ") => value,
        Some(value) => value.trim_start_matches(' '),
        None if next.len() == unquoted.len() => return None,
        None if next.starts_with('-') => return None,
        None if is_option || DIRECTIVES.contains(&label) || rest.starts_with(" '") => next,
        None => return None,
    };
    let mut start = rest.len() - value.len();
    let value = if let Some(inside) = value.strip_prefix(QUOTES) {
        start += 1;
        let mut closing = inside.match_indices(&value[..1]);
        &inside[..closing.find(|(at, _)| !inside[..*at].ends_with('\\'))?.0]
    } else if unquoted.len() < rest.len() && !is_option {
        // A reference in the place of a number or an object would not be JSON.
        return None;
    } else if is_first_word && start == 1 && (is_option || !value.contains([' ', '\n', '&', ';'])) {
        value
    } else {
        bare_value(value)?
    };
    let label = if is_login_option(label) {
        label
    } else {
        label.trim_start_matches('-')
    };
    let found = in_value(label, value)?;
    let is_computed = value[found.range.clone()].starts_with(['$', '`', '=', ':', '\\']);
    (!is_computed).then(|| found.shifted(start))
}

/// The value at the start of `rest`, unless it is an expression of a script.
fn bare_value(rest: &str) -> Option<&str> {
    let scheme = scheme_length(rest);
    let end = rest[scheme..].find(|c: char| c.is_whitespace() || "\"'`&,;)]}".contains(c));
    let value = &rest[..end.map_or(rest.len(), |end| scheme + end)];
    (!value.contains(['(', '[', '{'])).then_some(value)
}

fn is_login_option(label: &str) -> bool {
    matches!(label, "-u" | "--user")
}

fn secret_name(label: &str) -> Option<String> {
    let name = label
        .to_ascii_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let ends_with = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
    let is_secret =
        (ends_with(&SECRET_ENDINGS) || ends_with(&DIRECTIVES)) && !ends_with(&SETTING_ENDINGS);
    is_secret.then(|| {
        name.trim_start_matches(|c: char| !c.is_ascii_lowercase())
            .to_owned()
    })
}

/// The length of a leading `Bearer `, which servers leave out when they quote the token.
fn scheme_length(value: &str) -> usize {
    let starts_with = |scheme: &&str| {
        value
            .get(..scheme.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(scheme))
    };
    ["bearer ", "basic ", "token ", "apikey "]
        .into_iter()
        .find(starts_with)
        .map_or(0, str::len)
}

/// Returns whether a value is the secret itself, and not a switch or something with a placeholder.
fn is_literal(value: &str) -> bool {
    !value.is_empty()
        && !value.contains(char::is_control)
        && !value.contains(REFERENCE_PREFIX)
        && !SWITCHES
            .iter()
            .any(|switch| switch.eq_ignore_ascii_case(value))
        && vocab::placeholders::fill(value, |_| Err(())).is_ok_and(|filled| filled == value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_obvious_secrets() {
        for (text, expected) in [
            ("--password=a b,c", "--password=*****"),
            ("PGPASSWORD=abc psql -w", "PGPASSWORD=*** psql -w"),
            ("[db, --token, abc, -v]", "[db, --token, ***, -v]"),
            (
                "curl -H 'Authorization: Bearer abc' -u me:de",
                "curl -H 'Authorization: Bearer ***' -u me:**",
            ),
            (
                "redis://:a@c@{address}:1/?token=de&x=1",
                "redis://:***@{address}:1/?token=**&x=1",
            ),
            ("port 1\nrequirepass abc\n", "port 1\nrequirepass ***\n"),
            (
                r#"{"api_key": "a\"c", "b": 1}"#,
                r#"{"api_key": "****", "b": 1}"#,
            ),
            (
                "create role me password 'ä';",
                "create role me password '**';",
            ),
            (
                "PRIVATE KEY-----\nabc\n-----END",
                "PRIVATE KEY-----\n***\n-----END",
            ),
        ] {
            assert_eq!(blank_out(text), expected);
        }
    }

    #[test]
    fn leaves_settings_and_references() {
        for text in [
            "--password-file=/x --no-password db --initial-cluster-token=a",
            "db --password=${X} --token \"$T\" --secret={name} --password -v",
            "http://me:{secret:a}@{address}:80/?token={secret:b}",
            "curl -u '{secret:login}'",
            "redis-cli -u redis://host:6379",
            "token = login()\nuse_password: true\n# the password is wrong",
            r#"{"token": 1}"#,
        ] {
            assert_eq!(blank_out(text), text);
        }
    }
}
