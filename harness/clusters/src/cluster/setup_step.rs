use std::path::PathBuf;

use vocab::ids::NodeName;
use vocab::terminal::escape_control;

use super::ClusterMode;

/// How many files the line about an upload names.
const MAX_NAMED_FILES: usize = 5;

/// An upload of at least this many bytes prints a line after each quarter.
const LARGE_UPLOAD: u64 = 32 << 20;

/// A step in setting up a cluster, for progress reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SetupStep {
    /// This isolation mode is being tried.
    Mode(ClusterMode),
    /// A mode does not work here, so the next one is tried.
    Failed {
        /// The mode that was tried.
        mode: ClusterMode,
        /// Why it does not work.
        reason: String,
    },
    /// This program is about to be uploaded to a machine.
    UploadStarted {
        /// The node that is being set up.
        node: NodeName,
        /// The number of bytes that an interrupted upload has already transferred.
        there: u64,
        /// The size of the program, in bytes.
        total: u64,
    },
    /// This program is being uploaded to a machine.
    Upload {
        /// The node that is being set up.
        node: NodeName,
        /// The number of bytes transferred so far.
        done: u64,
        /// The size of the program, in bytes.
        total: u64,
    },
    /// The upload of this program to a machine is complete.
    UploadFinished(NodeName),
    /// The user's files are about to be sent to a node.
    SendingFiles {
        /// The node that is being set up.
        node: NodeName,
        /// The files' paths on this machine.
        files: Vec<PathBuf>,
        /// The files' total size, in bytes.
        total: u64,
    },
    /// The upload of the user's files has made progress.
    FilesProgress {
        /// The node that is being set up.
        node: NodeName,
        /// How much has arrived. No value is reported twice.
        percent: u64,
        /// The files' total size, in bytes.
        total: u64,
    },
    /// A device of a machine is about to be formatted, if it passes the safety checks.
    Formatting {
        /// The node that is being set up.
        node: NodeName,
        /// The block device that is being formatted.
        device: PathBuf,
    },
    /// A node is up.
    Up(NodeName),
}

impl SetupStep {
    /// The line to print for the steps that can take minutes: uploads over a slow network, and formatting a large device.
    pub fn line(&self) -> Option<String> {
        match self {
            SetupStep::UploadStarted {
                node,
                there: 0,
                total,
            } => Some(format!(
                "uploading depbench to {node}: {}",
                mebibytes(*total)
            )),
            SetupStep::UploadStarted { node, there, total } => Some(format!(
                "uploading depbench to {node}: {}, of which {} are already there",
                mebibytes(*total),
                mebibytes(*there)
            )),
            SetupStep::UploadFinished(node) => {
                Some(format!("depbench has been uploaded to {node}"))
            }
            SetupStep::SendingFiles { node, files, total } => {
                let named = files.iter().take(MAX_NAMED_FILES);
                let named =
                    Vec::from_iter(named.map(|file| escape_control(&file.to_string_lossy())));
                let more = match files.len() - named.len() {
                    0 => String::new(),
                    more => format!(" and {more} more"),
                };
                Some(format!(
                    "uploading {}{more} to {node}: {}",
                    named.join(", "),
                    size(*total)
                ))
            }
            SetupStep::FilesProgress {
                node,
                percent,
                total,
            } => (*total >= LARGE_UPLOAD && percent % 25 == 0)
                .then(|| format!("{percent} % of the files have been uploaded to {node}")),
            SetupStep::Formatting { node, device } => Some(format!(
                "formatting {} on {node}, which can take minutes for a large device",
                device.display()
            )),
            SetupStep::Mode(_)
            | SetupStep::Failed { .. }
            | SetupStep::Upload { .. }
            | SetupStep::Up(_) => None,
        }
    }
}

fn size(bytes: u64) -> String {
    if bytes < 1 << 20 {
        format!("{} KiB", bytes.div_ceil(1 << 10))
    } else {
        mebibytes(bytes)
    }
}

fn mebibytes(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}
