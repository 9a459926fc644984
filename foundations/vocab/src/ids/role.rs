//! The labels by which faults choose members.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{NameError, check_name};

/// A name is stored inline, so that a role can be copied.
const MAX_NAME_BYTES: usize = 24;

/// The current role of a member, as the target itself reports it. Any number of members may have the same role.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String", extend("examples" = ["leader", "follower", "pilot", "copilot"]))]
pub enum Role {
    /// Orders the writes of a leader-based system, or of one of its shards.
    Leader,
    /// Replicates what a leader orders.
    Follower,
    /// First of the two ordering replicas of Copilot.
    Pilot,
    /// Second of the two ordering replicas of Copilot.
    Copilot,
    /// Drives load.
    Client,
    /// A role that a description has named, such as `peer` or `storage`.
    Other(RoleName),
}

/// The name of a role that has no special meaning. It comes from parsing a [`Role`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RoleName([u8; MAX_NAME_BYTES]);

impl RoleName {
    fn as_str(&self) -> &str {
        let padded = str::from_utf8(&self.0).expect("a name is ASCII");
        padded.trim_end_matches('\0')
    }
}

impl fmt::Debug for RoleName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Role {
    /// The roles that exist without a description.
    pub const BUILT_IN: [Role; 5] = [
        Role::Leader,
        Role::Follower,
        Role::Pilot,
        Role::Copilot,
        Role::Client,
    ];

    /// The role as it is written.
    pub fn as_str(&self) -> &str {
        match self {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Pilot => "pilot",
            Role::Copilot => "copilot",
            Role::Client => "client",
            Role::Other(name) => name.as_str(),
        }
    }

    /// Whether a fault on `wanted` hits a member with this role. A pilot counts as a leader, so that one experiment can
    /// include both kinds of system.
    pub fn counts_as(self, wanted: Role) -> bool {
        self == wanted || (self, wanted) == (Role::Pilot, Role::Leader)
    }

    /// Whether a member with this role counts as a leader.
    pub fn leads(self) -> bool {
        self.counts_as(Role::Leader)
    }
}

impl FromStr for Role {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Role, NameError> {
        check_name("role", text, MAX_NAME_BYTES)?;
        let mut name = [0; MAX_NAME_BYTES];
        name[..text.len()].copy_from_slice(text.as_bytes());
        let built_in = Role::BUILT_IN
            .into_iter()
            .find(|role| role.as_str() == text);
        Ok(built_in.unwrap_or(Role::Other(RoleName(name))))
    }
}

impl TryFrom<String> for Role {
    type Error = NameError;

    fn try_from(text: String) -> Result<Role, NameError> {
        text.parse()
    }
}

impl From<Role> for String {
    fn from(role: Role) -> String {
        role.as_str().to_owned()
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_short_name_is_a_role() {
        assert_eq!("leader".parse(), Ok(Role::Leader));
        for text in ["storage", &"a".repeat(MAX_NAME_BYTES)] {
            assert_eq!(text.parse::<Role>().unwrap().to_string(), text);
        }
        for text in ["", "a b", "../a", &"a".repeat(MAX_NAME_BYTES + 1)] {
            assert!(text.parse::<Role>().is_err(), "{text}");
        }
    }
}
