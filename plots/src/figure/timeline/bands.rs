//! Faults as shaded bands.

use results::{EventKind, TrialEvent};
use vocab::ids::{FaultName, NodeName};
use vocab::time::TrialTime;

use super::turns::Turns;
use crate::legend::LegendSymbol;
use crate::panel::Panel;
use crate::scale::Scale;
use crate::scene::{Point, Scene, ThemeColor};

const OPACITY: f64 = 0.16;
const OPACITY_OF_TURNS: f64 = 0.06;

/// The time a fault was in place on a node.
pub(super) struct Band {
    pub(super) fault: Option<FaultName>,
    pub(super) node: Option<NodeName>,
    from: TrialTime,
    to: TrialTime,
}

/// One band per fault, from its injection until it was cleared, or to the end if it never was.
pub(super) fn of(events: &[TrialEvent], end: TrialTime) -> Vec<Band> {
    let effective = events
        .iter()
        .filter(|event| event.kind == EventKind::FaultEffective);
    effective
        .map(|start| {
            let clears = |event: &&TrialEvent| {
                event.kind == EventKind::FaultCleared
                    && event.at >= start.at
                    && event.fault == start.fault
                    && (event.node == start.node || event.node.is_none())
            };
            let cleared = events.iter().filter(clears).map(|event| event.at).min();
            Band {
                fault: start.fault.clone(),
                node: start.node.clone(),
                from: start.at,
                to: cleared.unwrap_or(end).min(end),
            }
        })
        .collect()
}

/// One entry for all bands, naming the faults and their nodes.
pub(super) fn legend(bands: &[Band]) -> Option<(LegendSymbol, String)> {
    let mut names: Vec<String> = Vec::new();
    // The name of a single fault tells nothing apart.
    let has_rivals = bands.iter().any(|band| band.fault != bands[0].fault);
    for band in bands {
        let fault = band
            .fault
            .as_ref()
            .filter(|_| has_rivals)
            .map_or("fault", FaultName::as_str);
        let name = band
            .node
            .as_ref()
            .map_or_else(|| fault.to_owned(), |node| format!("{fault} on {node}"));
        if !names.contains(&name) {
            names.push(name);
        }
    }
    (!names.is_empty()).then(|| {
        (
            LegendSymbol::Band(ThemeColor::Fault, OPACITY),
            names.join(", "),
        )
    })
}

/// Merges overlapping bands into disjoint time ranges.
pub(super) fn stretches(bands: &[Band]) -> Vec<(TrialTime, TrialTime)> {
    let mut stretches: Vec<(TrialTime, TrialTime)> =
        bands.iter().map(|band| (band.from, band.to)).collect();
    stretches.sort();
    let mut merged: Vec<(TrialTime, TrialTime)> = Vec::new();
    for (from, to) in stretches {
        match merged.last_mut().filter(|last| from <= last.1) {
            Some(last) => last.1 = last.1.max(to),
            None => merged.push((from, to)),
        }
    }
    merged
}

/// Shades the time ranges with faults and, more lightly, the whole period in which the faults are switched on and off.
pub(super) fn draw(
    scene: &mut Scene,
    panel: &Panel,
    time: &Scale,
    stretches: &[(TrialTime, TrialTime)],
    turns: Option<&Turns>,
) {
    let stretches = stretches
        .iter()
        .map(|(from, to)| ((from.seconds(), to.seconds()), OPACITY));
    let turns = turns.map(|turns| (turns.span(), OPACITY_OF_TURNS));
    for ((from, to), opacity) in stretches.chain(turns) {
        let (left, right) = (time.at(from), time.at(to));
        scene.rectangle(
            Point(left, panel.top),
            Point(right, panel.bottom),
            ThemeColor::Fault,
            opacity,
        );
    }
}
