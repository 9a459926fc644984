use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use node::guardian::GuardianHandle;
use node::journal::{Undo, state_dir_hint};

use super::options::AgentOptions;

/// Where the node's disk is mounted; a plain directory if it has none.
pub(super) fn disk_dir(dir: &Path) -> PathBuf {
    dir.join("disk")
}

/// Where servers keep their data, in the node's directory.
pub fn data_dir(dir: &Path) -> PathBuf {
    disk_dir(dir).join("data")
}

/// Where logs lie, in the node's directory.
pub fn logs_dir(dir: &Path) -> PathBuf {
    dir.join("logs")
}

/// The directory for the temporary files of the node's programs.
pub(super) fn tmp_dir(dir: &Path) -> PathBuf {
    dir.join("tmp")
}

/// What an agent has before it serves requests: its options, its guardian with the journal, and its directory.
pub(super) struct AgentSetup {
    pub(super) options: AgentOptions,
    pub(super) guardian: GuardianHandle,
}

impl AgentSetup {
    /// Makes the node's directory, after noting its removal in the journal.
    ///
    /// # Errors
    /// When it exists already or cannot be made.
    pub(super) fn make(
        options: AgentOptions,
        guardian: GuardianHandle,
    ) -> Result<AgentSetup, String> {
        let dir = &options.dir;
        if dir.exists() {
            return Err(format!(
                "{} already exists: unless a run with this name is still active, run `depbench heal`",
                dir.display()
            ));
        }
        // Undone with the rest of the journal, latest first.
        let record = |undo: Undo| match guardian.journal.record(undo) {
            Ok(_stands) => Ok(()),
            Err(error) => Err(error.to_string()),
        };
        record(Undo::RemoveDir { path: dir.clone() })?;
        if options.isolation.is_shared() {
            // Its processes are in no PID namespace that would end with the agent.
            let mark = guardian.journal.owner().to_string();
            record(Undo::KillMarked { mark })?;
        }
        let make = |path: &Path| -> io::Result<()> {
            DirBuilder::new().recursive(true).mode(0o700).create(path)
        };
        for path in [dir, &logs_dir(dir), &tmp_dir(dir), &disk_dir(dir)] {
            make(path).map_err(|error| {
                format!(
                    "cannot make {}: {error}{}",
                    path.display(),
                    state_dir_hint(&error)
                )
            })?;
        }
        Ok(AgentSetup { options, guardian })
    }
}
