use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use super::mark::OwnerMark;
use super::perform::Reason;
use crate::identity::ProcessId;
use crate::namespace::{Namespace, NamespaceId, numbered};
use crate::tag;

/// How long killed processes may take to end; they may keep forking until they do.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

/// Kills every process that carries `mark`, and waits until none is left.
pub(super) fn kill_all(mark: &str) -> Result<(), Reason> {
    let variable = format!("{}={mark}", tag::MARK);
    let deadline = Instant::now() + EXIT_TIMEOUT;
    loop {
        let found = marked_processes(&variable);
        if found.is_empty() {
            return Ok(());
        }
        for process in &found {
            process
                .signal(Signal::SIGKILL)
                .map_err(|error| format!("cannot kill {process}: {error}"))?;
        }
        if Instant::now() > deadline {
            return Err(format!(
                "{} of the processes are still running after SIGKILL",
                found.len()
            )
            .into());
        }
        std::thread::sleep(Duration::from_millis(2));
    }
}

/// Returns the owner of each marked process in this PID namespace. The processes of a node with a namespace of its own end with
/// their agent.
pub(super) fn owners() -> Vec<OwnerMark> {
    let here = NamespaceId::current(Namespace::Pid).ok();
    let is_here = |process: &PathBuf| NamespaceId::of_file(&process.join("ns/pid")).ok() == here;
    let start = format!("{}=", tag::OWNER);
    let owner = |process: PathBuf| {
        let environment = fs::read(process.join("environ")).ok()?;
        let mut variables = environment.split(|byte| *byte == 0);
        OwnerMark::parse(variables.find_map(|text| text.strip_prefix(start.as_bytes()))?)
    };
    let processes = numbered(Path::new("/proc")).filter(is_here);
    processes.filter_map(owner).collect()
}

/// Returns the processes with `variable` in their initial environment. This excludes ended processes, which have no
/// environment, and those of other users, which are not ours.
fn marked_processes(variable: &str) -> Vec<ProcessId> {
    let carries = |pid: i32| {
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        environment
            .split(|byte| *byte == 0)
            .any(|text| text == variable.as_bytes())
    };
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = processes.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    // Read the identity first. Then either the environment belongs to that process, or the signal finds the process
    // gone.
    let identified = pids.filter_map(|pid: i32| ProcessId::of(pid).ok().flatten());
    identified.filter(|process| carries(process.pid)).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::process::{Child, Command, Stdio};

    use super::*;

    fn family(mark: &str) -> Child {
        let mut child = Command::new("sh")
            .args(["-c", "sleep 600 & echo; wait"])
            .env(tag::MARK, mark)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut forked = [0];
        child
            .stdout
            .as_mut()
            .unwrap()
            .read_exact(&mut forked)
            .unwrap();
        child
    }

    #[test]
    fn kills_only_marked_processes_and_their_descendants() {
        let ours = format!("ours-{}", std::process::id());
        let mut child = family(&ours);
        let mut other = family(&format!("{ours}-not"));
        let variable = |mark: &str| format!("{}={mark}", tag::MARK);
        assert_eq!(marked_processes(&variable(&ours)).len(), 2);
        kill_all(&ours).unwrap();
        assert_eq!(marked_processes(&variable(&ours)), []);
        child.wait().unwrap();
        assert_eq!(other.try_wait().unwrap(), None);
        kill_all(&format!("{ours}-not")).unwrap();
        other.wait().unwrap();
    }
}
