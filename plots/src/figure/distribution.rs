use results::Metric;
use results::sheet::Sheet;
use results::stats::{CellAnalysis, Ops, TrialAnalysis, TrialData};
use results::{Analysis, Latency};
use vocab::ids::Phase;

use super::{
    CellLabel, Figure, MAX_PANEL_HEIGHT, WIDTH, cells_shown, field, file_name, notes, per_figure,
};
use crate::legend::{self, LegendSymbol};
use crate::panel::{Labels, Panel, footnotes};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Stroke, Style, ThemeColor};

const HEIGHT: f64 = 150.0;
const LEFT: f64 = 74.0;
const RIGHT: f64 = 18.0;
const GAP: f64 = 24.0;
const TITLE_LINE: f64 = 11.0;

/// The labels of more nines would not fit beside the axis.
const MAX_NINES: u32 = 6;

const CURVES: [(Phase, Stroke); 2] = [
    (Phase::Baseline, Stroke::solid(ThemeColor::Series(0), 1.5)),
    (
        Phase::Fault,
        Stroke::solid(ThemeColor::Series(1), 1.5).dashed(Dash::Dashed),
    ),
];

/// The requests of a cell's valid trials together, by the phases that are compared.
#[derive(Default)]
pub(crate) struct PooledLatency([PhaseRequests; CURVES.len()]);

#[derive(Default)]
struct PhaseRequests {
    served: Latency,
    not_served: u64,
}

impl PooledLatency {
    /// Adds a valid trial.
    pub(crate) fn add(&mut self, trial: &TrialData, analysis: &TrialAnalysis) {
        for (pooled, (phase, _)) in self.0.iter_mut().zip(CURVES) {
            let summary = analysis.compared(phase, Ops::All);
            // Skip phases whose latency distribution was not reported.
            if let Some(summary) = summary.filter(|summary| summary.of_all.is_some()) {
                pooled.served.merge(&trial.compared_latency(phase));
                pooled.not_served += summary.not_served;
            }
        }
    }

    /// Reduces the histograms to the steps that are drawn, which take far less memory.
    pub(crate) fn distribution(&self) -> LatencyDistribution {
        LatencyDistribution(self.0.each_ref().map(|requests| {
            let served = requests.served.count();
            let count = served + requests.not_served;
            let part = served as f64 / count.max(1) as f64;
            let steps = requests.served.cumulative();
            // Latencies within 2 % of each other are one step: the histogram has thousands.
            let class = |(ms, _): &(f64, f64)| (ms.ln() * 50.0).floor();
            let classes = steps.chunk_by(|previous, next| class(previous) == class(next));
            let steps = classes.map(|class| class[class.len() - 1]);
            Steps {
                count,
                not_served: requests.not_served,
                steps: steps.map(|(ms, share)| (ms, share * part)).collect(),
            }
        }))
    }
}

/// How latencies of a cell are distributed, in the order of [`CURVES`].
pub(crate) struct LatencyDistribution([Steps; CURVES.len()]);

struct Steps {
    count: u64,
    /// The number of requests that were not served.
    not_served: u64,
    /// Milliseconds, and the share of requests that took at most as long.
    steps: Vec<(f64, f64)>,
}

/// The note that explains a curve that does not reach the top.
const UNSERVED_NOTE: &str =
    " Where a curve stays flat up to the right edge, the remaining requests were not served.";

impl LatencyDistribution {
    fn is_empty(&self) -> bool {
        self.0.iter().all(|curve| curve.count == 0)
    }

    fn has_unserved(&self) -> bool {
        self.0.iter().any(|curve| curve.not_served > 0)
    }
}

/// The distribution of latency in baseline and fault, a panel for each cell, in as many figures as they need, all with the
/// same axes; `drawn` has one entry for each cell.
pub(crate) fn latency_cdf(
    analysis: &Analysis,
    labels: &[CellLabel],
    drawn: &[LatencyDistribution],
) -> Vec<Figure> {
    let Some(axes) = Axes::of(drawn) else {
        return Vec::new();
    };
    let columns = if labels.len() == 1 { 1 } else { 2 };
    let width = (WIDTH - LEFT - RIGHT - GAP * (columns as f64 - 1.0)) / columns as f64;
    let lines = labels.iter().map(|label| label.lines(width).len());
    let title = 4.0 + TITLE_LINE * lines.max().unwrap_or_default() as f64;
    let grid = PanelGrid {
        columns,
        width,
        title,
        row: HEIGHT + title + 8.0,
    };
    let rows = per_figure(
        labels.len().div_ceil(columns),
        (MAX_PANEL_HEIGHT / grid.row) as usize,
    );
    let each = rows * columns;
    let cells = analysis.cells.chunks(each).zip(labels.chunks(each));
    let parts = cells.zip(drawn.chunks(each)).enumerate();
    parts
        .map(|(index, ((cells, labels), drawn))| {
            let mut scene =
                Scene::new(WIDTH, "Distribution of latency in baseline and fault phase");
            let bottom = grid.draw(&mut scene, &axes, cells, labels, drawn);
            scene.height = footnotes(&mut scene, bottom + 36.0, notes(&analysis.limitations)) + 6.0;
            Figure {
                name: file_name::of_part("latency-cdf", index),
                caption: format!(
                    "The share of requests at or below each latency, over all valid trials of a cell. Each step up the axis \
                     leaves a tenth as many slower requests, which makes the tail visible.{}{}",
                    if drawn.iter().any(LatencyDistribution::has_unserved) { UNSERVED_NOTE } else { "" },
                    cells_shown(index * each, cells.len(), analysis.cells.len())
                ),
                scene,
            }
        })
        .collect()
}

