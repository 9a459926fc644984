use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use clusters::StateDir;
use nix::fcntl::Flock;
use node::journal::{self, HealReport, JournalError};
use trials::run::try_lock;
use vocab::ids::RunName;

/// The prefix of every soak's run name.
const PREFIX: &str = "soak-";

/// The state directory of a soak. It is separate, so that a soak heals only its own changes, and locked while the soak runs.
pub(super) struct SoakDir {
    path: PathBuf,
    _lock: Flock<File>,
}

impl SoakDir {
    /// Creates the directory under this user's state directory.
    pub(super) fn make(name: &RunName) -> io::Result<SoakDir> {
        let path = below(&StateDir::of_this_user()).join(name.as_str());
        fs::create_dir_all(&path).map_err(|source| {
            let dir = path.clone();
            io::Error::other(JournalError::NoPlace { dir, source })
        })?;
        let lock = try_lock(&path)?.ok_or_else(|| {
            io::Error::other(format!("another soak is running in {}", path.display()))
        })?;
        Ok(SoakDir { path, _lock: lock })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Removes the directory, unless something could not be undone. `heal` then tries again.
    pub(super) fn remove(self) -> Result<(), JournalError> {
        heal_and_remove(&self.path).map(drop)
    }
}

/// Undoes the changes of soaks that were killed themselves, and removes their directories. Returns a report for each.
///
/// # Errors
/// A journal cannot be read.
pub fn heal_abandoned(state: &StateDir) -> Result<Vec<HealReport>, JournalError> {
    let dir = below(state);
    let closed = |dir: &Path| {
        let dir = dir.to_owned();
        move |source: io::Error| match source.kind() {
            io::ErrorKind::PermissionDenied => JournalError::Closed { dir, source },
            _ => JournalError::File {
                action: "open",
                path: dir,
                source,
            },
        }
    };
    let entries = match fs::read_dir(&dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(closed(&dir))?,
    };
    let homes = entries
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| is_home(path));
    let mut reports = Vec::new();
    for home in homes {
        match try_lock(&home) {
            // Another heal has removed it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            locked => {
                if let Some(_lock) = locked.map_err(closed(&home))? {
                    reports.push(heal_and_remove(&home)?);
                }
            }
        }
    }
    Ok(reports)
}

fn heal_and_remove(home: &Path) -> Result<HealReport, JournalError> {
    let report = journal::heal(&home.join("journal"))?;
    if report.is_complete() && report.live.is_empty() {
        // A directory that stays does no harm, and the next heal tries again.
        let _stays = fs::remove_dir_all(home);
    }
    Ok(report)
}

fn below(state: &StateDir) -> PathBuf {
    let journal = state.journal();
    journal.parent().map_or(journal.clone(), Path::to_owned)
}

fn is_home(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with(PREFIX) && path.is_dir()
}
