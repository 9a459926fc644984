//! Finds secrets in a text by their value, however they are spelled.

use std::collections::BTreeSet;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::detect::{Guess, is_secret_name};
use super::{merged, spellings};

/// Shorter texts occur anywhere by chance, so hiding them would ruin a log, and the gaps would give them away.
const MIN_LENGTH: usize = 4;

/// From this length on, a text that mixes kinds of characters does not occur by chance even inside a word.
const MIN_DISTINCT_LENGTH: usize = 6;

/// Longer values without capitals or punctuation are hardly words or numbers that mean something else.
const MAX_WORD_LENGTH: usize = 11;

/// The same for a part of a secret that reads like plain words, such as `redis-server`.
const MAX_PHRASE_LENGTH: usize = 17;

/// A URL inside JSON has two layers of escapes.
const MAX_ESCAPE_DEPTH: usize = 2;

/// The size of the index. The larger it is, the fewer places of a text need a closer look.
const BUCKETS: usize = 1 << 16;

/// One line that is known about a secret.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Clue {
    /// The secret is this text.
    Value(String),
    /// The secret is some start of this text.
    Start(String),
}

impl Clue {
    /// The clues to a value. An ordinary word gives none if it is a label, or if the results show it anyway in `public`.
    pub(super) fn of_value<'a>(value: &'a str, public: &'a str) -> impl Iterator<Item = Clue> {
        let is_shown =
            |line: &str| is_ordinary(line) && (is_secret_name(line) || public.contains(line));
        // Messages quote single lines.
        let lines = value.lines().map(str::trim);
        lines
            .filter(move |line| line.len() >= MIN_LENGTH && !is_shown(line))
            .map(|line| Clue::Value(line.to_owned()))
    }

    /// The clues to a guess whose end is unknown. `literal` is its text up to the first placeholder.
    pub(super) fn of_guess(guess: &Guess, literal: &str, public: &str) -> Vec<Clue> {
        let likely = guess.likely.start - guess.start..guess.likely.end - guess.start;
        let mut clues = Vec::from_iter(Clue::of_value(
            literal.get(likely).unwrap_or_default(),
            public,
        ));
        let line = literal.lines().next().unwrap_or_default().trim();
        for line in [line, line.strip_prefix(['"', '\'']).unwrap_or(line)] {
            let word = line.split_whitespace().next().unwrap_or_default();
            clues.extend(Clue::of_value(word, public));
            clues.extend((!is_ordinary(line)).then(|| Clue::Start(line.to_owned())));
        }
        clues
    }
}

/// How much of a secret a text must hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    /// All of it, as in an experiment.
    Whole,
    /// Any part that could not be there by chance. Programs cut their messages, and split what they take for several words.
    Part,
}

struct Pattern {
    text: String,
    /// Whether a part counts that does not begin where the pattern does.
    is_value: bool,
}

/// A set of secrets that can be searched for.
pub(super) struct Finder {
    clues: BTreeSet<Clue>,
    patterns: Vec<Pattern>,
    /// Lists of the patterns and offsets at which three bytes occur.
    places: Vec<Vec<(usize, usize)>>,
    /// For each [`bucket`], the number of its list counted from 1, or 0. It is empty if there is no pattern.
    index: Vec<usize>,
}

impl Finder {
    pub(super) const fn new() -> Finder {
        Finder {
            clues: BTreeSet::new(),
            patterns: Vec::new(),
            places: Vec::new(),
            index: Vec::new(),
        }
    }

    pub(super) fn clues(&self) -> &BTreeSet<Clue> {
        &self.clues
    }

    pub(super) fn add(&mut self, clues: impl IntoIterator<Item = Clue>) {
        for clue in clues {
            if !self.clues.insert(clue.clone()) {
                continue;
            }
            let (Clue::Value(text) | Clue::Start(text)) = &clue;
            let is_value = matches!(clue, Clue::Value(_));
            for variant in spellings::variants(text) {
                self.add_pattern(variant, is_value);
            }
            if is_value && text.len() >= MIN_DISTINCT_LENGTH {
                for encoded in spellings::encodings(text) {
                    self.add_pattern(encoded, false);
                }
            }
        }
    }

    fn add_pattern(&mut self, text: String, is_value: bool) {
        if text.len() < MIN_LENGTH {
            return;
        }
        if self.index.is_empty() {
            self.index = vec![0; BUCKETS];
        }
        let offsets = if is_value { text.len() - 2 } else { 2 };
        for offset in 0..offsets {
            let list = &mut self.index[bucket(text.as_bytes(), offset)];
            if *list == 0 {
                self.places.push(Vec::new());
                *list = self.places.len();
            }
            self.places[*list - 1].push((self.patterns.len(), offset));
        }
        self.patterns.push(Pattern { text, is_value });
    }

    /// The sorted and separate ranges of a text that hold secrets.
    pub(super) fn find(&self, text: &str, extent: Extent) -> Vec<Range<usize>> {
        if self.index.is_empty() {
            return Vec::new();
        }
        merged(self.find_escaped(text, extent, MAX_ESCAPE_DEPTH))
    }

