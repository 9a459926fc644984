//! Runs a program under another account than root.
//!
//! The program keeps one capability, which is to read any file. Otherwise it could reach neither its data in the state directory
//! nor a build in the private home of the user who ran `sudo`.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{fchown, lchown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::libc::{self, c_ulong};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::{set_no_new_privs, set_pdeathsig};
use nix::sys::signal::Signal;
use nix::sys::stat::Mode;
use nix::unistd::{Gid, Uid, getegid, geteuid, setgroups, setresgid, setresuid, write};

const CAP_DAC_OVERRIDE: u32 = 1;
const CAP_DAC_READ_SEARCH: u32 = 2;

/// The capabilities that it takes to start, watch and end the processes of another account: those from `CAP_CHOWN` to
/// `CAP_SETPCAP`, and `CAP_SYS_PTRACE`. Root lacks some of them in a container that is not privileged.
const NEEDED_CAPABILITIES: u64 = 0x1ff | 1 << 19;

/// The IDs that the kernel and systemd give to `nobody`, who may be missing from /etc/passwd.
const NOBODY: (u32, u32) = (65534, 65534);

/// An account that a program is to run as.
pub(in crate::agent) struct Account {
    name: String,
    user: u32,
    group: u32,
    switch: Switch,
}

/// How far the agent can change the account of a program.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Switch {
    /// The program really gets the account's IDs.
    Real,
    /// An ordinary user is root in a user namespace without other IDs. A further namespace shows that user's IDs as the
    /// account's, for servers that refuse to run as root.
    Apparent,
    /// The agent is not root, or could not control the processes of another account.
    None,
}

