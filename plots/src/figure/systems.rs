//! Systems side by side: a row for each fault, with bars of throughput and distributions of latency.

use results::sheet::Sheet;
use results::stats::CellAnalysis;
use results::{Analysis, Metric, Ops};
use vocab::ids::Phase;

use super::distribution::{Axes, LatencyDistribution};
use super::lineup::{Contest, Lineup};
use super::{Figure, PAGE_WIDTH, field, file_name, per_figure};
use crate::legend;
use crate::panel::{Labels, NOTE, Panel};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Stroke, Style, ThemeColor};

const CAPTION: &str = "A bar is the throughput with the fault, its outline is that without, and \
                       its whisker is the 95 % interval of their ratio.";

const LEFT: f64 = 66.0;
const MAX_ROWS: usize = 6;

/// Draws nothing for a single system, which has nobody to be compared with.
pub(crate) fn systems(
    analysis: &Analysis,
    lineups: &[Lineup],
    drawn: &[LatencyDistribution],
) -> Vec<Figure> {
    let axes = Axes::of(analysis, drawn);
    let compared = lineups.iter().filter(|lineup| lineup.systems.len() > 1);
    let parts = compared.flat_map(|lineup| {
        lineup
            .panels
            .chunks(per_figure(lineup.panels.len(), MAX_ROWS))
            .map(move |rows| (lineup, rows))
    });
    Vec::from_iter(parts.enumerate().map(|(part, (lineup, rows))| {
        let mut scene = Scene::new(PAGE_WIDTH, "Throughput and latency by system and fault");
        scene.data = Sheet::new(["cells", "phase", "rps", "p50_ms", "p99_ms"]);
        let keys = [
            lineup.legend(),
            axes.as_ref().map(Axes::legend).unwrap_or_default(),
        ]
        .concat();
        let mut bottom = legend::draw(&mut scene, LEFT, 6.0, &keys);
        let cells = rows
            .iter()
            .flat_map(|row| &row.cells)
            .map(|(_, cell)| &analysis.cells[*cell]);
        let highest = cells.flat_map(throughputs).flatten().fold(0.0, f64::max);
        for (index, row) in rows.iter().enumerate() {
            let top = bottom + Contest::TITLE_HEIGHT;
            bottom = top + if rows.len() > 2 { 115.0 } else { 190.0 };
            row.draw_title(&mut scene, Point(LEFT, top), PAGE_WIDTH - LEFT - 10.0);
            let bars = Panel {
                left: LEFT,
                top,
                right: 310.0,
                bottom,
            };
            let scale = Scale::from_zero(1.15 * highest, bars.upwards(), 5);
            bars.y_axis(&mut scene, &scale, Labels::Shown);
            bars.y_title(&mut scene, 14.0, "operations/s");
            let each = (bars.right - bars.left) / lineup.systems.len() as f64;
            for &(system, cell) in &row.cells {
                let left = bars.left + (system as f64 + 0.15) * each;
                draw_bar(
                    &mut scene,
                    &Panel {
                        left,
                        right: left + 0.7 * each,
                        ..bars
                    },
                    &scale,
                    ThemeColor::Series(system),
                    &analysis.cells[cell],
                );
            }
            bars.edges(&mut scene);
            let is_last = index + 1 == rows.len();
            if is_last {
                bars.x_title(&mut scene, "throughput");
            }
            if let Some(axes) = &axes {
                let x_labels = if is_last {
                    Labels::Shown
                } else {
                    Labels::Hidden
                };
                axes.draw(
                    &mut scene,
                    &Panel {
                        left: 400.0,
                        right: PAGE_WIDTH - 20.0,
                        ..bars
                    },
                    row,
                    [x_labels, Labels::Shown],
                );
            }
        }
        scene.height = bottom + 40.0;
        let curves = axes
            .as_ref()
            .map(|axes| axes.caption(rows))
            .unwrap_or_default();
        Figure {
            name: file_name::of_part("systems", part),
            scene,
            caption: format!("{CAPTION} {curves}"),
        }
    }))
}

/// The throughput without the faults and with them. The survivors of a cell with crashes would flatter it.
fn throughputs(cell: &CellAnalysis) -> [Option<f64>; 2] {
    let value = |phase| cell.compared_value(&Metric::Throughput, Ops::All, phase);
    [
        value(Phase::Baseline),
        value(Phase::Fault).filter(|_| cell.crashes().is_none()),
    ]
}

fn draw_bar(
    scene: &mut Scene,
    slot: &Panel,
    scale: &Scale,
    color: ThemeColor,
    cell: &CellAnalysis,
) {
    let [without, with] = throughputs(cell);
    for (phase, rps) in [(Phase::Baseline, without), (Phase::Fault, with)] {
        let [p50, p99] = [Metric::P50, Metric::P99]
            .map(|metric| rps.and(cell.compared_value(&metric, Ops::All, phase)));
        scene.data.push([
            cell.id.to_string(),
            phase.to_string(),
            field(rps),
            field(p50),
            field(p99),
        ]);
    }
    let middle = slot.left.midpoint(slot.right);
    let Some(shown) = (if cell.has_phase(Phase::Fault) {
        with
    } else {
        without
    }) else {
        let why = cell
            .crashes()
            .map_or("no valid trial".to_owned(), |crashes| crashes.to_string());
        return scene.text(
            Point(middle + 3.0, slot.bottom - 4.0),
            why,
            Style::new(NOTE, color, Anchor::Start).upwards(),
        );
    };
    scene.rectangle(
        Point(slot.left, scale.at(shown)),
        Point(slot.right, slot.bottom),
        color,
        1.0,
    );
    let mut hint = format!("{}: {}", cell.id, Metric::Throughput.show(shown));
    if let Some((ratio, normal)) = cell.ratio(&Metric::Throughput, Phase::Fault).zip(without) {
        let top = scale.at(normal);
        scene.line(
            vec![
                Point(slot.left, slot.bottom),
                Point(slot.left, top),
                Point(slot.right, top),
                Point(slot.right, slot.bottom),
            ],
            Stroke::solid(ThemeColor::Text, 0.9).dashed(Dash::Dashed),
        );
        let ends = <[f64; 2]>::from(ratio.interval.unwrap_or(ratio.range))
            .map(|end| Point(middle, scale.at(end * normal)));
        scene.line(ends.into(), Stroke::solid(ThemeColor::Text, 1.0));
        // The label stands on the bar, unless the outline would cross it there.
        let end = ends[1].1.min(scale.at(shown));
        let end = if end - top < 2.0 * NOTE {
            end.min(top)
        } else {
            end
        };
        let above = (end - 4.0).max(slot.top + NOTE);
        scene.text(
            Point(middle, above),
            format!("{:.2}×", ratio.estimate),
            Style::new(NOTE + 1.0, ThemeColor::Text, Anchor::Middle),
        );
        hint = format!("{hint}, {}", ratio.show(2));
    }
    scene.hint(
        Point(slot.left, slot.top),
        Point(slot.right, slot.bottom),
        &hint,
    );
}
