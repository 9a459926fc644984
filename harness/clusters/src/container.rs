//! Runs the entry point of an image as a child of a node's agent.
//!
//! A process that a container engine starts is outside the node's cgroups, namespaces and filter of syncs, and outlives
//! depbench. This launcher is an ordinary server of the node instead, so every fault and every undo applies to it unchanged.

mod copy;
mod credentials;
mod kernel_files;
mod limits;
mod mount_calls;
mod root;
mod seccomp;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt::Display;
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::thread::sleep;
use std::time::Duration;

use nix::libc;
use nix::sched::{CloneFlags, clone, setns, unshare};
use nix::sys::signal::{SigHandler, SigSet, Signal, raise, signal};
use nix::sys::stat::{Mode, fchmod, umask};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::Pid;
use nix::unistd::sethostname;
use node::links::Links;
use node::netns::NetNs;
use serde::{Deserialize, Serialize};
use vocab::terminal::print_error;

use crate::agent::{Uplink, link_to_hub};
pub(crate) use copy::{copy_owner, copy_tree, walk};
pub(crate) use credentials::capabilities;
pub(crate) use root::{Mount, Seed, Source};

/// Docker's exit code for a container that could not be set up.
const NOT_STARTED: u8 = 125;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const RESTART_PAUSE: Duration = Duration::from_secs(1);
const STACK_BYTES: usize = 2 << 20;

/// Everything that is needed to start a container.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Container {
    /// The unpacked image, which is never changed.
    pub(crate) image: PathBuf,
    pub(crate) is_read_only: bool,
    pub(crate) mounts: Vec<Mount>,
    /// The size of `/dev/shm`.
    pub(crate) shm_bytes: u64,
    pub(crate) argv: Vec<String>,
    pub(crate) env: BTreeMap<String, String>,
    /// The names of variables that are passed on from the launcher, because the experiment sets them.
    pub(crate) inherited: Vec<String>,
    pub(crate) working_dir: PathBuf,
    pub(crate) hostname: String,
    /// A user and optionally a group, as in `postgres` or `999:999`.
    pub(crate) user: String,
    pub(crate) groups: Vec<String>,
    /// A bit for each capability that it may have.
    pub(crate) capabilities: u64,
    pub(crate) no_new_privileges: bool,
    pub(crate) has_seccomp: bool,
    /// The soft and the hard value of each limit.
    pub(crate) ulimits: BTreeMap<String, [u64; 2]>,
    pub(crate) sysctls: BTreeMap<String, String>,
    /// Whether it is restarted if it fails before the whole project is up.
    pub(crate) restarts: bool,
    /// Its own link, if it is started on the hub. Otherwise it has the network of its node.
    pub(crate) uplink: Option<Uplink>,
}

/// The directory through which the controller and a launcher talk.
#[derive(Debug, Clone)]
pub(crate) struct ContainerDir(pub(crate) PathBuf);

impl ContainerDir {
    pub(crate) fn plan(&self) -> PathBuf {
        self.0.join("plan.json")
    }

    /// Exists once its volumes are filled. Until then, the launcher only fills them.
    pub(crate) fn filled(&self) -> PathBuf {
        self.0.join("filled")
    }

    /// Exists once the services that it depends on are there.
    pub(crate) fn released(&self) -> PathBuf {
        self.0.join("released")
    }

    /// Exists once all services are up.
    pub(crate) fn settled(&self) -> PathBuf {
        self.0.join("settled")
    }

    /// The files that it has written outside its volumes.
    pub(crate) fn changes(&self) -> PathBuf {
        self.0.join("upper")
    }

    /// Its first process, in the PID namespace of its node. There is none until its mounts are complete.
    pub(crate) fn pid(&self) -> Option<i32> {
        fs::read_to_string(self.0.join("pid")).ok()?.parse().ok()
    }
}

/// Puts an error into words.
pub(crate) fn cannot<E: Display>(action: impl Display) -> impl FnOnce(E) -> String {
    move |error| format!("cannot {action}: {error}")
}

