//! Looks into a running container from the controller.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2};
use node::procfs::Listener;

use super::plan::Planned;
use crate::Node;
use crate::container::ContainerDir;

/// A container on its node.
#[derive(Clone)]
pub struct ContainerView {
    node: Node,
    dir: ContainerDir,
}

impl ContainerView {
    pub(super) fn of(node: &Node, service: &Planned) -> ContainerView {
        ContainerView {
            node: node.clone(),
            dir: service.dir.clone(),
        }
    }

    /// The directory in procfs of its first process.
    fn process_dir(&self) -> Option<PathBuf> {
        Some(
            format!(
                "/proc/{}/root/proc/{}",
                self.node.agent_pid()?,
                self.dir.pid()?
            )
            .into(),
        )
    }

    pub(super) fn root(&self) -> Option<PathBuf> {
        Some(self.process_dir()?.join("root"))
    }

    /// Opens a file for reading, if the container has it. Links lead where they do inside.
    pub fn open(&self, path: &Path) -> Option<File> {
        let how = OpenHow::new()
            .flags(OFlag::O_RDONLY | OFlag::O_CLOEXEC | OFlag::O_NONBLOCK)
            .resolve(ResolveFlag::RESOLVE_IN_ROOT);
        openat2(File::open(self.root()?).ok()?, path, how)
            .ok()
            .map(File::from)
    }

    /// The ports at which other services can reach it. Entry points often run a temporary server on the loopback link first.
    pub(super) fn ports(&self) -> BTreeSet<u16> {
        let listeners = self.process_dir().map(|dir| Listener::beside(&dir));
        let addresses = listeners
            .into_iter()
            .flatten()
            .map(|listener| listener.address);
        addresses
            .filter(|address| !address.ip().is_loopback())
            .map(|address| address.port())
            .collect()
    }
}
