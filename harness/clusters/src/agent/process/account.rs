//! Lets a program that refuses to run as root see itself as another account.
//!
//! A real change of user would lock it out of the state directory and the layer of `disk.latency`, and is impossible where
//! root is itself only a user namespace. So it gets a user namespace in which our own IDs have the numbers of that account.
//!
//! It keeps root's access to files, for example to a script in the private home of the user who ran `sudo`. That takes
//! `CAP_DAC_OVERRIDE`, which applies only to files whose owners the namespace maps, so all other IDs are mapped as well.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::errno::Errno;
use nix::libc::{self, c_ulong};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid, fork, getegid, geteuid, getpid};

const CAP_DAC_OVERRIDE: c_ulong = 1;
const CAPABILITY_VERSION_3: u32 = 0x2008_0522;

/// Makes `command` appear as the account `name`, unless it would not run as root anyway. The process loses root's other
/// capabilities at that point, so this must be the last of its preparations.
pub(super) fn appear_as(name: &str, command: &mut Command) -> Result<(), String> {
    if !geteuid().is_root() {
        return Ok(());
    }
    // A statically linked program cannot load the libraries that know other sources of accounts.
    let accounts =
        fs::read("/etc/passwd").map_err(|error| format!("cannot read /etc/passwd: {error}"))?;
    let (user, group) = ids(&String::from_utf8_lossy(&accounts), name).ok_or_else(|| {
        format!("there is no account `{name}` in /etc/passwd: create it, or write `user: nobody`")
    })?;
    let namespace = user_namespace(user, group).map_err(|error| {
        format!(
            "cannot run as `{name}`: {error}; with `user`, the machine must allow user namespaces"
        )
    })?;
    command.env("USER", name).env("LOGNAME", name);
    // SAFETY: between fork and exec only system calls are made.
    unsafe {
        command.pre_exec(move || {
            setns(&namespace, CloneFlags::CLONE_NEWUSER)?;
            // The shared memory of a server that is killed, such as PostgreSQL, is then freed with the namespace.
            unshare(CloneFlags::CLONE_NEWIPC)?;
            keep_file_access()
        });
    }
    Ok(())
}

/// Returns the user ID and the group ID of an account.
fn ids(accounts: &str, name: &str) -> Option<(u32, u32)> {
    accounts
        .lines()
        .find_map(|line| match line.split(':').collect::<Vec<_>>()[..] {
            [found, _, user, group, ..] if found == name => {
                user.parse().ok().zip(group.parse().ok())
            }
            _ => None,
        })
}

/// Creates the namespace in a short-lived child, because only a process outside of it may map more than one ID.
fn user_namespace(user: u32, group: u32) -> io::Result<File> {
    // SAFETY: the child makes only system calls, and leaves by `_exit`.
    let ForkResult::Parent { child } = (unsafe { fork() })? else {
        let held = set_pdeathsig(Signal::SIGKILL)
            .and_then(|()| unshare(CloneFlags::CLONE_NEWUSER))
            .and_then(|()| kill(getpid(), Signal::SIGSTOP));
        // SAFETY: this ends the child without running the parent's destructors.
        unsafe { libc::_exit(held.err().unwrap_or(Errno::EINTR) as i32) }
    };
    match waitpid(child, Some(WaitPidFlag::WUNTRACED))? {
        WaitStatus::Stopped(..) => {}
        WaitStatus::Exited(_, errno) => return Err(io::Error::from_raw_os_error(errno)),
        _ => return Err(Errno::EINTR.into()),
    }
    let namespace = fs::write(format!("/proc/{child}/setgroups"), "deny")
        .and_then(|()| write_map(child, "gid_map", getegid().as_raw(), group))
        .and_then(|()| write_map(child, "uid_map", 0, user))
        .and_then(|()| File::open(format!("/proc/{child}/ns/user")));
    kill(child, Signal::SIGKILL)?;
    waitpid(child, None)?;
    namespace
}

fn write_map(child: Pid, file: &str, own: u32, shown: u32) -> io::Result<()> {
    let ours = fs::read_to_string(format!("/proc/self/{file}"))?;
    let count = ours
        .split_whitespace()
        .nth(2)
        .and_then(|count| count.parse().ok());
    let path = format!("/proc/{child}/{file}");
    // Where root is itself only a user namespace, it may have no other IDs to map.
    fs::write(&path, swapped_map(own, shown, count.unwrap_or(0)))
        .or_else(|_| fs::write(&path, format!("{shown} {own} 1")))
}

/// Returns an identity mapping of the first `count` IDs, except that the two given IDs are swapped.
fn swapped_map(first: u32, second: u32, count: u32) -> String {
    let (low, high) = (u64::from(first.min(second)), u64::from(first.max(second)));
    let unchanged = |from: u64, to: u64| (from, from, to.saturating_sub(from));
    let ranges = [
        unchanged(0, low),
        (low, high, 1),
        unchanged(low + 1, high),
        (high, low, u64::from(low != high)),
        unchanged(high + 1, count.into()),
    ];
    let ranges = ranges.into_iter().filter(|(_, _, length)| *length > 0);
    Vec::from_iter(ranges.map(|(inside, outside, length)| format!("{inside} {outside} {length}")))
        .join("\n")
}

/// Makes `CAP_DAC_OVERRIDE` an ambient capability, which outlasts `exec`.
fn keep_file_access() -> io::Result<()> {
    const UNUSED: c_ulong = 0;
    let mut header = [CAPABILITY_VERSION_3, 0];
    // The effective, permitted and inheritable sets, for the lower and the upper 32 capabilities.
    let sets = [[1_u32 << CAP_DAC_OVERRIDE; 3], [0; 3]];
    // SAFETY: system calls with numbers, and with arrays that have the kernel's layout and outlive the call.
    unsafe {
        // Otherwise `access` would ignore the capability, and programs would not even try to open the file.
        let bits = libc::SECBIT_NO_SETUID_FIXUP as c_ulong;
        Errno::result(libc::prctl(
            libc::PR_SET_SECUREBITS,
            bits,
            UNUSED,
            UNUSED,
            UNUSED,
        ))?;
        Errno::result(libc::syscall(
            libc::SYS_capset,
            header.as_mut_ptr(),
            sets.as_ptr(),
        ))?;
        let raise = libc::PR_CAP_AMBIENT_RAISE as c_ulong;
        Errno::result(libc::prctl(
            libc::PR_CAP_AMBIENT,
            raise,
            CAP_DAC_OVERRIDE,
            UNUSED,
            UNUSED,
        ))?;
    }
    Ok(())
}
