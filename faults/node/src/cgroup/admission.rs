use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;

use nix::unistd::write;

/// Lets processes start inside a group: they enter it before they execute their program, so its limits hold from the first
/// instruction.
#[derive(Debug, Clone)]
pub struct Admission(Arc<[OwnedFd]>);

impl Admission {
    pub(super) fn new(members: Vec<OwnedFd>) -> Admission {
        Admission(members.into())
    }

    /// Moves the calling process into the group. Makes system calls only: may be called between fork and exec.
    ///
    /// # Errors
    /// Fails if the kernel refuses, for example for a cpuset without processors.
    pub fn enter(&self) -> io::Result<()> {
        for members in self.0.iter() {
            // 0 stands for the process that writes.
            write(members, b"0")?;
        }
        Ok(())
    }

    /// Makes `command` start inside the group.
    pub fn admit(&self, command: &mut Command) {
        let admission = self.clone();
        // SAFETY: between fork and exec only `write` is called.
        unsafe {
            command.pre_exec(move || admission.enter());
        }
    }
}
