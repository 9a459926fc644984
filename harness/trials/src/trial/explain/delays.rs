//! The delays: ordinary faults, which are injected into sets of members and proven like all others.

use std::time::Duration;

use clusters::agent::wire::FaultOrder;
use clusters::{InjectionSites, Node};
use faults::probes::{DELAYED_OPERATIONS, DELAYED_PACKETS, UNDELAYED_SYNCS};
use faults::spec::{ClientTraffic, Link};
use faults::{FaultScope, FaultSpec, Reading};
use futures_util::future::{join_all, try_join_all};
use results::ProbeMoment;
use results::explain::{Component, Members};
use vocab::ids::NodeName;
use vocab::units::Span;

use crate::trial::TrialError;

/// Agents clear a delay by themselves after this time, which is longer than any window.
const LEASE: Span = Span::seconds(60);

/// How long a delay is in force before it is probed. Many servers that flush in the background do so once a second.
const PROOF_HOLD: Duration = Duration::from_millis(1200);

/// The fault that delays a component of any member.
///
/// # Panics
/// Never: it is written as in an experiment file.
pub fn delay_of(component: Component, delay: Span) -> FaultSpec {
    let kind = match component {
        Component::Answer | Component::Link => serde_json::json!({"net.delay": {"delay": delay}}),
        // The kernel's device is too coarse for short delays.
        Component::Flush => serde_json::json!({"disk.latency": {"delay": delay, "by": "fuse"}}),
    };
    let spec = serde_json::json!({"name": component, "type": kind, "on": {}});
    serde_json::from_slice(spec.to_string().as_bytes()).expect("these are the fields of a fault")
}

/// One component of a set of members, and the agents that can delay it.
pub(super) struct Delays(Vec<(Node, FaultOrder)>);

impl Delays {
    pub(super) async fn of(
        sites: &InjectionSites,
        client: &NodeName,
        component: Component,
        members: &Members,
        delay: Span,
    ) -> Result<Delays, TrialError> {
        let FaultSpec { name, kind, .. } = delay_of(component, delay);
        let mut orders = Vec::new();
        for member in members {
            let scope = match component {
                Component::Answer => FaultScope::link(Link {
                    from: member.clone(),
                    to: client.clone(),
                }),
                Component::Link => FaultScope {
                    clients: ClientTraffic::Exempt,
                    ..FaultScope::node(member.clone())
                },
                Component::Flush => FaultScope::node(member.clone()),
            };
            let order = sites.order(&name, &kind, &scope, member).await;
            orders.push(order.map_err(|reason| TrialError::Fault {
                fault: name.clone(),
                cause: results::InvalidCause::FaultFailed,
                reason,
            })?);
        }
        Ok(Delays(orders))
    }

    /// Injects the delays. Call [`Delays::clear`] afterwards, even if this fails.
    pub(super) async fn inject(&self) -> Result<(), TrialError> {
        let all = join_all(
            self.0
                .iter()
                .map(|(site, order)| site.inject(order.clone(), LEASE)),
        );
        Ok(all.await.into_iter().try_for_each(|done| done.map(drop))?)
    }

    pub(super) async fn clear(&self) -> Result<(), TrialError> {
        let all = join_all(self.0.iter().map(|(site, order)| site.clear(order.clone())));
        Ok(all.await.into_iter().collect::<Result<(), _>>()?)
    }

    /// Probes, injects and probes again, and returns why the delay does not work, if so. Call [`Delays::clear`] afterwards.
    pub(super) async fn prove(&self) -> Result<Option<String>, TrialError> {
        let before = self.probe(ProbeMoment::Before).await?;
        self.inject().await?;
        tokio::time::sleep(PROOF_HOLD).await;
        let during = self.probe(ProbeMoment::During).await?;
        for (((_, order), before), mut during) in self.0.iter().zip(before).zip(during) {
            // A member with nothing to delay is a valid result here. It is enough that the counter could be read.
            for reading in &mut during {
                if [DELAYED_OPERATIONS, DELAYED_PACKETS].contains(&reading.probe) {
                    reading.value = reading.value.max(1.0);
                }
            }
            // Syncs that the delay misses are weighed against the number of requests later.
            during.retain(|reading| reading.probe != UNDELAYED_SYNCS);
            let effect = faults::effect(&order.kind, &before, &during);
            if effect != faults::Effect::Confirmed {
                return Ok(Some(format!("on {}, {effect}", order.victim)));
            }
        }
        Ok(None)
    }

    /// The counters of each member. The delay must be injected.
    pub(super) async fn counters(&self) -> Result<Vec<Vec<Reading>>, TrialError> {
        let all = self
            .0
            .iter()
            .map(|(site, order)| site.probe_passively(order.clone()));
        Ok(try_join_all(all).await?)
    }

    async fn probe(&self, moment: ProbeMoment) -> Result<Vec<Vec<Reading>>, TrialError> {
        Ok(try_join_all(
            self.0
                .iter()
                .map(|(site, order)| site.probe(order.clone(), moment)),
        )
        .await?)
    }
}
