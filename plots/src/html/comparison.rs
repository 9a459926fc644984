//! The page and the files of a comparison.

use std::path::{Path, PathBuf};

use askama::Template;
use results::regression::RunComparison;
use results::sheet::{Sheet, markdown_text};
use results::{Assertion, replace_file};

use crate::ci::CiSummary;
use crate::error::PlotError;
use crate::figure::{self, Figure};
use crate::files::{WrittenFigure, figures_folder};
use crate::parallel::try_map;
use crate::report::FIGURES_SHOWN;

#[derive(Template)]
#[template(path = "comparison.html")]
struct ComparisonPage<'a> {
    comparison: &'a RunComparison,
    outcome: &'static str,
    sheet: Sheet,
    figures: Vec<Figure>,
}

/// Renders a comparison as a self-contained HTML page.
///
/// # Errors
/// Fails if the template cannot be rendered.
pub fn comparison_page(comparison: &RunComparison) -> Result<String, PlotError> {
    let outcome = Assertion::overall(&comparison.assertions()).outcome();
    super::render(&ComparisonPage {
        comparison,
        outcome,
        sheet: comparison.sheet(),
        figures: figure::changes(comparison),
    })
}

/// Writes `comparison.html`, the figures, `junit.xml` and `summary.md` into `dir`, and returns the path of the page.
///
/// # Errors
/// Fails if a file cannot be written.
pub fn write_comparison(dir: &Path, comparison: &RunComparison) -> Result<PathBuf, PlotError> {
    let folder = figures_folder(dir)?;
    let notes = [vec![comparison.title.clone()], comparison.notes.clone()].concat();
    CiSummary {
        headline: &comparison.title,
        name: "comparison",
        outcome: Assertion::overall(&comparison.assertions()).outcome(),
        assertions: &comparison.assertions(),
        lead: notes
            .iter()
            .map(|note| format!("{}\n\n", markdown_text(note)))
            .collect(),
        table: &comparison.sheet(),
    }
    .write(dir)?;
    try_map(&figure::changes(comparison), |figure| {
        WrittenFigure::write(&folder, figure).map(drop)
    })?;
    let page = dir.join("comparison.html");
    replace_file(&page, comparison_page(comparison)?.as_bytes())?;
    Ok(page)
}
