//! The last observations of a trial, after its load has ended.

use std::collections::BTreeSet;
use std::time::Duration;

use clusters::NodeEvent;
use clusters::agent::clock;
use futures_util::future::join_all;
use results::{EventKind, SampleScope, TrialEvent};
use tokio::time::{Instant, sleep, timeout};
use vocab::ids::{NodeName, Role};
use vocab::units::Span;

use super::{RunningTrial, SAMPLE_INTERVAL};
use crate::trial::deploy::Deployment;
use crate::trial::error::TrialError;
use crate::trial::exits::RESTART_GRACE;
use crate::trial::recorder::event;
use crate::trial::roles::Roles;

/// How long to wait for the last samples.
const LAST_SAMPLE_TIMEOUT: Duration = Duration::from_secs(1);

/// How often a member is asked whether its server is back after the load.
const RESTART_POLL_INTERVAL: Duration = Duration::from_millis(200);

impl RunningTrial<'_> {
    /// Records the end of the load, with the warnings and exits that only show now.
    pub(super) async fn record_end(&mut self) -> Result<(), TrialError> {
        self.record_queued_fault_events()?;
        let observer = &mut self.observer;
        observer.event_now(event(EventKind::LoadEnded))?;
        if self.had_one_leader
            && let Some(warning) = second_leader(observer.roles, self.deployment).await
        {
            observer.event_now(warning)?;
        }
        if let Some(warning) = self.metrics.warning() {
            observer.event_now(warning)?;
        }
        for member in &self.deployment.members {
            observer.child_exits(member.node().name(), member.children().await?)?;
        }
        Ok(())
    }

    /// Takes a last sample of the nodes that answer in time, so that the last second of the load is covered.
    pub(super) async fn sample_last(&mut self) -> Result<(), TrialError> {
        timeout(LAST_SAMPLE_TIMEOUT, self.sample_all_nodes())
            .await
            .unwrap_or(Ok(()))
    }

    async fn sample_all_nodes(&mut self) -> Result<(), TrialError> {
        let ended = clock::now();
        let nodes = || self.trial.cluster.nodes();
        let mut missing: BTreeSet<NodeName> = nodes().map(|node| node.name().clone()).collect();
        join_all(nodes().map(|node| node.sample(Span::from(SAMPLE_INTERVAL)))).await;
        while !missing.is_empty() {
            let Ok(event) = self.events.recv().await else {
                break;
            };
            if let NodeEvent::Sample(sample) = &event.event
                && sample.at >= ended
                && sample.usage.scope == SampleScope::Node
            {
                missing.remove(&event.node);
            }
            self.observer.cluster_event(event, self.deployment)?;
        }
        Ok(())
    }

    /// Waits for the allowed restarts that are under way when the load ends, because they look like crashes until they finish.
    pub(super) async fn await_restarts(&mut self) -> Result<(), TrialError> {
        let deadline = Instant::now() + RESTART_GRACE;
        for member in &self.deployment.members {
            let node = member.node().name();
            while self.observer.exits.awaits_restart(node)
                && member.process.exit().is_none()
                && Instant::now() < deadline
            {
                sleep(RESTART_POLL_INTERVAL).await;
                self.observer.child_exits(node, member.children().await?)?;
            }
        }
        Ok(())
    }
}

/// A warning about a member that was replaced as the leader, and still says that it leads.
async fn second_leader(roles: &Roles, deployment: &Deployment) -> Option<TrialEvent> {
    let (leader, claimants) = (roles.leader()?, roles.claimants());
    let deposed = deployment.members.iter().find(|member| {
        let node = member.node().name();
        node != leader && claimants.contains(&node)
    })?;
    // The member's last known role may date from before it fell silent.
    let status = deposed.status().await.ok()?.ok()?;
    let node = deposed.node().name();
    let detail = format!(
        "{node} still said that it leads when the load ended, although {leader} had taken over"
    );
    (status.role == Some(Role::Leader)).then(|| {
        event(EventKind::Warning)
            .on(node.clone())
            .with_detail(detail)
    })
}
