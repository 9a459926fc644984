//! Guesses that a text is a secret from what precedes it, as in `--password=x`, `Authorization: Bearer x` or
//! `redis://me:x@host`.
//!
//! The syntax of the text is unknown, and a password may contain any character. A guess therefore reaches to the end of its
//! line, unless quotes or the field itself clearly end the value.

use std::ops::Range;

use super::{MASK, REFERENCE_PREFIX, placeholders};

/// The suffixes that mark a name as a secret. Names that only contain such a word, like `password_file`, are settings.
const SECRET_ENDINGS: [&str; 18] = [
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
    DIRECTIVES[0],
    DIRECTIVES[1],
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

/// YAML and shells announce with these that the value is in the next line.
const CONTINUATIONS: [&str; 5] = ["|", "|-", ">", ">-", "\\"];

const QUOTES: [char; 2] = ['"', '\''];

/// What follows a value in a list, an object or a script.
const CLOSERS: [char; 5] = [',', ';', ')', ']', '}'];

/// A word is examined only up to this length, so that a long line with many labels takes linear time.
const MAX_WORD_BYTES: usize = 1024;

/// What is known about the syntax of a text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Unknown,
    /// The text must still be JSON when references have replaced its secrets.
    Json,
}

/// A secret that lies somewhere between `start` and `end`.
pub(super) struct Guess {
    /// The secret's label, normalised for use in a reference.
    pub(super) name: String,
    /// The secret as a shell would read it. It is empty if the text looks more like an expression.
    pub(super) likely: Range<usize>,
    /// This is before `likely` only if a quote may belong to the secret.
    pub(super) start: usize,
    pub(super) end: usize,
    /// Whether the value is known to reach `end`.
    pub(super) is_bounded: bool,
}

impl Guess {
    /// All that may be a part of the secret.
    pub(super) fn range(&self) -> Range<usize> {
        self.start..self.end
    }

    /// What to hide, if secrets that are known by their value lie at the sorted ranges `known`. One that fills the place
    /// of the guess shows where it ends.
    pub(super) fn range_beside(&self, text: &str, known: &[Range<usize>]) -> Range<usize> {
        let start = self.likely.start;
        let covering = known.get(known.partition_point(|known| known.end <= start));
        match covering.filter(|known| known.start <= start && !self.is_bounded) {
            Some(known) if ends_word(&text[known.end..]) => start..known.end.max(self.likely.end),
            _ => self.range(),
        }
    }
}

/// The secret in the value of a variable, a header or an option, if its name announces one.
pub(super) fn in_value(label: &str, value: &str) -> Option<Guess> {
    let (name, start) = announced(label, value)?;
    let secret = value[start..].trim_end();
    let may_be_option = label.starts_with('-') && value.starts_with('-');
    if is_setting(secret) || may_be_option && is_option_name(value) {
        return None;
    }
    let end = start + secret.len();
    let is_likely = is_literal(secret) && !may_be_option;
    Some(Guess {
        name,
        likely: start..if is_likely { end } else { start },
        start,
        end,
        is_bounded: true,
    })
}

/// The secret in a field that is known to be a password, and has no placeholders.
pub(super) fn in_password(value: &str) -> Option<Guess> {
    (!value.is_empty() && !value.contains(REFERENCE_PREFIX)).then(|| Guess {
        name: "password".to_owned(),
        likely: 0..value.len(),
        start: 0,
        end: value.len(),
        is_bounded: true,
    })
}

