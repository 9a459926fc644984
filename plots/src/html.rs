//! The report, which is a self-contained HTML file. Askama escapes everything that comes from a run's files. Only the
//! figures are inserted verbatim, because their renderer does its own escaping.

mod audit;
mod claims;
mod comparison;
mod explanation;
mod index;
pub(crate) mod journal;
mod summary;
mod trial;

use askama::Template;
use results::answer::Answer;
use results::answer::Digest;
use results::figure::FigureData;
use results::stats::CellDiagnosis;
use results::{Analysis, Environment, NodeClock, RunDir, TrialOutcome};

use crate::error::PlotError;
use crate::figure::CellLabel;
use crate::files::{FORMATS, WrittenFigure};
use crate::scene::printable;
use claims::claim_class;
use summary::{ExpectationRow, Row};

pub use audit::{write_audit, write_audit_overview};
pub use claims::{ReproducedFigure, write_claims};
pub use comparison::{comparison_page, write_comparison};
pub use explanation::write_explanations;
pub use index::{ListedRun, incomparable_page, index_page};
pub(crate) use trial::DrawnTrial;

/// Renders the report as HTML.
pub(crate) fn page(
    run: &RunDir,
    analysis: &Analysis,
    (answer, digest): (&Answer, &Digest),
    labels: &[CellLabel],
    mut pictures: Vec<WrittenFigure>,
    trials: Vec<DrawnTrial>,
) -> Result<String, PlotError> {
    let count =
        |wanted: fn(&DrawnTrial) -> bool| trials.iter().filter(|trial| wanted(trial)).count();
    let crashed = count(|trial| trial.outcome == TrialOutcome::Crashed);
    let published = analysis
        .figures
        .iter()
        .filter(|data| data.spec.published.is_some());
    let published = published.map(|data| {
        let name = format!("figure-{}", data.spec.name);
        (
            data,
            pictures
                .extract_if(.., |picture| picture.name == name && picture.svg.is_some())
                .next(),
        )
    });
    let published = Vec::from_iter(published);
    let lead = pictures
        .extract_if(.., |picture| {
            published.is_empty() && ["sweep", "systems", "faults"].contains(&picture.name.as_str())
        })
        .next();
    let page = Page {
        published,
        lead,
        digest,
        analysis,
        answer,
        environment: run.environment(),
        command: run.environment().command.join(" "),
        experiment: run.experiment_yaml(),
        valid: count(DrawnTrial::is_valid),
        crashed,
        invalid: trials.len() - count(DrawnTrial::is_valid) - crashed,
        rows: summary::rows(analysis, labels),
        expectations: summary::expectations(analysis, labels),
        problems: [
            (
                "Each trial whose numbers do not count, and why",
                summary::reasons(analysis, labels),
            ),
            (
                "Each history that is not linearizable or is undecided",
                summary::histories(analysis, labels),
            ),
        ],
        causes: summary::causes(analysis, labels),
        pictures,
        trials,
    };
    render(&page)
}

fn render(page: &impl Template) -> Result<String, PlotError> {
    let page = page.render();
    let page = page.map_err(|error| PlotError::Template(error.to_string()))?;
    Ok(page.chars().map(printable).collect())
}

#[derive(Template)]
#[template(path = "report.html")]
struct Page<'a> {
    analysis: &'a Analysis,
    answer: &'a Answer,
    digest: &'a Digest,
    /// The figure that compares the cells, if there is one.
    lead: Option<WrittenFigure>,
    environment: &'a Environment,
    command: String,
    experiment: &'a str,
    valid: usize,
    crashed: usize,
    invalid: usize,
    /// The figures that are compared with a publication, each with its picture unless that is only linked.
    published: Vec<(&'a FigureData, Option<WrittenFigure>)>,
    rows: Vec<Row>,
    expectations: Vec<ExpectationRow>,
    causes: Vec<(String, CellDiagnosis<'a>)>,
    /// Titled lists of trials, each with what is wrong with it.
    problems: [(&'static str, Vec<(String, String)>); 2],
    pictures: Vec<WrittenFigure>,
    trials: Vec<DrawnTrial>,
}

/// Formats the offset and the error of a node's clock.
fn clock(clock: &Option<NodeClock>) -> String {
    clock.map_or_else(
        || "the controller's".to_owned(),
        |clock| {
            let millis = |nanos: f64| nanos / 1e6;
            format!(
                "{:+.3} ms, ±{:.3} ms",
                millis(clock.offset_ns as f64),
                millis(clock.error_ns as f64)
            )
        },
    )
}

fn gibibytes(bytes: &u64) -> String {
    format!("{:.1} GiB", *bytes as f64 / f64::from(1 << 30))
}

/// The files of a figure by their format.
fn links(picture: &WrittenFigure) -> impl Iterator<Item = (String, String)> {
    let names = FORMATS
        .map(str::to_uppercase)
        .into_iter()
        .zip(picture.files());
    names.map(|(format, file)| (format, format!("figures/{file}")))
}

/// The figures that are not on the page.
fn linked(pictures: &[WrittenFigure]) -> impl Iterator<Item = &WrittenFigure> {
    pictures.iter().filter(|picture| picture.svg.is_none())
}

/// The trials that are not on the page.
fn listed(trials: &[DrawnTrial]) -> impl Iterator<Item = &DrawnTrial> {
    trials.iter().filter(|trial| trial.details.is_none())
}
