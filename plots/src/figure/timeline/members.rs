//! Panels with a line for each member. The members with a fault and the leader stand out from the others.

use std::collections::{BTreeMap, BTreeSet};

use results::SampleScope;
use results::stats::TrialData;
use vocab::ids::NodeName;
use vocab::time::TrialTime;

use super::bands::Band;
use crate::font;
use crate::legend::LegendSymbol;
use crate::panel::{Labels, Panel, SMALL};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Stroke, Style, ThemeColor};

/// A line has a gap where a member has no value for more seconds than this.
const MAX_STEP_SECONDS: f64 = 3.5;

/// The role that determines the style of a member's line, in drawing order.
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
            Part::Faulted => Stroke::solid(ThemeColor::Series(3), 1.4),
        }
    }
}

/// The times and values of each member.
type Series<'a> = BTreeMap<&'a NodeName, Vec<(f64, f64)>>;

/// A segment of a member's line during which its role did not change.
struct Line<'a> {
    part: Part,
    node: &'a NodeName,
    points: Vec<(f64, f64)>,
}

/// One quantity of all members.
pub(super) struct MemberPanel<'a> {
    title: String,
    lines: Vec<Line<'a>>,
}

/// CPU and memory if a member had a fault, and the system's own metrics.
pub(super) fn panels<'a>(trial: &'a TrialData, bands: &[Band]) -> Vec<MemberPanel<'a>> {
    let faulted = BTreeSet::from_iter(bands.iter().filter_map(|band| band.node.as_ref()));
    let end = trial
        .slots()
        .last()
        .map_or(0.0, |slot| slot.end().seconds());
    let leaders = trial.leaders();
    let part = |node, at: f64| {
        if faulted.contains(node) {
            Part::Faulted
        } else if leaders
            .iter()
            .any(|(time, leader)| *leader == node && time.contains(&at))
        {
            Part::Leader
        } else {
            Part::Other
        }
    };
    let panel = |(mut title, mut series): (String, Series<'a>)| {
        // The axis has no room for more digits.
        if series
            .values()
            .flatten()
            .any(|(_, value)| value.abs() >= 1e7)
        {
            series
                .values_mut()
                .flatten()
                .for_each(|(_, value)| *value /= 1e6);
            title.push_str(", in millions");
        }
        let mut lines: Vec<Line<'a>> = Vec::new();
        for (node, mut points) in series {
            points.retain(|(at, value)| (0.0..=end).contains(at) && value.is_finite());
            let mut joint = None;
            for piece in
                points.chunk_by(|previous, next| part(node, previous.0) == part(node, next.0))
            {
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
    let usage = [
        ("CPU (%)".to_owned(), cpu(trial)),
        ("memory (MB)".to_owned(), memory(trial)),
    ]
    .into_iter();
    let usage = usage.filter(|(_, series)| series.keys().any(|node| faulted.contains(node)));
    usage.chain(own_metrics(trial)).map(panel).collect()
}

fn series<'a>(points: impl Iterator<Item = (&'a NodeName, TrialTime, f64)>) -> Series<'a> {
    let mut series = Series::new();
    for (node, at, value) in points {
        series.entry(node).or_default().push((at.seconds(), value));
    }
    series
}

/// The rise per second between two readings of a counter, as a step from one to the other.
fn rates(mut series: Series<'_>) -> Series<'_> {
    for points in series.values_mut() {
        let pairs = points.iter().zip(points.iter().skip(1));
        // A restarted server counts from zero again.
        let rises = pairs.filter(|(previous, next)| next.0 > previous.0 && next.1 >= previous.1);
        *points = rises
            .flat_map(|(previous, next)| {
                let rate = (next.1 - previous.1) / (next.0 - previous.0);
                [(previous.0, rate), (next.0, rate)]
            })
            .collect();
    }
    series.retain(|_, points| !points.is_empty());
    series
}

fn cpu(trial: &TrialData) -> Series<'_> {
    let servers = trial
        .samples
        .iter()
        .filter(|sample| sample.scope == SampleScope::Server);
    rates(series(servers.filter_map(|sample| {
        Some((&sample.node, sample.at, sample.cpu_ns? as f64 / 1e9 * 100.0))
    })))
}

fn memory(trial: &TrialData) -> Series<'_> {
    series(trial.observations.iter().map(|observation| {
        (
            &observation.node,
            observation.at,
            observation.activity.memory_bytes as f64 / 1e6,
        )
    }))
}

fn own_metrics(trial: &TrialData) -> impl Iterator<Item = (String, Series<'_>)> {
    let names = BTreeSet::from_iter(
        trial
            .own_metrics
            .iter()
            .map(|metric| (&metric.name, metric.is_counter)),
    );
    names.into_iter().map(|(name, is_counter)| {
        let readings = trial
            .own_metrics
            .iter()
            .filter(|metric| metric.name == *name && metric.is_counter == is_counter);
        let values = series(readings.map(|metric| (&metric.node, metric.at, metric.value)));
        if is_counter {
            (format!("{name} per second"), rates(values))
        } else {
            (name.clone(), values)
        }
    })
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
        let scale = Scale::spanning(
            values.clone().fold(0.0, f64::min),
            values.fold(0.0, f64::max),
            panel.upwards(),
            2,
        );
        panel.y_axis(scene, &scale, Labels::Shown);
        for line in &self.lines {
            for piece in line
                .points
                .chunk_by(|previous, next| next.0 - previous.0 <= MAX_STEP_SECONDS)
                .filter(|piece| piece.len() > 1)
            {
                let points = piece
                    .iter()
                    .map(|(at, value)| Point(time.at(*at), scale.at(*value)));
                scene.time_series(&Vec::from_iter(points), line.part.stroke());
            }
        }
        // The names of metrics are too long to stand beside the axis.
        let title = font::fit(&self.title, SMALL, panel.right - panel.left);
        scene.text(
            Point(panel.left, panel.top - 4.0),
            title,
            Style::new(SMALL, ThemeColor::Text, Anchor::Start),
        );
    }
}