    fn find_escaped(&self, text: &str, extent: Extent, depth: usize) -> Vec<Range<usize>> {
        let mut found = self.find_plain(text, extent);
        if depth > 0 {
            for view in spellings::unescaped(text) {
                let inner = self.find_escaped(&view.text, extent, depth - 1);
                found.extend(inner.iter().map(|range| view.origin(range)));
            }
        }
        found
    }

    fn find_plain(&self, text: &str, extent: Extent) -> Vec<Range<usize>> {
        let (bytes, length, index) = (text.as_bytes(), text.len(), self.index.as_slice());
        let (mut found, mut at) = (Vec::new(), 0);
        while at + 3 <= length {
            let list = index[bucket(bytes, at)];
            if list > 0 {
                found.extend(
                    self.places[list - 1]
                        .iter()
                        .filter_map(|&(pattern, offset)| {
                            self.patterns[pattern].found_at(offset, text, at, extent)
                        }),
                );
            }
            // Any `MIN_LENGTH` bytes include three that begin at an even offset.
            at += 2;
        }
        found
    }
}

impl Pattern {
    /// The range of `text` around `at` that agrees with this pattern around `offset`, if it counts as the secret.
    fn found_at(
        &self,
        offset: usize,
        text: &str,
        at: usize,
        extent: Extent,
    ) -> Option<Range<usize>> {
        let (own, other) = (self.text.as_bytes(), text.as_bytes());
        let agrees = |(own, other): &(&u8, &u8)| folded(**own) == folded(**other);
        if folded(own[offset]) != folded(other[at]) {
            return None;
        }
        let earlier = own[..offset].iter().rev().zip(other[..at].iter().rev());
        let before = earlier.take(2).take_while(agrees).count();
        // Otherwise the search has seen this range one step ago.
        if before == 2 {
            return None;
        }
        let after = own[offset..].iter().zip(&other[at..]);
        let after = after.take_while(agrees).count();
        let range = text.ceil_char_boundary(at - before)..text.floor_char_boundary(at + after);
        let part = text.get(range.clone())?.trim_end();
        let range = range.start..range.start + part.len();
        let (is_start, is_end) = (before == offset, offset + after == own.len());

        let is_secret = if part.len() < MIN_LENGTH || !is_start && !self.is_value {
            false
        } else if is_start && is_end {
            let is_word = part.bytes().all(|byte| byte.is_ascii_alphanumeric());
            let may_be_other = is_word
                && (part.len() < MIN_DISTINCT_LENGTH
                    || extent == Extent::Whole && is_ordinary(part));
            !may_be_other || stands_alone(text, &range)
        } else if extent == Extent::Whole {
            !self.is_value && is_distinct(part)
        } else {
            let rest = &text[range.end..];
            is_distinct(part)
                || is_start && (rest.is_empty() || rest.starts_with(['…', '`']))
                || is_end && range.start == 0 && part.len() >= MIN_DISTINCT_LENGTH
        };
        is_secret.then_some(range)
    }
}

/// Forms write a space as `+`.
const fn folded(byte: u8) -> usize {
    (if byte == b'+' { b' ' } else { byte }) as usize
}

fn bucket(bytes: &[u8], at: usize) -> usize {
    ((folded(bytes[at]) * 1621) ^ (folded(bytes[at + 1]) * 40503) ^ folded(bytes[at + 2])) % BUCKETS
}

/// Whether a value could also be an ordinary word or number, like `postgres` or `1`.
fn is_ordinary(value: &str) -> bool {
    let is_uniform =
        value.bytes().all(|c| c.is_ascii_lowercase()) || value.bytes().all(|c| c.is_ascii_digit());
    value.len() < MIN_DISTINCT_LENGTH || is_uniform && value.len() <= MAX_WORD_LENGTH
}

/// Whether a part of a secret is unlike the words and numbers that any text has.
fn is_distinct(part: &str) -> bool {
    let is_separator = |byte: &u8| b" -_./:=".contains(byte);
    let only = |text: &str, is_kind: fn(&u8) -> bool| {
        let mut bytes = text.bytes();
        bytes.all(|byte| is_kind(&byte) || is_separator(&byte))
    };
    let uncapitalised = part.strip_prefix(|c: char| c.is_ascii_uppercase());
    let is_plain = only(uncapitalised.unwrap_or(part), u8::is_ascii_lowercase)
        || only(part, u8::is_ascii_uppercase)
        || only(part, u8::is_ascii_digit);
    part.len() > MAX_PHRASE_LENGTH || part.len() >= MIN_DISTINCT_LENGTH && !is_plain
}

/// Whether a word is no part of a longer name or path. `mysql -pWORD` joins it to an option.
fn stands_alone(text: &str, word: &Range<usize>) -> bool {
    fn joins(mut neighbours: impl Iterator<Item = char>) -> bool {
        let mut next = neighbours.next();
        if matches!(next, Some('-' | '.' | '/')) {
            next = neighbours.next();
        }
        next.is_some_and(|c| c.is_alphanumeric() || c == '_')
    }
    let (before, after) = (&text[..word.start], &text[word.end..]);
    (before.ends_with("-p") || !joins(before.chars().rev())) && !joins(after.chars())
}
