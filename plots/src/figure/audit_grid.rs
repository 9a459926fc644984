//! The outcome of an audit, as a grid of scenarios and roles.

use results::audit::{Audit, Coverage, Harm, ScenarioResult};

use super::{Figure, WIDTH};
use crate::font;
use crate::panel::{MEDIUM, SMALL, footnotes};
use crate::scene::{Anchor, Point, Scene, Style, ThemeColor};

const MARGIN: f64 = 8.0;
const ROW: f64 = 18.0;

pub(crate) fn audit_grid(audit: &Audit) -> Figure {
    let (title, sheet) = (format!("Audit of {}", audit.system), audit.grid());
    let mut scene = Scene::new(WIDTH, &title);
    let style = |size| Style::new(size, ThemeColor::Text, Anchor::Start);
    scene.text(
        Point(MARGIN + 4.0, 16.0),
        font::fit(&title, MEDIUM, WIDTH - 3.0 * MARGIN),
        style(MEDIUM),
    );
    let width = (WIDTH - 2.0 * MARGIN) / sheet.head.len() as f64;
    let mut top = 22.0;
    for line in sheet.lines() {
        for (column, (role, label)) in sheet.head.iter().zip(line).enumerate() {
            let left = MARGIN + width * column as f64;
            if let Some(scenario) = audit.scenario(&line[0], role) {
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
        }
        top += ROW;
    }
    scene.height = footnotes(&mut scene, top + 2.0, [Audit::LEGEND]) + 6.0;
    scene.data = sheet;
    Figure {
        name: "audit".to_owned(),
        caption: "The worst finding of each scenario, by the role of the slow member.".to_owned(),
        scene,
    }
}

fn fill(scenario: &ScenarioResult) -> (ThemeColor, f64) {
    match scenario.findings.first() {
        Some(finding) if finding.harm <= Harm::Outage => (ThemeColor::Fault, 0.6),
        Some(_) => (ThemeColor::Series(5), 0.4),
        None if scenario.coverage == Coverage::Complete => (ThemeColor::Series(3), 0.18),
        None => (ThemeColor::Grid, 1.0),
    }
}
