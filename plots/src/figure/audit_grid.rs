//! The outcomes of audits, as a grid with a row for each scenario and a column for each role or system.

use results::audit::{Audit, Coverage, Harm, Overview, ScenarioResult};
use results::sheet::Sheet;

use super::{Figure, WIDTH};
use crate::font;
use crate::panel::{MEDIUM, SMALL, footnotes};
use crate::scene::{Anchor, Point, Scene, Style, ThemeColor};

const MARGIN: f64 = 8.0;
const ROW: f64 = 18.0;
/// Longer labels are cut, so that one name cannot crowd out the outcomes.
const MAX_LABEL_WIDTH: f64 = 160.0;

pub(crate) fn audit_grid(audit: &Audit) -> Figure {
    let sheet = audit.grid();
    let scenarios = sheet.rows.iter().map(|row| {
        Vec::from_iter(
            sheet.head[1..]
                .iter()
                .map(|role| audit.scenario(&row[0], role)),
        )
    });
    let title = format!("Audit of {}", audit.system);
    Figure {
        name: "audit".to_owned(),
        caption: "The worst finding of each scenario, by the role of the slow member.".to_owned(),
        scene: grid(&title, &sheet, scenarios, Audit::LEGEND),
    }
}

pub(crate) fn audit_overview(overview: &Overview) -> Figure {
    let scenarios = overview
        .rows()
        .into_iter()
        .map(|row| overview.outcomes(row));
    Figure {
        name: "audits".to_owned(),
        caption: "The worst finding of each scenario in each audit.".to_owned(),
        scene: grid(
            "Where is a slow member worse than a dead one?",
            &overview.sheet(),
            scenarios,
            "A slowdown leaves less than half of the service that remains with that member killed, and an outage less than a tenth.",
        ),
    }
}

/// Draws a sheet. The `scenarios` of each row give the cells after its first their colours.
fn grid<'a>(
    title: &str,
    sheet: &Sheet,
    scenarios: impl Iterator<Item = Vec<Option<&'a ScenarioResult>>>,
    legend: &str,
) -> Scene {
    let min_width = (WIDTH - 2.0 * MARGIN) / sheet.head.len() as f64;
    let widths = Vec::from_iter((0..sheet.head.len()).map(|column| {
        let labels = sheet.lines().map(|line| font::width(&line[column], SMALL));
        labels
            .map(|width| width.min(MAX_LABEL_WIDTH) + 10.0)
            .fold(min_width, f64::max)
    }));
    let mut scene = Scene::new(widths.iter().sum::<f64>() + 2.0 * MARGIN, title);
    let style = |size| Style::new(size, ThemeColor::Text, Anchor::Start);
    scene.text(
        Point(MARGIN + 4.0, 16.0),
        font::fit(title, MEDIUM, WIDTH - 3.0 * MARGIN),
        style(MEDIUM),
    );
    let mut top = 22.0;
    for (line, scenarios) in sheet.lines().zip([Vec::new()].into_iter().chain(scenarios)) {
        let mut scenarios = [None].into_iter().chain(scenarios);
        let mut left = MARGIN;
        for (label, width) in line.iter().zip(&widths) {
            if let Some(scenario) = scenarios.next().flatten() {
                let (from, to) = (Point(left, top), Point(left + width - 2.0, top + ROW - 2.0));
                let (color, opacity) = fill(scenario);
                scene.rectangle(from, to, color, opacity);
                scene.hint(from, to, &scenario.faults);
            }
            scene.text(
                Point(left + 4.0, top + 12.0),
                font::fit(label, SMALL, width - 8.0),
                style(SMALL),
            );
            left += width;
        }
        top += ROW;
    }
    scene.height = footnotes(&mut scene, top + 2.0, [legend]) + 6.0;
    scene.data = sheet.clone();
    scene
}

fn fill(scenario: &ScenarioResult) -> (ThemeColor, f64) {
    match scenario.findings.first() {
        Some(finding) if finding.harm <= Harm::Outage => (ThemeColor::Fault, 0.6),
        Some(_) => (ThemeColor::Series(5), 0.4),
        None if scenario.coverage == Coverage::Complete => (ThemeColor::Series(3), 0.18),
        None => (ThemeColor::Grid, 1.0),
    }
}