/// The secrets in an argument, a URL, a script, a configuration file or a log, in order. Their likely parts do not overlap.
pub(super) fn in_text(text: &str, syntax: Syntax) -> Vec<Guess> {
    // This crate is not optimised and logs have megabytes, so the loop calls nothing for an ordinary word.
    let (bytes, length) = (text.as_bytes(), text.len());
    let (mut all, mut offset, mut line_end) = (Vec::new(), 0, 0);
    while offset < length {
        let start = offset;
        while offset < length
            && matches!(bytes[offset], b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'-')
        {
            offset += 1;
        }
        if offset == start {
            offset += 1;
            continue;
        }
        let is_url = offset + 2 < length && bytes[offset] == b':' && bytes[offset + 1] == b'/';
        let may_be_label = offset - start > 1
            && LABEL_ENDS[bytes[offset - 2] as usize % 32][bytes[offset - 1] as usize % 32];
        if !is_url && !may_be_label {
            continue;
        }
        if line_end < offset {
            line_end = text[offset..].find('\n').map_or(length, |at| offset + at);
        }
        let (before, word) = (&text[..start], &text[start..offset]);
        let found = if text[offset..].starts_with("://") {
            in_url(&text[..line_end], offset + "://".len(), syntax)
        } else if word == "KEY-----" && before.ends_with("PRIVATE ") {
            in_private_key(text, offset)
        } else if before.ends_with('{') && text[start - 1..].starts_with(REFERENCE_PREFIX) {
            None
        } else {
            after_label(text, start..offset, line_end, syntax)
        };
        if let Some(found) = found {
            offset = found.likely.end;
            all.push(found);
        }
    }
    all
}

/// Whether a word that announces a secret can end in two characters, by their lowest five bits, which ignore the case.
static LABEL_ENDS: [[bool; 32]; 32] = {
    const fn add(table: &mut [[bool; 32]; 32], mut words: &[&str]) {
        while let [word, rest @ ..] = words {
            if let [.., first, second] = word.as_bytes() {
                table[*first as usize % 32][*second as usize % 32] = true;
            }
            words = rest;
        }
    }
    let mut table = [[false; 32]; 32];
    add(&mut table, &SECRET_ENDINGS);
    add(&mut table, &["-u", "--user", "KEY-----"]);
    table
};

/// The password of a URL whose host or login begins at `from`. It reaches to the last `@`, because it may not be encoded.
fn in_url(text: &str, from: usize, syntax: Syntax) -> Option<Guess> {
    let url = within_string(&text[from..], syntax).split("://").next()?;
    let (login, _) = url.split(char::is_whitespace).next()?.rsplit_once('@')?;
    let whole = in_value("--user", login)?;
    let user = &login[..whole.likely.start];
    if user.contains(['/', '"', '\'', '[']) {
        return None;
    }
    let authority = url.split(['/', ' ', '"', '\'']).next()?;
    let likely = match authority.rsplit_once('@') {
        Some((login, _)) if login.len() >= user.len() => in_value("--user", login)?.likely,
        _ => user.len()..user.len(),
    };
    Some(Guess {
        is_bounded: likely.end == whole.end,
        likely: from + likely.start..from + likely.end,
        start: from + whole.start,
        end: from + whole.end,
        name: whole.name,
    })
}

fn in_private_key(text: &str, from: usize) -> Option<Guess> {
    let (key, after) = text[from..].split_once("-----")?;
    let likely = from + key.len() - key.trim_start().len()..from + key.trim_end().len();
    (after.starts_with("END") && !likely.is_empty() && !key.contains('{')).then(|| Guess {
        name: "private_key".to_owned(),
        start: likely.start,
        end: likely.end,
        likely,
        is_bounded: true,
    })
}

