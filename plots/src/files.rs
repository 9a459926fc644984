//! Writes figures to files.

use std::path::{Path, PathBuf};

use results::{ResultsError, replace_file};

use crate::error::PlotError;
use crate::figure::{Figure, WIDTH};
use crate::{pdf, png, svg};

/// The file extensions of a figure.
pub(crate) const FORMATS: [&str; 4] = ["svg", "png", "pdf", "csv"];

/// A figure that was written.
pub(crate) struct WrittenFigure {
    pub(crate) name: String,
    pub(crate) title: String,
    pub(crate) caption: String,
    /// Whether it needs the whole width of the page.
    pub(crate) is_wide: bool,
    /// The SVG to embed in the page, or `None` if the figure is only linked.
    pub(crate) svg: Option<String>,
}

impl WrittenFigure {
    /// Writes a figure in all formats.
    pub(crate) fn write(folder: &Path, figure: &Figure) -> Result<WrittenFigure, PlotError> {
        let (name, scene) = (&figure.name, &figure.scene);
        let svg = svg::render(scene);
        let png = png::render(scene, name)?;
        let pdf = pdf::render(scene);
        for (end, content) in
            FORMATS
                .into_iter()
                .zip([svg.as_bytes(), &png, &pdf, &scene.data.csv()])
        {
            replace_file(&folder.join(format!("{name}.{end}")), content)?;
        }
        Ok(WrittenFigure {
            name: name.clone(),
            title: scene.title.clone(),
            caption: figure.caption.clone(),
            is_wide: scene.width > WIDTH,
            svg: Some(svg),
        })
    }

    /// The names of its files.
    pub(crate) fn files(&self) -> [String; FORMATS.len()] {
        FORMATS.map(|end| format!("{}.{end}", self.name))
    }
}

/// Makes the folder for figures in a directory.
pub(crate) fn figures_folder(dir: &Path) -> Result<PathBuf, ResultsError> {
    let path = dir.join("figures");
    match std::fs::create_dir_all(&path) {
        Ok(()) => Ok(path),
        Err(source) => Err(ResultsError::Write { path, source }),
    }
}
