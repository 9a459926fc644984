use results::Metric;
use results::sheet::Sheet;
use results::stats::{CellAnalysis, Ops, TrialAnalysis, TrialData};
use results::{Analysis, Latency};
use vocab::ids::Phase;

use super::lineup::{Contest, Lineup};
use super::{Figure, WIDTH, field, file_name, per_figure};
use crate::legend::{self, LegendSymbol};
use crate::panel::{Labels, Panel};
use crate::scale::Scale;
use crate::scene::{Dash, Point, Scene, Stroke, ThemeColor};

const HEIGHT: f64 = 150.0;
const LEFT: f64 = 74.0;
const RIGHT: f64 = 18.0;
const GAP: f64 = 24.0;

/// The labels of more nines would not fit beside the axis.
const MAX_NINES: u32 = 6;

/// On a plain axis, the slowest thousandth of the requests takes less than a pixel.
const VISIBLE_NINES: u32 = 3;

const CURVES: [Phase; 2] = [Phase::Baseline, Phase::Fault];

/// The most panels in a figure.
const MAX_PANELS: usize = 8;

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
        for (pooled, phase) in self.0.iter_mut().zip(CURVES) {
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

const TAIL_NOTE: &str = " Each step up the axis leaves a tenth as many slower requests, and a curve ends at its slowest request.";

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

/// The tails of the latency, with a panel for each fault and a colour for each system. `drawn` has one entry for each cell.
pub(crate) fn latency_cdf(
    analysis: &Analysis,
    lineups: &[Lineup],
    drawn: &[LatencyDistribution],
) -> Vec<Figure> {
    let Some(axes) = Axes::of(analysis, drawn, View::Tail) else {
        return Vec::new();
    };
    let parts = lineups.iter().flat_map(|lineup| {
        lineup
            .panels
            .chunks(per_figure(lineup.panels.len(), MAX_PANELS))
            .map(move |panels| (lineup, panels))
    });
    Vec::from_iter(parts.enumerate().map(|(part, (lineup, panels))| {
        let mut scene = Scene::new(WIDTH, "Distribution of latency with and without the faults");
        scene.data = Sheet::new(["cell", "phase", "latency_ms", "share"]);
        let columns = panels.len().min(2);
        let width = (WIDTH - LEFT - RIGHT + GAP) / columns as f64 - GAP;
        let first = legend::draw(
            &mut scene,
            LEFT,
            6.0,
            &[lineup.legend(), axes.legend()].concat(),
        ) + Contest::TITLE_HEIGHT;
        for (index, contest) in panels.iter().enumerate() {
            let left = LEFT + (index % columns) as f64 * (width + GAP);
            let top = first + (index / columns) as f64 * (HEIGHT + Contest::TITLE_HEIGHT + 6.0);
            let panel = Panel {
                left,
                top,
                right: left + width,
                bottom: top + HEIGHT,
            };
            let labels = [index + columns >= panels.len(), index % columns == 0]
                .map(|shown| if shown { Labels::Shown } else { Labels::Hidden });
            contest.draw_title(&mut scene, Point(left, top), width);
            axes.draw(&mut scene, &panel, (lineup, contest), labels);
            for (_, cell, phase, curve) in axes.curves(contest) {
                for (ms, share) in &curve.steps {
                    scene.data.push([
                        cell.id.to_string(),
                        phase.to_string(),
                        field(*ms),
                        field(*share),
                    ]);
                }
            }
            scene.height = panel.bottom + 40.0;
        }
        Figure {
            name: file_name::of_part("latency-cdf", part),
            caption: axes.caption(panels),
            scene,
        }
    }))
}

/// How the shares of requests are spread along their axis.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum View {
    /// They go evenly from 0 to 100 %, as in the papers.
    Plain,
    /// Each further nine takes the same space.
    Tail,
}

