use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Role;
use vocab::problem::{FieldPath, Problems, Validate};
use workloads::depfast_cpp::{CppBuild, CppProtocol};
use workloads::{DriverKind, Workload};

use crate::supervisor::depfast_cpp::CppMember;
use crate::{Durability, Layout, LoadProblem, MemberCommand, MemberTask, ReadGuarantee, Target};

/// The C++ artifact of the DepFast paper (branch `atc_ae`), from your own build; 3 or 5 servers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DepfastCpp {
    /// The checkout with `build/deptran_server` and the `src/deptran/rcc_rpc.h` of the same build. It is required, and must
    /// exist on every node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The replication protocol that the servers run.
    pub protocol: CppProtocol,
    /// The number of rows that each server creates when it starts. It must be at least the number of keys in the workload.
    pub rows: u32,
    /// For `raft`, `fsync` syncs the log and `memory` discards it. `copilot` writes no log.
    pub durability: Durability,
}

impl Default for DepfastCpp {
    fn default() -> Self {
        DepfastCpp {
            path: None,
            protocol: CppProtocol::default(),
            rows: 100_000,
            durability: Durability::default(),
        }
    }
}

impl Validate for DepfastCpp {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let folder = "the checkout with `build/deptran_server`";
        super::check_build(self.path.as_deref(), folder, at, problems);
    }
}

impl DepfastCpp {
    fn build(&self) -> CppBuild {
        CppBuild {
            folder: self.path.clone().unwrap_or_default().into(),
            protocol: self.protocol,
        }
    }
}

impl Target for DepfastCpp {
    fn name(&self) -> &'static str {
        "depfast-cpp"
    }

    fn about(&self) -> &'static str {
        "the papers' C++ artifact, Raft and Copilot, from your own build"
    }

    fn durability(&self) -> Durability {
        match self.protocol {
            CppProtocol::Raft => self.durability,
            CppProtocol::Copilot => Durability::Memory,
        }
    }

    fn reads(&self) -> Option<ReadGuarantee> {
        None
    }

    fn driver(&self) -> DriverKind {
        DriverKind::Deptran
    }

    fn constants(&self) -> BTreeMap<String, String> {
        super::settings(&DepfastCpp {
            durability: self.durability(),
            ..self.clone()
        })
    }

    fn client_build(&self) -> Option<CppBuild> {
        Some(self.build())
    }

    fn can_restart(&self) -> bool {
        false
    }

    fn roles(&self) -> Vec<Role> {
        match self.protocol {
            CppProtocol::Raft => vec![Role::Leader, Role::Follower],
            CppProtocol::Copilot => vec![Role::Pilot, Role::Copilot, Role::Follower],
        }
    }

    fn size_problem(&self, members: usize) -> Option<String> {
        (!matches!(members, 3 | 5))
            .then(|| format!("depfast-cpp runs on 3 or 5 servers, not on {members}"))
    }

    fn load_problem(&self, workload: &Workload) -> Option<LoadProblem> {
        let most = match self.protocol {
            CppProtocol::Raft => 10_000,
            CppProtocol::Copilot => 200,
        };
        let (field, problem) = if workload.command.is_some() {
            (
                "command",
                "is the only one that speaks its protocol".to_owned(),
            )
        } else if let Some(field) = workload.built_in_client_fields().next() {
            (field, "cannot do this".to_owned())
        } else if workload.is_open() {
            ("mode", "supports only a closed loop".to_owned())
        } else if workload.sample_keys > 0 {
            (
                "sample_keys",
                "does not report the values that it reads".to_owned(),
            )
        } else if workload.max_clients().get() > most {
            ("clients", format!("supports at most {most} clients"))
        } else if workload.keys.count() > self.rows.into() {
            (
                "keys",
                format!("finds only {} keys: raise `rows` of the target", self.rows),
            )
        } else {
            return None;
        };
        Some(LoadProblem {
            field,
            problem: format!("the client of depfast-cpp {problem}"),
        })
    }

    fn limitation(&self) -> Option<&'static str> {
        Some(
            "depfast-cpp is driven by its own client, with integers of 4 bytes as keys and values, one connection to each server and no timeout",
        )
    }

    fn member(&self, layout: &Layout, index: usize) -> MemberCommand {
        let member = CppMember {
            build: self.build(),
            durability: self.durability(),
            rows: self.rows.into(),
            index,
            members: layout.ips(),
            data: layout.members[index].data.clone(),
            is_connected: false.into(),
        };
        MemberCommand::of(MemberTask::DepfastCpp(member).argv(layout))
    }

    fn build_files(&self) -> Vec<String> {
        let files = [self.build().program(), self.build().header()];
        files.map(|file| file.to_string_lossy().into_owned()).into()
    }
}
