//! A numeric sweep as curves of throughput and p99, with bands for their intervals.

use results::answer::field_names;
use results::sheet::Sheet;
use results::stats::{CellAnalysis, Ratio};
use results::{Analysis, Metric, Ops};
use vocab::ids::Phase;
use vocab::units::{Bytes, Span};

use super::cell_label::CellLabel;
use super::lineup::distinct;
use super::palette::Palette;
use super::{Figure, PAGE_WIDTH, field, file_name, per_figure};
use crate::panel::{Labels, Panel, SMALL};
use crate::scale::{Scale, Tick};
use crate::scene::{Point, Scene, Shape, Stroke, ThemeColor};
use crate::{font, legend};

const BAND_OPACITY: f64 = 0.2;

const CAPTION: &str = "The bands are 95 % intervals. A cross marks requests that were not served, \
                       and a gap marks a cell that crashed or has no valid trial.";

/// Two values make no curve.
const MIN_VALUES: usize = 3;

/// An axis whose values span this factor is logarithmic.
const MIN_LOG_SPAN: f64 = 10.0;

/// A cell on a curve.
struct SweptCell<'a> {
    cell: &'a CellAnalysis,
    curve: String,
    /// The swept value as it is written, and its position on the axis.
    value: Tick,
}

/// Draws the numeric field that has the most values.
pub(crate) fn sweeps(analysis: &Analysis, labels: &[CellLabel]) -> Vec<Figure> {
    let has_faults = analysis
        .cells
        .iter()
        .any(|cell| cell.has_phase(Phase::Fault));
    let count =
        |cells: &[SweptCell<'_>]| distinct(cells.iter().map(|swept| swept.value.value)).len();
    let fields = field_names(&analysis.cells)
        .into_iter()
        .filter_map(|(path, name)| Some((name, along(path, analysis, labels)?)));
    let Some((name, cells)) = fields
        .filter(|(_, cells)| count(cells) >= MIN_VALUES)
        .max_by_key(|(_, cells)| count(cells))
    else {
        return Vec::new();
    };
    let curves = distinct(cells.iter().map(|swept| &swept.curve));
    Vec::from_iter(
        curves
            .chunks(per_figure(curves.len(), ThemeColor::DISTINCT))
            .enumerate()
            .map(|(part, curves)| {
                let mut scene =
                    Scene::new(PAGE_WIDTH, format!("Throughput and p99 against {name}"));
                scene.data = Sheet::new(["cell", "swept", "metric", "value", "low", "high"]);
                let colors = Palette::of(curves);
                let keys = curves.iter().zip(&colors).map(|(curve, &color)| {
                    (
                        legend::LegendSymbol::Line(stroke(color), Some(Shape::Circle)),
                        (*curve).clone(),
                    )
                });
                let band = legend::LegendSymbol::Band(ThemeColor::Axis, BAND_OPACITY);
                let keys = keys.chain([(band, "95 % interval".to_owned())]);
                let top = legend::draw(&mut scene, 66.0, 6.0, &Vec::from_iter(keys)) + 10.0;
                for (metric, left) in [(Metric::Throughput, 66.0), (Metric::P99, 400.0)] {
                    let panel = Panel {
                        left,
                        top,
                        right: left + 250.0,
                        bottom: top + 200.0,
                    };
                    let found = |swept: &SweptCell<'_>| {
                        let comparison = if has_faults {
                            swept.cell.comparison(Phase::Fault)
                        } else {
                            swept.cell.comparison(Phase::Baseline).absolute()
                        };
                        comparison
                            .ratio(&metric, Ops::All)
                            .filter(|_| swept.cell.crashes().is_none())
                    };
                    let points = curves.iter().map(|curve| {
                        Vec::from_iter(
                            cells
                                .iter()
                                .filter(|swept| swept.curve == **curve)
                                .map(|swept| (swept, found(swept))),
                        )
                    });
                    draw(
                        &mut scene,
                        &panel,
                        &x_scale(&cells, &panel),
                        &metric,
                        &Vec::from_iter(points),
                        &colors,
                    );
                    panel.x_title(&mut scene, name);
                    panel.y_title(
                        &mut scene,
                        left - 50.0,
                        &if has_faults {
                            format!("{metric} (1 is normal)")
                        } else {
                            metric.title()
                        },
                    );
                    scene.height = panel.bottom + 40.0;
                }
                Figure {
                    name: file_name::of_part("sweep", part),
                    scene,
                    caption: CAPTION.to_owned(),
                }
            }),
    )
}

