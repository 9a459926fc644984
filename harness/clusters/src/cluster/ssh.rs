//! Nodes that are separate machines, reached with the user's own `ssh`.

mod addresses;
mod admission;
mod assembly;
mod builds;
mod deadline;
mod explain;
mod heal;
mod host;
mod host_names;
mod launch;
mod master;
mod provision;
mod script;
mod socket_dir;
mod survey;
mod upload;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use faults::TcpFlow;
use records::{Machine, NodeEnvironment};
use tokio::sync::broadcast;
use vocab::ids::NodeName;

use super::EVENT_CAPACITY;
use super::error::ClusterError;
use super::event::ClusterEvent;
use super::node::Node;
use super::node_set::NodeSet;
use super::setup_step::SetupStep;
use super::spec::{Admit, SshSpec};
use super::state::Settings;
use super::user_files::Manifest;
use builds::ProgramBuilds;
pub use heal::{HealedMachine, heal};
use host_names::MachineId;
use socket_dir::SocketDir;

/// The provider that connects to machines, at the start and whenever one was lost.
pub(super) struct Ssh {
    spec: SshSpec,
    settings: Settings,
    builds: ProgramBuilds,
    sockets: SocketDir,
    pub(super) events: broadcast::Sender<ClusterEvent>,
    pub(super) limitations: Vec<String>,
    given: BTreeMap<NodeName, NodeFacts>,
    /// The user's files of each node, which it gets again if it is rebuilt.
    manifests: BTreeMap<NodeName, Manifest>,
    /// The addresses from which the nodes send to each other.
    admitted: BTreeSet<IpAddr>,
    /// The servers whose only protection is their loopback address.
    pub(super) needing_loopback: BTreeSet<NodeName>,
}

/// The properties of a node and its machine.
struct NodeFacts {
    environment: NodeEnvironment,
    machine: Machine,
    /// The machine's boot ID.
    boot: String,
    /// The connection to the controller.
    control: Option<TcpFlow>,
    admit: Admit,
}

impl NodeFacts {
    fn id(&self) -> MachineId<'_> {
        MachineId {
            host: &self.machine.host,
            boot: &self.boot,
            address: self.environment.address.parse().ok(),
        }
    }
}

/// Connects to all machines, uploads this program to them, and starts an agent for each role.
pub(super) async fn up(
    spec: &SshSpec,
    settings: Settings,
    mut progress: impl FnMut(SetupStep),
    stop: impl Future<Output = ()>,
) -> Result<(Ssh, NodeSet), ClusterError> {
    let builds = ProgramBuilds::of(&settings.program, &spec.programs)?;
    let sockets = SocketDir::for_sockets()?;
    let mut ssh = Ssh {
        spec: spec.clone(),
        settings,
        builds,
        sockets,
        events: broadcast::channel(EVENT_CAPACITY).0,
        limitations: Vec::new(),
        given: BTreeMap::new(),
        manifests: BTreeMap::new(),
        admitted: BTreeSet::new(),
        needing_loopback: BTreeSet::new(),
    };
    let node_set = ssh.build(&mut progress, stop).await?;
    Ok((ssh, node_set))
}

impl Ssh {
    /// Returns the nodes' machines, without duplicates.
    pub(super) fn machines(&self) -> Vec<Machine> {
        let mut machines: Vec<Machine> = Vec::new();
        for given in self.given.values() {
            let machine = Machine {
                host: self.host_name(given),
                ..given.machine.clone()
            };
            if !machines.contains(&machine) {
                machines.push(machine);
            }
        }
        machines
    }

    /// Returns the name that only this node's machine has in the results.
    fn host_name(&self, given: &NodeFacts) -> String {
        let host = nix::unistd::gethostname().unwrap_or_default();
        let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        let controller = MachineId {
            host: &host.to_string_lossy(),
            boot: boot.trim(),
            address: None,
        };
        let nodes = self
            .given
            .iter()
            .map(|(node, given)| (node.as_str(), given.id()));
        given.id().name(controller, &Vec::from_iter(nodes))
    }

    /// Returns whether the control connection of a node is known, so that network faults can spare it.
    pub(super) fn knows_control(&self, node: &Node) -> bool {
        self.given[node.name()].control.is_some()
    }

    /// The nodes whose control connection comes from this node's machine.
    pub(super) fn controlled_through(&self, node: &Node) -> Vec<String> {
        let own = self.given[node.name()].control;
        let own = own.map(|connection| connection.local.ip());
        let is_own = |address| Some(address) == own || address == node.address();
        let others = self.given.iter().filter(|(name, given)| {
            let comes_from = given.control.map(|connection| connection.remote.ip());
            *name != node.name() && comes_from.is_some_and(is_own)
        });
        others.map(|(name, _)| name.to_string()).collect()
    }

    pub(super) fn environment(&self, node: &Node) -> NodeEnvironment {
        NodeEnvironment {
            clock: Some(node.clock().into()),
            host: self.host_name(&self.given[node.name()]),
            ..self.given[node.name()].environment.clone()
        }
    }
}
