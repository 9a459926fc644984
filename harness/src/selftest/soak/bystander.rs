use std::fs;
use std::io;
use std::process::{Command, Stdio};

use node::identity::ProcessId;

use super::kill::stat;
use crate::selftest::ChildGuard;

/// A process unrelated to depbench. It computes a little and starts other processes, until its parent exits.
pub(super) struct Bystander {
    _process: ChildGuard,
    id: ProcessId,
}

impl Bystander {
    pub(super) fn start() -> io::Result<Bystander> {
        let child = Command::new("sh")
            .args([
                "-c",
                "while kill -0 $PPID; do i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; sleep 0.01; done",
            ])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        let id = ProcessId::of(child.id() as i32)?
            .ok_or_else(|| io::Error::other("the bystander exited immediately"))?;
        Ok(Bystander {
            _process: ChildGuard(child),
            id,
        })
    }

    pub(super) fn pid(&self) -> i32 {
        self.id.pid
    }

    /// Describes whether the process runs, and lists its cgroups.
    pub(super) fn condition(&self) -> Vec<String> {
        let state = stat(self.id.pid).map(|(state, _)| state);
        let runs = self.id.is_alive() && !matches!(state, Some('T' | 't' | 'Z' | 'X') | None);
        let runs = if runs { "runs" } else { "does not run" };
        let groups = fs::read_to_string(format!("/proc/{}/cgroup", self.id.pid));
        let groups = groups.unwrap_or_default();
        let groups = groups.lines().map(|group| format!("bystander in {group}"));
        [format!("bystander {runs}")]
            .into_iter()
            .chain(groups)
            .collect()
    }
}
