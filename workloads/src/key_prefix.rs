//! The names of keys.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The number of digits that follow the prefix.
pub(crate) const KEY_DIGITS: usize = 12;

/// With its digits, a key must fit into the 32 bytes of MySQL's column.
const MAX_LENGTH: usize = 32 - KEY_DIGITS;

/// The text with which every key of a load begins. The default is for servers that depbench has started empty.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyPrefix(String);

impl KeyPrefix {
    /// Returns the name of the key with this number.
    pub fn key(&self, number: u64) -> String {
        format!("{self}{number:0KEY_DIGITS$}")
    }
}

impl Default for KeyPrefix {
    fn default() -> KeyPrefix {
        KeyPrefix("key:".to_owned())
    }
}

impl fmt::Display for KeyPrefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for KeyPrefix {
    type Err = String;

    fn from_str(text: &str) -> Result<KeyPrefix, String> {
        // No protocol has to escape these.
        let is_plain = |c: char| c.is_ascii_alphanumeric() || ":_-./".contains(c);
        if text.len() <= MAX_LENGTH && text.chars().all(is_plain) {
            Ok(KeyPrefix(text.to_owned()))
        } else {
            Err(format!(
                "expected at most {MAX_LENGTH} letters, digits and characters of `:_-./`"
            ))
        }
    }
}
