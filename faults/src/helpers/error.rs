/// Why a helper ended early.
#[derive(Debug, thiserror::Error)]
pub enum HelperError {
    /// The first line is not a job.
    #[error("the first line on stdin must be a job for this helper")]
    Job(#[source] serde_json::Error),
    /// There was no first line.
    #[error("stdin ended before a job came")]
    NoJob,
    /// A system call failed.
    #[error("cannot {what}")]
    System {
        /// The operation that failed, worded to fit into the error message.
        what: &'static str,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
}

impl HelperError {
    pub(super) fn system<E: Into<std::io::Error>>(
        what: &'static str,
    ) -> impl FnOnce(E) -> HelperError {
        move |source| HelperError::System {
            what,
            source: source.into(),
        }
    }
}