/// The layout of the panels in a figure.
struct PanelGrid {
    columns: usize,
    /// The width of a panel.
    width: f64,
    /// The height of a panel's title.
    title: f64,
    /// The distance from one row to the next.
    row: f64,
}

impl PanelGrid {
    /// Draws a panel for each cell, and returns where the last row ends.
    fn draw(
        &self,
        scene: &mut Scene,
        axes: &Axes,
        cells: &[CellAnalysis],
        labels: &[CellLabel],
        drawn: &[LatencyDistribution],
    ) -> f64 {
        let keys = axes.curves.iter().map(|(phase, stroke)| {
            (
                LegendSymbol::Line(*stroke, None),
                super::phase_name(*phase, cells),
            )
        });
        let keys: Vec<_> = keys.collect();
        let first = legend::draw(scene, LEFT, 6.0, &keys) + self.title;
        scene.data = Sheet::new(["cell", "phase", "latency_ms", "share"]);
        let mut bottom = first;
        for (index, ((cell, drawn), label)) in cells.iter().zip(drawn).zip(labels).enumerate() {
            let left = LEFT + (index % self.columns) as f64 * (self.width + GAP);
            let top = first + (index / self.columns) as f64 * self.row;
            bottom = top + HEIGHT;
            let panel = Panel {
                left,
                top,
                right: left + self.width,
                bottom,
            };
            let shown_if = |shown| if shown { Labels::Shown } else { Labels::Hidden };
            let x_labels = shown_if(index + self.columns >= labels.len());
            let y_labels = shown_if(index % self.columns == 0);
            axes.draw(scene, &panel, drawn, (x_labels, y_labels));
            if drawn.is_empty() {
                panel.no_numbers(scene, cell);
            }
            panel.edges(scene);
            draw_title(scene, &panel, label);
            add_values(scene, &panel, axes.nines, cell, drawn);
        }
        bottom
    }
}

/// Adds a cell's curves to the figure's data, and a tooltip at the height of each percentile.
fn add_values(
    scene: &mut Scene,
    panel: &Panel,
    nines: u32,
    cell: &CellAnalysis,
    drawn: &LatencyDistribution,
) {
    let curves = || {
        drawn
            .0
            .iter()
            .zip(CURVES)
            .filter(|(curve, _)| curve.count > 0)
    };
    for (curve, (phase, _)) in curves() {
        for (ms, share) in &curve.steps {
            scene.data.push([
                cell.id.to_string(),
                phase.to_string(),
                field(*ms),
                field(*share),
            ]);
        }
    }
    let y = Scale::nines(nines, panel.upwards());
    for ticks in y.ticks().windows(2) {
        let values = curves().map(|(curve, (phase, _))| {
            let step = curve
                .steps
                .iter()
                .find(|(_, share)| *share >= ticks[1].value);
            format!(
                ", {phase} {}",
                Metric::P50.show(step.map_or(f64::INFINITY, |(ms, _)| *ms))
            )
        });
        let hint = format!(
            "{} of requests{}",
            ticks[1].label,
            values.collect::<String>()
        );
        scene.hint(
            Point(panel.left, y.at(ticks[1].value)),
            Point(panel.right, y.at(ticks[0].value)),
            &hint,
        );
    }
}

fn draw_title(scene: &mut Scene, panel: &Panel, label: &CellLabel) {
    let room = panel.right - panel.left;
    let mut y = panel.top - 5.0;
    for (text, size, color) in label.lines(room).into_iter().rev() {
        let style = Style::new(size, color, Anchor::Start);
        scene.text(Point(panel.left, y), text, style);
        y -= TITLE_LINE;
    }
}

/// The axes that all panels share, so that they can be compared.
struct Axes {
    /// The phases that occur.
    curves: Vec<(Phase, Stroke)>,
    low_ms: f64,
    high_ms: f64,
    nines: u32,
}

