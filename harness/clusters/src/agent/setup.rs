use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use node::guardian::GuardianHandle;
use node::journal::{Undo, state_dir_hint};

use super::options::AgentOptions;

/// Returns the mount point of the node's disk, which is a plain directory if the node has no disk.
pub(super) fn disk_dir(dir: &Path) -> PathBuf {
    dir.join("disk")
}

/// Returns the servers' data directory within the node's directory.
pub fn data_dir(dir: &Path) -> PathBuf {
    disk_dir(dir).join("data")
}

/// Returns the log directory within the node's directory.
pub fn logs_dir(dir: &Path) -> PathBuf {
    dir.join("logs")
}

/// The directory for the temporary files of the node's programs.
pub(super) fn tmp_dir(dir: &Path) -> PathBuf {
    dir.join("tmp")
}

/// The state that an agent sets up before it serves requests: its options, its guardian with the journal, and its
/// directory.
pub(super) struct AgentSetup {
    pub(super) options: AgentOptions,
    pub(super) guardian: GuardianHandle,
}

impl AgentSetup {
    /// Makes the node's directory, after noting its removal in the journal.
    ///
    /// # Errors
    /// Fails if it exists already or cannot be made.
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
        // These entries are undone with the rest of the journal, in reverse order.
        let record = |undo: Undo| match guardian.journal.record(undo) {
            Ok(_stands) => Ok(()),
            Err(error) => Err(error.to_string()),
        };
        record(Undo::RemoveDir { path: dir.clone() })?;
        if options.isolation.is_shared() {
            // The node has no PID namespace that would end its processes with the agent.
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
        super::uploads::remove_old_cache(&options);
        guardian.journal.mark().put_in(dir);
        Ok(AgentSetup { options, guardian })
    }
}
