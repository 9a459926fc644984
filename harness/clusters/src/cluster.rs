//! The controller's side of a cluster: nodes, each reached through one agent.
//!
//! - [`spec`]: the `cluster:` part of the experiment file;
//! - [`Cluster`]: nodes that are up, until [`Cluster::down`] or until the controller ends, however it ends;
//! - [`Node`], [`Process`], [`Job`]: what can be done on a node;
//! - [`InjectionSites`]: where faults on its nodes are carried out;
//! - [`Adopted`]: a running process of this machine, used as a node;
//! - `local`: the provider that makes nodes out of this machine;
//! - `ssh`: the provider whose nodes are machines that are reached over SSH;
//! - `user_files`: the user's scripts and programs that those machines need;
//! - [`running`]: nodes of clusters that other controllers hold up, for the verbs `exec` and `logs`.

mod adopted;
mod clock;
pub mod environment;
mod error;
mod event;
mod injection_sites;
mod link;
mod local;
mod node;
mod node_set;
mod process;
pub mod running;
mod setup_step;
pub mod spec;
mod ssh;
mod state;
mod user_files;

use std::fmt;
use std::future::pending;
use std::pin::{Pin, pin};

use futures_util::future::join_all;
use tokio::sync::broadcast;
use vocab::ids::NodeName;

pub use crate::agent::wire::NodeEvent;
use crate::secrets::sharing::SecretsOffer;
pub use adopted::Adopted;
pub use clock::ClockOffset;
pub use error::{ClusterError, NodeError};
pub use event::ClusterEvent;
pub use injection_sites::InjectionSites;
use local::Local;
pub use local::{ClusterMode, budget_of_twin, fit_as_twins};
pub use node::{InjectionTimes, Node, NodeKind, ProgramOutput};
use node_set::NodeSet;
pub use process::{Job, Process};
pub use setup_step::SetupStep;
use spec::ClusterSpec;
use ssh::Ssh;
pub use ssh::{HealedMachine, heal};
pub use state::{Settings, StateDir, run_of};
pub use user_files::{CONTROLLER_ROOT, CellCommands};

/// The number of events that are buffered for a slow subscriber.
const EVENT_CAPACITY: usize = 8192;

/// Nodes that are up. When this value is dropped, or its process dies, every agent undoes its changes and ends.
pub struct Cluster {
    provider: Provider,
    node_set: NodeSet,
    /// Without it, `depbench logs` refuses to show this cluster's logs.
    _secrets: Option<SecretsOffer>,
}

/// The outcome of rebuilding a node whose agent was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rebuilt {
    /// The node has a new agent.
    NewAgent,
    /// The node has a new agent, and its machine has rebooted.
    AfterReboot,
    /// The user stopped waiting for the node.
    GivenUp,
}

impl fmt::Display for Rebuilt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Rebuilt::NewAgent => "it has a new agent",
            Rebuilt::AfterReboot => {
                "its machine has rebooted, which has reset its mounts, loaded modules and kernel settings"
            }
            Rebuilt::GivenUp => "it was not waited for",
        })
    }
}

/// The provider that creates the nodes.
#[expect(clippy::large_enum_variant, reason = "a run has one")]
enum Provider {
    Local(Local),
    Ssh(Ssh),
}

impl Cluster {
    /// Creates the nodes, and reports each step to `progress`.
    ///
    /// # Errors
    /// Fails if this machine cannot host such a cluster in any mode that the spec allows. Nothing is left behind then.
    pub async fn up(
        spec: &ClusterSpec,
        settings: Settings,
        progress: impl FnMut(SetupStep),
    ) -> Result<Cluster, ClusterError> {
        Cluster::up_unless(spec, settings, progress, pending()).await
    }

    /// Like [`Cluster::up`], but stops and undoes its changes if `stop` resolves before all nodes are up.
    ///
    /// # Errors
    /// Fails like [`Cluster::up`], or if it was stopped.
    pub async fn up_unless(
        spec: &ClusterSpec,
        settings: Settings,
        mut progress: impl FnMut(SetupStep),
        stop: impl Future<Output = ()>,
    ) -> Result<Cluster, ClusterError> {
        // The types are erased, so that the providers are compiled once and not for each caller.
        let progress: &mut dyn FnMut(SetupStep) = &mut progress;
        let stop: Pin<&mut dyn Future<Output = ()>> = pin!(stop);
        let secrets = SecretsOffer::for_run(&settings.run).ok();
        let (provider, node_set) = match spec {
            ClusterSpec::Local(spec) => {
                let (local, node_set) = local::up(spec, settings, progress, stop).await?;
                (Provider::Local(local), node_set)
            }
            ClusterSpec::Ssh(spec) => {
                let (ssh, node_set) = ssh::up(spec, settings, progress, stop).await?;
                (Provider::Ssh(ssh), node_set)
            }
        };
        Ok(Cluster {
            provider,
            node_set,
            _secrets: secrets,
        })
    }