impl Axes {
    /// Returns axes that cover all curves, or `None` if there is no curve.
    fn of(cells: &[LatencyDistribution]) -> Option<Axes> {
        let all = || {
            cells
                .iter()
                .flat_map(|cell| &cell.0)
                .filter(|curve| !curve.steps.is_empty())
        };
        let most = all().map(|curve| curve.count).max()?;
        // The axis reaches the slowest request: in a closed loop, even a long outage delays only one request of each client.
        let nines = ((most as f64).log10().floor() as u32 + 1).clamp(2, MAX_NINES);
        let top = 1.0 - 0.1f64.powi(nines as i32);
        let lowest = all().filter_map(|curve| curve.steps.first());
        let highest = all().filter_map(|curve| {
            let mut steps = curve.steps.iter();
            steps
                .find(|(_, share)| *share >= top)
                .or(curve.steps.last())
        });
        let occurs = |index: usize| cells.iter().any(|cell| cell.0[index].count > 0);
        let curves = CURVES.into_iter().enumerate();
        Some(Axes {
            curves: curves
                .filter(|(index, _)| occurs(*index))
                .map(|(_, curve)| curve)
                .collect(),
            low_ms: lowest.map(|(ms, _)| *ms).fold(f64::INFINITY, f64::min),
            high_ms: highest.map(|(ms, _)| *ms).fold(0.0, f64::max),
            nines,
        })
    }

    fn draw(
        &self,
        scene: &mut Scene,
        panel: &Panel,
        cell: &LatencyDistribution,
        (x_labels, y_labels): (Labels, Labels),
    ) {
        let room_for = ((panel.right - panel.left) / 35.0) as usize;
        let x = Scale::log(self.low_ms, self.high_ms, panel.across(), room_for);
        let y = Scale::nines(self.nines, panel.upwards());
        panel.x_axis(scene, &x, x_labels);
        panel.y_axis(scene, &y, y_labels);
        for (curve, (_, stroke)) in cell.0.iter().zip(CURVES) {
            draw_curve(scene, curve, &x, &y, stroke);
        }
        if x_labels == Labels::Shown {
            panel.x_title(scene, "latency (ms)");
        }
        if y_labels == Labels::Shown {
            panel.y_title(scene, 14.0, "requests at or below");
        }
    }
}

fn draw_curve(scene: &mut Scene, drawn: &Steps, x: &Scale, y: &Scale, stroke: Stroke) {
    let mut points: Vec<Point> = Vec::new();
    let mut add = |point: Point| {
        let near = |last: &Point| (last.0 - point.0).abs() < 0.4 && (last.1 - point.1).abs() < 0.4;
        if !points.last().is_some_and(near) {
            points.push(point);
        }
    };
    let (top, mut height) = (y.at(1.0), y.at(0.0));
    for (milliseconds, share) in &drawn.steps {
        let at = x.at(*milliseconds);
        add(Point(at, height));
        if height == top {
            break;
        }
        height = y.at(*share);
        add(Point(at, height));
    }
    if drawn.not_served > 0 && height != top {
        if drawn.steps.is_empty() {
            add(Point(x.at(0.0), height));
        }
        add(Point(x.at(f64::INFINITY), height));
    }
    if points.len() > 1 {
        scene.line(points, stroke);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scene::Item;

    #[test]
    fn the_axes_reach_a_single_slow_request() {
        let mut pooled = PooledLatency::default();
        (0..799).for_each(|_| pooled.0[1].served.record_micros(2000));
        pooled.0[1].served.record_micros(7_000_000);
        let axes = Axes::of(&[pooled.distribution()]).unwrap();
        assert!(axes.nines == 3 && axes.high_ms >= 7000.0);
    }

    #[test]
    fn a_curve_ends_below_the_top_where_some_were_not_served() {
        let mut pooled = PooledLatency::default();
        pooled.0[0]
            .served
            .record(std::time::Duration::from_millis(2));
        pooled.0[0].not_served = 3;
        let drawn = pooled.distribution();
        assert_eq!(drawn.0[0].count, 4);
        let (x, y) = (
            Scale::log(1.0, 10.0, (0.0, 100.0), 5),
            Scale::nines(2, (100.0, 0.0)),
        );
        let end = |steps: &Steps| {
            let mut scene = Scene::new(100.0, "");
            draw_curve(&mut scene, steps, &x, &y, CURVES[0].1);
            match scene.items.pop() {
                Some(Item::Line { points, .. }) => points[points.len() - 1],
                other => panic!("{other:?} is no curve"),
            }
        };
        assert_eq!(end(&drawn.0[0]), Point(100.0, y.at(0.25)));
        pooled.0[0].served = Latency::new();
        assert_eq!(end(&pooled.distribution().0[0]), Point(100.0, 100.0));
        pooled.0[0]
            .served
            .record(std::time::Duration::from_millis(2));
        pooled.0[0].not_served = 0;
        assert_eq!(end(&pooled.distribution().0[0]).1, 0.0);
    }
}
