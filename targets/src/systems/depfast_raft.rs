use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;
use workloads::DriverKind;

use crate::{Durability, Layout, MemberCommand, ReadGuarantee, Target, built_in};

/// DepFast-Raft, served by depbench itself (`depbench serve raft`).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DepfastRaft {
    /// Another build of depbench that serves it; without it, the one that runs the experiment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// What an acknowledged write has survived.
    pub durability: Durability,
    /// A follower that hears nothing for this long, up to twice as long, stands for election.
    pub election_timeout: Span,
    /// How often an idle leader says that it lives.
    pub heartbeat: Span,
    /// How a read is known to be current.
    pub reads: Reads,
    /// Whether a leader that finds itself slow (starved of CPU, slow flushes) hands leadership to a healthy follower.
    pub mitigation: bool,
}

/// How a read is known to be current.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Reads {
    /// A majority answers the leader first.
    #[default]
    Quorum,
    /// Or a majority has answered it lately; that needs clocks whose rates differ by less than a tenth.
    Lease,
}

impl Default for DepfastRaft {
    fn default() -> Self {
        DepfastRaft {
            path: None,
            durability: Durability::Fsync,
            election_timeout: Span::millis(500),
            heartbeat: Span::millis(50),
            reads: Reads::Quorum,
            mitigation: false,
        }
    }
}

impl Validate for DepfastRaft {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        super::check_program(self.path.as_deref(), at, problems);
        if self.heartbeat == Span::ZERO {
            problems.add(
                at.key("heartbeat"),
                "a heartbeat every 0s would never rest; expected a time such as 100ms",
            );
        }
        let timeout = ("election_timeout", self.election_timeout);
        built_in::check_timeout("leader", timeout, self.heartbeat, at, problems);
    }
}

impl Target for DepfastRaft {
    fn name(&self) -> &'static str {
        "depfast-raft"
    }

    fn about(&self) -> &'static str {
        "DepFast-Raft, built in: Raft on DepFast quorum events, Redis protocol"
    }

    fn durability(&self) -> Durability {
        self.durability
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        Some(match self.reads {
            Reads::Quorum => ReadGuarantee::Quorum,
            Reads::Lease => ReadGuarantee::Leader,
        })
    }

    fn driver(&self) -> DriverKind {
        DriverKind::Resp
    }

    fn has_sessions(&self) -> bool {
        true
    }

    fn loses_state_on_restart(&self) -> bool {
        self.durability == Durability::Memory
    }

    fn is_traced(&self) -> bool {
        true
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        built_in::member(
            "raft",
            self.path.as_deref(),
            layout,
            index,
            self.constants(),
        )
    }

    fn version_command(&self) -> Option<Vec<String>> {
        Some(vec![self.path.clone()?, "--version".into()])
    }

    fn constants(&self) -> BTreeMap<String, String> {
        super::settings(self)
    }
}
