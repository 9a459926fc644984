//! Lets a program that refuses to run as root see itself as another account.
//!
//! A real change of user would lock it out of the state directory and the layer of `disk.latency`, and is impossible where
//! root is itself only a user namespace. So it gets a user namespace in which our own IDs have the numbers of that account.

use std::ffi::CStr;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::fcntl::{OFlag, open};
use nix::sched::{CloneFlags, unshare};
use nix::sys::stat::Mode;
use nix::unistd::{getegid, geteuid, write};

/// Has `command` appear as the account `name`, unless it would not run as root anyway. The process loses root's capabilities
/// at that point, so this must be the last of its preparations.
pub(super) fn appear_as(name: &str, command: &mut Command) -> Result<(), String> {
    if !geteuid().is_root() {
        return Ok(());
    }
    // A statically linked program cannot load the libraries that know other sources of accounts.
    let accounts = std::fs::read("/etc/passwd")
        .map_err(|error| format!("cannot read /etc/passwd: {error}"))?;
    let (user, group) = ids(&String::from_utf8_lossy(&accounts), name).ok_or_else(|| {
        format!("there is no account `{name}` in /etc/passwd: create it, or write `user: nobody`")
    })?;
    let (users, groups) = (format!("{user} 0 1"), format!("{group} {} 1", getegid()));
    command.env("USER", name).env("LOGNAME", name);
    // SAFETY: between fork and exec only system calls are made.
    unsafe {
        command.pre_exec(move || {
            // The shared memory of a server that is killed, such as PostgreSQL, then goes with it.
            unshare(CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWIPC)?;
            set(c"/proc/self/setgroups", "deny")?;
            set(c"/proc/self/gid_map", &groups)?;
            set(c"/proc/self/uid_map", &users)
        });
    }
    Ok(())
}

/// The numbers of an account and of its group.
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

fn set(file: &CStr, text: &str) -> io::Result<()> {
    write(open(file, OFlag::O_WRONLY, Mode::empty())?, text.as_bytes())?;
    Ok(())
}
