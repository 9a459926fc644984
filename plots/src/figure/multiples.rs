//! Small multiples: throughput over time under each fault, on the same axes.

use results::sheet::Sheet;
use results::stats::{CellAnalysis, Ops, TrialAnalysis, TrialData};
use results::{Analysis, Metric};
use vocab::ids::Phase;

use super::palette::Palette;
use super::{CellLabel, Figure, cells_shown, field, file_name, per_figure};
use crate::panel::{Labels, Panel};
use crate::scale::Scale;
use crate::scene::{Anchor, Point, Scene, Stroke, Style, ThemeColor};

const COLUMNS: usize = 4;
const ROWS: usize = 5;
const LEFT: f64 = 48.0;
const PANEL: (f64, f64) = (136.0, 80.0);
const GAP: f64 = 20.0;
const LINE: f64 = 11.0;
const MAX_POINTS: usize = 80;

/// A stretch of seconds, and its throughput as a multiple of the baseline.
type Step = ([f64; 2], f64);

/// The number and the steps of each valid trial of a cell with a fault phase.
#[derive(Default)]
pub(crate) struct RelativeThroughput(Vec<(u32, Vec<Step>)>);

impl RelativeThroughput {
    pub(crate) fn add(&mut self, trial: &TrialData, analysis: &TrialAnalysis) {
        let [Some(baseline), Some(_)] =
            [Phase::Baseline, Phase::Fault].map(|phase| analysis.compared(phase, Ops::All))
        else {
            return;
        };
        let points = trial
            .slots()
            .chunk_by(|previous, next| previous.phase == next.phase)
            .flat_map(|phase| phase.chunks(trial.slots().len().div_ceil(MAX_POINTS).max(1)))
            .map(|slots| {
                let (from, to) = (
                    slots[0].start.seconds(),
                    slots[slots.len() - 1].end().seconds(),
                );
                (
                    [from, to],
                    slots.iter().map(|slot| slot.ok as f64).sum::<f64>()
                        / (to - from)
                        / baseline.rps,
                )
            });
        self.0.push((
            trial.record.setup.id.number,
            points.filter(|(_, ratio)| ratio.is_finite()).collect(),
        ));
    }
}

/// Returns the start and end of a cell's fault phase in seconds.
fn fault_phase(cell: &CellAnalysis) -> Option<(f64, f64)> {
    let span = cell
        .trials
        .first()?
        .record
        .setup
        .phases
        .iter()
        .find(|span| span.phase == Phase::Fault)?;
    Some((span.start.seconds(), span.end().seconds()))
}

/// A panel for each cell with a fault phase, if there are several.
pub(crate) fn multiples(
    analysis: &Analysis,
    labels: &[CellLabel],
    series: &[RelativeThroughput],
) -> Vec<Figure> {
    let cells = analysis.cells.iter().zip(labels).zip(series);
    let cells: Vec<_> = cells
        .filter_map(|((cell, label), series)| {
            Some((cell, label.lines(PANEL.0), series, fault_phase(cell)?))
        })
        .collect();
    if cells.len() < 2 {
        return Vec::new();
    }
    let points = series
        .iter()
        .flat_map(|cell| &cell.0)
        .flat_map(|(_, points)| points);
    let (end, highest) = points.fold((1.0, 1.0), |(end, highest), ([_, to], ratio)| {
        (to.max(end), ratio.max(highest))
    });
    let heading = cells
        .iter()
        .map(|(_, lines, ..)| lines.len())
        .max()
        .unwrap_or_default() as f64
        * LINE
        + 12.0;
    let (each, all) = (per_figure(cells.len(), COLUMNS * ROWS), cells.len());
    let parts = cells.chunks(each).enumerate().map(|(part, cells)| {
        let columns = per_figure(cells.len(), COLUMNS);
        let mut scene = Scene::new(LEFT + columns as f64 * (PANEL.0 + GAP), "Throughput over time under each fault");
        scene.data = Sheet::new(["cell", "trial", "time_s", "ratio"]);
        for (index, (cell, lines, series, (from, to))) in cells.iter().enumerate() {
            let left = LEFT + (index % columns) as f64 * (PANEL.0 + GAP);
            let top = heading + (index / columns) as f64 * (PANEL.1 + heading);
            let panel = Panel { left, top, right: left + PANEL.0, bottom: top + PANEL.1 };
            let (x, y) = (Scale::up_to(end, panel.across(), 4), Scale::from_zero(highest, panel.upwards(), 4));
            scene.rectangle(Point(x.at(*from), top), Point(x.at(*to), panel.bottom), ThemeColor::Fault, 0.12);
            let (is_lowest, is_first) = (index + columns >= cells.len(), index % columns == 0);
            panel.x_axis(&mut scene, &x, if is_lowest { Labels::Shown } else { Labels::Hidden });
            panel.y_axis(&mut scene, &y, if is_first { Labels::Shown } else { Labels::Hidden });
            if is_lowest {
                panel.x_title(&mut scene, "time (s)");
            }
            if is_first {
                panel.y_title(&mut scene, 14.0, "rel. throughput");
            }
            for (line, (text, size, color)) in lines.iter().rev().enumerate() {
                scene.text(Point(left, top - 5.0 - line as f64 * LINE), text, Style::new(*size, *color, Anchor::Start));
            }
            draw_trials(&mut scene, &panel, (&x, &y), cell, series);
            scene.height = panel.bottom + 38.0;
        }
        let shown = cells_shown(part * each, cells.len(), all);
        let caption = format!("Throughput as a multiple of the baseline, a line for each valid trial. Shaded: the fault phase.{shown}");
        Figure { name: file_name::of_part("faults", part), caption, scene }
    });
    parts.collect()
}

fn draw_trials(
    scene: &mut Scene,
    panel: &Panel,
    (x, y): (&Scale, &Scale),
    cell: &CellAnalysis,
    series: &RelativeThroughput,
) {
    let color = Palette::default().add(&cell.target);
    for (number, points) in &series.0 {
        let line = points
            .iter()
            .flat_map(|(ends, ratio)| ends.map(|at| Point(x.at(at), y.at(*ratio))));
        scene.line(line.collect(), Stroke::solid(color, 1.1));
        for ([from, to], ratio) in points {
            scene.data.push([
                cell.id.to_string(),
                number.to_string(),
                field(from.midpoint(*to)),
                field(*ratio),
            ]);
        }
    }
    if series.0.is_empty() {
        panel.no_numbers(scene, cell);
    }
    if let Some(ratio) = cell.ratio(&Metric::Throughput, Phase::Fault) {
        scene.hint(
            Point(panel.left, panel.top),
            Point(panel.right, panel.bottom),
            &format!("{}: {}", cell.id, ratio.show(2)),
        );
    }
    panel.edges(scene);
}
