use std::fmt;

use serde::{Deserialize, Serialize};

const MAX_BYTES: usize = 24;

/// The length and the first bytes of a value. It has a fixed size, so that operations need no allocation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct Excerpt {
    length: u32,
    start: [u8; MAX_BYTES],
}

impl Excerpt {
    /// Keeps the start of `value`.
    pub fn of(value: &[u8]) -> Excerpt {
        let kept = value.len().min(MAX_BYTES);
        let mut start = [0; MAX_BYTES];
        start[..kept].copy_from_slice(&value[..kept]);
        Excerpt {
            length: value.len() as u32,
            start,
        }
    }

    /// The length of the whole value in bytes.
    pub fn length(&self) -> usize {
        self.length as usize
    }

    /// The bytes that were kept.
    pub fn start(&self) -> &[u8] {
        &self.start[..self.length().min(MAX_BYTES)]
    }
}

impl fmt::Display for Excerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let more = if self.length() > MAX_BYTES { "…" } else { "" };
        write!(
            f,
            "\"{}{more}\" ({} B)",
            self.start().escape_ascii(),
            self.length
        )
    }
}

/// In files, each byte is one Latin-1 character, because a value need not be UTF-8.
#[derive(Serialize, Deserialize)]
struct Stored {
    length: u32,
    start: String,
}

impl From<Excerpt> for Stored {
    fn from(excerpt: Excerpt) -> Stored {
        Stored {
            length: excerpt.length,
            start: excerpt.start().iter().copied().map(char::from).collect(),
        }
    }
}

impl From<Stored> for Excerpt {
    fn from(Stored { length, start }: Stored) -> Excerpt {
        let start = Vec::from_iter(start.chars().map(|character| character as u8));
        Excerpt {
            length,
            ..Excerpt::of(&start)
        }
    }
}
