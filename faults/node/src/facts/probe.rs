//! Detects capabilities by trying them in short-lived child processes and namespaces.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;

use nix::errno::Errno;
use nix::mount::MsFlags;
use nix::sched::{CloneFlags, unshare};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, fork};

use super::{Capability, IsolationSupport};
use crate::mount;
use crate::namespace::{RootMap, explain_refusal};
use crate::tool::iptables::{Chain, FilterTool, Hook, Table};
use crate::tool::{Tool, ToolCall, ToolError};

const NODE: CloneFlags = CloneFlags::CLONE_NEWNS
    .union(CloneFlags::CLONE_NEWPID)
    .union(CloneFlags::CLONE_NEWNET);

pub(super) fn isolation() -> IsolationSupport {
    if try_namespaces(None).is_ok() {
        return IsolationSupport::AsRoot;
    }
    match try_namespaces(Some(&RootMap::of_this_user())) {
        Ok(()) => IsolationSupport::AsUser,
        Err(error) => IsolationSupport::None(explain_refusal(&error)),
    }
}

/// Makes the namespaces, and mounts a `/proc` in them, in processes that end at once.
fn try_namespaces(user: Option<&RootMap>) -> io::Result<()> {
    in_child(|| {
        user.map_or(Ok(()), RootMap::enter)?;
        unshare(NODE)?;
        in_child(|| {
            mount::keep_private()?;
            Ok(mount::mount_proc()?)
        })
    })
}

/// Runs `work`, which may make system calls only, in a process of its own.
fn in_child(work: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    // SAFETY: the child makes system calls only and leaves by `_exit`, so a lock that another thread held is never needed.
    match unsafe { fork() }? {
        ForkResult::Child => {
            let code = match work() {
                Ok(()) => 0,
                Err(error) => error.raw_os_error().unwrap_or(libc::EIO),
            };
            // SAFETY: ends this process without running the parent's exit handlers.
            unsafe { libc::_exit(code) }
        }
        ForkResult::Parent { child } => match waitpid(child, None)? {
            WaitStatus::Exited(_, 0) => Ok(()),
            WaitStatus::Exited(_, code) => Err(io::Error::from_raw_os_error(code)),
            _ => Err(io::Error::from_raw_os_error(libc::EIO)),
        },
    }
}

pub(super) fn netem(isolation: &IsolationSupport) -> Capability {
    let call = ToolCall::new(Tool::Tc).words("qdisc add dev lo root netem delay 1ms");
    let refused = "the kernel refuses netem (does it have the module sch_netem?)";
    try_in_new_netns(&call, isolation, refused)
}

pub(super) fn nfqueue(isolation: &IsolationSupport) -> Capability {
    let call = ToolCall::new(Tool::Iptables).words("-t mangle -A FORWARD -j NFQUEUE --queue-num 0");
    let refused = "the kernel refuses the NFQUEUE target (does it have the module xt_NFQUEUE?)";
    try_in_new_netns(&call, isolation, refused)
}

pub(super) fn tbf(isolation: &IsolationSupport) -> Capability {
    let words = "qdisc add dev lo root tbf rate 1mbit burst 10k latency 10ms";
    let refused = "the kernel refuses tbf (does it have the module sch_tbf?)";
    try_in_new_netns(&ToolCall::new(Tool::Tc).words(words), isolation, refused)
}

pub(super) fn packet_filter(isolation: &IsolationSupport) -> Capability {
    let attempt = |front: &FilterTool| {
        let call = match front {
            FilterTool::Iptables => {
                ToolCall::new(Tool::Iptables).words("-t mangle -A FORWARD -j DROP")
            }
            FilterTool::Nft => {
                let name = "DEPBENCH-try".parse().expect("a name of ours");
                Chain::new(Table::Mangle, Hook::Forward, name).load(["drop"])
            }
        };
        try_in_new_netns(&call, isolation, "the kernel refuses packet filter rules")
    };
    let answers: Vec<Capability> = FilterTool::installed().iter().map(attempt).collect();
    let yes = answers.iter().find(|answer| answer.is_yes());
    yes.or(answers.first()).cloned().unwrap_or_else(|| {
        let package = Tool::Iptables.package();
        Capability::No(format!(
            "neither `iptables` nor `nft` is installed: install the package {package}"
        ))
    })
}

/// Runs `call` in a network namespace that ends with it.
fn try_in_new_netns(call: &ToolCall, isolation: &IsolationSupport, refused: &str) -> Capability {
    let user = match isolation {
        IsolationSupport::AsRoot => None,
        IsolationSupport::AsUser => Some(RootMap::of_this_user()),
        IsolationSupport::None(reason) => {
            return Capability::No(format!("cannot be tried: {reason}"));
        }
    };
    let attempt = || -> Result<(), ToolError> {
        let mut command = call.command()?;
        let enter = move || {
            user.as_ref().map_or(Ok(()), RootMap::enter)?;
            Ok(unshare(CloneFlags::CLONE_NEWNET)?)
        };
        // SAFETY: between fork and exec only system calls are made.
        unsafe {
            command.pre_exec(enter);
        }
        call.finish(command).map(drop)
    };
    match attempt() {
        Ok(()) => Capability::Yes,
        Err(ToolError::Failed { said, .. }) => {
            let said = said.lines().next().unwrap_or_default();
            Capability::No(format!("{refused}: {said}"))
        }
        Err(error) => Capability::No(error.to_string()),
    }
}

pub(super) fn fuse(isolation: &IsolationSupport) -> Capability {
    let attempt = || {
        let device = open("/dev/fuse").map_err(|error| {
            let hint = match error.kind() {
                io::ErrorKind::PermissionDenied => {
                    "run depbench with sudo, or make that device writable for this user"
                }
                _ => "does the kernel have the module fuse?",
            };
            format!("/dev/fuse cannot be opened: {error} ({hint})")
        })?;
        let options = format!(
            "fd={},rootmode=40000,user_id=0,group_id=0",
            device.as_raw_fd()
        );
        let mounted = in_child(|| {
            unshare(CloneFlags::CLONE_NEWNS)?;
            mount::keep_private()?;
            let (source, kind) = (Some("depbench"), Some("fuse"));
            let options = Some(options.as_str());
            Ok(nix::mount::mount(
                source,
                "/proc",
                kind,
                MsFlags::empty(),
                options,
            )?)
        });
        mounted.map_err(|error| match isolation {
            IsolationSupport::None(reason) => {
                format!("depbench's FUSE file system cannot be mounted, because {reason}")
            }
            _ => format!("depbench's FUSE file system cannot be mounted here: {error}"),
        })
    };
    attempt().into()
}

pub(super) fn may_open(device: &str) -> Capability {
    let opened = open(device).map_err(|error| format!("{device} cannot be opened: {error}"));
    opened.map(drop).into()
}

fn open(device: &str) -> io::Result<File> {
    File::options().read(true).write(true).open(device)
}

pub(super) fn realtime() -> Capability {
    let take = || {
        let priority = libc::sched_param { sched_priority: 1 };
        // SAFETY: the parameter outlives the call, which concerns the child's only thread.
        let taken = unsafe { libc::sched_setscheduler(0, libc::SCHED_FIFO, &raw const priority) };
        Ok(Errno::result(taken).map(drop)?)
    };
    let taken = in_child(take).map_err(|error| format!("refused: {error}"));
    taken.into()
}
