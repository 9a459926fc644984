//! The kinds of damage that keep a replica from starting on its log.

use std::io;

/// The log differs from what the replica wrote. The replica must not run, because data that it acknowledged may be
/// missing.
///
/// A write that a crash has torn is not damage, because it was never acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the log is damaged: {what}; this replica must not start, because it may have lost votes or writes that it acknowledged. If the directory was copied or moved, copy all its files again. Otherwise, if most members still have their logs, {remedy}. If they do not, keep this directory, and make a new group with `depbench serve rebuild`"
)]
pub struct Damage {
    /// The kind and the location of the damage.
    pub what: DamageKind,
    /// How the member is replaced, which is printed with the error.
    pub remedy: &'static str,
}

/// A kind of damage.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DamageKind {
    /// A frame that is known to have been durable is no longer valid.
    #[error(
        "file `{file}` is damaged or cut short at byte {offset}: later data shows that this is not an interrupted write"
    )]
    Changed {
        /// The file's name within the data directory.
        file: String,
        /// Where the first broken frame begins.
        offset: u64,
    },
    /// A file has an invalid header.
    #[error("file `{file}` does not begin with a log header that this version can read")]
    Header {
        /// The file's name within the data directory.
        file: String,
    },
    /// The end of a file is missing.
    #[error("file `{file}` has {found} bytes, but had {length} or more")]
    Cut {
        /// The file's name within the data directory.
        file: String,
        /// The actual length in bytes.
        found: u64,
        /// The minimum length that the file is known to have had.
        length: u64,
    },
    /// A file is missing.
    #[error("file `{file}` is missing")]
    Missing {
        /// The file's name within the data directory.
        file: String,
    },
    /// A log begins with its first segment or with a snapshot, and this one has neither.
    #[error("there is neither a file `snapshot` nor a file `{segment}`")]
    NoBeginning {
        /// The name of the first segment.
        segment: String,
    },
    /// A file has been replaced by an earlier version of itself.
    #[error("file `{file}` is older than the other files of the directory")]
    Outdated {
        /// The file's name within the data directory.
        file: String,
    },
    /// A file names another log than the rest of the directory does.
    #[error(
        "file `{file}` does not belong to the same log as file `{other}`, so files of different directories were mixed"
    )]
    Foreign {
        /// The file's name within the data directory.
        file: String,
        /// The file with which it was compared.
        other: String,
    },
    /// A frame is intact, but one of its records cannot be decoded.
    #[error(
        "the frame at byte {offset} of file `{file}` is intact, but holds a record that this version cannot read"
    )]
    Unreadable {
        /// The file's name within the data directory.
        file: String,
        /// Where the frame begins.
        offset: u64,
    },
    /// Entries between the snapshot and the log are missing.
    #[error("the log begins at entry {first}, but {}", snapshot_end(*snapshot))]
    Gap {
        /// The last entry of the snapshot; zero if there is none.
        snapshot: u64,
        /// The first entry of the log.
        first: u64,
    },
}

fn snapshot_end(last: u64) -> String {
    match last {
        0 => "the file `snapshot` is missing".to_owned(),
        _ => format!("the file `snapshot` ends at entry {last}"),
    }
}

impl From<DamageKind> for io::Error {
    fn from(what: DamageKind) -> Self {
        Self::new(io::ErrorKind::InvalidData, what)
    }
}

impl Damage {
    /// Adds `remedy` to an error that reports damage. Other errors are returned unchanged.
    pub fn explain(error: io::Error, remedy: &'static str) -> io::Error {
        match error.downcast() {
            Ok(what) => io::Error::new(io::ErrorKind::InvalidData, Self { what, remedy }),
            Err(other) => other,
        }
    }
}
