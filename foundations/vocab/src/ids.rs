//! Identifier types for nodes, faults, targets, runs and trials.

mod role;

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use role::{Role, RoleName};

/// Checks that `text` is safe in paths and as the name of a cgroup or a link. It must consist of 1 to `longest`
/// characters from `a-z A-Z 0-9 . _ -`, and start with a letter or a digit. `kind` appears in the error, as in "is not
/// a link name".
pub fn check_name(kind: &'static str, text: &str, longest: usize) -> Result<(), NameError> {
    let mut chars = text.chars();
    let first = chars.next().is_some_and(|c| c.is_ascii_alphanumeric());
    let rest = chars.all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'));
    (first && rest && text.len() <= longest)
        .then_some(())
        .ok_or_else(|| NameError {
            kind,
            text: text.to_owned(),
            longest,
        })
}

/// The error for a name that is not safe to use for a path or a kernel object.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{text}` is not a {kind}: expected 1 to {longest} letters, digits, dots, dashes or underscores, starting with a letter or digit"
)]
pub struct NameError {
    kind: &'static str,
    text: String,
    longest: usize,
}

macro_rules! name {
    ($(#[$doc:meta])* $name:ident up to $longest:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
        #[serde(try_from = "String", into = "String")]
        #[schemars(with = "String", extend("pattern" = "^[A-Za-z0-9][A-Za-z0-9._-]*$", "maxLength" = $longest))]
        pub struct $name(String);

        impl $name {
            /// The name as text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl FromStr for $name {
            type Err = NameError;
            fn from_str(text: &str) -> Result<Self, NameError> {
                check_name("name", text, $longest).map(|()| $name(text.to_owned()))
            }
        }

        impl TryFrom<String> for $name {
            type Error = NameError;
            fn try_from(text: String) -> Result<Self, NameError> {
                check_name("name", &text, $longest).map(|()| $name(text))
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> String {
                name.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

name! {
    /// The name of a node. In a local cluster, `s1`, `s2`, … are servers, `c1`, … are clients, and `hub` is the router between
    /// them. Remote machines may use their full host names.
    NodeName up to 100
}

name! {
    /// The name of a fault, by which sweeps and tables refer to it.
    FaultName up to 40
}

name! {
    /// The name of a system under test that is described in the experiment file.
    TargetName up to 40
}

name! {
    /// The name of an experiment.
    ExperimentName up to 40
}

name! {
    /// One execution of an experiment: `<experiment>-<UTC time>`; also the tag of everything it makes on a node.
    RunName up to 40
}

/// A phase of a trial. The phases run in this order.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The load runs, but is not yet included in the results.
    Warmup,
    /// The phase without faults, with which the later phases are compared.
    Baseline,
    /// The phase in which the faults are active.
    Fault,
    /// The phase after the faults have been cleared.
    Recovery,
}

impl Phase {
    /// All phases in chronological order.
    pub const ALL: [Phase; 4] = [
        Phase::Warmup,
        Phase::Baseline,
        Phase::Fault,
        Phase::Recovery,
    ];
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// Identifies one point of an experiment's sweep, such as `etcd,clients=64`. It is also used as a directory name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CellId(String);

impl CellId {
    /// Creates an ID from a cell's target and swept values. Characters that are unsafe in a path are replaced with `_`.
    pub fn new(text: &str) -> CellId {
        let safe =
            |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '=' | ',' | '%');
        CellId(
            text.chars()
                .map(|c| if safe(c) { c } else { '_' })
                .collect(),
        )
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for CellId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// One repetition of a cell; `number` counts from 1.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TrialId {
    /// The cell that is repeated.
    pub cell: CellId,
    /// The number of the trial within its cell, starting at 1.
    pub number: u32,
}

impl fmt::Display for TrialId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.cell, self.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_names_that_are_unsafe_in_paths() {
        assert!("s1".parse::<NodeName>().is_ok());
        let cloud = "ec2-203-0-113-11.eu-central-1.compute.amazonaws.com";
        assert!(cloud.parse::<NodeName>().is_ok());
        assert!(cloud.parse::<RunName>().is_err());
        for text in [
            "",
            ".",
            "../x",
            "-rf",
            "a/b",
            "a b",
            "$(x)",
            &"a".repeat(101),
        ] {
            assert!(text.parse::<NodeName>().is_err(), "{text}");
        }
    }

    #[test]
    fn cell_ids_replace_unsafe_characters() {
        assert_eq!(CellId::new("etcd,share=5%").as_str(), "etcd,share=5%");
        assert_eq!(CellId::new("a/../b").as_str(), "a_.._b");
    }
}