/// Starts the container in `dir`, or runs `argv` inside the one that is running, and ends as that ends. The process must have a
/// single thread.
pub fn main(dir: &Path, argv: &[String]) -> ExitCode {
    let dir = ContainerDir(dir.to_owned());
    let container = shed_inheritance().and_then(|()| Container::read(&dir));
    let status = container.and_then(|container| match argv {
        [] if !dir.filled().exists() => {
            root::fill_volumes(&container, &dir).map(|()| WaitStatus::Exited(Pid::this(), 0))
        }
        [] => container.supervise(&dir),
        argv => container.enter(&dir, argv),
    });
    ExitCode::from(match status {
        Ok(WaitStatus::Exited(_, code)) => code as u8,
        Ok(WaitStatus::Signaled(_, cause, _)) => {
            // The agent recognises crashes and OOM kills by their signals.
            // SAFETY: the default action runs no code of this program.
            let _fixed = unsafe { signal(cause, SigHandler::SigDfl) };
            let _dead = SigSet::all().thread_unblock().and_then(|()| raise(cause));
            128 + cause as u8
        }
        Ok(_) => NOT_STARTED,
        Err(reason) => report(&reason),
    })
}

/// Drops what the user's shell has passed on through depbench. A descriptor of a folder would lead out of the container.
fn shed_inheritance() -> Result<(), String> {
    umask(Mode::from_bits_truncate(0o022));
    // The C library ignores two signals in the programs that it spawns, and refuses to reset them.
    let default = [0_u64; 4];
    for number in 1..=libc::SIGRTMAX() {
        // SAFETY: all zeros is the default action, which runs no code of this program. Only SIGKILL and SIGSTOP refuse it.
        unsafe {
            libc::syscall(
                libc::SYS_rt_sigaction,
                number,
                &raw const default,
                0_usize,
                size_of::<u64>(),
            )
        };
    }
    // SAFETY: this process has not opened anything yet.
    let closed = unsafe { libc::syscall(libc::SYS_close_range, 3, u32::MAX, 0) };
    nix::errno::Errno::result(closed).map(drop).map_err(cannot(
        "close inherited files (containers need Linux 5.12 or newer)",
    ))
}

fn report(reason: &str) -> u8 {
    print_error(&format!("depbench: {reason}\n"));
    NOT_STARTED
}

/// Runs `child` in a new process with these new namespaces, and waits for it.
fn run_child(
    namespaces: CloneFlags,
    child: impl Fn() -> Result<Infallible, String>,
) -> Result<WaitStatus, String> {
    let body = Box::new(|| {
        let Err(reason) = child();
        isize::from(report(&reason))
    });
    // SAFETY: this process has one thread, and the child gets its own copy of all memory.
    let pid = unsafe {
        clone(
            body,
            &mut vec![0; STACK_BYTES],
            namespaces,
            Some(libc::SIGCHLD),
        )
    };
    let pid = pid.map_err(cannot("create the container's process"))?;
    // The agent signals the whole process group, and the container decides when to end.
    let polite = SigSet::from(Signal::SIGTERM);
    let status = polite.thread_block().and_then(|()| waitpid(pid, None));
    polite
        .thread_unblock()
        .and(status)
        .map_err(cannot("wait for the container"))
}

impl Container {
    fn read(dir: &ContainerDir) -> Result<Container, String> {
        let plan = fs::read(dir.plan()).map_err(cannot("read the container's plan"))?;
        serde_json::from_slice(&plan).map_err(cannot("understand the container's plan"))
    }

