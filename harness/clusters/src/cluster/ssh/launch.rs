use std::net::IpAddr;
use std::path::Path;

use node::journal::NodeRef;
use records::Machine;
use tokio::sync::watch;
use vocab::ids::NodeName;
use vocab::terminal::escape_control;

use super::explain::with_hint;
use super::host::Host;
use super::{NodeFacts, Ssh};
use crate::agent::wire::{
    Budget, DataLocation, Format, FormatPermission, NodeRequirements, Prepared,
};
use crate::agent::{DeviceOverrides, Isolation};
use crate::cluster::environment;
use crate::cluster::error::{ClusterError, NodeError};
use crate::cluster::link::{self, Launch};
use crate::cluster::node::{Identity, Node, NodeKind};
use crate::cluster::node_set::NodeSet;
use crate::cluster::spec::{DiskSpec, SshNode, SshRole};
use crate::cluster::state::StateDir;

/// The machine and the resources that a new agent reported.
pub(super) struct AgentReport {
    machine: Machine,
    wished: NodeRequirements,
    prepared: Prepared,
}

impl Ssh {
    /// Starts an agent and has it prepare its node. Undoes that when the start is interrupted.
    pub(super) fn agent(
        &self,
        host: Host,
        kind: NodeKind,
        addresses: Vec<IpAddr>,
        mut given_up: watch::Receiver<bool>,
    ) -> impl Future<Output = Result<(Node, Host, AgentReport), ClusterError>> + Send + 'static
    {
        let (run, lease) = (self.settings.run.clone(), self.spec.lease);
        let events = self.events.clone();
        let disk = self.disk(&host, kind);
        let requirements = self.requirements(&host, kind);
        async move {
            let name = node_name(&host.node, kind);
            let failed = |reason: String| ClusterError::Start {
                node: host.node.name.clone(),
                reason: with_hint(&escape_control(&reason)),
            };
            let (name, disk) = (name.map_err(failed)?, disk.map_err(failed)?);
            let own = address(&host).ok_or_else(|| {
                failed("sshd does not report the node's address: set `data_address`".to_owned())
            })?;
            let state = StateDir::at(host.state_dir().as_ref())
                .map_err(|error| failed(error.to_string()))?;
            let isolation = Isolation::Machine {
                privileged: host.privileged(),
                control: host.survey.control,
                peers: addresses.into_iter().filter(|peer| *peer != own).collect(),
                listen: (kind == NodeKind::Server).then_some(own),
                overrides: DeviceOverrides {
                    interface: host.node.interface.clone(),
                    device: host.node.device.clone(),
                    mount: (kind == NodeKind::Server && host.login.require_mount == Some(true))
                        .then(|| host.state_dir().into()),
                },
            };
            let node = name.clone();
            let options = state.agent(NodeRef { run, node }, lease, isolation);
            let launch = Launch::Ssh {
                session: host.session.clone(),
                command: host.command(),
            };
            let started = link::start(&launch, &host.hash, &options, events).await;
            let started = started.map_err(|error| match error {
                ClusterError::Start { reason, .. } => failed(reason),
                other => other,
            })?;
            let identity = Identity {
                name,
                kind,
                address: own,
                agent_pid: None,
                dir: options.dir,
                program: host.program.clone().into(),
                ended: started.ended,
            };
            let made = Node::new(started.link, identity);
            let wished = NodeRequirements {
                disk,
                ..requirements
            };
            let prepared = async {
                made.sync_clock().await?;
                // The node is prepared first, because the facts include the node's cgroups.
                let prepared = made.prepare(wished.clone()).await?;
                let machine = environment::machine(made.facts().await?);
                Ok::<_, NodeError>(AgentReport {
                    machine,
                    wished,
                    prepared,
                })
            };
            let prepared = tokio::select! {
                biased;
                Ok(_) = given_up.wait_for(|given_up| *given_up) => Err(ClusterError::Interrupted),
                prepared = prepared => prepared.map_err(ClusterError::from),
            };
            match prepared {
                Ok(found) => Ok((made, host, found)),
                Err(error) => Err(NodeSet::from(made).abandon(error).await),
            }
        }
    }