/// The axes that all panels share, so that they can be compared.
pub(super) struct Axes<'a> {
    cells: &'a [CellAnalysis],
    drawn: &'a [LatencyDistribution],
    low_ms: f64,
    high_ms: f64,
    nines: u32,
    last_share: f64,
    view: View,
}

impl<'a> Axes<'a> {
    /// Returns axes that cover all curves, or `None` if there is no curve.
    pub(super) fn of(
        analysis: &'a Analysis,
        drawn: &'a [LatencyDistribution],
        view: View,
    ) -> Option<Axes<'a>> {
        let all = || {
            drawn
                .iter()
                .flat_map(|cell| &cell.0)
                .filter(|curve| !curve.steps.is_empty())
        };
        let most = all().map(|curve| curve.count).max()?;
        // The axis reaches the slowest request: in a closed loop, even a long outage delays only one request of each client.
        let nines = match view {
            View::Tail => ((most as f64).log10().ceil() as u32).clamp(2, MAX_NINES),
            View::Plain => VISIBLE_NINES,
        };
        let top = 1.0 - 0.1f64.powi(nines as i32);
        let lowest = all().filter_map(|curve| curve.steps.first());
        let highest = all().filter_map(|curve| {
            let mut steps = curve.steps.iter();
            steps
                .find(|(_, share)| *share >= top)
                .or(curve.steps.last())
        });
        Some(Axes {
            cells: &analysis.cells,
            drawn,
            low_ms: lowest.map(|(ms, _)| *ms).fold(f64::INFINITY, f64::min),
            high_ms: highest.map(|(ms, _)| *ms).fold(0.0, f64::max),
            nines,
            last_share: last_share(most),
            view,
        })
    }

    fn has_faults(&self) -> bool {
        self.drawn.iter().any(|cell| cell.0[1].count > 0)
    }

    fn stroke(&self, color: ThemeColor, phase: Phase) -> Stroke {
        if phase == Phase::Baseline && self.has_faults() {
            Stroke::solid(color, 1.0).dashed(Dash::Dashed)
        } else {
            Stroke::solid(color, 1.8)
        }
    }

    pub(super) fn legend(&self) -> Vec<(LegendSymbol, String)> {
        let phases = CURVES
            .into_iter()
            .zip(["no fault", "with the fault"])
            .filter(|_| self.has_faults());
        phases
            .map(|(phase, name)| {
                (
                    LegendSymbol::Line(self.stroke(ThemeColor::Text, phase), None),
                    name.to_owned(),
                )
            })
            .collect()
    }

    /// Explains the curves of these panels, and names the cells that have none or only those of their surviving trials.
    pub(super) fn caption(&self, panels: &[Contest]) -> String {
        let cells = || {
            panels
                .iter()
                .flat_map(|contest| &contest.cells)
                .map(|(_, cell)| (&self.cells[*cell], &self.drawn[*cell]))
        };
        let gaps = cells().filter_map(|(cell, drawn)| match cell.crashes() {
            Some(crashes) => Some(format!(" The cell {} {crashes}.", cell.id)),
            None => drawn
                .is_empty()
                .then(|| format!(" The cell {} has no latencies.", cell.id)),
        });
        format!(
            "The curves show the share of requests at or below each latency, over all valid trials.{}{}{}",
            if self.view == View::Tail {
                TAIL_NOTE
            } else {
                ""
            },
            if cells().any(|(_, drawn)| drawn.has_unserved()) {
                UNSERVED_NOTE
            } else {
                ""
            },
            String::from_iter(gaps)
        )
    }

    /// The curves of a panel, each with the position of its system.
    fn curves(
        &self,
        contest: &Contest,
    ) -> impl Iterator<Item = (usize, &CellAnalysis, Phase, &Steps)> {
        let all = contest.cells.iter().flat_map(move |&(system, cell)| {
            CURVES
                .into_iter()
                .zip(&self.drawn[cell].0)
                .map(move |(phase, curve)| (system, &self.cells[cell], phase, curve))
        });
        all.filter(|(.., curve)| curve.count > 0)
    }

    pub(super) fn draw(
        &self,
        scene: &mut Scene,
        panel: &Panel,
        (lineup, contest): (&Lineup, &Contest),
        [x_labels, y_labels]: [Labels; 2],
    ) {
        let room_for = ((panel.right - panel.left) / 35.0) as usize;
        let x = Scale::log(self.low_ms, self.high_ms, panel.across(), room_for);
        let y = match self.view {
            View::Plain => Scale::shares(panel.upwards()),
            View::Tail => Scale::nines(self.nines, panel.upwards()).ending_at(self.last_share),
        };
        panel.x_axis(scene, &x, x_labels);
        panel.y_axis(scene, &y, y_labels);
        for (system, _, phase, curve) in self.curves(contest) {
            draw_curve(
                scene,
                curve,
                &x,
                &y,
                self.stroke(lineup.colors[system], phase),
            );
        }
        if self.curves(contest).next().is_none() {
            panel.no_numbers(scene, &self.cells[contest.cells[0].1]);
        }
        for ticks in y.ticks().windows(2) {
            let values = self.curves(contest).map(|(_, cell, phase, curve)| {
                let step = curve
                    .steps
                    .iter()
                    .find(|(_, share)| *share >= ticks[1].value);
                format!(
                    ", {} {phase} {}",
                    cell.target,
                    Metric::P50.show(step.map_or(f64::INFINITY, |(ms, _)| *ms))
                )
            });
            let hint = format!(
                "{} of requests{}",
                ticks[1].label,
                String::from_iter(values)
            );
            scene.hint(
                Point(panel.left, y.at(ticks[1].value)),
                Point(panel.right, y.at(ticks[0].value)),
                &hint,
            );
        }
        panel.edges(scene);
        if x_labels == Labels::Shown {
            panel.x_title(scene, "latency (ms)");
        }
        if y_labels == Labels::Shown {
            let labels = if self.view == View::Tail { 60.0 } else { 44.0 };
            panel.y_title(scene, panel.left - labels, "requests at or below");
        }
    }
}