fn after_label(text: &str, word: Range<usize>, line_end: usize, syntax: Syntax) -> Option<Guess> {
    let (label, rest) = (&text[word.clone()], &text[word.end..line_end]);
    if !is_login_option(label) && !is_secret_name(label) {
        return None;
    }
    let is_option = label.starts_with('-');
    let mut value = value_after(label, rest)?;
    let mut start = line_end - value.len();
    let is_argument = word.start == 0 && start == word.end + 1 && line_end == text.len();
    let is_continued = CONTINUATIONS.contains(&value.trim_end());
    if is_continued {
        let next = text[line_end..].trim_start();
        (start, value) = (text.len() - next.len(), next.lines().next()?);
    }
    let is_key = rest.starts_with(QUOTES);
    if !(is_key && value.starts_with('"')) {
        // A reference in the place of a number or an object would not be JSON.
        if is_key && syntax == Syntax::Json {
            return None;
        }
        value = within_string(value, syntax);
    }
    value = value.trim_end();

    let mut is_quoted = false;
    // `plain` is the value as a shell would read it, and `whole` is all that may belong to it.
    let (plain, whole, is_bounded) = if let Some(inside) = value.strip_prefix(QUOTES) {
        match closing_quote(inside, &value[..1]) {
            Some(at) => {
                (start, is_quoted) = (start + 1, true);
                let is_bounded = syntax == Syntax::Json || ends_value(&inside[at + 1..]);
                let plain = &inside[..at];
                (plain, if is_bounded { plain } else { inside }, is_bounded)
            }
            None => ("", value, false),
        }
    } else if is_argument && (is_option || !value.contains([' ', '&', ';'])) {
        (value, value, rest.starts_with('='))
    } else if is_key && !is_option || is_continued {
        ("", value, false)
    } else {
        (bare_value(value), value, false)
    };
    let first = if is_bounded { whole } else { first_word(whole) };
    let (name, skipped) = announced(label, first)?;
    let first = &first[skipped..];
    let mut shortened = [first; 3];
    if !is_bounded {
        shortened[1] = first.trim_end_matches([',', ';', ')', ']', '"', '\'', '`']);
        shortened[2] = shortened[1].trim_end_matches('}');
    }
    let is_public = |word: &str| is_setting(word) || is_variable(word);
    if shortened.into_iter().any(is_public) {
        return None;
    }
    let plain = plain.get(skipped..).unwrap_or_default().trim_end();
    let is_likely = is_literal(plain) && !plain.starts_with(['$', '`', '=', ':', '\\']);
    let likely = start + skipped..start + skipped + if is_likely { plain.len() } else { 0 };
    Some(Guess {
        name,
        start: likely.start - usize::from(is_quoted && !is_bounded && skipped == 0),
        likely,
        end: start + whole.len(),
        is_bounded,
    })
}

/// Skips what separates a label from its value in `rest`, the remainder of its line.
fn value_after<'t>(label: &str, rest: &'t str) -> Option<&'t str> {
    let is_option = label.starts_with('-');
    let unescaped = rest.strip_prefix('\\').unwrap_or(rest);
    let unquoted = unescaped.strip_prefix(QUOTES).unwrap_or(rest);
    let next = unquoted.trim_start_matches(|c| c == ' ' || c == '\t' || c == ',' && is_option);
    // A shell's variable may be empty, and `token::Store` is the name of a type.
    let is_empty = rest.starts_with("= ") && !label.contains(char::is_lowercase);
    if is_empty || rest.starts_with("::") {
        return None;
    }
    let is_apart = next.len() < unquoted.len();
    let takes_word =
        is_apart && (is_option && !is_option_name(next) || DIRECTIVES.contains(&label));
    match next.strip_prefix(['=', ':']) {
        // In `--token =x`, the sign belongs to the value.
        Some(value) if !takes_word || value.starts_with(' ') || rest.starts_with(QUOTES) => {
            Some(value.trim_start_matches([' ', '\t']))
        }
        _ => (takes_word || rest.starts_with(' ') && next.starts_with(QUOTES)).then_some(next),
    }
}

/// The value at the start of `rest` as a shell would read it, or nothing if it looks like an expression.
fn bare_value(rest: &str) -> &str {
    let scheme = scheme_length(rest);
    let end = rest[scheme..].find(|c: char| c.is_whitespace() || "\"'`&,;)]}([{".contains(c));
    let (value, after) = rest.split_at(end.map_or(rest.len(), |end| scheme + end));
    if after.starts_with(['(', '[', '{']) {
        ""
    } else {
        value
    }
}

