//! Merges the slowness propagation graphs of several trials, and compares the result with a published graph.

use std::collections::BTreeSet;

use records::{EventKind, Ops, ResultsError, WaitCount, WaitEdge, WaitGraph};

use super::subject::Subject;
use crate::bound::BoundVerdict;

/// More groups would not fit on a page.
const MAX_GROUPS: usize = 12;

pub(super) fn measured(
    clients_at_leader: bool,
    subjects: &[&Subject<'_>],
) -> Result<WaitGraph, ResultsError> {
    let mut edges = Vec::new();
    for (trial, dir) in subjects
        .iter()
        .flat_map(|subject| subject.trials())
        .take(MAX_GROUPS)
    {
        let Some(graph) = dir.waits()? else { continue };
        let id = &trial.record.setup.id;
        let group = format!("{}, trial {}", id.cell, id.number);
        edges.extend(graph.edges.into_iter().map(|edge| WaitEdge {
            group: group.clone(),
            ..edge
        }));
        let start = dir
            .events()?
            .into_iter()
            .find(|event| event.kind == EventKind::LoadStarted);
        if let Some(leader) = start
            .and_then(|event| event.node)
            .filter(|_| clients_at_leader)
        {
            let count = trial
                .phases
                .iter()
                .filter(|phase| phase.ops == Ops::All)
                .map(|phase| phase.n)
                .sum();
            let waits = vec![WaitCount {
                label: "requests".to_owned(),
                count,
                seconds: 0.0,
            }];
            edges.push(WaitEdge {
                group,
                from: "c".to_owned(),
                to: leader.to_string(),
                needed: 1,
                total: 1,
                waits,
            });
        }
    }
    Ok(WaitGraph {
        nodes: Vec::new(),
        edges,
    })
}

pub(super) fn published(subjects: &[&Subject<'_>]) -> WaitGraph {
    let edges = subjects.iter().filter_map(|subject| {
        let label = |name| subject.labels.get(name)?.as_str();
        let (needed, total) = label("quorum")?.split_once('/')?;
        Some(WaitEdge {
            group: label("group").unwrap_or_default().to_owned(),
            from: label("from")?.to_owned(),
            to: label("to")?.to_owned(),
            needed: needed.parse().ok()?,
            total: total.parse().ok()?,
            waits: Vec::new(),
        })
    });
    WaitGraph {
        nodes: Vec::new(),
        edges: edges.collect(),
    }
}

/// Checks that both graphs have the same kinds of quorum between members, where a member is any node that is waited
/// for. Returns the verdict and a description of the measured quorums.
pub(super) fn compare(ours: &WaitGraph, published: &WaitGraph) -> (BoundVerdict, String) {
    let [ours, published] = [ours, published].map(|graph| {
        let members: BTreeSet<_> = graph
            .edges
            .iter()
            .map(|edge| (&edge.group, &edge.to))
            .collect();
        let edges = graph
            .edges
            .iter()
            .filter(|edge| edge.total > 1 || members.contains(&(&edge.group, &edge.from)));
        let kinds: BTreeSet<_> = edges
            .map(|edge| format!("{}/{}", edge.needed, edge.total))
            .collect();
        Vec::from_iter(kinds).join(", ")
    });
    let verdict = match &ours {
        none if none.is_empty() => {
            return (BoundVerdict::Undecided, "no waits were traced".to_owned());
        }
        same if *same == published => BoundVerdict::Inside,
        _ => BoundVerdict::Outside,
    };
    (verdict, format!("members wait for quorums of {ours}"))
}
