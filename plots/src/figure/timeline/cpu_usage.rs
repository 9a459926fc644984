//! How much CPU the faulted node got: it shows whether the fault took effect.

use std::collections::BTreeMap;

use results::{NodeSample, SampleScope};
use vocab::ids::NodeName;

use super::bands::Band;
use crate::legend::LegendSymbol;
use crate::panel::{Labels, Panel};
use crate::scale::Scale;
use crate::scene::{Dash, Point, Scene, Stroke, ThemeColor};

const FAULTED: Stroke = Stroke::solid(ThemeColor::Fault, 1.4);
const OTHER: Stroke = Stroke::solid(ThemeColor::Axis, 0.9).dashed(Dash::Dotted);

/// A node's use of CPU: the middle between two samples, and per cent of one processor between them.
type UsageSeries = Vec<(f64, f64)>;

/// The CPU use of the faulted servers and, to compare, of the others.
pub(super) struct CpuUsage {
    faulted: BTreeMap<NodeName, UsageSeries>,
    others: BTreeMap<NodeName, UsageSeries>,
}

/// `None` when no faulted node was sampled.
pub(super) fn of(samples: &[NodeSample], bands: &[Band]) -> Option<CpuUsage> {
    let is_faulted = |node: &NodeName| bands.iter().any(|band| band.node.as_ref() == Some(node));
    let (faulted, others): (BTreeMap<_, _>, BTreeMap<_, _>) = usages(samples)
        .into_iter()
        .partition(|(node, _)| is_faulted(node));
    (!faulted.is_empty()).then_some(CpuUsage { faulted, others })
}

fn usages(samples: &[NodeSample]) -> BTreeMap<NodeName, UsageSeries> {
    let mut usages: BTreeMap<NodeName, UsageSeries> = BTreeMap::new();
    let mut before: BTreeMap<&NodeName, (f64, u64)> = BTreeMap::new();
    for sample in samples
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
            usages
                .entry(sample.node.clone())
                .or_default()
                .push(((then + at) / 2.0, share));
        }
    }
    usages
}

impl CpuUsage {
    pub(super) fn legend(&self) -> Vec<(LegendSymbol, String)> {
        let names: Vec<&str> = self.faulted.keys().map(NodeName::as_str).collect();
        let mut keys = vec![(
            LegendSymbol::Line(FAULTED, None),
            format!("CPU of {}", names.join(", ")),
        )];
        if !self.others.is_empty() {
            keys.push((
                LegendSymbol::Line(OTHER, None),
                "CPU of other servers".to_owned(),
            ));
        }
        keys
    }

    pub(super) fn draw(&self, scene: &mut Scene, panel: &Panel, time: &Scale) {
        let all = || self.others.values().chain(self.faulted.values()).flatten();
        let highest = all()
            .filter(|(at, _)| *at >= 0.0)
            .map(|(_, share)| *share)
            .fold(1.0, f64::max);
        let scale = Scale::from_zero(highest, panel.upwards(), 2);
        panel.y_axis(scene, &scale, Labels::Shown);
        for (usages, stroke) in [(&self.others, OTHER), (&self.faulted, FAULTED)] {
            for usage in usages.values() {
                let seen = usage.iter().filter(|(at, _)| *at >= 0.0);
                let points: Vec<Point> = seen
                    .map(|(at, share)| Point(time.at(*at), scale.at(*share)))
                    .collect();
                if points.len() > 1 {
                    scene.time_series(&points, stroke);
                }
            }
        }
        panel.y_title(scene, 14.0, "CPU (%)");
    }
}
