//! Prepares, starts and stops the target on its nodes, and fetches its logs.

mod access;
mod compose;
mod exposure;
mod form;
mod group;
mod logs;
mod member;
mod memory_share;
mod observe;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clusters::agent::wire::{ExitCause, ProcessExit};
use clusters::compose::ProjectCopy;
use clusters::{Cluster, Node, NodeError};
use experiment::Cell;
use faults::FaultSpec;
use futures_util::future::join_all;
use targets::{Layout, MemberAddress, MemberCommand, StatusError, TargetSpec};
use tokio::time::{Instant, sleep};
use vocab::ids::NodeName;
use vocab::units::Span;

use super::TrialError;
use super::roles::Roles;
use super::shell::DataPaths;
pub(super) use group::{Clients, Grouping};
pub(super) use logs::{LogExcerpt, LogOffsets};
pub(super) use member::{Member, stop};
use member::{STOP_TIMEOUT, prepare};
pub(super) use memory_share::was_denied_memory;

/// How often the members are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How long a member may take to report its status.
const POLL_TIMEOUT: Span = Span::millis(900);

/// Members that all claim to lead for this long lead different shards. A deposed leader hears of its successor within a few
/// heartbeats, and a longer time would delay every trial of a system with shards.
const LASTING_CLAIM: Duration = Duration::from_secs(2);

/// A running target.
pub(super) struct Deployment {
    target: Arc<TargetSpec>,
    pub(super) members: Vec<Member>,
    project: Option<ProjectCopy>,
    /// The nodes whose members must listen only at loopback addresses.
    unprotected: Vec<NodeName>,
}

impl Deployment {
    /// Empties the data directories of the nodes that are needed, and starts a member on each.
    pub(super) async fn start(
        cluster: &Cluster,
        cell: &Cell,
        servers: &[Node],
    ) -> Result<Deployment, TrialError> {
        let unprotected = servers.iter().filter(|node| cluster.needs_loopback(node));
        let mut deployment = Deployment {
            unprotected: unprotected.map(|node| node.name().clone()).collect(),
            target: Arc::new(cell.target.clone()),
            members: Vec::new(),
            project: None,
        };
        match deployment.fill(cluster, servers, &cell.faults).await {
            Ok(()) => Ok(deployment),
            Err(error) => {
                // Otherwise the started members would keep running and disturb the next trial.
                deployment.stop().await;
                Err(error)
            }
        }
    }

    async fn fill(
        &mut self,
        cluster: &Cluster,
        servers: &[Node],
        faults: &[FaultSpec],
    ) -> Result<(), TrialError> {
        let spec = Arc::clone(&self.target);
        let target = spec.target();
        let servers = &servers[..target.members(servers.len())];
        let members = servers.iter().map(|node| MemberAddress {
            node: node.name().clone(),
            ip: node.address(),
            data: node.data(),
            is_local: node.agent_pid().is_some(),
        });
        let mut layout = Layout {
            members: members.collect(),
            program: PathBuf::new(),
        };
        let data = layout.members.iter().map(|member| member.data.as_path());
        let data_paths =
            DataPaths::new(data.chain(target.folder().map(Path::new))).with_secrets(target, &*spec);
        let mut plans: Vec<(&Node, SocketAddr, MemberCommand)> = Vec::new();
        for (index, node) in servers.iter().enumerate() {
            node.end_leftovers(Duration::ZERO).await?;
            node.wipe().await?;
            let mut address = target.client_address(node.address());
            if let Some(port) = target.compose().and_then(|compose| compose.port_of(index)) {
                address.set_port(port);
            }
            if self.is_taken(node, address).await? {
                let reason = format!("another server answers at {address}: stop it first");
                return Err(self.cannot_start(node.name().clone(), reason, None));
            }
            layout.program = node.program().to_owned();
            let mut plan = target.member(&layout, index);
            data_paths.protect_member(&mut plan);
            memory_share::avoid_rseq(faults, node, &mut plan.env).await?;
            plans.push((node, address, plan));
        }
        self.copy_project(
            cluster,
            plans
                .iter_mut()
                .map(|(node, _, plan)| (*node, plan))
                .collect(),
        )
        .await?;
        let within = target.start_within().duration();
        let prepared = plans
            .iter()
            .map(|(node, _, plan)| prepare(node, target.name(), plan, within));
        for (node, prepared) in servers.iter().zip(join_all(prepared).await) {
            prepared?.map_err(|reason| self.cannot_start(node.name().clone(), reason, None))?;
        }
        for (node, address, plan) in plans {
            let member = Member::start(node, address, Arc::clone(&spec), plan).await;
            let mut member = member.map_err(|error| match error {
                NodeError::Refused { node, reason } => {
                    self.cannot_start(node, reason, target.package())
                }
                lost => lost.into(),
            })?;
            member.container = self
                .project
                .as_ref()
                .map(|project| project.view(self.members.len(), node));
            self.members.push(member);
        }
        Ok(())
    }

    fn cannot_start(
        &self,
        node: NodeName,
        reason: String,
        package: Option<&'static str>,
    ) -> TrialError {
        TrialError::Start {
            target: self.name(),
            node,
            reason,
            package,
        }
    }

    fn name(&self) -> String {
        self.target.target().name().to_owned()
    }