/// Returns the cells that have the field at `path` in ascending order, if all its values are quantities.
fn along<'a>(
    path: &str,
    analysis: &'a Analysis,
    labels: &[CellLabel],
) -> Option<Vec<SweptCell<'a>>> {
    let mut cells = Vec::new();
    for (cell, label) in analysis.cells.iter().zip(labels) {
        let Some(value) = cell.parameters.get(path) else {
            continue;
        };
        let text = value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned);
        cells.push(SweptCell {
            cell,
            curve: label.line_without(path),
            value: Tick {
                value: quantity(&text)?,
                label: text,
            },
        });
    }
    cells.sort_by(|a, b| a.value.value.total_cmp(&b.value.value));
    let (least, most) = (cells.first()?.value.value, cells.last()?.value.value);
    if least > 0.0 && most >= least * MIN_LOG_SPAN {
        for swept in &mut cells {
            swept.value.value = swept.value.value.ln();
        }
    }
    Some(cells)
}

pub(super) fn quantity(text: &str) -> Option<f64> {
    let text = text.trim_end_matches("/s");
    let plain = text
        .trim_end_matches("cpu")
        .trim_end_matches(['%', 'x'])
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite());
    plain
        .or_else(|| Some(text.parse::<Span>().ok()?.as_secs_f64()))
        .or_else(|| Some(text.parse::<Bytes>().ok()?.0 as f64))
}

/// An axis with a tick at each swept value, as far as their labels fit.
fn x_scale(cells: &[SweptCell<'_>], panel: &Panel) -> Scale {
    let range = (cells[0].value.value, cells[cells.len() - 1].value.value);
    let ends = (panel.left + 10.0, panel.right - 10.0);
    let bare = Scale::with_ticks(range, ends, Vec::new());
    let mut ticks = Vec::from_iter(cells.iter().map(|swept| swept.value.clone()));
    ticks.dedup_by(|next, tick| {
        bare.at(next.value) - bare.at(tick.value)
            < font::width(&next.label, SMALL).midpoint(font::width(&tick.label, SMALL)) + 4.0
    });
    Scale::with_ticks(range, ends, ticks)
}

fn stroke(color: ThemeColor) -> Stroke {
    Stroke::solid(color, 1.6)
}

fn draw(
    scene: &mut Scene,
    panel: &Panel,
    x: &Scale,
    metric: &Metric,
    curves: &[Vec<(&SweptCell<'_>, Option<Ratio>)>],
    colors: &[ThemeColor],
) {
    let values = curves
        .iter()
        .flatten()
        .filter_map(|(_, found)| Some(found.as_ref()?.estimate))
        .filter(|value| value.is_normal());
    let (least, most) = (
        values.clone().fold(1.0, f64::min),
        values.fold(1.0, f64::max),
    );
    let y = if metric.more_is_better() {
        Scale::from_zero(1.1 * most, panel.upwards(), 6)
    } else {
        Scale::log(least / 1.2, 1.2 * most, panel.upwards(), 8)
    };
    panel.x_axis(scene, x, Labels::Shown);
    panel.y_axis(scene, &y, Labels::Shown);
    panel.edges(scene);
    for (curve, &color) in curves.iter().zip(colors) {
        for piece in curve
            .split(|(_, found)| found.is_none())
            .filter(|piece| !piece.is_empty())
        {
            let points = || {
                piece
                    .iter()
                    .filter_map(|(swept, found)| Some((*swept, (*found)?)))
            };
            let line = |height: fn(Ratio) -> f64| {
                points()
                    .map(|(swept, found)| Point(x.at(swept.value.value), y.at(height(found))))
                    .collect::<Vec<_>>()
            };
            let mut band = line(|found| found.interval.unwrap_or(found.range).0);
            band.extend(
                line(|found| found.interval.unwrap_or(found.range).1)
                    .iter()
                    .rev(),
            );
            scene.shade(band, color, BAND_OPACITY);
            let middle = line(|found| found.estimate);
            scene.line(middle.clone(), stroke(color));
            for (at, (swept, found)) in middle.into_iter().zip(points()) {
                let shape = if found.estimate.is_finite() {
                    Shape::Circle
                } else {
                    Shape::Cross
                };
                let words = if swept.cell.has_phase(Phase::Fault) {
                    found.show(2)
                } else {
                    found.show_as(metric)
                };
                scene.mark(
                    at,
                    shape,
                    color,
                    Some(format!("{}: {words}", swept.cell.id)),
                );
                let (low, high) = found.interval.unzip();
                scene.data.push([
                    swept.cell.id.to_string(),
                    swept.value.label.clone(),
                    metric.to_string(),
                    field(found.estimate),
                    field(low),
                    field(high),
                ]);
            }
        }
    }
}
