use std::collections::BTreeMap;

use results::Analysis;
use results::sheet::Sheet;
use results::stats::CellAnalysis;
use vocab::ids::Phase;

use super::palette::Palette;
use super::{CellLabel, Figure, PAGE_WIDTH, field, file_name, per_figure};
use crate::font;
use crate::legend::{self, LegendSymbol};
use crate::panel::{Labels, NOTE, Panel, footnotes};
use crate::scale::Scale;
use crate::scene::{Anchor, Point, Scene, Shape, Stroke, Style, ThemeColor};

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
        rps: [f64::min, f64::max]
            .map(|pick| {
                loads()
                    .map(|load| load.rps.max(1.0))
                    .reduce(pick)
                    .unwrap_or(1.0)
            })
            .into(),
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
    rps: (f64, f64),
    /// Lowest and highest latency.
    ms: (f64, f64),
}

/// The name of a latency, and how it is read from a point.
type Quantile = (&'static str, fn(&LoadPoint) -> Option<f64>);

const QUANTILES: [Quantile; 3] = [
    ("median", |load| load.p50),
    ("p99", |load| load.p99),
    ("mean", |load| load.mean),
];

/// Each quantile has its own panel, so that a number of clients cannot stand beside the mark of another one.
fn draw(series: &[LoadCurve], limits: &AxisLimits) -> Scene {
    let mut scene = Scene::new(
        PAGE_WIDTH,
        "Latency against throughput as the number of clients grows",
    );
    scene.data = Sheet::new(["series", "clients", "rps", "p50_ms", "p99_ms", "mean_ms"]);
    for (name, loads) in series {
        for load in loads {
            let numbers = [Some(load.rps), load.p50, load.p99, load.mean].map(field);
            scene.data.push(
                [name.clone(), load.clients.to_string()]
                    .into_iter()
                    .chain(numbers),
            );
        }
    }
    let colors = Palette::of(series.iter().map(|(name, _)| name));
    let strokes = Vec::from_iter(colors.into_iter().map(|color| Stroke::solid(color, 1.4)));
    let keys = series.iter().zip(&strokes);
    let keys = keys.map(|((name, _), stroke)| {
        (
            LegendSymbol::Line(*stroke, Some(Shape::Circle)),
            name.clone(),
        )
    });
    let top = legend::draw(&mut scene, 60.0, 6.0, &Vec::from_iter(keys)) + 6.0;
    let mut quantiles = QUANTILES.to_vec();
    quantiles.retain(|(_, latency_of)| {
        series
            .iter()
            .flat_map(|(_, loads)| loads)
            .any(|load| latency_of(load).is_some())
    });
    let width = PAGE_WIDTH / quantiles.len() as f64;
    for (column, (quantile, latency_of)) in quantiles.into_iter().enumerate() {
        let edge = column as f64 * width;
        // Half of the last tick label extends past the panel.
        let panel = Panel {
            left: edge + 60.0,
            top,
            right: edge + width - 26.0,
            bottom: top + HEIGHT,
        };
        let x = Scale::log(limits.rps.0 * 0.8, limits.rps.1 * 1.1, panel.across(), 5);
        let y = Scale::log(limits.ms.0 * 0.8, limits.ms.1 * 1.2, panel.upwards(), 10);
        panel.x_axis(&mut scene, &x, Labels::Shown);
        panel.y_axis(&mut scene, &y, Labels::Shown);
        panel.edges(&mut scene);
        let mut marks = Vec::new();
        for ((_, loads), stroke) in series.iter().zip(&strokes) {
            let known = loads
                .iter()
                .filter_map(|load| Some((load, latency_of(load)?)));
            let place = |(load, latency): (&LoadPoint, f64)| Point(x.at(load.rps), y.at(latency));
            scene.line(known.clone().map(place).collect(), *stroke);
            for (load, latency) in known {
                let (shape, words) = if latency.is_finite() {
                    (Shape::Circle, format!("{latency:.3} ms"))
                } else {
                    (Shape::Cross, "not served".to_owned())
                };
                let hint = format!("{} clients: {:.0}/s, {words}", load.clients, load.rps);
                scene.mark(place((load, latency)), shape, stroke.color, Some(hint));
                marks.push((place((load, latency)), load.clients));
            }
        }
        label_marks(&mut scene, &panel, &marks);
        panel.x_title(&mut scene, "throughput (operations/s)");
        panel.y_title(&mut scene, edge + 18.0, &format!("{quantile} latency (ms)"));
    }
    let note = [
        "These are the values without a fault. The numbers beside the marks are those of the clients.",
    ];
    scene.height = footnotes(&mut scene, top + HEIGHT + 36.0, note) + 6.0;
    scene
}

/// Writes the number of clients beside each mark, unless it would come close to another mark or label.
fn label_marks(scene: &mut Scene, panel: &Panel, marks: &[(Point, u64)]) {
    let mut taken = Vec::from_iter(marks.iter().map(|(mark, _)| *mark));
    for (mark, clients) in marks {
        let half = font::width(&clients.to_string(), NOTE) / 2.0;
        // A curve rises to the right, so there is room to its upper left and its lower right.
        let places =
            [-1.0, 1.0].map(|side| Point(mark.0 + side * (half + 3.0), mark.1 + side * 8.0));
        let is_free = |at: &Point| {
            let is_far = |other: &Point| {
                (other.0 - at.0).abs() > half + 12.0 || (other.1 - at.1).abs() > 11.0
            };
            at.0 - half > panel.left && taken.iter().all(|other| other == mark || is_far(other))
        };
        if let Some(at) = places.into_iter().find(is_free) {
            let style = Style::new(NOTE, ThemeColor::Muted, Anchor::Middle);
            scene.text(Point(at.0, at.1 + 3.4), clients.to_string(), style);
            taken.push(at);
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
