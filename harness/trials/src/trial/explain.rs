//! Starts a system and learns what its requests wait for: writes and reads, at the leader and at a follower.

mod blind_spots;
mod client;
mod delays;
mod rounds;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use clusters::{Cluster, Node};
use experiment::Cell;
use futures_util::future::join_all;
use results::OpKind;
use results::explain::{Component, Explanation, Inference, Members, RequestPath};
use targets::Endpoints;
use tokio::time::Instant;
use vocab::ids::{NodeName, Role};
use vocab::units::Span;
use workloads::{DriverKind, Workload};

use super::TrialError;
use super::deploy::{Clients, Deployment, LogOffsets, Member};
use super::objection::Objection;
use super::roles::Roles;
use super::setup::Setup;
use crate::plan::ShuffleRng;
use client::Client;
pub use delays::delay_of;
use rounds::Entry;

/// The delay is this many times the usual latency, so that concurrent work hides little of it.
const DELAY_PER_LATENCY: f64 = 5.0;

/// The delay stays well above the jitter of a busy machine, and below common election timeouts.
const DELAY_MS: (f64, f64) = (40.0, 150.0);

/// With a delay of less than this many times the latency, half of it could hide behind other work, and a wait would look like none.
const MIN_DELAY_PER_LATENCY: f64 = 2.0;

/// The limit of `--delay`, up to which the delay is raised for a slow system.
const MAX_DELAY_MS: f64 = 500.0;

const WARM_UP: Duration = Duration::from_millis(500);

/// The client outlasts the time limit by this much, so that it never ends within a window or a proof.
const OVERTIME: Duration = Duration::from_secs(120);

/// A system that was still forming has settled by the second measurement. If that contradicts itself too, a third will not help.
const MAX_MEASUREMENTS: usize = 2;

/// A system to explain.
pub struct Inquiry<'a> {
    /// The running cluster on which the members are started.
    pub cluster: &'a Cluster,
    /// The system and its set-up. Its phases and faults are not used.
    pub cell: &'a Cell,
    /// The kinds of request, writes first.
    pub operations: &'a [OpKind],
    /// Why components cannot be delayed on this cluster.
    pub obstacles: BTreeMap<Component, String>,
    /// The delay to inject. By default it is derived from the latency.
    pub delay: Option<Span>,
    /// The time limit, after which no new window begins. It counts from when the system serves.
    pub within: Duration,
    /// The seed for the order of the windows.
    pub seed: u64,
    /// An existing directory for the members' logs.
    pub logs: &'a Path,
}

/// A system that is up.
struct Session<'a> {
    cluster: &'a Cluster,
    client_node: &'a Node,
    deployment: &'a Deployment,
    roles: Roles,
    /// For each component that was tried, why it cannot be delayed, or nothing if it can.
    obstacles: BTreeMap<Component, Option<String>>,
    /// Why the members may make flushes that the delays miss.
    blind_spot: Option<&'static str>,
    deadline: Instant,
    order: ShuffleRng,
}

impl Inquiry<'_> {
    /// Measures the system, stores the results or the failure in `found`, and stops the members.
    pub async fn run(&self, found: &mut Explanation, progress: &dyn Fn(&str)) {
        let began = Instant::now();
        if let Err(error) = self.deploy(found, progress).await {
            found.failure = Some(error.to_string());
        }
        found.seconds = began.elapsed().as_secs_f64();
    }

    async fn deploy(
        &self,
        found: &mut Explanation,
        progress: &dyn Fn(&str),
    ) -> Result<(), TrialError> {
        let no_client = || TrialError::Load("the cluster has no client node".to_owned());
        let client_node = self.cluster.clients().next().ok_or_else(no_client)?;
        let servers = Vec::from_iter(self.cluster.servers().take(self.cell.servers()).cloned());
        self.cluster.sync_clocks().await?;
        let logs = LogOffsets::begin(self.cluster).await?;
        progress("starting the members");
        let deployment = Deployment::start(self.cluster, self.cell, &servers).await?;
        let outcome = self
            .examine(&deployment, client_node, found, progress)
            .await;
        // The end of a member explains whatever else went wrong.
        let outcome = deployment.check_alive().await.and(outcome);
        let blamed = deployment.failed(&outcome);
        let program = self.cell.target.target().name();
        let blamed = servers.iter().find(|node| blamed.contains(node.name()));
        // This is read first, or it would be what the member says about being stopped.
        let last_output = match blamed {
            Some(node) => logs.last_output(node, program).await,
            None => None,
        };
        deployment.stop().await;
        for node in &servers {
            let place = |stream: &str| self.logs.join(format!("{}-{stream}.log", node.name()));
            for warning in logs.fetch_to(node, program, &[], place).await {
                progress(&warning);
            }
        }
        if let (Err(error), Some(node), Some((_, words))) = (&outcome, blamed, last_output) {
            let Objection { cause, reason } = error.into();
            let reason = format!("{reason}\n{} said last:\n{words}", node.name());
            return Err(TrialError::Broken(Objection::new(cause, reason)));
        }
        outcome
    }

    /// Waits until the system serves, and measures it.
    async fn examine(
        &self,
        deployment: &Deployment,
        client_node: &Node,
        found: &mut Explanation,
        progress: &dyn Fn(&str),
    ) -> Result<(), TrialError> {
        let (cluster, cell) = (self.cluster, self.cell);
        let mut roles = Roles::default();
        let ready = deployment.until_ready(&mut roles, Clients::of(&Workload::default()));
        super::connections::diagnose(cluster, deployment, ready.await).await?;
        if self.operations.contains(&OpKind::Write) {
            let setup = Setup {
                cluster,
                cell,
                deployment,
            };
            setup.await_write(roles.leader()).await?;
        }
        if let shards @ 2.. = roles.claimants().len() {
            let majority_of_shard = deployment.members.len() / shards / 2 + 1;
            found.promised_flushes = found.promised_flushes.min(majority_of_shard);
        }
        let longest = cell.target.target().longest_load();
        let within = longest.map_or(self.within, |(longest, _)| {
            self.within.min(longest.duration())
        });
        let mut session = Session {
            cluster,
            client_node,
            deployment,
            roles,
            obstacles: self
                .obstacles
                .iter()
                .map(|(component, why)| (*component, Some(why.clone())))
                .collect(),
            blind_spot: None,
            deadline: Instant::now() + within,
            order: ShuffleRng::new(self.seed),
        };
        session.all_requests(self, found, progress).await
    }
}

