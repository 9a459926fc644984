//! Chooses how to measure an experiment that has faults, but does not say how long they last.
//!
//! The choice is written into the document, so the stored experiment keeps its meaning if these defaults change.

use std::time::Duration;

use faults::spec::FaultType;
use serde_json::json;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::document::YamlNode;
use crate::spec::Spec;

/// Returns the document with trials that suit its `cells`, or `None` if it has a method or needs none. `length` is how long
/// the faults should last, if the user has said so.
pub(super) fn with_default(
    root: &YamlNode,
    cells: &[Spec],
    length: Option<Span>,
) -> Option<YamlNode> {
    let has_method = root
        .get("phases")
        .is_some_and(|phases| phases.get("fault").is_some());
    if has_method
        || cells
            .iter()
            .all(|cell| cell.faults.is_empty() || cell.phases.length(Phase::Fault).is_some())
    {
        return None;
    }
    let faults = || cells.iter().flat_map(|cell| &cell.faults);
    let expected = || cells.iter().flat_map(|cell| &cell.expect);
    let has_symptoms = expected().any(|entry| entry.never.is_some());
    // A symptom shows only in a single trial, and a failover only after a timeout. Short trials give a ratio sooner.
    let is_long = has_symptoms
        || expected().any(|entry| entry.phase() == Phase::Recovery)
        || faults()
            .any(|fault| fault.kind.stops_member() || !fault.is_plain() || fault.takes_turns());
    let [warmup, baseline, fault] =
        if is_long { [3, 10, 20] } else { [1, 3, 5] }.map(Span::seconds);
    let mut lengths = vec![
        ("warmup", warmup),
        ("baseline", baseline),
        ("fault", length.unwrap_or(fault)),
    ];
    let mut phases = faults()
        .map(|fault| fault.during)
        .chain(expected().map(results::ExpectEntry::phase));
    // A recovery that nobody asked about must not make a trial too long for its target.
    let mut targets = cells.iter().flat_map(|cell| &cell.targets);
    let has_time = targets.all(|spec| spec.target().longest_load().is_none());
    if (has_time && faults().any(|fault| stops_until_the_end(&fault.kind)))
        || phases.any(|phase| phase == Phase::Recovery)
    {
        let needed = expected().filter_map(results::ExpectEntry::min_recovery);
        lengths.push(("recovery", needed.fold(Span::seconds(15), Span::max)));
    }
    let mut root = root.clone();
    if let Some(phases) = root.get_or_insert("phases", &json!({})) {
        for (phase, length) in &lengths {
            phases.get_or_insert(phase, &json!(length));
        }
    }
    if has_symptoms {
        root.get_or_insert("trials", &json!(3));
    }
    if !has_symptoms || has_bounds(&root) {
        add_goal(
            &mut root,
            lengths.iter().map(|(_, length)| length.duration()).sum(),
        );
    }
    Some(root)
}

/// A member that is paused repeatedly shows its recoveries within the fault phase.
fn stops_until_the_end(fault: &FaultType) -> bool {
    fault.stops_member()
        && !matches!(fault, FaultType::ProcessPause(pause) if pause.period.is_some())
}

fn has_bounds(root: &YamlNode) -> bool {
    let mut expected = root.get("expect").into_iter().flat_map(YamlNode::elements);
    root.get("compare").is_some() || expected.any(|entry| entry.get("of").is_some())
}

/// Adds `measure` unless the document has it, with time for several trials of this `length`.
pub(super) fn add_goal(root: &mut YamlNode, length: Duration) {
    let (goal, seconds, trials) = if has_bounds(root) {
        (json!("decided"), 180, 10)
    } else {
        (json!({"precision": "10%"}), 120, 5)
    };
    let longest = Span::seconds(seconds).max((trials * length).into());
    root.get_or_insert("measure", &json!({"until": goal, "longest": longest}));
}
