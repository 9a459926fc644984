use std::fs;
use std::io;
use std::os::fd::OwnedFd;

use nix::sched::{CloneFlags, setns, unshare};

use super::GuardianError;
use crate::error::{SystemError, cannot};
use crate::links::{LinkName, Links};
use crate::mount;
use crate::namespace::{Namespace, RootMap, explain_refusal};

/// The namespaces to create for the agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamespacePlan {
    kinds: Vec<Namespace>,
}

impl NamespacePlan {
    /// Creates no namespaces, for an agent that has no privileges or runs among other processes.
    pub fn shared() -> NamespacePlan {
        NamespacePlan { kinds: Vec::new() }
    }

    /// Creates network, PID and mount namespaces, with a matching `/proc` and the loopback link up. The agent is PID 1,
    /// so all its descendants end with it. This requires root.
    pub fn isolated() -> NamespacePlan {
        NamespacePlan {
            kinds: vec![Namespace::Pid, Namespace::Mount, Namespace::Net],
        }
    }

    /// Creates PID and mount namespaces, and keeps the machine's network. This requires root.
    pub fn machine() -> NamespacePlan {
        NamespacePlan {
            kinds: vec![Namespace::Pid, Namespace::Mount],
        }
    }

    /// As [`NamespacePlan::isolated`], within a user namespace in which this user is root. Needs no privilege.
    pub fn isolated_as_user() -> NamespacePlan {
        let mut plan = NamespacePlan::isolated();
        plan.kinds.push(Namespace::User);
        plan
    }

    /// Whether the agent can make changes to the machine's own network.
    pub(super) fn may_change_network(&self) -> bool {
        !self.kinds.contains(&Namespace::Net) && nix::unistd::geteuid().is_root()
    }

    fn flags(&self, of: &[Namespace]) -> CloneFlags {
        self.kinds
            .iter()
            .filter(|kind| of.contains(kind))
            .map(|kind| kind.flag())
            .collect()
    }

    /// Creates the namespaces that the parent must set up before the fork. Returns the original PID namespace.
    pub(super) fn unshare_for_child(&self) -> Result<OuterPidNamespace, GuardianError> {
        let outside = OuterPidNamespace::remember().map_err(cannot("look at /proc/self/ns/pid"))?;
        if self.kinds.contains(&Namespace::User) {
            let root = RootMap::of_this_user();
            root.enter().map_err(refused("make a user namespace"))?;
        }
        unshare(self.flags(&[Namespace::Pid])).map_err(refused("make a PID namespace"))?;
        Ok(outside)
    }

    /// Enters the planned namespaces. The child calls this after the fork.
    pub(super) fn enter(&self) -> Result<(), GuardianError> {
        unshare(self.flags(&[Namespace::Mount, Namespace::Net]))
            .map_err(refused("make a mount and a network namespace"))?;
        if self.kinds.contains(&Namespace::Mount) {
            mount::keep_private().map_err(cannot("make mounts private"))?;
            mount::mount_proc().map_err(cannot("mount /proc for the new PID namespace"))?;
        }
        if self.kinds.contains(&Namespace::Net) {
            let up = |links: Links| links.set_up(&LinkName::loopback());
            Links::open()
                .and_then(up)
                .map_err(|error| cannot("set the loopback up")(io::Error::other(error)))?;
        }
        Ok(())
    }
}

/// Like [`cannot`], but with the cause and the remedy in the place of the kernel's error.
fn refused<E: Into<io::Error>>(attempt: &str) -> impl FnOnce(E) -> SystemError {
    move |error| cannot(attempt)(io::Error::other(explain_refusal(&error.into())))
}

/// The PID namespace that the guardian came from.
pub(super) struct OuterPidNamespace(OwnedFd);

impl OuterPidNamespace {
    fn remember() -> io::Result<OuterPidNamespace> {
        Ok(OuterPidNamespace(
            fs::File::open("/proc/self/ns/pid")?.into(),
        ))
    }

    /// Lets the guardian start programs again after the agent, and with it the namespace, has ended.
    ///
    /// This fails within a user namespace. There, every change whose undo needs a program disappears with the agent.
    pub(super) fn rejoin(&self) {
        let _ = setns(&self.0, CloneFlags::CLONE_NEWPID);
    }
}