impl Session<'_> {
    async fn all_requests(
        &mut self,
        inquiry: &Inquiry<'_>,
        found: &mut Explanation,
        progress: &dyn Fn(&str),
    ) -> Result<(), TrialError> {
        let target = inquiry.cell.target.target();
        let can_choose =
            target.driver().capabilities().any_member_serves || target.driver() == DriverKind::Resp;
        for at_follower in [false, true] {
            for operation in inquiry.operations {
                let roles = self.current_roles().await?;
                let followers = roles
                    .iter()
                    .filter(|(_, role)| can_choose && **role == Some(Role::Follower));
                let is_unnamed = |name: &&NodeName| {
                    target.endpoints() != Some(Endpoints::Member((*name).clone()))
                };
                let entry = if at_follower {
                    followers.map(|(name, _)| name).min_by_key(is_unnamed)
                } else {
                    self.roles.leader().or(roles.keys().next())
                };
                let Some(entry) = entry.cloned() else {
                    continue;
                };
                let mut members = Vec::from_iter(&self.deployment.members);
                members.sort_by_key(|member| *member.node().name() != entry);
                members.truncate(if can_choose { 1 } else { members.len() });
                let servers = members.iter().map(|member| member.address).collect();
                let mut client = Client::start(
                    self.client_node,
                    inquiry.cell,
                    self.deployment,
                    servers,
                    *operation,
                    inquiry.within + OVERTIME,
                    Span::millis(DELAY_MS.0 as u64),
                )
                .await?;
                let path = unmeasured(target.driver(), *operation, entry, roles);
                let outcome = self
                    .one_request(inquiry, path, &mut client, found, progress)
                    .await;
                client.stop().await;
                outcome?;
            }
        }
        Ok(())
    }

    async fn one_request(
        &mut self,
        inquiry: &Inquiry<'_>,
        mut path: RequestPath,
        client: &mut Client,
        found: &mut Explanation,
        progress: &dyn Fn(&str),
    ) -> Result<(), TrialError> {
        let at_follower = path.roles[&path.entry] == Some(Role::Follower);
        // Some systems take a few seconds for their first request.
        let mut warm = None;
        for _ in 0..4 {
            warm = client.window(WARM_UP, WARM_UP).await?;
            if at_follower && (client.was_redirected || (warm.is_none() && client.was_refused)) {
                // Followers of this system do not take such requests.
                return Ok(());
            }
            if warm.is_some() {
                break;
            }
        }
        let Some(latency) = client::typical_ms(warm) else {
            let problem = client.problem.as_deref().unwrap_or("there was no answer");
            return Err(TrialError::Load(format!(
                "{} does not serve {}s even without a delay: {problem}",
                path.entry, path.operation
            )));
        };
        let delay = inquiry.delay.unwrap_or(default_delay(latency));
        (path.latency_ms, path.delay_ms) = (latency, delay.duration().as_micros() as f64 / 1e3);
        let mut outcome = Ok(());
        if path.delay_ms < MIN_DELAY_PER_LATENCY * latency {
            let advice = if MIN_DELAY_PER_LATENCY * latency <= MAX_DELAY_MS {
                "choose a longer --delay"
            } else {
                "configure the system to answer sooner"
            };
            let reason = format!(
                "a request takes {latency:.0} ms even without a delay, which could hide a delay of {delay}; {advice}"
            );
            rounds::give_up(&mut path, &reason);
        } else {
            client.rest_for(self.client_node, delay).await?;
            // A client library may send a key to the member that owns it, whichever member it was given.
            let driver = inquiry.cell.target.target().driver();
            let entry = match driver {
                DriverKind::Adapter => self.entry(&path, client, delay).await?,
                _ => Entry::Given,
            };
            if let Entry::Other(owner) = &entry {
                if at_follower {
                    return Ok(());
                }
                path = RequestPath {
                    latency_ms: path.latency_ms,
                    delay_ms: path.delay_ms,
                    ..unmeasured(driver, path.operation, owner.clone(), path.roles)
                };
            }
            progress(&format!(
                "{}s at {} take {latency:.1} ms; adding delays of {delay}",
                path.operation, path.entry
            ));
            for attempt in 1..=MAX_MEASUREMENTS {
                outcome = self.search(&mut path, client, delay).await;
                rounds::give_up(&mut path, "the measurement was aborted");
                match path.discard_contradiction() {
                    Some(contradiction) if outcome.is_ok() && attempt < MAX_MEASUREMENTS => {
                        progress(&format!("{contradiction}; measuring again"));
                    }
                    _ => break,
                }
            }
            rounds::give_up(
                &mut path,
                "no measurement was consistent; the members' logs may show why",
            );
            // Round trips are counted from the entry, so they mean nothing without it.
            if let Entry::Unknown(reason) = entry
                && let Some(links) = path.components.get_mut(&Component::Link)
            {
                links.quorums.clear();
                links.unknown.get_or_insert(format!(
                    "the adapter may be using another member than {}, and the test for that was inconclusive ({reason})",
                    path.entry
                ));
            }
        }
        self.qualify_flushes(&mut path, found.promised_flushes);
        found.requests.push(path);
        outcome
    }

    /// Queries the members' roles, and fails if a member has exited.
    async fn current_roles(&mut self) -> Result<BTreeMap<NodeName, Option<Role>>, TrialError> {
        self.deployment.check_alive().await?;
        let members = &self.deployment.members;
        for (member, status) in members
            .iter()
            .zip(join_all(members.iter().map(Member::status)).await)
        {
            let node = member.node().name();
            if let Some(child) = member.children().await?.exits.into_iter().next() {
                let exit = super::exits::MemberExit::of_child(node, child);
                return Err(TrialError::Broken(Objection::from(exit)));
            }
            self.roles.update(node, status?.ok());
        }
        Ok(self
            .roles
            .of(&self.deployment.names())
            .into_iter()
            .collect())
    }
}

