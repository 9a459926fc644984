//! The page with the claims of several figures, each of which is a run of its own.

use std::path::{Path, PathBuf};

use askama::Template;
use results::Analysis;
use results::figure::{ClaimResult, ClaimTally, ClaimVerdict, FigureData};
use results::replace_file;
use results::sheet::Sheet;

use super::links;
use crate::error::PlotError;
use crate::figure;
use crate::files::{WrittenFigure, figures_folder};

/// The run of a published figure.
#[derive(Debug)]
pub struct ReproducedFigure {
    /// The name of the run's directory.
    pub name: String,
    /// The run's statistics, or the reason why there are none.
    pub analysis: Result<Analysis, String>,
}

impl ReproducedFigure {
    fn data(&self) -> impl Iterator<Item = &FigureData> {
        self.analysis.iter().flat_map(|analysis| &analysis.figures)
    }

    /// Returns the results of the figure's claims.
    pub fn claims(&self) -> impl Iterator<Item = &ClaimResult> {
        self.data().flat_map(|data| &data.claims)
    }

    /// Counts the comparisons of all figures.
    pub fn comparisons(figures: &[ReproducedFigure]) -> ClaimTally {
        figures
            .iter()
            .flat_map(ReproducedFigure::data)
            .map(FigureData::tally)
            .sum()
    }

    /// Counts the figures by their verdict, in a sentence.
    pub fn tally(figures: &[ReproducedFigure]) -> String {
        let [mut published, mut undecided, mut different] = [0; 3];
        for figure in figures {
            match figure.data().map(FigureData::verdict).max() {
                Some(ClaimVerdict::Holds) => published += 1,
                Some(
                    ClaimVerdict::Measured | ClaimVerdict::Impossible | ClaimVerdict::Undecided,
                )
                | None => undecided += 1,
                Some(ClaimVerdict::Fails) => different += 1,
            }
        }
        format!(
            "The shape is as published in {published} of {} figures, different in {different}, and undecided in {undecided}.",
            figures.len()
        )
    }

    /// States whether the figure has the published shape, or why it was not measured.
    pub fn sentence(&self) -> String {
        match &self.analysis {
            Ok(_) => {
                let parts = self
                    .data()
                    .flat_map(|data| [data.sentence(), data.starvation.clone()]);
                Vec::from_iter(parts.flatten()).join(". ")
            }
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
    drawn: Vec<(&'a str, &'a Analysis, &'a FigureData, WrittenFigure)>,
}

/// Writes `claims.html`, `claims.csv` and the figures into the directory that holds the runs. Returns the path of the page.
///
/// # Errors
/// Fails if a file cannot be written.
pub fn write_claims(dir: &Path, figures: &[ReproducedFigure]) -> Result<PathBuf, PlotError> {
    let (folder, mut drawn) = (figures_folder(dir)?, Vec::new());
    for reproduced in figures {
        let Ok(analysis) = &reproduced.analysis else {
            continue;
        };
        for data in &analysis.figures {
            figure::write_claim_table(&folder, data, &analysis.limitations)?;
            let picture = figure::described(data);
            drawn.push((
                reproduced.name.as_str(),
                analysis,
                data,
                WrittenFigure::write(&folder, &picture)?,
            ));
        }
    }
    replace_file(&dir.join("claims.csv"), &sheet(figures).csv())?;
    let tally = ReproducedFigure::comparisons(figures);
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
        "bound_met",
        "baseline_cpu_ms",
        "cpu_ms",
    ]);
    for figure in figures {
        for ClaimResult {
            claim, comparisons, ..
        } in figure.claims()
        {
            for comparison in comparisons {
                let (low, high) = comparison.ratio.and_then(|ratio| ratio.interval).unzip();
                // This column adds nothing to `verdict`, but scripts read it.
                let bound_met = match comparison.verdict {
                    ClaimVerdict::Holds => "published",
                    _ => "",
                };
                sheet.push([
                    figure.name.clone(),
                    claim.section.clone(),
                    claim.says.clone(),
                    comparison.needs.clone(),
                    comparison.case.clone(),
                    comparison.verdict.to_string(),
                    figure::field(comparison.ratio.map(|ratio| ratio.estimate)),
                    figure::field(low),
                    figure::field(high),
                    figure::field(comparison.published),
                    comparison.found.clone(),
                    bound_met.to_owned(),
                    figure::field(comparison.cpu_ms.map(|[without, _]| without)),
                    figure::field(comparison.cpu_ms.map(|[_, with]| with)),
                ]);
            }
        }
    }
    sheet
}

pub(super) fn claim_class(result: &ClaimResult) -> &'static str {
    match result.verdict() {
        ClaimVerdict::Holds => "good",
        ClaimVerdict::Measured => "",
        ClaimVerdict::Impossible | ClaimVerdict::Undecided => "muted",
        ClaimVerdict::Fails => "bad",
    }
}
