//! Hides the values of secrets in what programs print and answer.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use super::values::{json_escaped, percent_encoded};
use super::{MASK, MIN_DISTINCT_LENGTH, detect, is_ordinary, splice};

/// Every secret that this process has seen. Logs outlive trials, so none is ever removed.
static KNOWN: Mutex<Masker> = Mutex::new(Masker::new());

/// Registers a value for masking. `public` is the text of the experiment as the results show it.
pub fn register(value: &str, public: &str) {
    KNOWN
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .add(value, public);
}

/// Hides the known secrets in a text that a program wrote.
pub fn mask(text: &str) -> String {
    KNOWN
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .mask(text)
}

/// Masks the known secrets in a log, which need not be UTF-8.
pub fn mask_bytes(log: &[u8]) -> Vec<u8> {
    let mut masked = Vec::with_capacity(log.len());
    for chunk in log.utf8_chunks() {
        masked.extend_from_slice(mask(chunk.valid()).as_bytes());
        masked.extend_from_slice(chunk.invalid());
    }
    masked
}

struct Masker {
    /// Values that are masked wherever they occur.
    distinct: BTreeSet<String>,
    /// Values that are masked only where they are called a password or the like. Hiding each `1` or `postgres` would
    /// ruin a log, and the gaps would give the value away.
    ambiguous: BTreeSet<String>,
}

impl Masker {
    const fn new() -> Masker {
        Masker {
            distinct: BTreeSet::new(),
            ambiguous: BTreeSet::new(),
        }
    }

    fn add(&mut self, value: &str, public: &str) {
        // Messages quote single lines.
        for line in value.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let set =
                if line.len() < MIN_DISTINCT_LENGTH || is_ordinary(line) && public.contains(line) {
                    &mut self.ambiguous
                } else {
                    &mut self.distinct
                };
            let decoded = percent_encoding::percent_decode_str(line).decode_utf8_lossy();
            set.extend([
                line.to_owned(),
                percent_encoded(line),
                decoded.into_owned(),
                json_escaped(line),
                line.escape_debug().to_string(),
            ]);
        }
    }

    fn mask(&self, text: &str) -> String {
        let mut ranges = Vec::from_iter(
            self.distinct
                .iter()
                .flat_map(|value| occurrences(text, value)),
        );
        if self.ambiguous.iter().any(|value| text.contains(value)) {
            let announced = detect::in_text(text).into_iter().map(|found| found.range);
            ranges.extend(announced.filter(|range| self.ambiguous.contains(&text[range.clone()])));
        }
        splice(text, ranges.into_iter().map(|range| (range, MASK)))
    }
}

/// Finds the occurrences of a value, whether complete or cut off by the end of a quotation.
fn occurrences<'a>(text: &'a str, value: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    let literal = text
        .match_indices(value)
        .map(|(start, _)| start..start + value.len());
    let first = value.chars().take(1).chain(['%', '\\', '&']);
    let starts = first.flat_map(|first| text.match_indices(first));
    let spelled = starts.filter_map(move |(start, _)| {
        let (mut end, mut matched) = (start, 0);
        for wanted in value.chars() {
            let Some(length) = spelling(&text[end..], wanted) else {
                break;
            };
            (end, matched) = (end + length, matched + wanted.len_utf8());
        }
        let is_cut = end == text.len() || text[end..].starts_with(['…', '`']);
        let enough = if is_cut {
            MIN_DISTINCT_LENGTH
        } else {
            3 * MIN_DISTINCT_LENGTH
        };
        (matched >= enough.min(value.len())).then_some(start..end)
    });
    literal.chain(spelled)
}

/// The length of this character at the start of a text. Encoders for URLs, JSON and HTML differ in which characters they escape,
/// so each may have any of these forms.
fn spelling(text: &str, wanted: char) -> Option<usize> {
    if text.starts_with(['%', '\\', '&', '+']) && !wanted.is_ascii_alphanumeric() {
        let named = match wanted {
            ' ' => "+",
            '&' => "&amp;",
            '<' => "&lt;",
            '>' => "&gt;",
            '"' => "&quot;",
            _ => "",
        };
        let code = u32::from(wanted);
        let forms = [
            Vec::from_iter(
                wanted
                    .to_string()
                    .bytes()
                    .map(|byte| format!("%{byte:02x}")),
            )
            .concat(),
            Vec::from_iter(
                wanted
                    .encode_utf16(&mut [0; 2])
                    .iter()
                    .map(|unit| format!("\\u{unit:04x}")),
            )
            .concat(),
            format!("\\{wanted}"),
            format!("&#{code};"),
            format!("&#x{code:x};"),
            named.to_owned(),
        ];
        let begins = |form: &&String| {
            !form.is_empty()
                && text
                    .get(..form.len())
                    .is_some_and(|start| start.eq_ignore_ascii_case(form))
        };
        if let Some(form) = forms.iter().find(begins) {
            return Some(form.len());
        }
    }
    text.starts_with(wanted).then(|| wanted.len_utf8())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_secrets_without_ruining_the_log() {
        let mut masker = Masker::new();
        for value in ["1", "postgres", "swordfish", "made\"up/token"] {
            masker.add(value, "driver: postgres");
        }
        for (text, expected) in [
            (
                "postgres 1 got password=1 and token: postgres",
                "postgres 1 got password=*** and token: ***",
            ),
            ("xswordfish!", "x***!"),
            (r#"made\"up/token made%22up%2Ftoken"#, "*** ***"),
            (
                r#"made%22up/token made\"up\/token made\u0022up%2ftoken made&quot;up/token."#,
                "*** *** *** ***.",
            ),
            ("made it with made\"up/t", "made it with ***"),
        ] {
            assert_eq!(masker.mask(text), expected);
        }
    }
}
