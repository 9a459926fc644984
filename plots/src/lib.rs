//! Renders the figures (SVG, PNG, PDF) and the HTML report of a run, using only its files.
//!
//! [`results`] supplies the numbers, `figure` turns them into a `scene` (lines, areas, marks and text), and `svg`,
//! `png` and `pdf` render the scene. Nothing from a file reaches SVG or HTML unescaped.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod ci;
mod error;
mod figure;
mod files;
mod font;
mod html;
mod legend;
mod panel;
mod parallel;
mod pdf;
mod png;
mod report;
mod scale;
mod scene;
mod svg;

pub use error::PlotError;
pub use html::{
    ListedRun, ReproducedFigure, comparison_page, incomparable_page, index_page, write_audit,
    write_audit_overview, write_claims, write_comparison, write_explanations,
};
pub use report::{ReportFiles, report};
