//! Fetches each member's waits and the alerts of its detectors after the load has ended.

use std::time::Duration;

use clusters::agent::clock;
use depfast::NodeId;
use depfast::detect::Alert;
use depfast::spg::Graph;
use futures_util::future::join_all;
use results::{EventKind, ResultsError};
use serde::Deserialize;
use targets::Waits;
use vocab::ids::NodeName;
use vocab::time::Monotonic;
use vocab::units::Span;

use super::deploy::Deployment;
use super::recorder::{TrialRecorder, event};

/// A member whose fault was just cleared may answer late.
const FETCH_TIMEOUT: Span = Span::seconds(3);

/// The answer to `DF.ALERTS`.
#[derive(Deserialize)]
struct AlertsReply {
    /// The member's clock when it answered.
    now: depfast::Instant,
    alerts: Vec<Alert>,
}

/// Asks every member. Records their alerts as events of the trial, and writes their waits as one graph.
pub(super) async fn fetch(
    deployment: &Deployment,
    recorder: &mut TrialRecorder,
) -> Result<(), ResultsError> {
    let names = deployment.names();
    let ask = deployment.members.iter().map(|member| async move {
        let waits = member.node().waits(member.address, FETCH_TIMEOUT).await;
        let waits = waits.map_err(|lost| lost.to_string());
        (
            waits.and_then(|told| told.map_err(|error| error.to_string())),
            clock::now(),
        )
    });
    let mut whole = Graph::default();
    for (name, (waits, answered)) in names.iter().zip(join_all(ask).await) {
        let told = waits.and_then(|waits| understand(&waits));
        match told {
            Ok((graph, alerts)) => {
                whole.merge(&graph);
                record(&alerts, name, answered, recorder)?;
            }
            Err(problem) => {
                let detail = format!("does not report which members it waits for: {problem}");
                let event = event(EventKind::Warning).on(name.clone());
                recorder.event_now(event.with_detail(detail))?;
            }
        }
    }
    rename(&mut whole, &names);
    recorder.files().waits(&whole.to_json(), &whole.to_dot())
}

fn understand(waits: &Waits) -> Result<(Graph, AlertsReply), String> {
    let graph = Graph::from_json(&waits.trace).map_err(|error| error.to_string())?;
    let alerts =
        serde_json::from_slice(waits.alerts.as_bytes()).map_err(|error| error.to_string())?;
    Ok((graph, alerts))
}

fn record(
    alerts: &AlertsReply,
    node: &NodeName,
    answered: Monotonic,
    recorder: &mut TrialRecorder,
) -> Result<(), ResultsError> {
    for alert in &alerts.alerts {
        let at = before(answered, alerts.now.since(alert.at));
        let Alert {
            detector,
            label,
            measured,
            threshold,
            ..
        } = alert;
        let detail = format!("{detector}: {label} is {measured:.3}, threshold {threshold:.3}");
        let event = event(EventKind::Alert).on(node.clone());
        recorder.event(at, event.with_detail(detail))?;
    }
    Ok(())
}

fn before(moment: Monotonic, ago: Duration) -> Monotonic {
    let ago = u64::try_from(ago.as_nanos()).unwrap_or(u64::MAX);
    Monotonic::from_nanos(moment.nanos().saturating_sub(ago))
}

/// Replaces the members' numbers, which start at one, with the names of their nodes.
fn rename(graph: &mut Graph, names: &[NodeName]) {
    let rename = |name: &mut String| {
        let numbered = (1..).map(|number| NodeId(number).to_string()).zip(names);
        if let Some((_, node)) = numbered.into_iter().find(|(number, _)| number == name) {
            *name = node.to_string();
        }
    };
    graph
        .nodes
        .iter_mut()
        .for_each(|node| rename(&mut node.name));
    for edge in &mut graph.edges {
        rename(&mut edge.from);
        rename(&mut edge.to);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(me: u32, peer: u32) -> Waits {
        let trace = format!(
            r#"{{"nodes": [{{"group": "", "name": "n{me}", "waits": []}}], "edges": [
                {{"group": "", "from": "n{me}", "to": "n{peer}", "needed": 2, "total": 3,
                  "waits": [{{"label": "replication", "on": "quorum 2/3", "count": 7, "seconds": 0.1, "longest": 0.1}}]}}]}}"#
        );
        let alerts = r#"{"now": 5000000000, "total": 1, "alerts": [
            {"at": 3000000000, "detector": "cpu", "label": "share", "measured": 0.05, "threshold": 0.2}]}"#;
        let alerts = alerts.to_owned();
        Waits { trace, alerts }
    }

    #[test]
    fn uses_node_names_and_converts_alert_times() {
        let mut whole = Graph::default();
        for (me, peer) in [(1, 2), (2, 1)] {
            let (graph, alerts) = understand(&told(me, peer)).unwrap();
            whole.merge(&graph);
            let ago = alerts.now.since(alerts.alerts[0].at);
            let moment = before(Monotonic::from_nanos(10_000_000_000), ago);
            assert_eq!(moment, Monotonic::from_nanos(8_000_000_000));
        }
        rename(&mut whole, &["a".parse().unwrap(), "b".parse().unwrap()]);
        let ends: Vec<_> = whole
            .edges
            .iter()
            .map(|edge| (&*edge.from, &*edge.to))
            .collect();
        assert_eq!(ends, [("a", "b"), ("b", "a")]);
    }
}
