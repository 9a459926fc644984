//! Events as marks above the panels.

use results::EventKind::{
    self, AgentLost, Alert, ClientNotice, LeaderChanged, LeaderReelected, OomKill, ProcessExited,
    Warning,
};
use results::TrialEvent;
use vocab::time::TrialTime;

use crate::legend::LegendSymbol;
use crate::panel::Panel;
use crate::scale::Scale;
use crate::scene::ThemeColor::{self, Fault, Muted, Series, Text};
use crate::scene::{Dash, Point, Scene, Shape, Stroke};

/// The kinds of event that are marked, with the name, shape and colour of each.
const MARKED: [(EventKind, &str, Shape, ThemeColor); 8] = [
    (LeaderChanged, "leader change", Shape::Diamond, Series(3)),
    (LeaderReelected, "re-election", Shape::Diamond, Muted),
    (ProcessExited, "process exit", Shape::Cross, Text),
    (OomKill, "OOM kill", Shape::Square, Text),
    (AgentLost, "agent lost", Shape::Square, Fault),
    (Alert, "alert of a member", Shape::Circle, Series(1)),
    (Warning, "warning", Shape::Triangle, Series(5)),
    (ClientNotice, "client notice", Shape::Tick, Muted),
];

fn seen(event: &TrialEvent, kind: EventKind, end: TrialTime) -> bool {
    event.kind == kind && event.at >= TrialTime::default() && event.at <= end
}

/// Returns a legend entry for each marked kind of event that occurs.
pub(super) fn legend(events: &[TrialEvent], end: TrialTime) -> Vec<(LegendSymbol, String)> {
    MARKED
        .iter()
        .filter(|(kind, ..)| events.iter().any(|event| seen(event, *kind, end)))
        .map(|(_, name, shape, color)| (LegendSymbol::Mark(*shape, *color), (*name).to_owned()))
        .collect()
}

/// Draws the marks in a strip above the first panel, with lines down to `bottom`. The most important are drawn last, so
/// that they are on top.
pub(super) fn draw(
    scene: &mut Scene,
    (first, bottom): (&Panel, f64),
    time: &Scale,
    events: &[TrialEvent],
    end: TrialTime,
) {
    let y = first.top - 6.0;
    for (kind, name, shape, color) in MARKED.iter().rev() {
        let mut last: Option<f64> = None;
        for event in events.iter().filter(|event| seen(event, *kind, end)) {
            let x = time.at(event.at.seconds());
            // A burst of events of the same kind gets a single mark.
            if last.is_some_and(|last| (x - last).abs() < 3.0) {
                continue;
            }
            last = Some(x);
            if !matches!(kind, ClientNotice | Warning | Alert) {
                let line = Stroke::solid(*color, 0.8).dashed(Dash::Dotted);
                scene.line(vec![Point(x, first.top), Point(x, bottom)], line);
            }
            scene.mark(Point(x, y), *shape, *color, Some(words(event, name)));
        }
    }
}

fn words(event: &TrialEvent, name: &str) -> String {
    let mut words = format!("{} s, {name}", event.at);
    if let Some(node) = &event.node {
        words += &[" ", node.as_str()].concat();
    }
    if !event.detail.is_empty() {
        words += &[": ", &event.detail].concat();
    }
    words
}
