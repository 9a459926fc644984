//! The standard figure, as in the papers: a row for each fault, with bars of relative throughput beside distributions of latency.

use results::sheet::Sheet;
use results::stats::CellAnalysis;
use results::{Analysis, Metric, Ops};
use vocab::ids::Phase;

use super::distribution::{Axes, LatencyDistribution, View};
use super::lineup::{Contest, Lineup};
use super::{Figure, PAGE_WIDTH, field, file_name, per_figure};
use crate::legend;
use crate::panel::{Labels, NOTE, Panel};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Stroke, Style, ThemeColor};

const CAPTION: &str = "A bar is the throughput with the fault divided by that without it, which is written below the bar.";
const CAPTION_WITHOUT_FAULTS: &str =
    "A bar is the geometric mean of the throughput in the valid trials.";

const LEFT: f64 = 66.0;
const MAX_ROWS: usize = 4;
const MAX_BAR_WIDTH: f64 = 56.0;

/// Draws nothing for a single system without a fault, because there is nothing to compare.
pub(crate) fn systems(
    analysis: &Analysis,
    lineups: &[Lineup],
    drawn: &[LatencyDistribution],
) -> Vec<Figure> {
    let axes = Axes::of(analysis, drawn, View::Plain);
    let has_fault = |cell: &CellAnalysis| cell.has_phase(Phase::Fault);
    let has_faults = analysis.cells.iter().any(has_fault);
    let compared = lineups
        .iter()
        .filter(|lineup| has_faults || lineup.systems.len() > 1);
    let parts = compared.flat_map(|lineup| {
        lineup
            .panels
            .chunks(per_figure(lineup.panels.len(), MAX_ROWS))
            .map(move |rows| (lineup, rows))
    });
    Vec::from_iter(parts.enumerate().map(|(part, (lineup, rows))| {
        let mut scene = Scene::new(PAGE_WIDTH, "Throughput and latency by system and fault");
        scene.data = Sheet::new([
            "cells", "phase", "rps", "p50_ms", "p99_ms", "ratio", "low", "high",
        ]);
        let keys = [
            lineup.legend(),
            axes.as_ref().map(Axes::legend).unwrap_or_default(),
            vec![legend::whisker_key()],
        ]
        .concat();
        let mut bottom = legend::draw(&mut scene, LEFT, 6.0, &keys);
        let cells = rows
            .iter()
            .flat_map(|row| &row.cells)
            .map(|(_, cell)| &analysis.cells[*cell]);
        let highest = |is_relative: bool| {
            let heights = cells.clone().filter_map(|cell| height(cell, is_relative));
            // A very wide interval runs off the axis, rather than dwarf the bars.
            let tops = heights
                .map(|(value, interval)| interval.map_or(value, |(_, high)| high.min(1.5 * value)));
            tops.fold(1.0, f64::max)
        };
        for (index, row) in rows.iter().enumerate() {
            let top = bottom + Contest::TITLE_HEIGHT + if index > 0 { 14.0 } else { 0.0 };
            bottom = top + if rows.len() > 2 { 115.0 } else { 190.0 };
            row.draw_title(&mut scene, Point(LEFT, top), PAGE_WIDTH - LEFT - 10.0);
            let bars = Panel {
                left: LEFT,
                top,
                right: 310.0,
                bottom,
            };
            let is_relative = row
                .cells
                .iter()
                .any(|(_, cell)| has_fault(&analysis.cells[*cell]));
            let scale = Scale::up_to(1.15 * highest(is_relative), bars.upwards(), 7);
            bars.y_axis(&mut scene, &scale, Labels::Shown);
            if is_relative {
                bars.y_title(&mut scene, 32.0, "relative throughput");
                let normal = [bars.left, bars.right].map(|x| Point(x, scale.at(1.0)));
                scene.line(
                    normal.into(),
                    Stroke::solid(ThemeColor::Text, 0.9).dashed(Dash::Dashed),
                );
            } else {
                bars.y_title(&mut scene, 14.0, "operations/s");
            }
            let each = (bars.right - bars.left) / lineup.systems.len() as f64;
            for &(system, cell) in &row.cells {
                let width = MAX_BAR_WIDTH.min(0.7 * each);
                let left = bars.left + (system as f64 + 0.5) * each - width / 2.0;
                let slot = Panel {
                    left,
                    right: left + width,
                    ..bars
                };
                let cell = &analysis.cells[cell];
                add_data(&mut scene.data, cell);
                draw_bar(
                    &mut scene,
                    &slot,
                    &scale,
                    lineup.colors[system],
                    cell,
                    is_relative,
                );
            }
            bars.edges(&mut scene);
            let is_last = index + 1 == rows.len();
            if let Some(axes) = &axes {
                let x_labels = if is_last {
                    Labels::Shown
                } else {
                    Labels::Hidden
                };
                axes.draw(
                    &mut scene,
                    &Panel {
                        left: 384.0,
                        right: PAGE_WIDTH - 20.0,
                        ..bars
                    },
                    (lineup, row),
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
            caption: format!(
                "{} {curves}",
                if has_faults {
                    CAPTION
                } else {
                    CAPTION_WITHOUT_FAULTS
                }
            ),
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

/// The height of a cell's bar, and its interval.
fn height(cell: &CellAnalysis, is_relative: bool) -> Option<(f64, Option<(f64, f64)>)> {
    if is_relative {
        let ratio = cell.ratio(&Metric::Throughput, Phase::Fault)?;
        cell.crashes()
            .is_none()
            .then_some((ratio.estimate, ratio.interval))
    } else {
        let estimate = cell.estimate(&Metric::Throughput, Phase::Baseline)?;
        Some((estimate.value, estimate.interval))
    }
}

fn add_data(data: &mut Sheet, cell: &CellAnalysis) {
    for (phase, rps) in [Phase::Baseline, Phase::Fault]
        .into_iter()
        .zip(throughputs(cell))
    {
        let [p50, p99] = [Metric::P50, Metric::P99]
            .map(|metric| rps.and(cell.compared_value(&metric, Ops::All, phase)));
        let (ratio, interval) = height(cell, true).filter(|_| phase == Phase::Fault).unzip();
        let (low, high) = interval.flatten().unzip();
        let numbers = [rps, p50, p99, ratio, low, high].map(field);
        data.push(
            [cell.id.to_string(), phase.to_string()]
                .into_iter()
                .chain(numbers),
        );
    }
}

fn draw_bar(
    scene: &mut Scene,
    slot: &Panel,
    scale: &Scale,
    color: ThemeColor,
    cell: &CellAnalysis,
    is_relative: bool,
) {
    let middle = slot.left.midpoint(slot.right);
    let Some((value, interval)) = height(cell, is_relative) else {
        let why = match cell.crashes() {
            Some(crashes) => crashes.to_string(),
            None if cell.phases.is_empty() => "no valid trial".to_owned(),
            None => "no ratio".to_owned(),
        };
        let style = Style::new(NOTE, color, Anchor::Start).upwards();
        return scene.text(Point(middle + 3.0, slot.bottom - 4.0), why, style);
    };
    let corner = Point(slot.right, slot.bottom);
    scene.rectangle(Point(slot.left, scale.at(value)), corner, color, 1.0);
    let mut top = scale.at(value);
    if let Some((low, high)) = interval {
        top = top.min(scale.at(high));
        legend::draw_whisker(scene, Point(middle, scale.at(low)), Point(middle, top));
    }
    let style = Style::new(NOTE, ThemeColor::Text, Anchor::Middle);
    let [without, with] = throughputs(cell).map(|rps| {
        rps.map(|rps| Metric::Throughput.show(rps))
            .unwrap_or_default()
    });
    let (label, hint) = if is_relative {
        scene.text(
            Point(middle, slot.bottom + 13.0),
            format!("of {without}"),
            style,
        );
        // The dashed line must not run through the label.
        if top - scale.at(1.0) < 2.0 * NOTE {
            top = top.min(scale.at(1.0));
        }
        (
            format!("{value:.2}×"),
            format!("{with} instead of {without}"),
        )
    } else {
        (without.clone(), without)
    };
    scene.text(
        Point(middle, (top - 4.0).max(slot.top + NOTE)),
        label,
        style,
    );
    scene.hint(
        Point(slot.left, slot.top),
        corner,
        &format!("{}: {hint}", cell.id),
    );
}
