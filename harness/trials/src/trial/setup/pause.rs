//! Stops some members for a moment, outside the load, to see what writes do without them.

use std::time::Duration;

use clusters::agent::wire::FaultOrder;
use clusters::{Node, NodeError};
use faults::{FaultScope, FaultSpec};
use futures_util::future::join_all;
use vocab::units::Span;

use super::Setup;
use crate::trial::TrialError;
use crate::trial::deploy::Member;

/// The longest pause before the load. It is half of the shortest election timeouts and leader leases that are common.
pub(super) const MAX_PAUSE: Duration = Duration::from_millis(250);

/// The agents resume the members by themselves after this time.
const LEASE: Span = Span::seconds(30);

/// The agents of the members, each with the order for an ordinary `process.pause`.
pub(super) struct Pause(Vec<(Node, FaultOrder)>);

impl Pause {
    pub(super) async fn of<'a>(
        setup: Setup<'_>,
        members: impl IntoIterator<Item = &'a Member>,
    ) -> Result<Pause, TrialError> {
        let spec = br#"{"name": "majority-proof", "type": {"process.pause": {}}, "on": {}}"#;
        let FaultSpec { name, kind, .. } =
            serde_json::from_slice(spec).expect("these are the fields of a fault");
        let failed = |reason| TrialError::Fault {
            cause: results::InvalidCause::FaultFailed,
            fault: name.clone(),
            reason,
        };
        let (sites, mut orders) = (setup.cluster.injection_sites(), Vec::new());
        for member in members {
            let node = member.node().name();
            // A server that a container engine or a service manager runs would not be paused.
            if member
                .node()
                .listeners(member.process.id())
                .await?
                .is_empty()
            {
                return Err(failed(format!(
                    "the server on {node} was not found among the processes of `start`"
                )));
            }
            let order = sites
                .order(&name, &kind, &FaultScope::node(node.clone()), node)
                .await;
            orders.push(order.map_err(failed)?);
        }
        Ok(Pause(orders))
    }

    /// Keeps the members stopped while `work` runs.
    pub(super) async fn during<T>(
        &self,
        work: impl Future<Output = Result<T, TrialError>>,
    ) -> Result<T, TrialError> {
        let injected = join_all(
            self.0
                .iter()
                .map(|(site, order)| site.inject(order.clone(), LEASE)),
        )
        .await;
        let outcome = work.await;
        for cleared in join_all(self.0.iter().map(|(site, order)| site.clear(order.clone()))).await
        {
            cleared?;
        }
        for (injected, (_, order)) in injected.into_iter().zip(&self.0) {
            injected.map_err(|error| match error {
                NodeError::Refused { reason, .. } => TrialError::Fault {
                    cause: results::InvalidCause::FaultFailed,
                    fault: order.fault.clone(),
                    reason,
                },
                lost => lost.into(),
            })?;
        }
        outcome
    }
}
