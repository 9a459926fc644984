//! A forest plot: the ratio of two runs in each metric, with its interval.

use results::ComparisonOutcome;
use results::regression::{MetricChange, RunComparison};
use results::sheet::Sheet;

use super::{Figure, WIDTH, field, file_name, per_figure};
use crate::font;
use crate::panel::{Labels, Panel, SMALL};
use crate::scale::Scale;
use crate::scene::{Anchor, Point, Scene, Shape, Stroke, Style, ThemeColor};

const ROW: f64 = 15.0;
const MAX_CELLS: usize = 3;

pub(crate) fn changes(comparison: &RunComparison) -> Vec<Figure> {
    let cells: Vec<_> = comparison
        .metrics
        .chunk_by(|previous, next| previous.cell == next.cell)
        .collect();
    let ratios = comparison
        .metrics
        .iter()
        .filter_map(|metric| metric.ratio)
        .filter(|ratio| ratio.is_normal());
    let reach = ratios
        .map(|ratio| 1.2 * ratio.max(1.0 / ratio))
        .fold(2.0, f64::max)
        .min(100.0);
    let parts = cells.chunks(per_figure(cells.len(), MAX_CELLS)).enumerate().map(|(part, cells)| {
        let mut scene = Scene::new(WIDTH, &comparison.title);
        scene.data = Sheet::new(["cell", "metric", "ratio", "low", "high", "verdict"]);
        for metrics in cells {
            let top = scene.height + 22.0;
            let panel = Panel { left: 140.0, top, right: WIDTH - 80.0, bottom: top + metrics.len() as f64 * ROW };
            let name = font::fit(metrics[0].cell.as_str(), SMALL, WIDTH - 16.0);
            scene.text(Point(8.0, top - 6.0), name, Style::new(SMALL, ThemeColor::Text, Anchor::Start));
            let x = Scale::log(1.0 / reach, reach, panel.across(), 7);
            panel.x_axis(&mut scene, &x, Labels::Shown);
            panel.x_title(&mut scene, "B / A");
            for (row, metric) in metrics.iter().enumerate() {
                let top = top + row as f64 * ROW;
                draw_row(&mut scene, &Panel { top, bottom: top + ROW, ..panel }, &x, metric);
            }
            panel.edges(&mut scene);
            scene.height = panel.bottom + 36.0;
        }
        let caption = "B / A with its 95 % interval, which may extend beyond the axis. Shaded: differences within the tolerance.".to_owned();
        Figure { name: file_name::of_part("changes", part), caption, scene }
    });
    parts.collect()
}

fn draw_row(scene: &mut Scene, row: &Panel, x: &Scale, metric: &MetricChange) {
    let y = row.top.midpoint(row.bottom);
    let color = match metric.outcome {
        ComparisonOutcome::Worse => ThemeColor::Fault,
        ComparisonOutcome::Better => ThemeColor::Series(3),
        ComparisonOutcome::NoWorse => ThemeColor::Series(0),
        _ => ThemeColor::Muted,
    };
    scene.rectangle(
        Point(x.at(metric.tolerated.0), row.top),
        Point(x.at(metric.tolerated.1), row.bottom),
        ThemeColor::Axis,
        0.2,
    );
    scene.text(
        Point(row.left - 6.0, y + 3.6),
        &metric.name,
        Style::new(SMALL, ThemeColor::Muted, Anchor::End),
    );
    scene.text(
        Point(row.right + 8.0, y + 3.6),
        metric.outcome.as_str(),
        Style::new(SMALL, color, Anchor::Start),
    );
    if let Some((low, high)) = metric.interval {
        scene.line(
            vec![Point(x.at(low), y), Point(x.at(high), y)],
            Stroke::solid(color, 1.4),
        );
    }
    if let Some(ratio) = metric.ratio {
        scene.mark(Point(x.at(ratio), y), Shape::Circle, color, None);
    }
    let hint = format!(
        "{}: {}, {}",
        metric.name,
        metric.values.join(" → "),
        metric.show_ratio()
    );
    scene.hint(
        Point(row.left, row.top),
        Point(row.right, row.bottom),
        &hint,
    );
    let (low, high) = metric.interval.unzip();
    scene.data.push([
        metric.cell.to_string(),
        metric.name.clone(),
        field(metric.ratio),
        field(low),
        field(high),
        metric.verdict_in_csv().to_owned(),
    ]);
}
