use nix::libc;
use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, Stdio};

use nix::sched::{CpuSet, sched_setaffinity};
use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::{Pid, getpid, getppid, setsid};
use node::cgroup::Admission;

use super::Account;
use crate::agent::wire::{LogLengths, ProcessGroup, Spawn, StdoutTarget};

/// The settings with which all processes of a node are spawned.
pub(in crate::agent) struct SpawnContext {
    /// The working directory.
    pub(in crate::agent) data: PathBuf,
    /// The directory for standard output and standard error.
    pub(in crate::agent) logs: PathBuf,
    pub(in crate::agent) tmp: PathBuf,
    /// How to enter the cgroup of each process group, where there are cgroups.
    pub(in crate::agent) admissions: BTreeMap<ProcessGroup, Admission>,
    /// The mechanism that delays operations on the data directory.
    pub(in crate::agent) latency: Option<faults::DiskDelay>,
    /// The CPUs of the node; empty for all.
    pub(in crate::agent) cpus: Vec<u32>,
    /// Variables that are added to every environment. They also mark the processes as ours.
    pub(in crate::agent) env: Vec<(&'static str, String)>,
}

/// A process that was started.
pub(in crate::agent) struct SpawnedProcess {
    pub(in crate::agent) pid: i32,
    /// The process's standard output, if it is streamed.
    pub(in crate::agent) stdout: Option<OwnedFd>,
    /// The process's standard input, and the bytes to write to it.
    pub(in crate::agent) stdin: Option<(OwnedFd, Vec<u8>)>,
}

/// The files that hold the standard output and the standard error of a program.
#[derive(Clone)]
pub(super) struct LogFiles(pub(super) [PathBuf; 2]);

impl LogFiles {
    pub(super) fn of(dir: &Path, name: &str) -> Result<LogFiles, String> {
        Ok(LogFiles([
            log_path(dir, name, "out")?,
            log_path(dir, name, "err")?,
        ]))
    }

    pub(super) fn lengths(&self) -> LogLengths {
        self.0
            .each_ref()
            .map(|log| log.metadata().map_or(0, |file| file.len()))
    }
}

pub(super) fn start(
    spawn: &Spawn,
    input: Vec<u8>,
    spawn_context: &SpawnContext,
) -> Result<SpawnedProcess, String> {
    let (program, arguments) = spawn
        .argv
        .split_first()
        .ok_or("no program to start: argv is empty")?;
    let cwd = &spawn_context.data;
    let failed = |error: io::Error| {
        let hint = match error.kind() {
            io::ErrorKind::NotFound => ": check that it is installed and that the directory exists",
            _ => "",
        };
        format!(
            "cannot start `{program}` in {}: {error}{hint}",
            cwd.display()
        )
    };
    let mut command = Command::new(program);
    command
        .args(arguments)
        .envs(path_under_sudo().map(|path| ("PATH", path)))
        .envs(&spawn.env)
        .env("TMPDIR", &spawn_context.tmp)
        .envs(spawn_context.env.iter().cloned())
        .current_dir(cwd);
    let account = spawn.user.as_deref().map(Account::named).transpose()?;
    let log = |kind| open_log(&spawn_context.logs, &spawn.name, kind, account.as_ref());
    command.stderr(log("err")?);
    match spawn.output {
        StdoutTarget::Log | StdoutTarget::WholeLog => {
            command.stdin(Stdio::null()).stdout(log("out")?)
        }
        StdoutTarget::Stream => command.stdin(Stdio::piped()).stdout(Stdio::piped()),
    };
    let cpus = affinity(&spawn_context.cpus)?;
    let agent = getpid();
    // SAFETY: between fork and exec only system calls are made.
    unsafe {
        command.pre_exec(move || detach(agent, cpus.as_ref()));
    }
    if let (ProcessGroup::Server, Some(faults::DiskDelay::Layer(layer))) =
        (spawn.group, &spawn_context.latency)
    {
        layer.intercept_syncs(&mut command);
    }
    if let Some(admission) = spawn_context.admissions.get(&spawn.group) {
        admission.admit(&mut command);
    }
    if let Some(account) = &account {
        account.enter(&mut command);
    }
    let mut child = command.spawn().map_err(failed)?;
    let stdin = child
        .stdin
        .take()
        .map(|stdin: ChildStdin| (OwnedFd::from(stdin), input));
    Ok(SpawnedProcess {
        pid: child.id() as i32,
        stdout: child.stdout.take().map(OwnedFd::from),
        stdin,
    })
}

/// Adds the folders of locally installed programs to the PATH, if sudo or doas has replaced it by one without them.
fn path_under_sudo() -> Option<OsString> {
    env::var_os("SUDO_USER").or_else(|| env::var_os("DOAS_USER"))?;
    let mut folders = Vec::from_iter(env::split_paths(&env::var_os("PATH")?));
    for local in ["/usr/local/sbin", "/usr/local/bin"].map(PathBuf::from) {
        if !folders.contains(&local) {
            folders.push(local);
        }
    }
    env::join_paths(folders).ok()
}

/// Gives a new process its own session and the ordinary priority, and has the kernel kill it when the agent dies.
fn detach(agent: Pid, cpus: Option<&CpuSet>) -> io::Result<()> {
    setsid()?;
    crate::runtime::heed_stop_signals()?;
    prctl::set_pdeathsig(Signal::SIGKILL)?;
    // The agent may have died before the line above.
    if getppid() != agent {
        return Err(io::Error::from_raw_os_error(libc::ESRCH));
    }
    // SAFETY: the system call takes only integers. It fails when depbench runs under `nice` without the privilege.
    let _refused = unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, 0) };
    if let Some(cpus) = cpus {
        sched_setaffinity(Pid::from_raw(0), cpus)?;
    }
    Ok(())
}

fn affinity(cpus: &[u32]) -> Result<Option<CpuSet>, String> {
    if cpus.is_empty() {
        return Ok(None);
    }
    let mut set = CpuSet::new();
    for cpu in cpus {
        set.set(*cpu as usize)
            .map_err(|_| format!("there is no CPU {cpu}"))?;
    }
    Ok(Some(set))
}

/// Opens a log for appending, so that a restarted process continues it.
fn open_log(dir: &Path, name: &str, kind: &str, account: Option<&Account>) -> Result<File, String> {
    let path = log_path(dir, name, kind)?;
    let opened = OpenOptions::new().create(true).append(true).open(&path);
    let opened = opened.and_then(|log| {
        account
            .map_or(Ok(()), |account| account.share(&log))
            .map(|()| log)
    });
    opened.map_err(|error| format!("cannot open the log {}: {error}", path.display()))
}

/// Returns the path of a process's log. `kind` is `out` or `err`.
fn log_path(dir: &Path, name: &str, kind: &str) -> Result<PathBuf, String> {
    let plain = !name.is_empty()
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if !plain || name.starts_with('.') {
        return Err(format!(
            "`{name}` is not a valid log name: expected letters, digits, dots, dashes, underscores"
        ));
    }
    Ok(dir.join(format!("{name}.{kind}")))
}
