use std::collections::BTreeMap;

use results::Analysis;
use results::sheet::Sheet;
use results::stats::CellAnalysis;
use vocab::ids::Phase;

use super::{CellLabel, Figure, WIDTH, field, file_name, per_figure};
use crate::font;
use crate::legend::{self, LegendSymbol};
use crate::panel::{Labels, NOTE, Panel};
use crate::scale::Scale;
use crate::scene::{Anchor, Dash, Point, Scene, Shape, Stroke, Style, ThemeColor};

const SWEPT: &str = "workload.clients";
const HEIGHT: f64 = 220.0;

/// The results at one load level. A latency is infinite if too many requests were not served.
struct LoadPoint {
    clients: u64,
    rps: f64,
    p50: Option<f64>,
    p99: Option<f64>,
    /// The mean latency, which is set only if the load program reports no percentiles.
    mean: Option<f64>,
}

type LoadCurve = (String, Vec<LoadPoint>);

/// Draws baseline latency against throughput, if the number of clients was swept. Curves are split over several figures
/// with the same axes if there are too many to distinguish.
pub(crate) fn latency_throughput(analysis: &Analysis, labels: &[CellLabel]) -> Vec<Figure> {
    let series = series(&analysis.cells, labels);
    let loads = || series.iter().flat_map(|(_, loads)| loads);
    let latencies = || {
        loads()
            .flat_map(|load| [load.p50, load.p99, load.mean])
            .flatten()
    };
    let served = || latencies().filter(|latency| latency.is_finite());
    if served().next().is_none() {
        return Vec::new();
    }
    let limits = AxisLimits {
        rps: loads().map(|load| load.rps).fold(0.0, f64::max),
        ms: (
            served().fold(f64::INFINITY, f64::min),
            served().fold(0.0, f64::max),
        ),
    };
    let cross = if latencies().all(f64::is_finite) {
        ""
    } else {
        " A cross at the top marks requests that were not served."
    };
    let parts = series
        .chunks(per_figure(series.len(), ThemeColor::DISTINCT))
        .enumerate();
    parts
        .map(|(index, series)| Figure {
            name: file_name::of_part("latency-throughput", index),
            caption: format!(
                "Latency against throughput in the baseline; the numbers are clients. Medians over the valid trials.{cross}"
            ),
            scene: draw(series, &limits),
        })
        .collect()
}

/// The ranges that the axes must cover.
struct AxisLimits {
    rps: f64,
    /// Lowest and highest latency.
    ms: (f64, f64),
}

fn draw(series: &[LoadCurve], limits: &AxisLimits) -> Scene {
    let mut scene = Scene::new(
        WIDTH,
        "Latency against throughput as the number of clients grows",
    );
    let mut keys = Vec::new();
    for (index, (name, loads)) in series.iter().enumerate() {
        for (quantile, _, stroke, shape) in quantiles(index, loads) {
            let symbol = LegendSymbol::Line(stroke, Some(shape));
            keys.push((symbol, format!("{name} {quantile}")));
        }
    }
    let top = legend::draw(&mut scene, 60.0, 6.0, &keys) + 6.0;
    let panel = Panel {
        left: 60.0,
        top,
        // Leave room for the half of the last tick label that extends past the panel.
        right: WIDTH - 26.0,
        bottom: top + HEIGHT,
    };
    let x = Scale::from_zero(limits.rps, panel.across(), 6);
    let y = Scale::log(limits.ms.0 * 0.8, limits.ms.1 * 1.2, panel.upwards(), 10);
    panel.x_axis(&mut scene, &x, Labels::Shown);
    panel.y_axis(&mut scene, &y, Labels::Shown);
    panel.edges(&mut scene);
    scene.data = Sheet::new(["series", "clients", "rps", "p50_ms", "p99_ms", "mean_ms"]);
    for (index, (name, loads)) in series.iter().enumerate() {
        for load in loads {
            scene.data.push([
                name.clone(),
                load.clients.to_string(),
                field(load.rps),
                field(load.p50),
                field(load.p99),
                field(load.mean),
            ]);
        }
        for (_, latency_of, stroke, shape) in quantiles(index, loads) {
            let known = || {
                loads
                    .iter()
                    .filter_map(|load| Some((load, latency_of(load)?)))
            };
            let points =
                Vec::from_iter(known().map(|(load, latency)| Point(x.at(load.rps), y.at(latency))));
            scene.line(points.clone(), stroke);
            for (point, (load, latency)) in points.into_iter().zip(known()) {
                let (shape, words) = if latency.is_finite() {
                    (shape, format!("{latency:.3} ms"))
                } else {
                    (Shape::Cross, "not served".to_owned())
                };
                let hint = format!("{} clients: {:.0}/s, {words}", load.clients, load.rps);
                scene.mark(point, shape, stroke.color, Some(hint));
            }
        }
        label_loads(&mut scene, &x, &y, loads, ThemeColor::Series(index));
    }
    panel.x_title(&mut scene, "throughput (operations/s)");
    panel.y_title(&mut scene, 14.0, "latency (ms)");
    scene.height = panel.bottom + 40.0;
    scene
}

