//! Gives a question the clients that a fair answer needs: enough for its rate, and connected alike to each system.
//!
//! The choices are written into the document, so the stored experiment shows them. What the user has set is kept.

use serde_json::json;
use targets::{Endpoints, Target};
use workloads::{DriverKind, Mode, Workload};

use crate::changes::Override;
use crate::document::YamlNode;
use crate::spec::Spec;

/// This is half as many requests as a session of the DepFast stores may have open.
const MAX_CLIENTS_PER_CONNECTION: u32 = 512;

/// The default 16 connections carry this many clients.
const MAX_CLIENTS: u32 = 8192;

/// An HTTP client connects only when all others are busy. Servers commonly accept 1,024 connections.
const MAX_HTTP_CLIENTS: u32 = 512;

/// Each request in flight keeps its value in the memory of the load generator.
const MAX_BYTES_IN_FLIGHT: u64 = 256 << 20;

/// Completes the clients of a document that `is_new`, and the parts of a stored one that the command line has chosen. `cells` reads
/// the experiment of each cell.
pub(super) fn complete(
    root: &mut YamlNode,
    changes: &[Override],
    is_new: bool,
    cells: impl Fn(&YamlNode) -> Vec<Spec>,
) {
    let names_targets = changes.iter().any(
        |change| matches!(change, Override::Question(question) if !question.targets.is_empty()),
    );
    let names_rate = changes
        .iter()
        .any(|change| matches!(change, Override::Values { path, .. } if path == "workload.rate"));
    let workload = root.get("workload");
    let has_rate =
        workload.is_some_and(|load| load.get("mode").is_some() && load.get("clients").is_none());
    let names_rate = names_rate || (is_new && has_rate);
    if !names_targets && !names_rate {
        return;
    }
    let cells = cells(root);
    if let Some(first) = cells.first().filter(|_| names_targets) {
        connect_alike(root, first);
    }
    if let Some(clients) = for_rate(&cells).filter(|_| names_rate)
        && let Some(workload) = root.get_or_insert("workload", &json!({}))
    {
        workload.get_or_insert("clients", &json!(clients));
    }
}

/// Sends the clients of several systems to their leaders, because most systems offer nothing else.
fn connect_alike(root: &mut YamlNode, spec: &Spec) {
    let Some(nodes @ [_, _, ..]) = root.get_mut("targets").map(YamlNode::elements_mut) else {
        return;
    };
    let targets = || spec.targets.iter().map(targets::TargetSpec::target);
    let is_spread = |target: &dyn Target| target.endpoints() == Some(Endpoints::All);
    let movable = Vec::from_iter(
        nodes
            .iter_mut()
            .zip(targets())
            .filter_map(|(node, target)| {
                let settings = &mut node.entries_mut().first_mut()?.node;
                (is_spread(target) && target.has_leader() && settings.get("endpoints").is_none())
                    .then_some(settings)
            }),
    );
    // If one system must keep its clients spread, the others are already like it.
    if targets().all(is_spread) && movable.len() < spec.targets.len() {
        return;
    }
    for settings in movable {
        settings.get_or_insert("endpoints", &json!("leader"));
    }
}

/// Returns how many clients keep up the highest rate even if every request takes until its timeout, within the limits.
fn for_rate(cells: &[Spec]) -> Option<u32> {
    let needed = cells.iter().map(|cell| match cell.workload.mode {
        Mode::Open { rate, .. } => {
            Some((rate.per_second() * cell.workload.timeout.as_secs_f64()).ceil() as u32)
        }
        // More clients would change the load of a closed loop.
        Mode::Closed {} => None,
    });
    let needed = needed.collect::<Option<Vec<_>>>()?.into_iter().max()?;
    let clients = cells.iter().map(limit).fold(needed, u32::min);
    (clients > Workload::default().clients.get()).then_some(clients)
}

/// An idle client costs nothing only if it shares a connection. Otherwise it may be a process, or exceed a server's limit.
fn limit(cell: &Spec) -> u32 {
    let load = &cell.workload;
    let by_driver = cell.targets.iter().map(|spec| {
        let driver = spec.target().driver();
        match driver.capabilities() {
            _ if load.command.is_some() => 0,
            _ if driver == DriverKind::Http => MAX_HTTP_CLIENTS,
            driver if driver.shares_connections && driver.paces_requests => {
                MAX_CLIENTS.min(MAX_CLIENTS_PER_CONNECTION.saturating_mul(load.connections.get()))
            }
            _ => 0,
        }
    });
    by_driver.fold((MAX_BYTES_IN_FLIGHT / load.value.0.max(1)) as u32, u32::min)
}
