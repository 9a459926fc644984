use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;
use vocab::units::Span;

use super::{ClusterSpec, DiskSpec, HostKeys, LocalSpec, MachineSpec, SshLogin, SshSpec};

/// Where nodes come from, as a person may write it.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
#[expect(clippy::large_enum_variant, reason = "a cell has one")]
pub(super) enum Written {
    /// Nodes that all run on this machine.
    Local(LocalSpec),
    /// Machines that are reached over SSH.
    Ssh(SshSpec),
    /// Machines that are reached over SSH, taken from the groups `servers` and `clients` of an Ansible inventory in YAML.
    #[expect(dead_code, reason = "the loader has put its machines in before")]
    Inventory(Inventory),
}

/// An Ansible inventory. Its path is relative to the folder of the experiment file.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "only its schema is of use")]
pub(super) enum Inventory {
    /// The path of the inventory file.
    File(PathBuf),
    /// The path together with further settings of an `ssh` cluster.
    With(Box<Settings>),
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "only its schema is of use")]
pub(super) struct Settings {
    /// The path of the inventory file.
    file: PathBuf,
    /// Defaults for the login settings that the inventory does not give.
    login: Option<SshLogin>,
    /// Whether unknown host keys are accepted.
    host_keys: Option<HostKeys>,
    /// A configuration file for `ssh` instead of the user's own.
    config: Option<PathBuf>,
    /// Which disk servers write to.
    disk: Option<DiskSpec>,
    /// The part of its machine that each server may use.
    machine: Option<MachineSpec>,
    /// The numbers of the cores that each server is bound to.
    cores: Option<BTreeSet<u32>>,
    /// Builds of depbench for nodes of another architecture than this machine's.
    programs: Option<BTreeMap<String, PathBuf>>,
    /// How long a run waits for a lost node to return before the next trial. After that the run stops, and can be resumed.
    rejoin_within: Option<Span>,
    /// How long a node keeps its faults and servers without hearing from the controller.
    lease: Option<Span>,
    /// Further files and directories of this machine that every node needs, such as the modules that a script imports. The
    /// files that commands name are uploaded without being listed.
    upload: Option<Vec<PathBuf>>,
}

impl TryFrom<Written> for ClusterSpec {
    type Error = &'static str;

    fn try_from(written: Written) -> Result<ClusterSpec, Self::Error> {
        match written {
            Written::Local(spec) => Ok(ClusterSpec::Local(spec)),
            Written::Ssh(spec) => Ok(ClusterSpec::Ssh(spec)),
            Written::Inventory(_) => Err("an inventory cannot be swept, expected one path"),
        }
    }
}
