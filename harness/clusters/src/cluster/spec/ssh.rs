mod check;
mod examples;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::NodeName;
use vocab::units::Span;

use super::{Admit, DiskSpec, MachineSpec};
use crate::agent::DEFAULT_LEASE;

/// Machines that are reached with the user's own `ssh`: its configuration, keys, agent, known hosts and jump hosts apply.
///
/// A node's `login` overrides the `login` of the cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SshSpec {
    /// The machines.
    pub nodes: Vec<SshNode>,
    /// The login settings for all nodes. Each node can override them.
    #[serde(default)]
    pub login: SshLogin,
    /// Whether unknown host keys are accepted. The default is `StrictHostKeyChecking` of the ssh configuration. If that is not
    /// set, they are rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_keys: Option<HostKeys>,
    /// A configuration file for `ssh` instead of the user's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config: Option<PathBuf>,
    /// Which disk servers write to.
    #[serde(default = "shared")]
    pub disk: DiskSpec,
    /// The part of its machine that each server may use. The default is the whole machine.
    #[serde(default, skip_serializing_if = "MachineSpec::is_empty")]
    pub machine: MachineSpec,
    /// The numbers of the cores that each server is bound to, such as `[0]`. The default is all cores. With root, the programs of
    /// contention faults are bound to them too. Without a `cpuset` controller, only those of `cpu.contention` are.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub cores: BTreeSet<u32>,
    /// Local paths of depbench builds for nodes with a different architecture, keyed by the node's `uname -m`:
    /// `{aarch64: ./depbench-aarch64}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub programs: BTreeMap<String, PathBuf>,
    /// How long a run waits for a lost node to return, counted from the end of the trial. After that the run stops, and can be
    /// resumed.
    #[serde(default = "five_minutes")]
    pub rejoin_within: Span,
    /// How long a node keeps its faults and servers without hearing from the controller, from 3s to 5m. After that, the node
    /// undoes everything and is lost for this trial.
    #[serde(default = "default_lease")]
    pub lease: Span,
    /// Further files and directories of this machine that every node needs, such as the modules that a script imports. The
    /// files that commands name are uploaded without being listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub upload: Vec<PathBuf>,
}

/// A machine that is reached over SSH.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SshNode {
    /// The name of the node in the experiment and in the results.
    pub name: NodeName,
    /// A host name, an address, or an alias from the ssh configuration. The default is the node's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// Whether the machine is a server, a client or both. If it is both, the load generator competes with the server that is
    /// measured.
    pub roles: BTreeSet<SshRole>,
    /// The address on which the server listens, and at which the other nodes reach it. The default is the address at which sshd
    /// accepted the controller's connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_address: Option<IpAddr>,
    /// The network interface to the other nodes, such as `eth1`. The default is the interface that has `data_address`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interface: Option<String>,
    /// The block device that holds the server's data, such as `/dev/vdb`. The default is the device of the data directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<PathBuf>,
    /// How the machine is prepared for a run.
    #[serde(default, skip_serializing_if = "Preparation::is_empty")]
    pub prepare: Preparation,
    /// The login settings for this node.
    #[serde(default)]
    pub login: SshLogin,
}

/// How the machine is prepared for a run.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Preparation {
    /// Creates a file system for the server's data and mounts it during the run. All data on the device is lost, so you must
    /// confirm it with `--yes-format NODE:DEVICE`. A device that is in use or holds anything else is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mkfs: Option<Mkfs>,
}

/// A file system to be made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Mkfs {
    /// The block device, such as `/dev/vdb`.
    pub device: PathBuf,
    /// The type of the file system.
    #[serde(default)]
    pub r#type: FileSystem,
}

/// A kind of file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum FileSystem {
    /// The ext4 file system. The node needs `mkfs.ext4` and `blkid`, and formatting may take up to 15 minutes.
    #[default]
    Ext4,
}

/// The role of a machine in the cluster.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum SshRole {
    /// Runs a member of the target.
    Server,
    /// Generates the load.
    Client,
}

/// How to log in to a machine and run depbench on it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SshLogin {
    /// The account. The default comes from the ssh configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The port. The default comes from the ssh configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<NonZeroU16>,
    /// The file with the private key. The default comes from the ssh configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<PathBuf>,
    /// How to become root, which most faults require. The default is `sudo`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub r#become: Option<Become>,
    /// The path of a depbench that is installed on the node. It must be the same build as the controller, or as the entry of
    /// `programs` for its architecture. By default depbench is uploaded to the account's cache directory, once per build.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<PathBuf>,
    /// The directory for data, logs and the undo journal. The default is `/var/lib/depbench` for root, and under the home
    /// directory for other users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_dir: Option<PathBuf>,
    /// Whether a server is refused unless a file system is mounted at `state_dir`. The default is `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub require_mount: Option<bool>,
    /// Who may reach the servers on the machine. The default is `nodes`, which needs root, and `iptables` or `nft`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admit: Option<Admit>,
}

/// How to become root on a machine. It must work without a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Become {
    /// With `sudo -n`, unless the account is root.
    #[default]
    Sudo,
    /// With `doas -n`, unless the account is root.
    Doas,
    /// Stays unprivileged, so faults that require root are not available.
    None,
}

/// Whether unknown host keys are accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HostKeys {
    /// Every host's key must be in the known hosts.
    Strict,
    /// A new host's key is added; a changed one is refused.
    AcceptNew,
}

impl SshSpec {
    /// The names of the nodes of a role: `s2` before `s10`.
    pub(super) fn names(&self, role: SshRole) -> Vec<String> {
        let of_role = self.nodes.iter().filter(|node| node.roles.contains(&role));
        let mut names: Vec<String> = of_role.map(|node| node.name_as(role)).collect();
        names.sort_by_key(|name| (name.len(), name.clone()));
        names
    }
}

impl Preparation {
    fn is_empty(&self) -> bool {
        *self == Preparation::default()
    }
}

impl SshNode {
    /// Returns the machine's node name in this role. A machine with both roles has a separate name as a client.
    pub(in crate::cluster) fn name_as(&self, role: SshRole) -> String {
        match (role, self.roles.len()) {
            (SshRole::Client, 2) => format!("{}-load", self.name),
            _ => self.name.to_string(),
        }
    }

    /// Returns the device to format, if any.
    pub fn formatted(&self) -> Option<&Path> {
        self.prepare.mkfs.as_ref().map(|mkfs| mkfs.device.as_path())
    }

    /// Returns the destination argument for `ssh`.
    pub fn destination(&self) -> &str {
        self.host.as_deref().unwrap_or(self.name.as_str())
    }
}

impl SshLogin {
    /// Fills the unset fields from `general`.
    pub fn or(&self, general: &SshLogin) -> SshLogin {
        SshLogin {
            user: self.user.clone().or_else(|| general.user.clone()),
            port: self.port.or(general.port),
            identity: self.identity.clone().or_else(|| general.identity.clone()),
            r#become: self.r#become.or(general.r#become),
            program: self.program.clone().or_else(|| general.program.clone()),
            state_dir: self.state_dir.clone().or_else(|| general.state_dir.clone()),
            require_mount: self.require_mount.or(general.require_mount),
            admit: self.admit.or(general.admit),
        }
    }
}

/// Five minutes are enough for a machine to reboot.
fn five_minutes() -> Span {
    Span::seconds(300)
}

fn default_lease() -> Span {
    DEFAULT_LEASE
}

fn shared() -> DiskSpec {
    DiskSpec::Shared
}
