use std::fmt;

use serde::de::{self, Expected, Unexpected};

/// Why a value could not be read, and its path from the root.
#[derive(Debug)]
pub(super) struct ReadError {
    /// The index of the child at each level, innermost first.
    indices: Vec<usize>,
    /// Whether the error is about the key or the value at that path.
    pub(super) part: PathStep,
    pub(super) kind: ReadErrorKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PathStep {
    Key,
    Value,
}

/// Names that serde knows to be valid.
pub(super) type ValidNames = &'static [&'static str];

#[derive(Debug)]
pub(super) enum ReadErrorKind {
    /// The message of a type's own parser.
    Message(String),
    /// The value has the wrong type.
    Type {
        found: FoundValue,
        expected: String,
    },
    UnknownField {
        name: String,
        expected: ValidNames,
    },
    UnknownVariant {
        name: String,
        expected: ValidNames,
    },
    MissingField(&'static str),
    /// A choice that must be one of these names was written as something else.
    NoChoice {
        found: String,
        expected: ValidNames,
    },
    /// A choice that takes settings was written as a bare word.
    BareChoice(String),
    /// A choice without settings was given some.
    ChoiceWithSettings(String),
    /// The value was invalid and has already been removed.
    Pruned,
}

/// A value of the wrong type.
#[derive(Debug)]
pub(super) enum FoundValue {
    Nothing,
    Unsigned(u64),
    /// The description of any other value.
    Other(String),
}

impl From<Unexpected<'_>> for FoundValue {
    fn from(found: Unexpected<'_>) -> FoundValue {
        FoundValue::Other(match found {
            Unexpected::Unit => return FoundValue::Nothing,
            Unexpected::Unsigned(number) => return FoundValue::Unsigned(number),
            Unexpected::Signed(number @ 0..) => return FoundValue::Unsigned(number.unsigned_abs()),
            Unexpected::Signed(number) => format!("`{number}`"),
            Unexpected::Bool(truth) => format!("`{truth}`"),
            Unexpected::Float(number) => format!("`{number}`"),
            Unexpected::Str(text) => format!("the text `{text}`"),
            Unexpected::Seq => "a list".to_owned(),
            Unexpected::Map | Unexpected::StructVariant => "a map".to_owned(),
            other => other.to_string(),
        })
    }
}

impl fmt::Display for FoundValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FoundValue::Nothing => f.write_str("nothing"),
            FoundValue::Unsigned(number) => write!(f, "`{number}`"),
            FoundValue::Other(description) => f.write_str(description),
        }
    }
}

impl ReadError {
    pub(super) fn new(kind: ReadErrorKind) -> ReadError {
        ReadError {
            indices: Vec::new(),
            part: PathStep::Value,
            kind,
        }
    }

    /// Makes the error's path relative to the parent, in which the node has the index `child`.
    pub(super) fn inside(mut self, child: usize) -> ReadError {
        self.indices.push(child);
        self
    }

    /// Points the error to the key of the entry `child`.
    pub(super) fn at_key(mut self, child: usize) -> ReadError {
        self.part = PathStep::Key;
        self.inside(child)
    }

    /// The index of the child at each level, from the root.
    pub(super) fn path(&self) -> Vec<usize> {
        self.indices.iter().rev().copied().collect()
    }
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.kind)
    }
}

impl std::error::Error for ReadError {}

impl de::Error for ReadError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        ReadError::new(ReadErrorKind::Message(message.to_string()))
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        wrong_type(found, expected)
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        wrong_type(found, expected)
    }

    fn unknown_variant(name: &str, expected: ValidNames) -> Self {
        ReadError::new(ReadErrorKind::UnknownVariant {
            name: name.to_owned(),
            expected,
        })
    }

    fn unknown_field(name: &str, expected: ValidNames) -> Self {
        ReadError::new(ReadErrorKind::UnknownField {
            name: name.to_owned(),
            expected,
        })
    }

    fn missing_field(name: &'static str) -> Self {
        ReadError::new(ReadErrorKind::MissingField(name))
    }
}

fn wrong_type(found: Unexpected<'_>, expected: &dyn Expected) -> ReadError {
    ReadError::new(ReadErrorKind::Type {
        found: found.into(),
        expected: expected.to_string(),
    })
}
