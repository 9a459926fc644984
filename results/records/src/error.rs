use std::io;
use std::path::{Path, PathBuf};

/// A run's files could not be written or read.
#[derive(Debug, thiserror::Error)]
pub enum ResultsError {
    /// A file or directory could not be made or written.
    #[error("cannot write {}: {source}; check free space and permissions there", path.display())]
    Write {
        /// The path on which the operation failed.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file or directory could not be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The path on which the operation failed.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file has invalid content.
    #[error("{}{}: {message}", path.display(), line.map(|line| format!(", line {line}")).unwrap_or_default())]
    Malformed {
        /// The file with the invalid content.
        path: PathBuf,
        /// The one-based line number, if known.
        line: Option<u64>,
        /// A description of the problem.
        message: String,
    },
    /// The path for a new run already exists.
    #[error("{} already exists; give another directory, or continue the run in it with --resume", path.display())]
    Exists {
        /// The directory that already exists.
        path: PathBuf,
    },
    /// A directory that holds no run.
    #[error("{} holds no run: it has no {missing}; give the directory that `depbench run` printed", path.display())]
    NoRun {
        /// The directory that was expected to hold a run.
        path: PathBuf,
        /// The name of the missing file.
        missing: &'static str,
    },
    /// The trial is already complete, and must not be overwritten.
    #[error("{} holds a complete trial, which is never overwritten; remove it to run it again", path.display())]
    TrialComplete {
        /// The directory of the complete trial.
        path: PathBuf,
    },
    /// A cell's name that would lead out of the run's directory.
    #[error(
        "`{cell}` is not a valid directory name; expected 1 to 200 characters other than `.` and `..`"
    )]
    CellName {
        /// The cell name that is not a valid directory name.
        cell: String,
    },
}

impl ResultsError {
    pub(crate) fn write(path: &Path) -> impl FnOnce(io::Error) -> ResultsError {
        let path = path.to_owned();
        move |source| ResultsError::Write { path, source }
    }

    pub(crate) fn read(path: &Path) -> impl FnOnce(io::Error) -> ResultsError {
        let path = path.to_owned();
        move |source| ResultsError::Read { path, source }
    }

    /// Creates the error for a file whose content is wrong.
    pub fn malformed(path: &Path, line: Option<u64>, message: &dyn ToString) -> ResultsError {
        ResultsError::Malformed {
            path: path.to_owned(),
            line,
            message: message.to_string(),
        }
    }
}
