//! Hides the values of secrets in what programs print and answer.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use super::values::{json_escaped, percent_encoded};
use super::{MASK, MIN_DISTINCT_LENGTH, detect, is_ordinary, splice};

/// Every secret that this process has seen. Logs outlive trials, so none is ever removed.
static KNOWN: Mutex<Masker> = Mutex::new(Masker::new());

/// Has a value masked from now on. `public` is the text of the experiment as the results show it.
pub(crate) fn register(value: &str, public: &str) {
    KNOWN
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .add(value, public);
}

/// Hides the known secrets in a text that a program wrote.
pub(crate) fn mask(text: &str) -> String {
    KNOWN
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .mask(text)
}

/// The same for a log, which need not be UTF-8.
pub(crate) fn mask_bytes(log: &[u8]) -> Vec<u8> {
    let mut masked = Vec::with_capacity(log.len());
    for chunk in log.utf8_chunks() {
        masked.extend_from_slice(mask(chunk.valid()).as_bytes());
        masked.extend_from_slice(chunk.invalid());
    }
    masked
}

struct Masker {
    /// Masked wherever they occur.
    distinct: BTreeSet<String>,
    /// Masked only where they are called a password or the like. Hiding each `1` or `postgres` would ruin a log, and the gaps
    /// would give the value away.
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
            let set = match line.len() < MIN_DISTINCT_LENGTH
                || is_ordinary(line) && public.contains(line)
            {
                true => &mut self.ambiguous,
                false => &mut self.distinct,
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

/// Where a value occurs whole, or cut off by the end of a quotation.
fn occurrences<'a>(text: &'a str, value: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    let whole = text
        .match_indices(value)
        .map(|(start, _)| start..start + value.len());
    let head = &value[..value.ceil_char_boundary(MIN_DISTINCT_LENGTH)];
    let cut = text.match_indices(head).filter_map(move |(start, _)| {
        let common = text[start..]
            .chars()
            .zip(value.chars())
            .take_while(|(one, other)| one == other);
        let end = start + common.map(|(c, _)| c.len_utf8()).sum::<usize>();
        let is_cut = end == text.len() || text[end..].starts_with(['…', '`']);
        (is_cut || end - start >= 3 * MIN_DISTINCT_LENGTH).then_some(start..end)
    });
    whole.chain(cut)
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
            ("made it with made\"up/t", "made it with ***"),
        ] {
            assert_eq!(masker.mask(text), expected);
        }
    }
}