/// The start of a text up to a blank, which may begin with `Bearer `.
fn first_word(text: &str) -> &str {
    let text = &text[..text.floor_char_boundary(MAX_WORD_BYTES)];
    let scheme = scheme_length(text);
    let token = text[scheme..].trim_start();
    let length = token.find(char::is_whitespace).unwrap_or(token.len());
    &text[..text.len() - token.len() + length]
}

/// Cuts a text that begins inside a string of JSON at the end of that string.
fn within_string(text: &str, syntax: Syntax) -> &str {
    match syntax {
        Syntax::Json => &text[..closing_quote(text, "\"").unwrap_or(text.len())],
        Syntax::Unknown => text,
    }
}

fn closing_quote(inside: &str, quote: &str) -> Option<usize> {
    let is_escaped = |at: usize| (at - inside[..at].trim_end_matches('\\').len()) % 2 == 1;
    let mut all = inside.match_indices(quote).map(|(at, _)| at);
    all.find(|at| !is_escaped(*at))
}

/// Whether a value clearly ends before this text. It does not in `'it''s'` or `"a",b`.
fn ends_value(rest: &str) -> bool {
    let after = rest.trim_start_matches(CLOSERS);
    after.is_empty()
        || after.starts_with(char::is_whitespace)
        || after.len() < rest.len() && after.starts_with(QUOTES)
}

/// Like [`ends_value`], for a word that may be the last one of a quotation.
fn ends_word(rest: &str) -> bool {
    ends_value(rest.strip_prefix(['"', '\'', '`']).unwrap_or(rest))
}

/// The name of the secret that a label announces, and the offset in `value` at which that secret begins.
fn announced(label: &str, value: &str) -> Option<(String, usize)> {
    if !is_login_option(label) {
        return Some((secret_name(label)?, scheme_length(value)));
    }
    let mut colons = value.match_indices(':').map(|(at, _)| at + 1);
    let start = colons.find(|end| !value[..*end].ends_with(REFERENCE_PREFIX))?;
    let is_url = value[start..].starts_with("//") && !value[..start].contains('@');
    (!is_url).then(|| ("password".to_owned(), start))
}

fn is_login_option(label: &str) -> bool {
    matches!(label, "-u" | "--user")
}

/// Whether a text begins with something like `-v` or `--data-dir`.
fn is_option_name(text: &str) -> bool {
    let word = first_word(text).split('=').next().unwrap_or_default();
    let word = word.trim_end_matches(CLOSERS);
    match word.strip_prefix("--") {
        Some(name) => name.chars().all(|c| c.is_ascii_lowercase() || c == '-'),
        None => word.starts_with('-') && word.len() <= 2,
    }
}

/// Whether a variable, an option or a header with this name holds a secret.
pub(crate) fn is_secret_name(label: &str) -> bool {
    let ends_with = |ending: &&str| {
        let mut own = label.bytes().rev().map(normalised);
        ending.bytes().rev().all(|byte| own.next() == Some(byte))
    };
    SECRET_ENDINGS.iter().any(ends_with) && !SETTING_ENDINGS.iter().any(ends_with)
}

fn secret_name(label: &str) -> Option<String> {
    is_secret_name(label).then(|| name_from(label))
}

/// Turns a text with at least one letter into a name that a reference can have.
pub(crate) fn name_from(text: &str) -> String {
    let bytes = text.bytes().map(normalised);
    let name = bytes.skip_while(|byte| !byte.is_ascii_lowercase());
    name.map(char::from).collect()
}

