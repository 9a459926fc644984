//! The page of `depbench explain`.

use std::path::{Path, PathBuf};

use askama::Template;
use results::explain::{Explanation, RequestPath};
use results::replace_file;

use super::links;
use crate::error::PlotError;
use crate::figure;
use crate::files::{WrittenFigure, figures_folder};

#[derive(Template)]
#[template(path = "explanation.html")]
struct ExplanationPage<'a> {
    systems: Vec<(&'a Explanation, Vec<(&'a RequestPath, WrittenFigure)>)>,
}

/// Writes the page and its graphs into a directory, and returns the path of the page.
///
/// # Errors
/// A file cannot be written.
pub fn write_explanations(dir: &Path, explanations: &[Explanation]) -> Result<PathBuf, PlotError> {
    let (folder, mut systems) = (figures_folder(dir)?, Vec::new());
    for (number, system) in (1..).zip(explanations) {
        let mut drawn = Vec::new();
        for (place, path) in (1..).zip(&system.requests) {
            let name = format!("waits-{number}-{place}-{}", path.operation);
            let title = format!("{}: {}", system.system, path.subject());
            let caption = "An arrow with k/n is a wait for any k of n members. Along a red one, a single slow member or disk \
                           slows the request.";
            let picture = figure::wait_graph(&path.graph(), name, &title, caption.to_owned());
            drawn.push((path, WrittenFigure::write(&folder, &picture)?));
        }
        systems.push((system, drawn));
    }
    let path = dir.join("report.html");
    replace_file(
        &path,
        super::render(&ExplanationPage { systems })?.as_bytes(),
    )?;
    Ok(path)
}
