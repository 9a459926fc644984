//! Finds the connections between machines that cannot be made. It tries only the ports on which the members listen.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use clusters::{Cluster, ClusterMode, Node, NodeError};
use experiment::Cell;
use futures_util::future::try_join_all;

use super::TrialError;
use super::deploy::{Deployment, Member};

/// Adds the blocked connections to an error that they may have caused. No fault may be active.
pub(super) async fn diagnose<T>(
    cluster: &Cluster,
    deployment: &Deployment,
    mut outcome: Result<T, TrialError>,
) -> Result<T, TrialError> {
    if let Err(
        TrialError::NotReady { roles: text, .. }
        | TrialError::NotFormed { reason: text, .. }
        | TrialError::NotOneGroup { reason: text, .. }
        | TrialError::Ended { cause: text, .. }
        | TrialError::Load(text),
    ) = &mut outcome
    {
        let peers = Vec::from_iter(deployment.members.iter().map(Member::node));
        if let Some(blocked) = blocked(cluster, deployment.members.iter(), &peers).await? {
            *text = format!("{text}; {blocked}");
        }
    }
    outcome
}

/// Describes the connections that the clients of a cell need but cannot make, if there are any.
pub(super) async fn blocked_for_clients(
    cluster: &Cluster,
    deployment: &Deployment,
    cell: &Cell,
) -> Result<Option<String>, NodeError> {
    let endpoints = cell.target.target().endpoints().unwrap_or_default();
    let members = deployment
        .members
        .iter()
        .filter(|member| endpoints.include(member.node().name()));
    blocked(cluster, members, &[]).await
}

/// Tries every port of the members from their `peers`, and their client ports from the client nodes.
async fn blocked(
    cluster: &Cluster,
    members: impl Iterator<Item = &Member>,
    peers: &[&Node],
) -> Result<Option<String>, NodeError> {
    // A local cluster has a network of its own.
    if !matches!(cluster.mode(), ClusterMode::Machines) {
        return Ok(None);
    }
    let mut attempts = Vec::new();
    for member in members {
        let owner = member.node();
        let listeners = owner.listeners(member.process.id()).await?.into_iter();
        let public = listeners.filter(|at| at.ip().is_unspecified() || at.ip() == owner.address());
        for port in BTreeSet::from_iter(public.map(|at| at.port())) {
            let others = peers
                .iter()
                .copied()
                .filter(|peer| peer.name() != owner.name());
            let clients = cluster.clients().filter(|_| port == member.address.port());
            attempts.push(attempt(others.chain(clients).collect(), owner, port));
        }
    }
    let failures = try_join_all(attempts).await?.concat();
    Ok((!failures.is_empty()).then(|| {
        format!(
            "{}; check the firewalls and `data_address`",
            failures.join("; ")
        )
    }))
}

/// Returns a sentence for each way in which connecting to a port of `owner` fails.
async fn attempt(sources: Vec<&Node>, owner: &Node, port: u16) -> Result<Vec<String>, NodeError> {
    let address = SocketAddr::new(owner.address(), port);
    let answers = try_join_all(sources.iter().map(|source| source.cannot_connect(address))).await?;
    let mut by_reason: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (source, reason) in sources.iter().zip(answers) {
        if let Some(reason) = reason {
            by_reason
                .entry(reason)
                .or_default()
                .push(source.name().as_str());
        }
    }
    let sentences = by_reason.into_iter().map(|(reason, sources)| {
        format!(
            "{} cannot connect to {} at {address} ({reason})",
            sources.join(", "),
            owner.name()
        )
    });
    Ok(sentences.collect())
}
