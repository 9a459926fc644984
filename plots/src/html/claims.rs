//! The page with the claims of several figures, each of which is a run of its own.

use std::path::{Path, PathBuf};

use askama::Template;
use results::figure::{ClaimResult, ClaimTally, FigureData};
use results::replace_file;
use results::sheet::Sheet;
use results::stats::{Analysis, BoundVerdict};

use super::links;
use crate::error::PlotError;
use crate::figure;
use crate::files::{WrittenFigure, figures_folder};

/// The run of a published figure.
#[derive(Debug)]
pub struct ReproducedFigure {
    /// The name of the run's directory.
    pub name: String,
    /// Its statistics, or why it has none.
    pub analysis: Result<Analysis, String>,
}

impl ReproducedFigure {
    fn data(&self) -> impl Iterator<Item = &FigureData> {
        self.analysis.iter().flat_map(|analysis| &analysis.figures)
    }

    /// The answers to its claims.
    pub fn claims(&self) -> impl Iterator<Item = &ClaimResult> {
        self.data().flat_map(|data| &data.claims)
    }

    /// Whether it has the published shape, or why it was not measured.
    pub fn sentence(&self) -> String {
        match &self.analysis {
            Ok(_) => Vec::from_iter(self.data().filter_map(FigureData::sentence)).join("; "),
            Err(why) => format!(
                "{}: not measured: {}",
                self.name,
                why.lines().next().unwrap_or_default()
            ),
        }
    }
}

#[derive(Template)]
#[template(path = "claims.html")]
struct ClaimsPage<'a> {
    tally: ClaimTally,
    figures: &'a [ReproducedFigure],
    drawn: Vec<(&'a str, &'a FigureData, WrittenFigure)>,
}

/// Writes `claims.html`, `claims.csv` and the figures into the directory that holds the runs. Returns the path of the page.
///
/// # Errors
/// When a file cannot be written.
pub fn write_claims(dir: &Path, figures: &[ReproducedFigure]) -> Result<PathBuf, PlotError> {
    let (folder, mut drawn) = (figures_folder(dir)?, Vec::new());
    for one in figures {
        let Ok(analysis) = &one.analysis else {
            continue;
        };
        for data in &analysis.figures {
            let picture = figure::described(data, &analysis.limitations);
            drawn.push((
                one.name.as_str(),
                data,
                WrittenFigure::write(&folder, &picture)?,
            ));
        }
    }
    replace_file(&dir.join("claims.csv"), &sheet(figures).csv())?;
    let tally = ClaimTally::of(figures.iter().flat_map(ReproducedFigure::claims));
    let page = super::render(&ClaimsPage {
        tally,
        figures,
        drawn,
    })?;
    let path = dir.join("claims.html");
    replace_file(&path, page.as_bytes())?;
    Ok(path)
}

/// A row for each comparison.
fn sheet(figures: &[ReproducedFigure]) -> Sheet {
    let mut sheet = Sheet::new([
        "figure",
        "section",
        "claim",
        "needs",
        "case",
        "verdict",
        "ratio",
        "ratio_low",
        "ratio_high",
        "published",
        "found",
    ]);
    for figure in figures {
        for ClaimResult { claim, comparisons } in figure.claims() {
            for one in comparisons {
                let (low, high) = one.ratio.and_then(|ratio| ratio.interval).unzip();
                sheet.push([
                    figure.name.clone(),
                    claim.section.clone(),
                    claim.says.clone(),
                    claim.condition(),
                    one.case.clone(),
                    one.verdict.to_string(),
                    figure::field(one.ratio.map(|ratio| ratio.estimate)),
                    figure::field(low),
                    figure::field(high),
                    figure::field(one.published),
                    one.found.clone(),
                ]);
            }
        }
    }
    sheet
}

fn class(result: &ClaimResult) -> &'static str {
    match result.verdict().agreement() {
        BoundVerdict::Inside => "good",
        BoundVerdict::Undecided => "muted",
        BoundVerdict::Outside => "bad",
    }
}
