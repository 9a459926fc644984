//! The pages of `depbench audit`, and its files for continuous integration.

use std::path::{Path, PathBuf};

use askama::Template;
use results::audit::{Audit, Finding, Overview};
use results::sheet::{Sheet, markdown_text};
use results::stats::TrialData;
use results::{RunDir, replace_file};

use super::links;
use crate::ci::CiSummary;
use crate::error::PlotError;
use crate::figure;
use crate::files::{WrittenFigure, figures_folder};

#[derive(Template)]
#[template(path = "audit.html")]
struct AuditPage<'a> {
    audit: &'a Audit,
    grid: WrittenFigure,
    findings: Vec<(String, &'a Finding, Vec<WrittenFigure>)>,
    sheet: Sheet,
    limitations: &'a [String],
}

#[derive(Template)]
#[template(path = "audits.html")]
struct OverviewPage<'a> {
    audits: &'a [(String, Audit)],
    grid: WrittenFigure,
}

/// Writes the page and the figure of an overview into `dir`, and returns the path of the page.
///
/// # Errors
/// A file cannot be written.
pub fn write_audit_overview(dir: &Path, overview: &Overview) -> Result<PathBuf, PlotError> {
    let page = OverviewPage {
        audits: &overview.0,
        grid: WrittenFigure::write(&figures_folder(dir)?, &figure::audit_overview(overview))?,
    };
    let path = dir.join("report.html");
    replace_file(&path, super::render(&page)?.as_bytes())?;
    Ok(path)
}

/// Writes the page, its figures, `junit.xml` and `summary.md` into `dir`, and returns the path of the page.
///
/// # Errors
/// A trial of `run` cannot be read, or a file cannot be written.
pub fn write_audit(dir: &Path, audit: &Audit, run: &RunDir) -> Result<PathBuf, PlotError> {
    let groups = audit.groups();
    let list = (1..)
        .zip(&groups)
        .map(|(number, group)| format!("{number}. {}\n", markdown_text(&group.text())));
    CiSummary {
        name: &format!("audit of {}", audit.system),
        outcome: audit.verdict().outcome(),
        headline: &audit.headline(),
        assertions: &audit.assertions(),
        lead: format!(
            "{}\n\n{}\n{}\n\n{}",
            markdown_text(&audit.headline()),
            list.collect::<String>(),
            markdown_text(&audit.limits.join(" ")),
            Audit::LEGEND
        ),
        table: &audit.grid(),
    }
    .write(dir)?;
    let (folder, trials) = (figures_folder(dir)?, run.trials()?);
    let mut findings = Vec::new();
    for (scenario, finding) in groups.iter().flat_map(|group| &group.0) {
        let mut pictures = Vec::new();
        let ids = [&finding.trial].into_iter().chain(&finding.dead_trial);
        let shown = ids.filter_map(|id| trials.iter().find(|trial| trial.record().setup.id == *id));
        let shown = shown.map(TrialData::load).collect::<Result<Vec<_>, _>>()?;
        let highest = shown
            .iter()
            .flat_map(TrialData::slots)
            .map(results::stats::TimeSlot::rps)
            .fold(0.0, f64::max);
        for trial in &shown {
            let id = &trial.record.setup.id;
            let (name, title) = (
                format!("timeline-{}-{}", id.cell, id.number),
                format!("{}, trial {}", id.cell, id.number),
            );
            if let Some(timeline) = figure::timeline(trial, name, &title, highest) {
                pictures.push(WrittenFigure::write(&folder, &timeline)?);
            }
        }
        findings.push((finding.text(scenario), *finding, pictures));
    }
    let mut sheet = Sheet::new(["scenario", "faults", "outcome"]);
    for scenario in &audit.scenarios {
        sheet.push([&scenario.id, &scenario.faults, &scenario.details()]);
    }
    let page = AuditPage {
        audit,
        grid: WrittenFigure::write(&folder, &figure::audit_grid(audit))?,
        findings,
        sheet,
        limitations: &run.environment().limitations,
    };
    let path = dir.join("report.html");
    replace_file(&path, super::render(&page)?.as_bytes())?;
    Ok(path)
}
