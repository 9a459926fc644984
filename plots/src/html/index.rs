//! The pages that lead to reports and comparisons.

use askama::Template;
use results::Environment;

use crate::error::PlotError;

/// A run in a folder.
#[derive(Debug)]
pub struct ListedRun {
    /// The run's path relative to the folder.
    pub path: String,
    /// The link to the run's report.
    pub link: String,
    /// The verdict in the run's `verdict.json`, or why it has none.
    pub verdict: String,
    /// The run's environment, or `None` if it cannot be read.
    pub environment: Option<Environment>,
}

#[derive(Template)]
#[template(path = "index.html")]
struct IndexPage<'a> {
    runs: &'a [ListedRun],
}

#[derive(Template)]
#[template(path = "incomparable.html")]
struct IncomparablePage<'a> {
    obstacles: &'a [String],
    anyway: &'a str,
}

/// Renders the page on which runs can be searched, opened and selected for a comparison.
///
/// # Errors
/// Fails if the template cannot be rendered.
pub fn index_page(runs: &[ListedRun]) -> Result<String, PlotError> {
    super::render(&IndexPage { runs })
}

/// Renders the page that explains why two runs are not comparable, with a link to compare them anyway.
///
/// # Errors
/// Fails if the template cannot be rendered.
pub fn incomparable_page(obstacles: &[String], anyway: &str) -> Result<String, PlotError> {
    super::render(&IncomparablePage { obstacles, anyway })
}
