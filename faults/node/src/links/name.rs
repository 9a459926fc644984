use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use vocab::ids::{NameError, check_name};

/// The name of a link: 1 to 15 of `a-z A-Z 0-9 . _ -`, starting with a letter or digit.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct LinkName(String);

impl LinkName {
    /// The name prefix of the links that we create in a namespace that is not ours.
    pub const PREFIX: &str = "db-";

    /// The loopback link.
    pub fn loopback() -> LinkName {
        LinkName("lo".to_owned())
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the name carries our tag.
    pub fn is_ours(&self) -> bool {
        self.0.starts_with(LinkName::PREFIX)
    }
}

impl FromStr for LinkName {
    type Err = NameError;

    fn from_str(text: &str) -> Result<LinkName, NameError> {
        check_name("link name", text, 15).map(|()| LinkName(text.to_owned()))
    }
}

impl TryFrom<String> for LinkName {
    type Error = NameError;
    fn try_from(text: String) -> Result<LinkName, NameError> {
        text.parse()
    }
}

impl fmt::Display for LinkName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_names_are_refused() {
        for text in [
            "",
            "-x",
            "../x",
            "a b",
            "a/b",
            "a\0b",
            "abcdefghijklmnop",
            "é",
        ] {
            assert!(text.parse::<LinkName>().is_err(), "{text:?}");
        }
        assert!("db-s1".parse::<LinkName>().unwrap().is_ours());
        assert!(!"eth0".parse::<LinkName>().unwrap().is_ours());
    }
}
