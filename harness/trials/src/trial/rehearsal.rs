//! Prepares the faults of a cell on running members, without slowing them.

use clusters::agent::wire::FaultOrder;
use clusters::{Cluster, ClusterMode, Node};
use experiment::Cell;
use faults::{FaultSpec, RemoteHosts};
use futures_util::future::join_all;
use vocab::ids::NodeName;
use vocab::units::Span;

use super::fault::MemberRoles;

/// After this time an agent clears a rehearsed fault by itself.
const LEASE: Span = Span::seconds(60);

/// Returns the reasons why faults of the cell cannot be injected.
pub(super) async fn obstacles(
    cluster: &Cluster,
    cell: &Cell,
    members: &MemberRoles,
) -> Vec<String> {
    let (mut obstacles, mut prepared) = (Vec::new(), Vec::new());
    for fault in &cell.faults {
        let subject = format!("fault {} ({})", fault.name, fault.kind);
        let victims = match fault.on.pick(members) {
            // A role may fall to any machine, whereas local nodes are all alike.
            Ok(_)
                if fault.on.sender().is_none()
                    && matches!(cluster.mode(), ClusterMode::Machines) =>
            {
                members.iter().map(|(node, _)| node.clone()).collect()
            }
            Ok(victims) => victims,
            Err(error) => {
                obstacles.push(format!("{subject}: {error}"));
                continue;
            }
        };
        for outcome in join_all(
            victims
                .iter()
                .map(|victim| prepare(cluster, cell, fault, victim)),
        )
        .await
        {
            match outcome {
                Ok(placed) => prepared.push(placed),
                Err(reason) => obstacles.push(format!("{subject}: {reason}")),
            }
        }
    }
    for (site, order) in prepared {
        let fault = order.fault.clone();
        if let Err(error) = site.clear(order).await {
            obstacles.push(format!("fault {fault} cannot be cleared: {error}"));
        }
    }
    obstacles
}

/// Prepares a fault at its mildest and its worst severity. Returns the agent and the order with which to clear it.
async fn prepare(
    cluster: &Cluster,
    cell: &Cell,
    fault: &FaultSpec,
    victim: &NodeName,
) -> Result<(Node, FaultOrder), String> {
    let is_shared = cell.shares_packets(fault);
    let sites = cluster.injection_sites().sharing_packets(is_shared);
    let (site, mut order) = sites
        .order(&fault.name, &fault.kind, &fault.on, victim)
        .await?;
    if matches!(cluster.mode(), ClusterMode::Machines) {
        // No packet between a machine and itself crosses its link, so other programs there are not disturbed.
        order.flow.peers = RemoteHosts::Only(vec![order.address]);
    }
    let requests = async {
        for kind in fault.kinds().cloned() {
            site.prepare_fault(FaultOrder {
                kind,
                ..order.clone()
            })
            .await?;
        }
        // Only the kernel can tell whether it accepts the rules. Other faults depend on the load, or harm the member.
        if !fault.kind.is_network_related() {
            return Ok(());
        }
        site.inject(order.clone(), LEASE).await?;
        if is_shared {
            Ok(())
        } else {
            site.clear(order.clone()).await
        }
    };
    requests.await.map_err(|error| error.to_string())?;
    Ok((site, order))
}