impl Account {
    pub(in crate::agent) fn named(name: &str) -> Result<Account, String> {
        let read = |path: &str| match fs::read(path) {
            Ok(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            Err(error) => Err(format!("cannot read {path}: {error}")),
        };
        let mut account = Account {
            name: name.to_owned(),
            user: geteuid().as_raw(),
            group: getegid().as_raw(),
            switch: Switch::None,
        };
        if account.user != 0 || !is_capable(&read("/proc/self/status")?) {
            return Ok(account);
        }
        // A statically linked program cannot load the libraries that know other sources of accounts.
        let found = ids(&read("/etc/passwd")?, name).or((name == "nobody").then_some(NOBODY));
        (account.user, account.group) = found.ok_or_else(|| {
            format!(
                "there is no account `{name}` in /etc/passwd: create it, or write `user: nobody`"
            )
        })?;
        let exists = maps(&read("/proc/self/uid_map")?, account.user)
            && maps(&read("/proc/self/gid_map")?, account.group);
        account.switch = match (account.user, exists) {
            (0, _) => Switch::None,
            (_, true) => Switch::Real,
            (_, false) => Switch::Apparent,
        };
        Ok(account)
    }

    /// Makes the account the owner of `path` and of everything below it.
    pub(in crate::agent) fn take_over(&self, path: &Path) -> Result<(), String> {
        if self.switch != Switch::Real {
            return Ok(());
        }
        let failed = |error| format!("cannot give {} to `{}`: {error}", path.display(), self.name);
        lchown(path, Some(self.user), Some(self.group)).map_err(failed)?;
        if path.symlink_metadata().map_err(failed)?.is_dir() {
            for entry in fs::read_dir(path).map_err(failed)? {
                self.take_over(&entry.map_err(failed)?.path())?;
            }
        }
        Ok(())
    }

    /// Lets the account open a log again, as a program does that writes to `/dev/stderr`.
    pub(super) fn share(&self, log: &File) -> io::Result<()> {
        match self.switch {
            Switch::Real => fchown(log, Some(self.user), Some(self.group)),
            Switch::Apparent | Switch::None => Ok(()),
        }
    }

    /// Makes `command` run as the account. The process loses root's capabilities at that point, so this must be the last of
    /// its preparations.
    pub(super) fn enter(&self, command: &mut Command) {
        let (user, group, switch) = (self.user, self.group, self.switch);
        if switch == Switch::None {
            return;
        }
        command.env("USER", &self.name).env("LOGNAME", &self.name);
        let maps = [
            ("/proc/self/setgroups", "deny".to_owned()),
            ("/proc/self/gid_map", format!("{group} {} 1", getegid())),
            ("/proc/self/uid_map", format!("{user} 0 1")),
        ];
        // SAFETY: between fork and exec only system calls are made.
        unsafe {
            command.pre_exec(move || {
                // The shared memory of a server that is killed, such as PostgreSQL, is then freed with the namespace.
                let _not_permitted = unshare(CloneFlags::CLONE_NEWIPC);
                if switch == Switch::Real {
                    drop_root(Uid::from_raw(user), Gid::from_raw(group))?;
                } else {
                    unshare(CloneFlags::CLONE_NEWUSER)?;
                    for (path, content) in &maps {
                        let file = open(*path, OFlag::O_WRONLY, Mode::empty())?;
                        write(&file, content.as_bytes())?;
                    }
                }
                // The kernel forgets this signal when the IDs change.
                Ok(set_pdeathsig(Signal::SIGKILL)?)
            });
        }
    }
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

fn is_capable(status: &str) -> bool {
    let effective = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    let effective = effective.and_then(|set| u64::from_str_radix(set.trim(), 16).ok());
    effective.is_some_and(|set| set & NEEDED_CAPABILITIES == NEEDED_CAPABILITIES)
}

/// Returns whether `id` exists in a user namespace with this map. A kernel without user namespaces has no map.
fn maps(map: &str, id: u32) -> bool {
    let covers = |line: &str| {
        let numbers = line.split_whitespace().filter_map(|word| word.parse().ok());
        matches!(Vec::<u64>::from_iter(numbers)[..], [first, _, count] if (first..first + count).contains(&id.into()))
    };
    map.is_empty() || map.lines().any(covers)
}

/// Changes the IDs, and makes `CAP_DAC_READ_SEARCH` an ambient capability, which outlasts `exec`. `CAP_DAC_OVERRIDE` lasts
/// only until then, so that the first program starts even if only its owner may run it.
fn drop_root(user: Uid, group: Gid) -> nix::Result<()> {
    const UNUSED: c_ulong = 0;
    const CAPABILITY_VERSION_3: u32 = 0x2008_0522;
    let kept = 1 << CAP_DAC_READ_SEARCH;
    let until_exec = kept | 1 << CAP_DAC_OVERRIDE;
    // The effective, permitted and inheritable sets, for the lower and the upper 32 capabilities.
    let sets: [[u32; 3]; 2] = [[until_exec, until_exec, kept], [0; 3]];
    let mut header = [CAPABILITY_VERSION_3, 0];
    // SAFETY: system calls with numbers, and with arrays that have the kernel's layout and outlive the call.
    unsafe {
        // Otherwise the capabilities would go with the IDs, and `access` would ignore the one that is kept.
        let bits = libc::SECBIT_NO_SETUID_FIXUP as c_ulong;
        Errno::result(libc::prctl(
            libc::PR_SET_SECUREBITS,
            bits,
            UNUSED,
            UNUSED,
            UNUSED,
        ))?;
        setgroups(&[])?;
        setresgid(group, group, group)?;
        setresuid(user, user, user)?;
        Errno::result(libc::syscall(
            libc::SYS_capset,
            header.as_mut_ptr(),
            sets.as_ptr(),
        ))?;
        let raise = libc::PR_CAP_AMBIENT_RAISE as c_ulong;
        let number = c_ulong::from(CAP_DAC_READ_SEARCH);
        Errno::result(libc::prctl(
            libc::PR_CAP_AMBIENT,
            raise,
            number,
            UNUSED,
            UNUSED,
        ))?;
    }
    set_no_new_privs()
}
