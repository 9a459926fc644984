//! Systems side by side: a row for each, a column without a fault and one for each fault.

use results::sheet::Sheet;
use results::stats::{CellAnalysis, Crashes, MedianRange, PhaseSummary};
use results::table::{significant, thousands};
use results::{Analysis, Metric, Ops};
use vocab::ids::Phase;

use super::{CellLabel, Figure, field, notes};
use crate::font;
use crate::legend::{Bar, Hatched};
use crate::panel::{Labels, NOTE, Panel, SMALL, footnotes};
use crate::scale::Scale;
use crate::scene::{Anchor, Point, Scene, Style, ThemeColor};

/// The supported numbers of rows. The throughput figure compares fewer systems just as well, and more do not fit on a page.
const ROWS: std::ops::RangeInclusive<usize> = 3..=20;
const MAX_FAULTS: usize = 6;

const LABEL: f64 = 120.0;
const COLUMN: f64 = 180.0;
const GAP: f64 = 28.0;
const LINE: f64 = 12.0;

/// A cell, the system that it measures and its fault.
type GridCell<'a> = (&'a CellAnalysis, (CellLabel, Vec<String>));

/// One figure, if the run has several targets and faults, and they fit.
pub(crate) fn systems(analysis: &Analysis, labels: &[CellLabel]) -> Vec<Figure> {
    let all = &analysis.cells;
    let cells: Vec<GridCell<'_>> = all
        .iter()
        .zip(labels.iter().map(CellLabel::split_off_faults))
        .collect();
    let rows = distinct(cells.iter().map(|(_, (system, _))| system));
    let faults = distinct(cells.iter().map(|(_, (_, fault))| fault));
    let has_ratio = |cell: &CellAnalysis| cell.ratio(&Metric::Throughput, Phase::Fault).is_some();
    let compares = all.iter().any(has_ratio) && all.iter().any(|cell| cell.target != all[0].target);
    if !compares || !ROWS.contains(&rows.len()) || faults.len() > MAX_FAULTS {
        return Vec::new();
    }
    let names: Vec<_> = rows.iter().map(|row| row.lines(LABEL - 14.0)).collect();
    let row_height = names.iter().map(Vec::len).fold(2, usize::max) as f64 * LINE + 6.0;
    let top = faults.iter().map(|fault| fault.len()).fold(1, usize::max) as f64 * LINE + 14.0;
    let row_top = |row: usize| top + row as f64 * row_height;
    let left = |column: usize| LABEL + column as f64 * (COLUMN + GAP);
    let mut scene = Scene::new(
        left(faults.len() + 1),
        "Throughput and latency by system and fault",
    );
    scene.data = Sheet::new(["cells", "phase", "rps", "p50_ms", "p99_ms"]);
    for (row, lines) in names.iter().enumerate() {
        for (line, (text, size, color)) in lines.iter().enumerate() {
            let at = Point(LABEL - 8.0, row_top(row) + 14.0 + line as f64 * LINE);
            scene.text(at, text, Style::new(*size, *color, Anchor::End));
        }
    }
    let rates = all
        .iter()
        .flat_map(|cell| &cell.phases)
        .map(|phase| phase.rps.max);
    let highest = rates.fold(10.0, f64::max);
    for (column, fault) in [None]
        .into_iter()
        .chain(faults.into_iter().map(Some))
        .enumerate()
    {
        let panel = Panel {
            left: left(column),
            top,
            right: left(column) + COLUMN,
            bottom: row_top(rows.len()),
        };
        let scale = Scale::log(highest / 1e4, highest, panel.across(), 3);
        panel.x_axis(&mut scene, &scale, Labels::Shown);
        panel.x_title(&mut scene, "operations/s");
        draw_heading(&mut scene, &panel, fault);
        for (row, system) in rows.iter().enumerate() {
            let here = cells.iter().filter(|(_, (its, under))| {
                its == *system && fault.is_none_or(|fault| fault == under)
            });
            let here: Vec<_> = here.map(|(cell, _)| *cell).collect();
            let phase = fault.map_or(Phase::Baseline, |_| Phase::Fault);
            draw_numbers(
                &mut scene,
                &scale,
                Point(panel.left, row_top(row)),
                &here,
                phase,
            );
        }
        panel.edges(&mut scene);
    }
    let key = "Above each bar: throughput (as a multiple of the baseline of the same trial), and p50 / p99 of all requests. The axes are logarithmic.";
    let notes = [key.to_owned()]
        .into_iter()
        .chain(notes(&analysis.limitations));
    scene.height = footnotes(&mut scene, row_top(rows.len()) + 36.0, notes) + 6.0;
    let caption = "Each system without a fault and with each fault: medians over the valid trials."
        .to_owned();
    vec![Figure {
        name: "systems".to_owned(),
        caption,
        scene,
    }]
}

