//! A fault on a process of this machine.

use faults::{Availability, FaultType, Flow, Topology, available};
use node::identity::ProcessId;
use vocab::units::Span;

use super::{InjectError, run_fault};
use crate::agent::wire::FaultOrder;
use crate::cluster::{Adopted, Node, Settings};
use crate::control::InjectionEvent;

/// Moves the process with this PID into cgroups of depbench, injects the fault until its time is over or `stop`
/// resolves, and moves the process back. If this command is killed, the agent moves it back, else the guardian, else
/// `depbench heal`.
///
/// # Errors
/// There is no such process, it belongs to a run, or the fault is not possible here. Nothing is changed then.
pub async fn inject(
    pid: i32,
    kind: &FaultType,
    length: Option<Span>,
    settings: &Settings,
    stop: impl Future<Output = ()>,
    mut on_event: impl FnMut(InjectionEvent),
) -> Result<(), InjectError> {
    let facts = node::facts::Facts::gather()
        .map_err(|error| InjectError::Fault(format!("cannot inspect this machine: {error}")))?;
    if let Availability::No { reason, nearest } = available(kind, &facts, Topology::Shared) {
        let reason = if kind.is_network_related() {
            "a single process shares its network interfaces with other processes".to_owned()
        } else {
            reason
        };
        let no = Availability::No { reason, nearest };
        return Err(InjectError::Fault(format!("{kind} on process {pid}: {no}")));
    }
    let adopted = Adopted::take(pid, settings).await?;
    let node = adopted.node();
    let order = order(node, "inject", kind);
    let done = run_fault(node, order, length, stop, &mut on_event).await;
    let given_back = adopted.release().await;
    done.map_err(|source| {
        if is_foreign(pid) {
            InjectError::Foreign { pid, source }
        } else {
            source.into()
        }
    })?;
    Ok(given_back?)
}

/// The order for a fault on an adopted process, which `node` stands for.
pub fn order(node: &Node, fault: &str, kind: &FaultType) -> FaultOrder {
    FaultOrder {
        fault: fault.parse().expect("a name"),
        kind: kind.clone(),
        victim: node.name().clone(),
        address: node.address(),
        flow: Flow::default(),
    }
}

/// Returns whether this user may not send signals to a process.
fn is_foreign(pid: i32) -> bool {
    let process = ProcessId::of(pid).ok().flatten();
    process.is_some_and(|process| process.can_be_signalled().is_err())
}
