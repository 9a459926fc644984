//! The `cluster:` part of the experiment file.

mod inventory;
mod local;
mod machine;
mod ssh;

pub use local::{BudgetSpec, DiskSpec, LocalSpec, ModeSpec, PinSpec};
pub(super) use machine::MIN_CPUS;
pub use machine::MachineSpec;
pub use ssh::{
    Become, FileSystem, HostKeys, Mkfs, Preparation, SshLogin, SshNode, SshRole, SshSpec,
};

use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};

/// Where nodes come from.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "inventory::Written")]
#[expect(clippy::large_enum_variant, reason = "a cell has one")]
pub enum ClusterSpec {
    /// Nodes that all run on this machine.
    Local(LocalSpec),
    /// Machines that are reached over SSH.
    Ssh(SshSpec),
}

/// Who may reach the servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Admit {
    /// Only the nodes may. A server that depbench cannot protect from other machines is refused.
    #[default]
    Nodes,
    /// Any machine on the network may, so depbench adds no firewall rules. Most targets run without passwords.
    Anyone,
}

impl ClusterSpec {
    /// Returns how many nodes run servers.
    pub fn servers(&self) -> usize {
        self.names(SshRole::Server).len()
    }

    /// A copy of this cluster with at most `count` servers.
    pub fn first_servers(&self, count: NonZeroU32) -> ClusterSpec {
        let mut smaller = self.clone();
        match &mut smaller {
            ClusterSpec::Local(local) => {
                local.servers = count
                    .try_into()
                    .map_or(local.servers, |count| local.servers.min(count));
            }
            ClusterSpec::Ssh(ssh) => {
                let servers = ssh
                    .nodes
                    .iter_mut()
                    .filter(|node| node.roles.contains(&SshRole::Server));
                for node in servers.skip(count.get() as usize) {
                    node.roles.remove(&SshRole::Server);
                }
                ssh.nodes.retain(|node| !node.roles.is_empty());
            }
        }
        smaller
    }

    /// Returns how many nodes drive load.
    pub fn clients(&self) -> usize {
        self.names(SshRole::Client).len()
    }

    /// Returns the path of the field that sets the number of servers.
    pub fn servers_at(&self) -> FieldPath {
        let at = FieldPath::root().key("cluster");
        match self {
            ClusterSpec::Local(_) => at.key("local").key("servers"),
            ClusterSpec::Ssh(_) => at.key("ssh"),
        }
    }

    /// The names of the nodes of a role, in the order in which members are put on them.
    pub fn names(&self, role: SshRole) -> Vec<String> {
        let (letter, count) = match (self, role) {
            (ClusterSpec::Ssh(ssh), _) => return ssh.names(role),
            (ClusterSpec::Local(local), SshRole::Server) => ("s", local.servers),
            (ClusterSpec::Local(local), SshRole::Client) => ("c", local.clients),
        };
        let numbers = 1..=count.get();
        numbers.map(|number| format!("{letter}{number}")).collect()
    }
}

impl Validate for ClusterSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        match self {
            ClusterSpec::Local(local) => local.validate(&at.key("local"), problems),
            ClusterSpec::Ssh(ssh) => ssh.validate(&at.key("ssh"), problems),
        }
    }
}