/// A curve of a series: its quantile, and how it is drawn.
type Quantile = (&'static str, fn(&LoadPoint) -> Option<f64>, Stroke, Shape);

fn quantiles(index: usize, loads: &[LoadPoint]) -> impl Iterator<Item = Quantile> {
    let solid = Stroke::solid(ThemeColor::Series(index), 1.4);
    let dashed = solid.dashed(Dash::Dashed);
    let all: [Quantile; 3] = [
        ("p50", |load| load.p50, solid, Shape::Circle),
        ("p99", |load| load.p99, dashed, Shape::Triangle),
        ("mean", |load| load.mean, solid, Shape::Square),
    ];
    all.into_iter()
        .filter(|(_, latency_of, ..)| loads.iter().any(|load| latency_of(load).is_some()))
}

/// Labels the upper marks with the number of clients, omitting labels that would overlap.
fn label_loads(scene: &mut Scene, x: &Scale, y: &Scale, loads: &[LoadPoint], color: ThemeColor) {
    let mut placed: Vec<Point> = Vec::new();
    for load in loads {
        let Some(highest) = load.p99.or(load.mean) else {
            continue;
        };
        // A curve rises from the lower left to the upper right, so the label goes to the upper left of its mark. If it
        // would cross the axis there, it goes to the lower right.
        let mark = Point(x.at(load.rps), y.at(highest));
        let room = mark.0 - x.at(0.0) - 6.0;
        let (at, anchor) = if font::width(&load.clients.to_string(), NOTE) < room {
            (Point(mark.0 - 4.5, mark.1 - 4.0), Anchor::End)
        } else {
            (Point(mark.0 + 5.0, mark.1 + 9.0), Anchor::Start)
        };
        if placed
            .iter()
            .all(|other| (other.0 - at.0).abs() > 16.0 || (other.1 - at.1).abs() > 9.0)
        {
            scene.text(
                at,
                load.clients.to_string(),
                Style::new(NOTE, color, anchor),
            );
            placed.push(at);
        }
    }
}

/// Groups the cells that differ only in the number of clients into named curves of at least two points.
fn series(cells: &[CellAnalysis], labels: &[CellLabel]) -> Vec<LoadCurve> {
    let mut order = Vec::new();
    let mut series: BTreeMap<String, Vec<LoadPoint>> = BTreeMap::new();
    for (cell, label) in cells.iter().zip(labels) {
        let Some(clients) = cell
            .parameters
            .get(SWEPT)
            .and_then(|value| value.to_string().trim_matches('"').parse().ok())
        else {
            continue;
        };
        let name = label.line_without(SWEPT);
        let load = cell.phase(Phase::Baseline).and_then(|phase| {
            let mean = phase.mean.filter(|_| phase.of_all.is_none());
            (phase.of_all.is_some() || mean.is_some()).then(|| LoadPoint {
                clients,
                rps: phase.rps.median,
                p50: phase.of_all.map(|all| all.p50.median),
                p99: phase.of_all.map(|all| all.p99.median),
                mean: mean.map(|mean| mean.median),
            })
        });
        if let Some(load) = load {
            if !order.contains(&name) {
                order.push(name.clone());
            }
            series.entry(name).or_default().push(load);
        }
    }
    order
        .into_iter()
        .filter_map(|name| {
            let mut loads = series.remove(&name)?;
            loads.sort_by_key(|load| load.clients);
            (loads.len() > 1).then_some((name, loads))
        })
        .collect()
}