    /// Looks up a node by name.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn node(&self, name: &NodeName) -> Result<&Node, ClusterError> {
        self.node_set.node(name)
    }

    /// The nodes that run servers, in the order of their numbers.
    pub fn servers(&self) -> impl Iterator<Item = &Node> {
        self.node_set.of(NodeKind::Server)
    }

    /// The nodes that drive load, in the order of their numbers.
    pub fn clients(&self) -> impl Iterator<Item = &Node> {
        self.node_set.of(NodeKind::Client)
    }

    /// The router between the nodes, where network faults are injected; a cluster without namespaces has none.
    pub fn hub(&self) -> Option<&Node> {
        self.node_set.of(NodeKind::Hub).next()
    }

    /// Every node, the hub included.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.node_set.all()
    }

    /// Subscribes to the events of all nodes. A subscriber that falls thousands of events behind loses the oldest.
    pub fn events(&self) -> broadcast::Receiver<ClusterEvent> {
        match &self.provider {
            Provider::Local(local) => local.events.subscribe(),
            Provider::Ssh(ssh) => ssh.events.subscribe(),
        }
    }

    /// Returns a node's capabilities, which are fewer than those of its machine if nodes are not isolated.
    ///
    /// # Errors
    /// Fails if the agent is lost.
    pub async fn facts(&self, node: &Node) -> Result<::node::facts::Facts, NodeError> {
        Ok(self.mode().restrict(node.facts().await?))
    }

    /// Returns the network topology of the nodes.
    pub fn topology(&self) -> faults::Topology {
        match self.mode() {
            ClusterMode::Root | ClusterMode::User => faults::Topology::Hub,
            ClusterMode::Plain => faults::Topology::Shared,
            ClusterMode::Machines => faults::Topology::Direct,
        }
    }

    /// The nodes whose control connection goes through this one, because it is their jump host or the controller's machine.
    pub fn controlled_through(&self, node: &Node) -> Vec<String> {
        match &self.provider {
            Provider::Local(_) => Vec::new(),
            Provider::Ssh(ssh) => ssh.controlled_through(node),
        }
    }

    /// Returns whether the control connection of a node is known, so that network faults can spare it.
    pub fn knows_control(&self, node: &Node) -> bool {
        match &self.provider {
            // A local control connection does not go through a network.
            Provider::Local(_) => true,
            Provider::Ssh(ssh) => ssh.knows_control(node),
        }
    }

    /// Returns whether a node's servers must listen only at loopback addresses, because it has neither a network of its own
    /// nor a firewall, and the user has not admitted other machines.
    pub fn needs_loopback(&self, node: &Node) -> bool {
        match &self.provider {
            Provider::Local(local) => local.needs_loopback(),
            Provider::Ssh(ssh) => ssh.needing_loopback.contains(node.name()),
        }
    }

    /// How the nodes are isolated from each other.
    pub fn mode(&self) -> ClusterMode {
        match &self.provider {
            Provider::Local(local) => local.mode,
            Provider::Ssh(_) => ClusterMode::Machines,
        }
    }

    /// Returns descriptions of the cluster's limitations that distort results, which every figure shows.
    pub fn limitations(&self) -> &[String] {
        match &self.provider {
            Provider::Local(local) => &local.limitations,
            Provider::Ssh(ssh) => &ssh.limitations,
        }
    }

    /// Returns the nodes' machines other than the controller's, for `environment.json`.
    pub fn machines(&self) -> Vec<records::Machine> {
        match &self.provider {
            Provider::Local(_) => Vec::new(),
            Provider::Ssh(ssh) => ssh.machines(),
        }
    }

    /// Returns the nodes and their resources, for `environment.json`.
    pub fn environment(&self) -> Vec<records::NodeEnvironment> {
        self.node_set
            .all()
            .map(|node| match &self.provider {
                Provider::Local(local) => local.given[node.name()].clone(),
                Provider::Ssh(ssh) => ssh.environment(node),
            })
            .collect()
    }

    /// Measures the clock offsets of other machines again, because their clocks drift.
    ///
    /// # Errors
    /// Fails if a node is lost.
    pub async fn sync_clocks(&self) -> Result<(), NodeError> {
        if let Provider::Ssh(_) = self.provider {
            let synced = join_all(self.node_set.all().map(Node::sync_clock)).await;
            synced.into_iter().collect::<Result<(), _>>()?;
        }
        Ok(())
    }

    /// Recreates a node whose agent was lost, with new namespaces, cgroups and link and an empty disk. If the hub was lost,
    /// all nodes are recreated. Handles of the old node stay lost. The wait for a machine ends when `stop` resolves.
    ///
    /// # Errors
    /// Fails if the old node cannot be removed or the new one cannot be made.
    pub async fn rebuild(
        &mut self,
        name: &NodeName,
        stop: impl Future<Output = ()>,
    ) -> Result<Rebuilt, ClusterError> {
        let kind = self.node(name)?.kind();
        let (node, rebuilt) = match (&mut self.provider, kind) {
            (Provider::Local(local), NodeKind::Hub) => {
                self.node_set.make_way().await?;
                return match local.build(&mut |_| {}, stop).await {
                    Ok(node_set) => {
                        self.node_set = node_set;
                        Ok(Rebuilt::NewAgent)
                    }
                    Err(ClusterError::Interrupted) => Ok(Rebuilt::GivenUp),
                    Err(error) => Err(error),
                };
            }
            (Provider::Local(local), _) => {
                self.node_set.make_way_for(name).await?;
                let hub = self.node_set.of(NodeKind::Hub).next();
                (local.rebuild(name, kind, hub).await?, Rebuilt::NewAgent)
            }
            (Provider::Ssh(ssh), _) => {
                self.node_set.make_way_for(name).await?;
                let peers = self.node_set.all().map(Node::address).collect();
                match ssh.rebuild(name, kind, peers, stop).await? {
                    Some(back) => back,
                    None => return Ok(Rebuilt::GivenUp),
                }
            }
        };
        self.node_set.add(node);
        Ok(rebuilt)
    }

    /// Makes every agent undo its changes, and waits until all of them have ended.
    ///
    /// # Errors
    /// Lists the changes that could not be undone, which `depbench heal` retries.
    pub async fn down(mut self) -> Result<(), ClusterError> {
        self.node_set.shut_down().await
    }
}
