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
pub(crate) mod environment;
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

pub use adopted::Adopted;
pub use clock::ClockOffset;
pub use error::{ClusterError, NodeError};
pub use event::{ClusterEvent, NodeEvent};
pub use injection_sites::InjectionSites;
pub use local::{ClusterMode, budget_of_twin, fit_as_twins};
pub use node::{InjectionTimes, Node, NodeKind, ProgramOutput};
pub use process::{Job, Process};
pub use setup_step::SetupStep;
pub use ssh::{HealedMachine, heal};
pub use state::{Settings, StateDir, run_of};
pub use user_files::{CONTROLLER_ROOT, CellCommands};

use local::Local;
use node_set::NodeSet;
use spec::ClusterSpec;
use ssh::Ssh;

/// Events that are buffered for a slow subscriber.
const UNREAD_EVENTS: usize = 8192;

/// Nodes that are up. When this value is dropped, or its process dies, every agent undoes its changes and ends.
pub struct Cluster {
    provider: Provider,
    node_set: NodeSet,
}

/// What became of a node whose agent was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rebuilt {
    /// It has a new agent.
    NewAgent,
    /// It has a new agent, and its machine has started again in between.
    AfterReboot,
    /// The user stopped the wait for it.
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

/// Where the nodes come from.
#[expect(clippy::large_enum_variant, reason = "a run has one")]
enum Provider {
    Local(Local),
    Ssh(Ssh),
}

impl Cluster {
    /// Makes the nodes; `progress` is told of each step.
    ///
    /// # Errors
    /// When this machine cannot carry such a cluster in any mode that the spec allows. Nothing is left behind then.
    pub async fn up(
        spec: &ClusterSpec,
        settings: Settings,
        progress: impl FnMut(SetupStep),
    ) -> Result<Cluster, ClusterError> {
        Cluster::up_unless(spec, settings, progress, pending()).await
    }

    /// The same, but stops when `stop` resolves before all nodes are up. What was made until then is undone.
    ///
    /// # Errors
    /// As above, or when it was stopped.
    pub async fn up_unless(
        spec: &ClusterSpec,
        settings: Settings,
        mut progress: impl FnMut(SetupStep),
        stop: impl Future<Output = ()>,
    ) -> Result<Cluster, ClusterError> {
        // Without their types, so that the providers are compiled once and not for each caller.
        let progress: &mut dyn FnMut(SetupStep) = &mut progress;
        let stop: Pin<&mut dyn Future<Output = ()>> = pin!(stop);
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
        Ok(Cluster { provider, node_set })
    }

    /// A node by its name.
    ///
    /// # Errors
    /// When there is none of this name.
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

    /// What happens on any node from now on. A listener that falls thousands of events behind loses the oldest.
    pub fn events(&self) -> broadcast::Receiver<ClusterEvent> {
        match &self.provider {
            Provider::Local(local) => local.events.subscribe(),
            Provider::Ssh(ssh) => ssh.events.subscribe(),
        }
    }

    /// What a node of this cluster can do: less than its machine can where nodes are not kept apart.
    ///
    /// # Errors
    /// A lost agent.
    pub async fn facts(&self, node: &Node) -> Result<::node::facts::Facts, NodeError> {
        Ok(self.mode().restrict(node.facts().await?))
    }

    /// How nodes are joined.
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

    /// Whether the control connection of a node is known, so that network faults can spare it.
    pub fn knows_control(&self, node: &Node) -> bool {
        match &self.provider {
            // It does not go through a network.
            Provider::Local(_) => true,
            Provider::Ssh(ssh) => ssh.knows_control(node),
        }
    }

    /// How the nodes are isolated from each other.
    pub fn mode(&self) -> ClusterMode {
        match &self.provider {
            Provider::Local(local) => local.mode,
            Provider::Ssh(_) => ClusterMode::Machines,
        }
    }

    /// What is missing on this cluster and distorts the numbers, in plain words, for every figure.
    pub fn limitations(&self) -> &[String] {
        match &self.provider {
            Provider::Local(local) => &local.limitations,
            Provider::Ssh(ssh) => &ssh.limitations,
        }
    }

    /// The nodes' machines, as far as they are others than the controller's, for `environment.json`.
    pub fn machines(&self) -> Vec<results::Machine> {
        match &self.provider {
            Provider::Local(_) => Vec::new(),
            Provider::Ssh(ssh) => ssh.machines(),
        }
    }

    /// The nodes and what each was given, for `environment.json`.
    pub fn environment(&self) -> Vec<results::NodeEnvironment> {
        self.node_set
            .all()
            .map(|node| match &self.provider {
                Provider::Local(local) => local.given[node.name()].clone(),
                Provider::Ssh(ssh) => ssh.environment(node),
            })
            .collect()
    }

    /// Measures again how far the clocks of other machines are from this one's, because they drift.
    ///
    /// # Errors
    /// A lost node.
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
    /// When the old node cannot be removed or the new one cannot be made.
    pub async fn rebuild(
        &mut self,
        name: &NodeName,
        stop: impl Future<Output = ()>,
    ) -> Result<Rebuilt, ClusterError> {
        let kind = self.node(name)?.kind();
        let (node, rebuilt) = match (&mut self.provider, kind) {
            (Provider::Local(local), NodeKind::Hub) => {
                self.node_set.shut_down().await?;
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
                self.node_set.shut_down_one(name).await?;
                let hub = self.node_set.of(NodeKind::Hub).next();
                (local.rebuild(name, kind, hub).await?, Rebuilt::NewAgent)
            }
            (Provider::Ssh(ssh), _) => {
                self.node_set.shut_down_one(name).await?;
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

    /// Has every agent undo its changes, and waits until all of them have ended.
    ///
    /// # Errors
    /// What could not be undone; `depbench heal` tries again.
    pub async fn down(mut self) -> Result<(), ClusterError> {
        self.node_set.shut_down().await
    }
}