    /// Returns whether another server already answers at a member's address. It would be mistaken for the member and get
    /// its load. Servers of the previous trial may need a moment to exit.
    async fn is_taken(&self, node: &Node, address: SocketAddr) -> Result<bool, NodeError> {
        let deadline = Instant::now() + STOP_TIMEOUT;
        loop {
            let answer = node
                .poll(&self.target, address.into(), POLL_TIMEOUT)
                .await?;
            match answer {
                Ok(_) | Err(StatusError::Unexpected(_) | StatusError::Denied(_))
                    if Instant::now() > deadline =>
                {
                    return Ok(true);
                }
                Ok(_) | Err(StatusError::Unexpected(_) | StatusError::Denied(_)) => {
                    sleep(POLL_INTERVAL).await;
                }
                Err(StatusError::Unreachable(_) | StatusError::TimedOut(_)) => return Ok(false),
            }
        }
    }

    /// Waits until every member is ready, forms the group if needed, and waits until all have their roles. Returns
    /// the evidence that they are one group, if there is any.
    pub(super) async fn until_ready(
        &self,
        roles: &mut Roles,
        clients: Clients,
    ) -> Result<Option<String>, TrialError> {
        self.start_project().await?;
        self.form().await?;
        self.until_settled(roles).await?;
        let deadline = Instant::now() + self.target.target().start_within().duration();
        let shown = loop {
            match group::ask(&self.members, &roles.claimants(), clients).await? {
                Grouping::One(shown) => break Some(shown),
                Grouping::Unknown => break None,
                Grouping::Apart { reason, is_final } if is_final || Instant::now() > deadline => {
                    let target = self.name();
                    return Err(TrialError::NotOneGroup { target, reason });
                }
                // A member may still be joining, or not yet know that it was deposed.
                Grouping::Apart { .. } => sleep(POLL_INTERVAL).await,
            }
            self.until_settled(roles).await?;
        };
        if roles.claimants().len() > 1 {
            sleep(LASTING_CLAIM).await;
            self.until_settled(roles).await?;
            roles.accept_shards();
        }
        for member in &self.members {
            member.watch_children().await?;
        }
        Ok(shown)
    }

    /// Polls the members until they are ready, with roles and a leader if the target has them.
    pub(super) async fn until_settled(&self, roles: &mut Roles) -> Result<(), TrialError> {
        let target = self.target.target();
        let condition = if target.has_leader() {
            Roles::settled
        } else if target.roles().is_empty() {
            Roles::ready
        } else {
            Roles::assigned
        };
        self.until(roles, condition).await
    }

    /// Polls the members until their roles satisfy `condition`.
    async fn until(
        &self,
        roles: &mut Roles,
        condition: fn(&Roles, &[NodeName]) -> bool,
    ) -> Result<(), TrialError> {
        let names = self.names();
        let within = self.target.target().start_within().duration();
        let deadline = Instant::now() + within;
        loop {
            let polls = self.members.iter().map(Member::first_status);
            let mut silent = BTreeMap::new();
            for (node, status) in names.iter().zip(join_all(polls).await) {
                match status? {
                    Ok(status) => {
                        roles.update(node, Some(status));
                    }
                    Err(reason) => {
                        silent.insert(node, reason);
                    }
                }
            }
            self.check_alive().await?;
            self.check_exposure().await?;
            self.check_access()?;
            if condition(roles, &names) {
                return Ok(());
            }
            if Instant::now() > deadline {
                for member in &self.members {
                    if let Some(reason) = silent.get_mut(member.node().name())
                        && let Some(hint) = member.listening_hint().await?
                    {
                        *reason = format!("{reason}; {hint}");
                    }
                }
                return Err(TrialError::NotReady {
                    target: self.name(),
                    within,
                    roles: roles.describe(&names, &silent),
                });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns an error if a member has ended, or a service beside the members has failed.
    pub(super) async fn check_alive(&self) -> Result<(), TrialError> {
        match self.first_to_end() {
            None => self.check_services().await,
            Some((member, exit)) => Err(self.ended(member, exit)),
        }
    }

    /// The error for a member whose main process has ended.
    pub(super) fn ended(&self, member: &Member, exit: ProcessExit) -> TrialError {
        TrialError::Ended {
            target: self.name(),
            node: member.node().name().clone(),
            cause: exit.cause.to_string(),
            may_have_detached: exit.cause == ExitCause::Code(0)
                && matches!(*self.target, TargetSpec::Command(_)),
        }
    }

    /// The member on a node.
    pub(super) fn member(&self, node: &NodeName) -> Option<&Member> {
        self.members
            .iter()
            .find(|member| member.node().name() == node)
    }

    /// The member that ended first, if any did, and how. Others most likely ended for the same reason.
    pub(super) fn first_to_end(&self) -> Option<(&Member, ProcessExit)> {
        let members = self.members.iter();
        let ended = members.filter_map(|member| Some((member, member.process.exit()?)));
        ended.min_by_key(|(_, exit)| exit.at)
    }

    /// The nodes whose members caused the failure: the first one that ended by itself, or all if they never got ready.
    pub(super) fn failed<T>(&self, driven: &Result<T, TrialError>) -> Vec<NodeName> {
        match driven {
            Err(TrialError::NotReady { .. }) => self.names(),
            _ => {
                let first = self.first_to_end().into_iter();
                first
                    .map(|(member, _)| member.node().name().clone())
                    .collect()
            }
        }
    }

    /// The nodes of the members, in their order.
    pub(super) fn names(&self) -> Vec<NodeName> {
        let members = self.members.iter();
        members.map(|member| member.node().name().clone()).collect()
    }

    /// The nodes of the members, in their order, and where each takes requests of clients.
    pub(super) fn addresses(&self) -> Vec<(NodeName, SocketAddr)> {
        let members = self.members.iter();
        members
            .map(|member| (member.node().name().clone(), member.address))
            .collect()
    }

    /// Stops every member. Those on lost nodes have ended already.
    pub(super) async fn stop(&self) {
        join_all(self.members.iter().map(Member::stop)).await;
        if let Some(project) = &self.project {
            project.stop().await;
        }
    }
}
