//! The ways in which programs and experiments spell the same secret.

use std::collections::BTreeSet;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};

use super::values::without_placeholders;

/// How YAML, SQL and shells write a quote between quotes.
const INNER_QUOTES: [(&str, &str); 4] = [
    ("'", "''"),
    ("'", r"'\''"),
    ("'", r#"'"'"'"#),
    ("\"", "\"\""),
];

/// The forms of a value that [`unescaped`] does not lead back to it. The value itself may already be quoted or escaped.
pub(super) fn variants(value: &str) -> BTreeSet<String> {
    let unquoted = INNER_QUOTES.map(|(plain, quoted)| value.replace(quoted, plain));
    let meanings = unescaped(value).map(|view| view.text).chain(unquoted);
    let mut all = BTreeSet::new();
    for meaning in BTreeSet::from_iter(meanings.chain([value.to_owned()])) {
        all.extend(INNER_QUOTES.map(|(plain, quoted)| meaning.replace(plain, quoted)));
        all.extend([without_placeholders(&meaning), meaning]);
    }
    all
}

/// What a value becomes in hexadecimal, and in base64 wherever it lies in the encoded data.
pub(super) fn encodings(value: &str) -> BTreeSet<String> {
    let hex = Vec::from_iter(value.bytes().map(|byte| format!("{byte:02x}"))).concat();
    let mut all = BTreeSet::from([hex.to_uppercase(), hex]);
    for before in 0..3 {
        let data = [&[0, 0][..before], value.as_bytes()].concat();
        // The characters at both ends also depend on the neighbouring bytes.
        let own = (before * 4).div_ceil(3)..data.len() * 4 / 3;
        for engine in [STANDARD_NO_PAD, URL_SAFE_NO_PAD] {
            all.insert(engine.encode(&data)[own.clone()].to_owned());
        }
    }
    all
}

/// A text in which the escapes of one kind are resolved.
pub(super) struct Unescaped {
    pub(super) text: String,
    /// The end of each escape in `text` and in the original.
    ends: Vec<(usize, usize)>,
}

impl Unescaped {
    /// Translates a range of `text` into one of the original.
    pub(super) fn origin(&self, range: &Range<usize>) -> Range<usize> {
        let translate = |offset: usize| {
            let before = &self.ends[..self.ends.partition_point(|(end, _)| *end <= offset)];
            let (own, original) = before.last().copied().unwrap_or_default();
            original + offset - own
        };
        translate(range.start)..translate(range.end)
    }
}

/// Reads the escape at the start of a text, and returns its length and its meaning.
type Reader = fn(&str) -> Option<(usize, char)>;

/// The text without the escapes of URLs, of strings such as JSON's, and of HTML, for each kind that it has. Encoders differ in
/// which characters they escape, so a secret could not be found by encoding it.
pub(super) fn unescaped(text: &str) -> impl Iterator<Item = Unescaped> {
    let readers: [(char, Reader); 3] = [
        ('%', |text| escaped_bytes(text, "%")),
        ('\\', in_string),
        ('&', in_html),
    ];
    readers.into_iter().filter_map(move |(mark, read)| {
        let (mut plain, mut ends, mut done) = (String::new(), Vec::new(), 0);
        for (at, _) in text.match_indices(mark) {
            if at >= done
                && let Some((length, meaning)) = read(&text[at..])
            {
                plain.push_str(&text[done..at]);
                plain.push(meaning);
                done = at + length;
                ends.push((plain.len(), done));
            }
        }
        (done > 0).then(|| Unescaped {
            text: plain + &text[done..],
            ends,
        })
    })
}

/// The number with `digits` hexadecimal digits that follows `prefix` at `offset`.
fn number_at(text: &str, offset: usize, prefix: &str, digits: usize) -> Option<u16> {
    let number = text.get(offset..)?.strip_prefix(prefix)?.get(..digits)?;
    u16::from_str_radix(number, 16).ok()
}

/// Reads a character whose bytes are escaped one by one, as in `%c3%a4`.
fn escaped_bytes(text: &str, prefix: &str) -> Option<(usize, char)> {
    let (mut bytes, width) = ([0; 4], prefix.len() + 2);
    for count in 1..=bytes.len() {
        bytes[count - 1] = number_at(text, (count - 1) * width, prefix, 2)? as u8;
        if let Ok(character) = str::from_utf8(&bytes[..count]) {
            return Some((count * width, character.chars().next()?));
        }
    }
    None
}

fn in_string(text: &str) -> Option<(usize, char)> {
    match text[1..].chars().next()? {
        'x' => escaped_bytes(text, "\\x"),
        'u' => {
            let units = [0, 6].into_iter();
            let units = units.map_while(|offset| number_at(text, offset, "\\u", 4));
            let character = char::decode_utf16(units).next()?.ok()?;
            Some((6 * character.len_utf16(), character))
        }
        't' => Some((2, '\t')),
        other => (other == ' ' || other.is_ascii_punctuation()).then_some((2, other)),
    }
}

fn in_html(text: &str) -> Option<(usize, char)> {
    let longest = text.floor_char_boundary("&#x10ffff;".len());
    let (name, _) = text[1..longest].split_once(';')?;
    let character = match name {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        _ => char::from_u32(match name.strip_prefix("#x") {
            Some(digits) => u32::from_str_radix(digits, 16).ok()?,
            None => name.strip_prefix('#')?.parse().ok()?,
        })?,
    };
    Some((name.len() + 2, character))
}
