//! Faults on demand: on a node of a cluster that is up ([`running`]), or on any process of this machine ([`process`]).

pub mod process;
pub mod running;

use std::time::Duration;

use faults::LEASE_MARGIN;
use records::ProbeMoment;
use tokio::time::{Instant, sleep, sleep_until};
use vocab::units::Span;

use crate::agent::wire::FaultOrder;
use crate::cluster::{ClusterError, Node, NodeError};
use crate::control::{ControlError, InjectionEvent};

/// How long a fault is active before it is probed. The probe comes earlier if the fault lasts less than twice as long,
/// or if the probe needs more time.
const PROBED_AFTER: Duration = Duration::from_secs(2);

/// The duration of a fault for which no length is given.
const DEFAULT_LENGTH: Span = Span::seconds(7 * 24 * 3600);

/// A fault on demand could not be injected.
#[derive(Debug, thiserror::Error)]
pub enum InjectError {
    /// The fault cannot be injected, for this reason.
    #[error("{0}")]
    Fault(String),
    /// The process belongs to another user.
    #[error("process {pid} belongs to another user: run this as root")]
    Foreign {
        /// The operating system's ID of the process.
        pid: i32,
        /// The error of the operation that was denied.
        source: NodeError,
    },
    /// A node was lost.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The process could not be adopted or released.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The connection to the cluster's controller failed.
    #[error(transparent)]
    Controller(#[from] ControlError),
}

/// Injects a fault, measures its effect, and clears it when its time is over or `stop` resolves.
///
/// # Errors
/// It cannot be probed, injected or cleared, or the node is lost.
pub async fn run_fault(
    site: &Node,
    order: FaultOrder,
    length: Option<Span>,
    stop: impl Future<Output = ()>,
    mut on_event: impl FnMut(InjectionEvent),
) -> Result<(), NodeError> {
    let length = length.unwrap_or(DEFAULT_LENGTH).duration();
    let before = site.probe(order.clone(), ProbeMoment::Before).await?;
    let lease = Span::from(length + LEASE_MARGIN);
    let injected = site.inject(order.clone(), lease).await?;
    on_event(InjectionEvent::Injected(injected.detail));
    let end = Instant::now() + length;
    let latest = length.saturating_sub(order.kind.answers_within());
    let judged_until_end = async {
        sleep(PROBED_AFTER.min(length / 2).min(latest)).await;
        let during = site.probe(order.clone(), ProbeMoment::During).await?;
        let effect = faults::effect(&order.kind, &before, &during);
        on_event(InjectionEvent::Judged(effect));
        tokio::select! {
            () = sleep_until(end) => {}
            _reason = site.until_lost() => {}
        }
        Ok::<(), NodeError>(())
    };
    let judged = tokio::select! {
        () = stop => Ok(()),
        judged = judged_until_end => judged,
    };
    // The fault must be cleared even if probing it failed.
    site.clear(order).await?;
    on_event(InjectionEvent::Cleared);
    judged
}
