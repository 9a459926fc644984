//! Validation errors that point to a field of the input, and spelling suggestions.
//!
//! Crates that own a part of the experiment file report problems by field path. The loader maps each path to a file, a
//! line and a column, and prints the problems.

use std::fmt;

/// The path of a field from the root of the document, such as `faults[0].type.cpu.quota.share`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub struct FieldPath(Vec<PathSegment>);

/// One step of a path.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum PathSegment {
    /// A key of a map.
    Key(String),
    /// An index into a list.
    Index(usize),
}

impl FieldPath {
    /// The whole document.
    pub fn root() -> FieldPath {
        FieldPath::default()
    }

    /// The field `key` of the map at this path.
    #[must_use]
    pub fn key(&self, key: &str) -> FieldPath {
        self.with(PathSegment::Key(key.to_owned()))
    }

    /// The element `index` of the list at this path.
    #[must_use]
    pub fn index(&self, index: usize) -> FieldPath {
        self.with(PathSegment::Index(index))
    }

    /// The steps from the root.
    pub fn segments(&self) -> &[PathSegment] {
        &self.0
    }

    fn with(&self, segment: PathSegment) -> FieldPath {
        let mut path = self.clone();
        path.0.push(segment);
        path
    }
}

impl fmt::Display for FieldPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, segment) in self.0.iter().enumerate() {
            match segment {
                PathSegment::Key(key) if position == 0 => f.write_str(key)?,
                PathSegment::Key(key) => write!(f, ".{key}")?,
                PathSegment::Index(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}

/// A validation error in one field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{at}: {message}")]
pub struct Problem {
    /// The field that has the problem.
    pub at: FieldPath,
    /// A lower-case description of the error, including what was expected.
    pub message: String,
    /// A suggested fix, if the message does not make it obvious.
    pub help: Option<String>,
}

/// Further problems are dropped, because a longer list would not be read.
const MAX_PROBLEMS: usize = 100;

/// Collects problems, so that a person sees all of them at once.
#[derive(Debug, Default)]
pub struct Problems(Vec<Problem>);

impl Problems {
    /// Adds a problem.
    pub fn add(&mut self, at: FieldPath, message: impl Into<String>) {
        self.push(Problem {
            at,
            message: message.into(),
            help: None,
        });
    }

    /// Adds a problem together with its remedy.
    pub fn add_with_help(
        &mut self,
        at: FieldPath,
        message: impl Into<String>,
        help: impl Into<String>,
    ) {
        self.push(Problem {
            at,
            message: message.into(),
            help: Some(help.into()),
        });
    }

    /// Whether the limit on problems has been reached, so that validation can stop.
    pub fn is_full(&self) -> bool {
        self.0.len() >= MAX_PROBLEMS
    }

    fn push(&mut self, problem: Problem) {
        if !self.is_full() {
            self.0.push(problem);
        }
    }

    /// Returns the problems in the order in which they were found.
    pub fn into_vec(self) -> Vec<Problem> {
        self.0
    }
}

/// Validates a part of the experiment file beyond the types of its fields.
pub trait Validate {
    /// Adds the errors of this value to `problems`. `at` is the value's path in the document.
    fn validate(&self, at: &FieldPath, problems: &mut Problems);
}

/// Longer texts are neither corrected nor suggested, because the edit distance takes time and memory proportional to
/// the product of the two lengths.
pub const MAX_SUGGESTION_BYTES: usize = 128;

/// Words that people write for one another, although their spellings are not alike.
const SYNONYMS: [(&str, &str); 5] = [
    ("latency", "delay"),
    ("delay", "latency"),
    ("bandwidth", "rate"),
    ("freeze", "pause"),
    ("median", "p50"),
];

/// Returns the candidate that is most similar to `text`, if it is close enough to be a plausible correction.
pub fn nearest<'a>(text: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if text.len() > MAX_SUGGESTION_BYTES {
        return None;
    }
    let candidates = Vec::from_iter(candidates);
    let meant = SYNONYMS.map(|(word, synonym)| text.replace(word, synonym));
    if let Some(found) = candidates
        .iter()
        .find(|candidate| meant.iter().any(|name| name == *candidate))
    {
        return Some(found);
    }
    candidates
        .into_iter()
        .filter(|candidate| candidate.len() <= MAX_SUGGESTION_BYTES)
        .map(|candidate| {
            (
                strsim::damerau_levenshtein(&text.to_lowercase(), candidate),
                candidate,
            )
        })
        .min()
        .filter(|(distance, candidate)| *distance <= (candidate.len().max(text.len()) / 2).max(1))
        .map(|(_, candidate)| candidate)
}

/// Whether `text` differs from `name` by one substitution, insertion, deletion or transposition.
pub fn is_typo(text: &str, name: &str) -> bool {
    text.len().max(name.len()) <= MAX_SUGGESTION_BYTES
        && strsim::damerau_levenshtein(text, name) == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_paths_with_keys_and_indices() {
        let path = FieldPath::root()
            .key("faults")
            .index(0)
            .key("type")
            .key("cpu.quota");
        assert_eq!(path.to_string(), "faults[0].type.cpu.quota");
    }

    #[test]
    fn the_nearest_name_is_found() {
        assert_eq!(
            nearest("cpu.qouta", ["cpu.quota", "net.delay"]),
            Some("cpu.quota")
        );
        assert_eq!(
            nearest("worklaod", ["workload", "phases"]),
            Some("workload")
        );
        assert_eq!(nearest("zzzzzzzz", ["workload", "phases"]), None);
    }
}
