//! Panels with a line for each member. The members with a fault and the leader stand out from the others.

use std::collections::{BTreeMap, BTreeSet};

use results::SampleScope;
use results::stats::TrialData;
use vocab::ids::NodeName;

use super::bands::Band;
use crate::legend::LegendSymbol;
use crate::panel::{Labels, Panel};
use crate::scale::Scale;
use crate::scene::{Dash, Point, Scene, Stroke, ThemeColor};

/// In the order of drawing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Other,
    Leader,
    Faulted,
}

impl Part {
    fn stroke(self) -> Stroke {
        match self {
            Part::Other => Stroke::solid(ThemeColor::Axis, 0.9).dashed(Dash::Dotted),
            Part::Leader => Stroke::solid(ThemeColor::Series(2), 1.4),
            Part::Faulted => Stroke::solid(ThemeColor::Fault, 1.4),
        }
    }
}

/// The times and values of each member.
type Series<'a> = BTreeMap<&'a NodeName, Vec<(f64, f64)>>;

/// A piece of a member's line, in which it played one part.
struct Line<'a> {
    part: Part,
    node: &'a NodeName,
    points: Vec<(f64, f64)>,
}

/// One quantity of all members.
pub(super) struct MemberPanel<'a> {
    title: &'a str,
    lines: Vec<Line<'a>>,
}

/// There are none unless a member had a fault.
pub(super) fn panels<'a>(trial: &'a TrialData, bands: &[Band]) -> Vec<MemberPanel<'a>> {
    let faulted = BTreeSet::from_iter(bands.iter().filter_map(|band| band.node.as_ref()));
    let leaders = trial.leaders();
    let part = |node, at: f64| match leaders[..leaders.partition_point(|(since, _)| *since <= at)]
        .last()
    {
        _ if faulted.contains(node) => Part::Faulted,
        Some((_, leader)) if *leader == node => Part::Leader,
        _ => Part::Other,
    };
    let panel = |(title, series): (&'a str, Series<'a>)| {
        let mut lines: Vec<Line<'a>> = Vec::new();
        for (node, mut points) in series {
            points.retain(|(at, _)| *at >= 0.0);
            let mut joint = None;
            for piece in points.chunk_by(|one, next| part(node, one.0) == part(node, next.0)) {
                let points = Vec::from_iter(joint.iter().chain(piece).copied());
                joint = piece.last().copied();
                lines.push(Line {
                    part: part(node, piece[0].0),
                    node,
                    points,
                });
            }
        }
        lines.sort_by_key(|line| line.part);
        MemberPanel { title, lines }
    };
    let usage = [("CPU (%)", cpu(trial)), ("memory (MB)", memory(trial))].into_iter();
    usage
        .filter(|(_, series)| series.keys().any(|node| faulted.contains(node)))
        .map(panel)
        .collect()
}

/// Per cent of one processor between two samples, at the middle between them.
fn cpu(trial: &TrialData) -> Series<'_> {
    let mut series = Series::new();
    let mut before: BTreeMap<&NodeName, (f64, u64)> = BTreeMap::new();
    for sample in trial
        .samples
        .iter()
        .filter(|sample| sample.scope == SampleScope::Server)
    {
        let Some(used) = sample.cpu_ns else { continue };
        let at = sample.at.seconds();
        if let Some((then, used_then)) = before.insert(&sample.node, (at, used))
            // A restarted server counts from zero again.
            && at > then
            && used >= used_then
        {
            let share = (used - used_then) as f64 / 1e9 / (at - then) * 100.0;
            series
                .entry(&sample.node)
                .or_default()
                .push(((then + at) / 2.0, share));
        }
    }
    series
}

fn memory(trial: &TrialData) -> Series<'_> {
    let end = trial.slots.last().map(results::stats::TimeSlot::end);
    let mut series = Series::new();
    for one in trial.observations.iter().filter(|one| Some(one.at) <= end) {
        series
            .entry(&one.node)
            .or_default()
            .push((one.at.seconds(), one.activity.memory_bytes as f64 / 1e6));
    }
    series
}

pub(super) fn legend(panels: &[MemberPanel<'_>]) -> Vec<(LegendSymbol, String)> {
    let key = |part: Part| {
        let lines = panels
            .iter()
            .flat_map(|panel| &panel.lines)
            .filter(|line| line.part == part);
        let names =
            Vec::from_iter(BTreeSet::from_iter(lines.map(|line| line.node.as_str()))).join(", ");
        let text = match part {
            Part::Faulted => format!("with the fault: {names}"),
            Part::Leader => format!("leader: {names}"),
            Part::Other => "other servers".to_owned(),
        };
        (!names.is_empty()).then(|| (LegendSymbol::Line(part.stroke(), None), text))
    };
    [Part::Faulted, Part::Leader, Part::Other]
        .into_iter()
        .filter_map(key)
        .collect()
}

impl MemberPanel<'_> {
    pub(super) fn draw(&self, scene: &mut Scene, panel: &Panel, time: &Scale) {
        let values = self
            .lines
            .iter()
            .flat_map(|line| &line.points)
            .map(|(_, value)| *value);
        let scale = Scale::from_zero(values.fold(1.0, f64::max), panel.upwards(), 2);
        panel.y_axis(scene, &scale, Labels::Shown);
        for line in self.lines.iter().filter(|line| line.points.len() > 1) {
            let points = line
                .points
                .iter()
                .map(|(at, value)| Point(time.at(*at), scale.at(*value)));
            scene.time_series(&Vec::from_iter(points), line.part.stroke());
        }
        panel.y_title(scene, 14.0, self.title);
    }
}