fn default_delay(latency_ms: f64) -> Span {
    let usual = (latency_ms * DELAY_PER_LATENCY).clamp(DELAY_MS.0, DELAY_MS.1);
    let needed = (latency_ms * MIN_DELAY_PER_LATENCY).ceil();
    Span::millis(needed.clamp(usual, MAX_DELAY_MS) as u64)
}

fn unmeasured(
    driver: DriverKind,
    operation: OpKind,
    entry: NodeName,
    roles: BTreeMap<NodeName, Option<Role>>,
) -> RequestPath {
    let all = Members::from_iter(roles.keys().cloned());
    // Each round trip includes one message from another member, so the entry member's own messages need no delay.
    let others = &all - &Members::from([entry.clone()]);
    let mut components = BTreeMap::from([
        (Component::Link, Inference::among(others)),
        (Component::Flush, Inference::among(all.clone())),
    ]);
    // These votes go straight to the client, so a write makes no round trip between members.
    let client_counts_votes = driver == DriverKind::Libpaxos;
    if client_counts_votes {
        components.remove(&Component::Link);
    }
    if client_counts_votes || roles.values().any(|role| *role == Some(Role::Copilot)) {
        components.insert(Component::Answer, Inference::among(all));
    }
    RequestPath {
        operation,
        entry,
        roles,
        latency_ms: 0.0,
        delay_ms: 0.0,
        contradictions: Vec::new(),
        components,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_the_votes_that_the_client_counts() {
        let entry = "s1".parse().unwrap();
        let path = unmeasured(DriverKind::Libpaxos, OpKind::Write, entry, BTreeMap::new());
        assert!(path.components.contains_key(&Component::Answer));
        assert!(!path.components.contains_key(&Component::Link));
    }

    #[test]
    fn raises_the_delay_for_slow_systems() {
        for (latency, delay) in [
            (1.0, 40),
            (20.0, 100),
            (70.0, 150),
            (100.2, 201),
            (900.0, 500),
        ] {
            assert_eq!(default_delay(latency), Span::millis(delay));
        }
    }
}