/// The highest share that is drawn, because a thousand requests say nothing about the slowest of ten thousand.
fn last_share(requests: u64) -> f64 {
    1.0 - 1.0 / requests.max(100) as f64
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
    let mut previous = f64::NEG_INFINITY;
    for (milliseconds, share) in &drawn.steps {
        let at = x.at(*milliseconds);
        // Steps that are narrower than the line would only make it ragged.
        if at - std::mem::replace(&mut previous, at) > 2.0 {
            add(Point(at, height));
        }
        if height == top {
            break;
        }
        height = y.at(share.min(last_share(drawn.count)));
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
        let (analysis, drawn) = (Analysis::default(), [pooled.distribution()]);
        let axes = Axes::of(&analysis, &drawn, View::Tail).unwrap();
        assert!(axes.nines == 3 && axes.high_ms >= 7000.0);
    }

    #[test]
    fn a_tail_ends_where_its_requests_do() {
        let mut pooled = PooledLatency::default();
        (1..=1000).for_each(|step| pooled.0[0].served.record_micros(10 * step));
        let x = Scale::log(0.01, 100.0, (0.0, 100.0), 5);
        let y = Scale::nines(6, (100.0, 0.0));
        let (mut scene, stroke) = (Scene::new(100.0, ""), Stroke::solid(ThemeColor::Text, 1.0));
        draw_curve(&mut scene, &pooled.distribution().0[0], &x, &y, stroke);
        let Some(Item::Line { points, .. }) = scene.items.pop() else {
            panic!("no curve was drawn");
        };
        assert_eq!(points[points.len() - 1].1.round(), 50.0);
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
            draw_curve(
                &mut scene,
                steps,
                &x,
                &y,
                Stroke::solid(ThemeColor::Text, 1.0),
            );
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
