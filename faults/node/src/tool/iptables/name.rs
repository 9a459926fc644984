use std::fmt;

use serde::{Deserialize, Serialize};

/// The name of a chain of ours: `DEPBENCH-` and up to 19 of `a-z A-Z 0-9 -`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ChainName(String);

impl ChainName {
    /// The beginning of the name of every chain of ours.
    pub const PREFIX: &str = "DEPBENCH-";

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl std::str::FromStr for ChainName {
    type Err = String;

    fn from_str(text: &str) -> Result<ChainName, String> {
        let rest = text.strip_prefix(ChainName::PREFIX);
        let fine = |rest: &str| {
            (1..=19).contains(&rest.len())
                && rest.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        };
        rest.is_some_and(fine)
            .then(|| ChainName(text.to_owned()))
            .ok_or_else(|| {
                format!(
                    "`{text}` is not the name of a depbench chain: expected `{}` followed by 1 to 19 letters, digits or dashes",
                    ChainName::PREFIX
                )
            })
    }
}

impl TryFrom<String> for ChainName {
    type Error = String;
    fn try_from(text: String) -> Result<ChainName, String> {
        text.parse()
    }
}

impl fmt::Display for ChainName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_chain_names_are_refused() {
        for text in [
            "",
            "FORWARD",
            "DEPBENCH-",
            "DEPBENCH-a b",
            "DEPBENCH-$(x)",
            "-F",
            "DEPBENCH-aaaaaaaaaaaaaaaaaaaa",
        ] {
            assert!(text.parse::<ChainName>().is_err(), "{text}");
        }
    }
}
