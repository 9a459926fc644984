//! A system that a Compose file starts.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems};

use super::CommandTarget;

/// A Compose project, of which each trial gets a private copy. `depbench check compose.yaml` derives these fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ComposeSpec {
    /// The Compose file.
    pub file: String,
    /// The services that are the members, in the order of the nodes `s1`, `s2` and so on.
    pub members: Vec<String>,
    /// The clients' port of each member that does not use `port`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ports: BTreeMap<String, NonZeroU16>,
    /// The folders in a member's container that are put on its node's disk, in addition to the volumes that only this member uses.
    /// If services share such a folder, each member gets its own copy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub data: Vec<String>,
    /// The bound folders that begin empty instead of being copied, by their paths in the containers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub empty: Vec<String>,
    /// The services that are not started.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The services that are started but not waited for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub background: Vec<String>,
}

impl ComposeSpec {
    /// The names of the fields that a Compose file may set for itself.
    pub const OPTIONS: [&str; 6] = ["members", "ports", "data", "empty", "without", "background"];

    /// The port of the member at this position, if it has its own.
    pub fn port_of(&self, index: usize) -> Option<u16> {
        Some(self.ports.get(self.members.get(index)?)?.get())
    }

    /// Checks the target at `at`, to which this belongs.
    pub(super) fn check(&self, target: &CommandTarget, at: &FieldPath, problems: &mut Problems) {
        let replaced = [
            ("start", !target.start.is_empty()),
            ("prepare", !target.prepare.is_empty()),
            ("files", !target.files.is_empty()),
            ("version", !target.version.is_empty()),
            ("user", target.user.is_some()),
            ("members", target.members.is_some()),
        ];
        for (field, _) in replaced.into_iter().filter(|(_, is_set)| *is_set) {
            problems.add(
                at.key(field),
                format!("`compose` takes the place of `{field}`"),
            );
        }
        let at = at.key("compose");
        if self.members.is_empty() {
            problems.add(at.key("members"), "name the services that are the members");
        }
        for (index, name) in self.members.iter().enumerate() {
            if self.members[..index].contains(name) || self.without.contains(name) {
                problems.add(
                    at.key("members").index(index),
                    format!("the service `{name}` is listed twice"),
                );
            }
        }
        for name in self
            .ports
            .keys()
            .filter(|name| !self.members.contains(name))
        {
            problems.add(
                at.key("ports").key(name),
                format!("`{name}` is not one of the members"),
            );
        }
        for (field, paths) in [("data", &self.data), ("empty", &self.empty)] {
            for (index, path) in paths.iter().enumerate() {
                if !path.trim_end_matches('/').starts_with('/') {
                    problems.add(
                        at.key(field).index(index),
                        "expected the path of a folder in the container, such as /var/lib/db",
                    );
                }
            }
        }
    }
}