    fn supervise(&self, dir: &ContainerDir) -> Result<WaitStatus, String> {
        if let Some(uplink) = &self.uplink {
            leave_hub(uplink)?;
        }
        while !dir.released().exists() {
            sleep(POLL_INTERVAL);
        }
        // Images log to /dev/stdout, which they open after giving up root. The directory of the logs stays private.
        let open = Mode::from_bits_truncate(0o666);
        fchmod(std::io::stdout(), open)
            .and_then(|()| fchmod(std::io::stderr(), open))
            .map_err(cannot("share the logs"))?;
        let namespaces = CloneFlags::CLONE_NEWNS
            | CloneFlags::CLONE_NEWPID
            | CloneFlags::CLONE_NEWCGROUP
            | CloneFlags::CLONE_NEWUTS
            | CloneFlags::CLONE_NEWIPC;
        loop {
            let status = run_child(namespaces, || self.start(dir))?;
            let has_failed = matches!(status, WaitStatus::Exited(_, code) if ![0, NOT_STARTED.into()].contains(&code));
            if !has_failed || !self.restarts || dir.settled().exists() {
                return Ok(status);
            }
            sleep(RESTART_PAUSE);
        }
    }

    fn start(&self, dir: &ContainerDir) -> Result<Infallible, String> {
        // This procfs is still the node's.
        let pid = fs::read_link("/proc/self").map_err(cannot("find the container's process"))?;
        let note = File::create(dir.0.join("pid")).map_err(cannot("note the process"))?;
        sethostname(&self.hostname).map_err(cannot("set the host name"))?;
        limits::set_sysctls(&self.sysctls)?;
        root::enter(self, dir)?;
        nix::unistd::write(note, pid.as_os_str().as_encoded_bytes())
            .map_err(cannot("note the process"))?;
        self.execute(&self.argv)
    }

    fn enter(&self, dir: &ContainerDir, argv: &[String]) -> Result<WaitStatus, String> {
        let pid = dir.pid().ok_or("the container has not started")?;
        // If a process of the node has got that number since, the command would see the machine's files.
        if fs::read_link(format!("/proc/{pid}/ns/pid")).ok()
            == fs::read_link("/proc/self/ns/pid").ok()
        {
            return Err("the container is not running".to_owned());
        }
        // The mount namespace is the last, because it has another procfs.
        for kind in ["net", "uts", "ipc", "cgroup", "pid", "mnt"] {
            let namespace = File::open(format!("/proc/{pid}/ns/{kind}"))
                .map_err(|_| "the container is not running")?;
            setns(namespace, CloneFlags::empty()).map_err(cannot("enter the container"))?;
        }
        run_child(CloneFlags::empty(), || self.execute(argv))
    }

    fn execute(&self, argv: &[String]) -> Result<Infallible, String> {
        let (program, arguments) = argv
            .split_first()
            .ok_or("neither the service nor its image has a command")?;
        std::env::set_current_dir(&self.working_dir)
            .map_err(cannot("enter the working directory"))?;
        limits::set_ulimits(&self.ulimits)?;
        if self.has_seccomp {
            seccomp::install(self.capabilities).map_err(cannot("filter the system calls"))?;
        }
        let home = credentials::assume(self)?;
        let inherited = self
            .inherited
            .iter()
            .filter_map(|name| Some((name, std::env::var_os(name)?)));
        let error = Command::new(program)
            .args(arguments)
            .env_clear()
            .env(
                "PATH",
                "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            )
            .env("HOME", home)
            .env("HOSTNAME", &self.hostname)
            .envs(&self.env)
            .envs(inherited)
            .exec();
        Err(format!(
            "cannot start `{program}` in the container: {error}"
        ))
    }
}

/// Moves from the hub's network into a new one that is linked to it.
fn leave_hub(uplink: &Uplink) -> Result<(), String> {
    let hub = NetNs::current().map_err(cannot("find the hub's network"))?;
    unshare(CloneFlags::CLONE_NEWNET).map_err(cannot("create a network"))?;
    Links::open()
        .and_then(|links| links.set_up(&"lo".parse().expect("a link name")))
        .map_err(cannot("start the loopback link"))?;
    let name = format!("x{}", uplink.subnet).parse().expect("a node name");
    link_to_hub(&name, uplink, &hub)
}
