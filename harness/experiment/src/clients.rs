//! Gives a question the clients that a fair answer needs: enough for its rate, and connected alike to each system.
//!
//! The choices are written into the document, so the stored experiment shows them. What the user has set is kept.

use serde_json::json;
use targets::{Endpoints, Target};
use workloads::{Mode, Workload};

use crate::changes::Override;
use crate::document::YamlNode;
use crate::spec::Spec;

/// This is half as many requests as a session of the DepFast stores may have open.
const MAX_CLIENTS_PER_CONNECTION: u32 = 512;

/// The default 16 connections carry this many clients.
const MAX_CLIENTS: u32 = 8192;

/// Each request in flight keeps its value in the memory of the load generator.
const MAX_BYTES_IN_FLIGHT: u64 = 256 << 20;

/// Completes the parts of a document that the command line has chosen. `cells` reads the experiment of each cell.
pub(super) fn complete(
    root: &mut YamlNode,
    changes: &[Override],
    cells: impl Fn(&YamlNode) -> Vec<Spec>,
) {
    let names_targets = changes.iter().any(
        |change| matches!(change, Override::Question(question) if !question.targets.is_empty()),
    );
    let names_rate = changes
        .iter()
        .any(|change| matches!(change, Override::Values { path, .. } if path == "workload.rate"));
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
    let are_cheap = cell.targets.iter().all(|spec| {
        let driver = spec.target().driver().capabilities();
        driver.shares_connections && driver.paces_requests
    });
    if !are_cheap || load.command.is_some() {
        return 0;
    }
    let by_memory = (MAX_BYTES_IN_FLIGHT / load.value.0.max(1)) as u32;
    let by_connections = MAX_CLIENTS_PER_CONNECTION.saturating_mul(load.connections.get());
    MAX_CLIENTS.min(by_memory).min(by_connections)
}