fn normalised(byte: u8) -> u8 {
    if byte.is_ascii_alphanumeric() {
        byte.to_ascii_lowercase()
    } else {
        b'_'
    }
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

/// Whether a value is hidden already, or is a switch, a placeholder, a path below one, a script or the start of a block.
fn is_setting(value: &str) -> bool {
    let is_filled_in = |first: &Range<usize>| {
        first.start == 0 && (first.end == value.len() || value[first.end..].starts_with('/'))
    };
    matches!(value, "" | "{" | "[")
        || value.contains(REFERENCE_PREFIX)
        || value.ends_with(MASK)
        || value.starts_with("#!/")
        || SWITCHES
            .iter()
            .any(|switch| switch.eq_ignore_ascii_case(value))
        || placeholders(value).first().is_some_and(is_filled_in)
}

/// Whether a word is nothing but a shell's variable. One like `$k7Rt` is more likely a password.
fn is_variable(word: &str) -> bool {
    let Some(name) = word.strip_prefix('$').filter(|name| !name.is_empty()) else {
        return false;
    };
    match name
        .strip_prefix('{')
        .and_then(|name| name.strip_suffix('}'))
    {
        Some(name) => name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'),
        None => name.len() == 1 || name.chars().all(|c| c.is_ascii_uppercase() || c == '_'),
    }
}

/// Whether a value is one line that the filling of placeholders leaves unchanged.
fn is_literal(value: &str) -> bool {
    !value.contains(char::is_control)
        && vocab::placeholders::fill(value, |_| Err(())).is_ok_and(|filled| filled == value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secrets::splice;

    fn hidden(text: &str, syntax: Syntax) -> String {
        let guesses = in_text(text, syntax);
        splice(text, guesses.iter().map(|guess| (guess.range(), "…")))
    }

    #[test]
    fn a_guess_reaches_to_the_end_of_its_value_or_line() {
        for (text, expected) in [
            ("--password=a b,c", "--password=…"),
            ("PGPASSWORD=abc psql -w\nexit", "PGPASSWORD=…\nexit"),
            ("[db, --token, a,c]", "[db, --token, …"),
            ("db --token -k7 -v", "db --token …"),
            ("curl -u me:d'e -v", "curl -u me:…"),
            (
                "-H 'Authorization: Bearer abc'",
                "-H 'Authorization: Bearer …",
            ),
            ("a://:a@c@{address}/?token=d&e", "a://:…@{address}/?token=…"),
            ("a://me:p/'w@h,a://me:x@i", "a://me:…@h,a://me:…@i"),
            ("port 1\nrequirepass k7;Rt\n", "port 1\nrequirepass …\n"),
            ("requirepass $k7(Rt", "requirepass …"),
            ("password= on;x", "password= …"),
            ("password: |\n  a b\nport: 1", "password: |\n  …\nport: 1"),
            (
                r#"{"api_key": "a\"c", "b": 1}"#,
                r#"{"api_key": "…", "b": 1}"#,
            ),
            (r#"{"token": 1234, "b": 1}"#, r#"{"token": …"#),
            (r#""{\"token\":\"a\"}""#, r#""{\"token\":…"#),
            ("role me password 'ä'; end", "role me password '…'; end"),
            ("role me password 'it''s'; end", "role me password …"),
            (
                "PRIVATE KEY-----\nabc\n-----END",
                "PRIVATE KEY-----\n…\n-----END",
            ),
        ] {
            assert_eq!(hidden(text, Syntax::Unknown), expected);
        }
    }

    #[test]
    fn json_keeps_its_structure() {
        assert_eq!(
            hidden(
                r#"{"token": 1, "a": "x?token=b\"c", "d": "token: ", "secret": "e\\","f":2}"#,
                Syntax::Json
            ),
            r#"{"token": 1, "a": "x?token=…", "d": "token: ", "secret": "…","f":2}"#
        );
    }

    #[test]
    fn leaves_settings_and_references() {
        for text in [
            "--password-file=/x --no-password db --initial-cluster-token=a",
            "db --password=${X} --token \"$T\" --secret={name} --password -v",
            "http://me:{secret:a}@{address}:80/?token={secret:b}",
            "curl -u '{secret:login}' -H 'Cookie: id={secret:id}' --secret {data}/file",
            "redis-cli -u redis://host:6379",
            "PGPASSWORD= psql\nuse_password: true\n# the password is wrong",
            "denied (using password: YES) in token::Store with `--token=***`",
        ] {
            assert_eq!(hidden(text, Syntax::Unknown), text);
        }
    }
}
