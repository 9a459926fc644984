//! Chooses how to measure an experiment that has faults, but does not say how long they last.
//!
//! The choice is written into the document, so the stored experiment keeps its meaning if these defaults change.

use faults::spec::FaultType;
use serde_json::json;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::document::YamlNode;
use crate::spec::Spec;

/// Returns the document with each method that may suit its `cells`, the quickest first. The list is empty if the document has
/// a method, or needs none. `length` is how long the faults should last, if the user has said so.
pub(super) fn candidates(root: &YamlNode, cells: &[Spec], length: Option<Span>) -> Vec<YamlNode> {
    let has_method = root
        .get("phases")
        .is_some_and(|phases| phases.get("fault").or(phases.get("paired")).is_some());
    if has_method
        || cells
            .iter()
            .all(|cell| cell.faults.is_empty() || cell.phases.length(Phase::Fault).is_some())
    {
        return Vec::new();
    }
    let faults = || cells.iter().flat_map(|cell| &cell.faults);
    let expected = || cells.iter().flat_map(|cell| &cell.expect);
    let has_symptoms = expected().any(|entry| entry.never.is_some());
    // A pass must rule out late and permanent harm, which takes longer than estimating an effect.
    let is_judged = cells
        .iter()
        .any(|cell| !cell.expect.is_empty() || cell.compare.is_some());
    let (baseline, lengths) = if is_judged {
        ("10s", [20, 20])
    } else {
        ("5s", [10, 15])
    };
    let [hold, whole] = lengths.map(|usual| length.unwrap_or(Span::seconds(usual)));
    let mut common = vec![("warmup", json!("3s")), ("baseline", json!(baseline))];
    let mut phases = faults()
        .map(|fault| fault.during)
        .chain(expected().map(results::ExpectEntry::phase));
    if phases.any(|phase| phase == Phase::Recovery) {
        let needed = expected().filter_map(results::ExpectEntry::min_recovery);
        common.push(("recovery", json!(needed.fold(Span::seconds(15), Span::max))));
    }
    // Clients that wait for a stopped member find its successor only when they give up, which must not pass for the system's outage.
    let times_failover = expected().any(|entry| entry.of == Some(results::Metric::Outage))
        && faults().all(|fault| stops_member(&fault.kind))
        && cells.iter().all(|cell| cell.workload.command.is_none());
    let suits_windows = !has_symptoms && !faults().any(|fault| stops_member(&fault.kind));
    let windows = suits_windows.then(|| {
        (
            "paired",
            json!({"on": "500ms", "off": "500ms", "hold": hold}),
        )
    });
    let methods = windows.into_iter().chain([("fault", json!(whole))]);
    Vec::from_iter(methods.map(|method| {
        let mut root = root.clone();
        if let Some(phases) = root.get_or_insert("phases", &json!({})) {
            for (phase, length) in common.iter().chain([&method]) {
                phases.get_or_insert(phase, length);
            }
        }
        if times_failover && let Some(workload) = root.get_or_insert("workload", &json!({})) {
            workload.get_or_insert("timeout", &json!("800ms"));
        }
        if has_symptoms {
            root.get_or_insert("trials", &json!(3));
        }
        if !has_symptoms || has_bounds(&root) {
            add_goal(&mut root, whole);
        }
        root
    }))
}

/// Whether the fault stops a member altogether. The others notice that only after a timeout, which short windows never reach.
fn stops_member(fault: &FaultType) -> bool {
    matches!(
        fault,
        FaultType::ProcessKill(_)
            | FaultType::ProcessPause(_)
            | FaultType::NetPartition(_)
            | FaultType::DiskStall(_)
    )
}

fn has_bounds(root: &YamlNode) -> bool {
    let mut expected = root.get("expect").into_iter().flat_map(YamlNode::elements);
    root.get("compare").is_some() || expected.any(|entry| entry.get("of").is_some())
}

/// Adds `measure` unless the document has it, with time for several faults of this `length`.
pub(super) fn add_goal(root: &mut YamlNode, length: Span) {
    let (goal, seconds) = if has_bounds(root) {
        (json!("decided"), 180)
    } else {
        (json!({"precision": "10%"}), 90)
    };
    let longest = Span::seconds(seconds).max((6 * length.duration()).into());
    root.get_or_insert("measure", &json!({"until": goal, "longest": longest}));
}
