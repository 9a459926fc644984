//! The mark by which a cgroup, a process, swap space or a directory names its owner, and tells whether that is alive.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use serde::{Deserialize, Serialize};

use super::owner::OwnerName;
use crate::beacon::{self, Beacon};
use crate::namespace::{Namespace, NamespaceId, NetworkId};

/// The file that marks a directory.
pub(super) const FILE: &str = ".owner";

/// Identifies an owner without its journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnerMark {
    /// The owner's directory in the journal, as its own mount namespace shows it.
    pub(super) dir: PathBuf,
    /// The namespace of the beacon.
    pub(super) network: NetworkId,
    /// The namespace in which the process ID in the owner's name is valid.
    pub(super) pid_namespace: NamespaceId,
    /// The name that the agent and its guardian hold.
    beacon: String,
}

/// What is known about the owner of a mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Liveness {
    Alive,
    /// Its guardian is dead, and the agent is about to end.
    Dying,
    Dead,
    /// It was started in another network namespace that may still exist, such as that of a container.
    Unknown,
}

impl OwnerMark {
    pub(super) fn new(dir: &Path, beacon: &Beacon) -> io::Result<OwnerMark> {
        Ok(OwnerMark {
            dir: dir.to_owned(),
            network: NetworkId::current()?,
            pid_namespace: NamespaceId::current(Namespace::Pid)?,
            beacon: beacon.name.clone(),
        })
    }

    /// Returns the mark as a line of text.
    pub fn text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    pub(crate) fn parse(text: &[u8]) -> Option<OwnerMark> {
        serde_json::from_slice(text).ok()
    }

    /// Marks a directory, which may then be removed once its owner is dead. On a full disk, only the journal names it.
    pub fn put_in(&self, dir: &Path) {
        let _unmarked = fs::write(dir.join(FILE), self.text());
    }

    /// Reads the mark that this account has put in a directory.
    pub(super) fn found_in(dir: &Path) -> Option<OwnerMark> {
        let mut options = File::options();
        let options = options.read(true);
        let options = options.custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK);
        let mut file = options.open(dir.join(FILE)).ok()?;
        if file.metadata().ok()?.uid() != geteuid().as_raw() {
            return None;
        }
        let mut text = Vec::new();
        file.read_to_end(&mut text).ok()?;
        OwnerMark::parse(&text)
    }

    pub(super) fn name(&self) -> OwnerName {
        OwnerName::of_dir(&self.dir)
    }

    /// Whether the owner's directory is gone, or belongs to another mount namespace.
    pub(super) fn has_lost_journal(&self) -> bool {
        matches!(self.dir.try_exists(), Ok(false))
    }

    pub(super) fn liveness(&self) -> Liveness {
        if NetworkId::current().ok() != Some(self.network) {
            // The guardian never leaves that namespace.
            return if self.network.has_ended() {
                Liveness::Dead
            } else {
                Liveness::Unknown
            };
        }
        let shares_pids = NamespaceId::current(Namespace::Pid).ok() == Some(self.pid_namespace);
        if beacon::is_out(&self.beacon) {
            Liveness::Dead
        } else if shares_pids && !self.name().may_live() {
            Liveness::Dying
        } else {
            Liveness::Alive
        }
    }
}