/// Removes duplicates, keeping the order of first occurrence.
fn distinct<T: PartialEq>(all: impl Iterator<Item = T>) -> Vec<T> {
    let mut found = Vec::new();
    for item in all {
        if !found.contains(&item) {
            found.push(item);
        }
    }
    found
}

fn draw_heading(scene: &mut Scene, panel: &Panel, fault: Option<&Vec<String>>) {
    let lines = match fault {
        None => vec!["without a fault".to_owned()],
        Some(settings) if settings.is_empty() => vec!["with the fault".to_owned()],
        Some(settings) => settings.clone(),
    };
    for (above, line) in lines.iter().rev().enumerate() {
        let at = Point(panel.left, panel.top - 6.0 - above as f64 * LINE);
        scene.text(
            at,
            font::fit(line, SMALL, COLUMN),
            Style::new(SMALL, ThemeColor::Text, Anchor::Start),
        );
    }
}

/// Draws the pooled results of these cells in one phase. The point is the top left corner.
fn draw_numbers(
    scene: &mut Scene,
    scale: &Scale,
    Point(x, y): Point,
    cells: &[&CellAnalysis],
    phase: Phase,
) {
    let crashes = cells.iter().find_map(|cell| cell.crashes());
    let crashes = crashes.filter(|_| phase == Phase::Fault);
    let median = |pick: fn(&PhaseSummary) -> Option<f64>| {
        let trials = cells.iter().flat_map(|cell| cell.valid_trials());
        MedianRange::of(trials.filter_map(|trial| pick(trial.compared(phase, Ops::All)?)))
            .map(|all| all.median)
            .filter(|_| crashes.is_none())
    };
    let (text, color) = match median(|summary| Some(summary.rps)) {
        None if cells.is_empty() => ("not measured".to_owned(), ThemeColor::Muted),
        None => {
            let why = crashes
                .as_ref()
                .map_or("no valid trial".to_owned(), Crashes::with_last_words);
            (font::fit(&why, NOTE + 1.0, COLUMN), ThemeColor::Fault)
        }
        Some(rps) => {
            let bar = Bar {
                color: ThemeColor::Series(usize::from(phase == Phase::Fault)),
                hatched: Hatched::No,
            };
            bar.draw(
                scene,
                Point(x, y + 17.0),
                Point(scale.at(rps).max(x), y + 25.0),
            );
            let ratio = cells[0].ratio(&Metric::Throughput, phase);
            let ratio = ratio.map_or(String::new(), |ratio| format!(" ({:.2}×)", ratio.estimate));
            let latency = match (
                median(|summary| Some(summary.of_all?.p50)),
                median(|summary| Some(summary.of_all?.p99)),
            ) {
                (Some(p50), Some(p99)) if p99.is_finite() => {
                    format!("{} / {} ms", significant(p50), significant(p99))
                }
                (Some(p50), _) if p50.is_finite() => {
                    format!("{} ms / not served", significant(p50))
                }
                (Some(_), _) => "most not served".to_owned(),
                (None, _) => match median(|summary| summary.mean) {
                    Some(mean) => format!("mean {} ms", significant(mean)),
                    None => "latency unknown".to_owned(),
                },
            };
            (
                format!("{}{ratio} · {latency}", thousands(rps)),
                ThemeColor::Text,
            )
        }
    };
    let names: Vec<_> = cells.iter().map(|cell| cell.id.as_str()).collect();
    let numbers = [
        median(|summary| Some(summary.rps)),
        median(|summary| Some(summary.of_all?.p50)),
        median(|summary| Some(summary.of_all?.p99)),
    ];
    if !cells.is_empty() {
        scene.data.push(
            [names.join(" "), phase.to_string()]
                .into_iter()
                .chain(numbers.map(field)),
        );
    }
    // Grid lines must not run through the text.
    let end = Point(x + 6.0 + font::width(&text, NOTE + 1.0), y + 16.5);
    scene.rectangle(Point(x + 1.0, y + 5.0), end, ThemeColor::Paper, 1.0);
    scene.text(
        Point(x + 4.0, y + 14.0),
        text,
        Style::new(NOTE + 1.0, color, Anchor::Start),
    );
}
