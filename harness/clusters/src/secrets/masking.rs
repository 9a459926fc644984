//! Hides secrets in what programs print and answer, and in the lines of a file that a message quotes.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::detect::{self, Syntax};
use super::search::{Clue, Extent, Finder};
use super::{MASK, merged, splice};

/// Every secret that this process has seen. Logs outlive trials, so none is ever removed.
static KNOWN: Mutex<Finder> = Mutex::new(Finder::new());

pub(super) fn known() -> MutexGuard<'static, Finder> {
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Registers a value for masking.
pub fn register(value: &str) {
    known().add(Clue::of_value(value, ""));
}

/// Hides the known secrets in a text that a program wrote, and whatever it calls a password or the like. The number of lines
/// stays the same.
pub fn mask(text: &str) -> String {
    masked(text, secret_ranges(&known(), text))
}

/// Hides only the known secrets, for a sentence of depbench's own that may quote one.
pub fn mask_known(text: &str) -> String {
    masked(text, known().find(text, Extent::Part))
}

/// Like [`mask`], for a log that need not be UTF-8.
pub fn mask_bytes(log: &[u8]) -> Vec<u8> {
    let mut masked = Vec::with_capacity(log.len());
    for chunk in log.utf8_chunks() {
        masked.extend_from_slice(mask(chunk.valid()).as_bytes());
        masked.extend_from_slice(chunk.invalid());
    }
    masked
}

/// Registers what looks like a secret in the text of a file, which may be too wrong to be read field by field.
pub fn register_guesses(file: &str) {
    let guesses = detect::in_text(file, Syntax::Unknown);
    let clues = guesses
        .iter()
        .flat_map(|guess| Clue::of_guess(guess, &file[guess.range()], file));
    known().add(clues);
}

/// Overwrites the secrets in a line, and leaves everything else at its offset.
pub fn blank_out(line: &str) -> String {
    let ranges = secret_ranges(&known(), line).into_iter();
    splice(
        line,
        ranges.map(|range| (range.clone(), "*".repeat(range.len()))),
    )
}

pub(super) fn masked(text: &str, ranges: Vec<Range<usize>>) -> String {
    let masks = ranges.into_iter().map(|range| {
        let lines = text[range.clone()].split('\n').map(|_| MASK);
        (range, Vec::from_iter(lines).join("\n"))
    });
    splice(text, masks)
}

fn secret_ranges(finder: &Finder, text: &str) -> Vec<Range<usize>> {
    let known = finder.find(text, Extent::Part);
    let guesses = detect::in_text(text, Syntax::Unknown);
    let guessed = guesses.iter().map(|guess| guess.range_beside(text, &known));
    merged(guessed.chain(known.iter().cloned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_secrets_without_ruining_the_log() {
        let mut finder = Finder::new();
        for value in [
            "1",
            "postgres",
            "swordfish",
            "made\"up/token",
            "4711",
            "k7;x",
            "my-redis-server;Rt92ä'm",
        ] {
            finder.add(Clue::of_value(value, "driver: postgres"));
        }
        for (text, expected) in [
            (
                "postgres 1 got password=1\nand token: postgres",
                "postgres 1 got password=***\nand token: ***",
            ),
            ("xswordfish!", "x***!"),
            (
                "AUTH 4711 or k7;x, not 147110",
                "AUTH *** or ***, not 147110",
            ),
            (r#"made\"up/token made%22up%2Ftoken"#, "*** ***"),
            (
                r#"made%22up/token made\"up\/token made\u0022up%2ftoken made&quot;up/token."#,
                "*** *** *** ***.",
            ),
            ("made it with made\"up/t", "made it with ***"),
            (
                "redis-server: Rt92ä'm: not found",
                "redis-server: ***: not found",
            ),
            (r"'my-redis-server;Rt92\xc3\xa4''m' ok", "'***' ok"),
            (
                "c3dvcmRmaXNo eHN3b3JkZmlzaA== 73776f726466697368",
                "*** eH***A== ***",
            ),
            ("db --token swordfish --port 1", "db --token *** --port 1"),
            ("db --token swordfish;x --port 1", "db --token ***"),
            ("Root Token: made by the store\nup", "Root Token: ***\nup"),
            (
                "PRIVATE KEY-----\nab\ncd\n-----END",
                "PRIVATE KEY-----\n***\n***\n-----END",
            ),
        ] {
            assert_eq!(masked(text, secret_ranges(&finder, text)), expected);
        }
    }
}