    /// Returns a node's requirements other than its disk.
    fn requirements(&self, host: &Host, kind: NodeKind) -> NodeRequirements {
        let machine = self.spec.machine;
        let cpu = machine.cpu.filter(|_| kind == NodeKind::Server);
        let plain = NodeRequirements::new(if host.privileged() {
            cpu.map_or(Budget::Unlimited, Budget::Limited)
        } else {
            Budget::NoGroups
        });
        match kind {
            NodeKind::Server => NodeRequirements {
                cpus: self.spec.cores.iter().copied().collect(),
                layer: self.settings.layer,
                machine,
                ..plain
            },
            NodeKind::Client | NodeKind::Hub => plain,
        }
    }

    /// Chooses the location of a node's data.
    pub(super) fn disk(&self, host: &Host, kind: NodeKind) -> Result<DataLocation, String> {
        if kind != NodeKind::Server {
            return Ok(DataLocation::Shared);
        }
        match (host.node.formatted(), self.spec.disk) {
            (Some(device), _) if host.privileged() => Ok(DataLocation::Device(Format {
                device: device.to_owned(),
                consent: if self.may_format(&host.node.name, device) {
                    FormatPermission::Given
                } else {
                    FormatPermission::Missing
                },
            })),
            (Some(device), _) => Err(format!(
                "cannot format {} without root: log in as root, or allow the account to use sudo or doas",
                device.display()
            )),
            (None, DiskSpec::Own(size)) if host.privileged() => Ok(DataLocation::Own(size)),
            (None, _) => Ok(DataLocation::Shared),
        }
    }

    /// Returns whether the user has confirmed that this device may be formatted.
    fn may_format(&self, node: &NodeName, device: &Path) -> bool {
        let mut confirmed = self.settings.format.iter();
        confirmed.any(|(of, named)| of == node && named == device)
    }

    /// Records a node's properties and limitations.
    pub(super) fn note(&mut self, node: &Node, host: &Host, found: AgentReport) {
        let prepared = found.prepared;
        let mut limitations = prepared.limitations.clone();
        if !host.privileged() {
            limitations.push("without root: no CPU, memory, disk or network limits".to_owned());
        }
        if let Some(device) = host.node.formatted()
            && !self.may_format(&host.node.name, device)
        {
            let (device, name) = (device.display(), &host.node.name);
            limitations.push(format!(
                "{device} may be formatted; `depbench run` does so with --yes-format {name}:{device}"
            ));
        }
        if kinds(&host.node).count() > 1 {
            limitations.push(
                "runs a server and drives load: the load generator competes with the server that is measured".to_owned(),
            );
        }
        for limitation in limitations {
            let limitation = format!("{}: {limitation}", host.node.name);
            if !self.limitations.contains(&limitation) {
                self.limitations.push(limitation);
            }
        }
        let machine = found.machine;
        let given = NodeFacts {
            environment: environment::node(node, machine.host.clone(), found.wished, &prepared),
            machine,
            boot: host.survey.boot.clone(),
            control: host.survey.control,
            admit: host.login.admit.unwrap_or_default(),
        };
        self.given.insert(node.name().clone(), given);
    }
}

/// Returns the address at which other nodes reach the host.
pub(super) fn address(host: &Host) -> Option<IpAddr> {
    let connected = host.survey.control.map(|control| control.local.ip());
    host.node.data_address.or(connected)
}

pub(super) fn kinds(node: &SshNode) -> impl Iterator<Item = NodeKind> {
    node.roles.iter().map(|role| match role {
        SshRole::Server => NodeKind::Server,
        SshRole::Client => NodeKind::Client,
    })
}

/// Returns the node name for a role. A machine with both roles has an agent for each.
pub(super) fn node_name(node: &SshNode, kind: NodeKind) -> Result<NodeName, String> {
    let role = match kind {
        NodeKind::Client => SshRole::Client,
        NodeKind::Server | NodeKind::Hub => SshRole::Server,
    };
    let name = node.name_as(role);
    name.parse().map_err(|error| format!("{error}"))
}
