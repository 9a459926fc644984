use results::ResultsError;

/// A run could not be drawn.
#[derive(Debug, thiserror::Error)]
pub enum PlotError {
    /// A file could not be read or written.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// A figure is too large to be rendered as PNG.
    #[error("cannot draw {name} as PNG: {width} x {height} pixels are too many")]
    TooLarge {
        /// The name of the figure that is too large.
        name: String,
        /// The width in pixels.
        width: u32,
        /// The height in pixels.
        height: u32,
    },
    /// The report's template could not be filled.
    #[error("cannot write the report: {0}")]
    Template(String),
}
