use std::collections::BTreeMap;
use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Role;
use vocab::problem::{FieldPath, Problems, Validate};
use workloads::DriverKind;

use super::command::CommandTarget;
use crate::layout::UNPRIVILEGED;
use crate::{Durability, Layout, MemberCommand, REDIS_PORT, ReadGuarantee, Target};

const NAME: &str = "redis";

/// One unreplicated Redis server on the first server node.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Redis {
    /// The path of the server program. The default is `redis-server` on the node's PATH.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// With `fsync`, Redis syncs an append-only file before each reply. With `memory`, it writes no file.
    pub durability: Durability,
}

impl Validate for Redis {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        super::check_program(self.path.as_deref(), at, problems);
    }
}

impl Redis {
    /// This target as a `command` description.
    pub fn description(&self) -> CommandTarget {
        let program = self.path.as_deref().unwrap_or("redis-server");
        let append_only = match self.durability {
            Durability::Fsync => "yes",
            Durability::Memory => "no",
        };
        let start = [
            program,
            "--bind",
            "{address}",
            "--port",
            "{port}",
            "--dir",
            "{data}",
            "--appendonly",
            append_only,
            "--appendfsync",
            "always",
            "--save",
            "",
            // depbench admits only the nodes to a server.
            "--protected-mode",
            "no",
        ];
        CommandTarget {
            members: Some(NonZeroU32::MIN),
            user: Some(UNPRIVILEGED.to_owned()),
            start: start.map(str::to_owned).into(),
            version: [program, "--version"].map(str::to_owned).into(),
            ..CommandTarget::new(NAME, DriverKind::Resp, REDIS_PORT, self.durability)
        }
    }
}

impl Target for Redis {
    fn name(&self) -> &str {
        NAME
    }

    fn about(&self) -> &'static str {
        "one unreplicated Redis (Debian: redis-server), as an upper bound on performance"
    }

    fn durability(&self) -> Durability {
        self.durability
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        Some(ReadGuarantee::Leader)
    }

    fn driver(&self) -> DriverKind {
        self.description().driver()
    }

    fn roles(&self) -> Vec<Role> {
        self.description().roles()
    }

    fn members(&self, servers: usize) -> usize {
        self.description().members(servers)
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        self.description().member(layout, index)
    }

    fn constants(&self) -> BTreeMap<String, String> {
        super::settings(self)
    }

    fn package(&self) -> Option<&'static str> {
        Some("redis-server")
    }

    fn version_command(&self) -> Option<Vec<String>> {
        self.description().version_command()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout;

    #[test]
    fn runs_one_durable_member() {
        let redis = Redis::default();
        assert_eq!(redis.members(3), 1);
        let argv = redis.member(&layout::example(3), 0).argv.join(" ");
        assert!(
            argv.contains("--appendonly yes --appendfsync always"),
            "{argv}"
        );
    }
}
