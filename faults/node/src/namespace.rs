//! The kinds of namespaces, and identities for single ones.

use std::fmt;
use std::fs;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::sched::{CloneFlags, unshare};
use serde::{Deserialize, Serialize};

use crate::identity::ProcessId;
use crate::netns::NetNs;
use crate::procfs::Stat;

/// A kind of namespace that a node may have of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Namespace {
    /// Isolates user IDs and capabilities.
    User,
    /// Isolates process IDs. When PID 1 ends, all other processes are killed.
    Pid,
    /// Isolates the table of mounted file systems.
    Mount,
    /// Isolates links, addresses, routes and packet filters.
    Net,
}

impl Namespace {
    /// The name of its file under `/proc/PID/ns`.
    pub fn file_name(self) -> &'static str {
        match self {
            Namespace::User => "user",
            Namespace::Pid => "pid",
            Namespace::Mount => "mnt",
            Namespace::Net => "net",
        }
    }

    pub(crate) fn flag(self) -> CloneFlags {
        match self {
            Namespace::User => CloneFlags::CLONE_NEWUSER,
            Namespace::Pid => CloneFlags::CLONE_NEWPID,
            Namespace::Mount => CloneFlags::CLONE_NEWNS,
            Namespace::Net => CloneFlags::CLONE_NEWNET,
        }
    }
}

impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.file_name())
    }
}

/// One namespace of this boot, by its inode. The kernel may give the number out again after the namespace ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NamespaceId(u64);

/// The kernel's fixed number for the PID namespace that contains all others.
const FIRST_PID_NAMESPACE: NamespaceId = NamespaceId(0xEFFF_FFFC);

impl NamespaceId {
    /// The namespace of `kind` that the calling thread is in.
    pub fn current(kind: Namespace) -> io::Result<NamespaceId> {
        NamespaceId::of_file(
            Path::new("/proc/thread-self/ns")
                .join(kind.file_name())
                .as_path(),
        )
    }

    /// The namespace that a file under `/proc/PID/ns` or a bind mount of it stands for.
    pub fn of_file(path: &Path) -> io::Result<NamespaceId> {
        Ok(NamespaceId(fs::metadata(path)?.ino()))
    }

    /// Finds a file that refers to this namespace, through a member process or thread, an open descriptor, or a name
    /// under `/run/netns`. Returns `None` if the namespace has ended or this user cannot inspect its holders.
    pub fn find(self, kind: Namespace) -> Option<PathBuf> {
        let is_this = |path: &PathBuf| self.is_at(kind, path);
        let file = |dir: PathBuf| dir.join("ns").join(kind.file_name());
        let processes = || numbered(Path::new("/proc"));
        // A zombie still shows the PID namespace that ended with it.
        let lives = |dir: &PathBuf| {
            let stat = fs::read_to_string(dir.join("stat")).unwrap_or_default();
            stat.rsplit_once(") ")
                .is_some_and(|(_, rest)| !rest.starts_with(['Z', 'X']))
        };
        let by_process = processes().filter(lives).map(file).find(is_this);
        let by_thread = || {
            let threads = |process: PathBuf| numbered(&process.join("task"));
            let living = processes().flat_map(threads).filter(lives);
            living.map(file).find(is_this)
        };
        let by_descriptor = || {
            let descriptors = |process: PathBuf| numbered(&process.join("fd"));
            // Following the link of every descriptor could wait for a dead file server; its text is enough to choose.
            let text = PathBuf::from(format!("{kind}:[{self}]"));
            let is_held = |path: &PathBuf| fs::read_link(path).is_ok_and(|link| link == text);
            processes().flat_map(descriptors).find(is_held)
        };
        let by_name = || {
            let names = entries(Path::new("/run/netns"));
            names.filter(|_| kind == Namespace::Net).find(is_this)
        };
        by_process
            .or_else(by_thread)
            .or_else(by_descriptor)
            .or_else(by_name)
    }

    /// Whether a process of this PID namespace is at least as old as `process`. The first one of a namespace ends last, so
    /// otherwise `process` was in an earlier namespace that had the same number.
    pub(crate) fn has_process_as_old_as(self, process: ProcessId) -> bool {
        numbered(Path::new("/proc"))
            .filter(|dir| self.is_at(Namespace::Pid, &dir.join("ns/pid")))
            .filter_map(|dir| Stat::read(dir).ok().flatten())
            .any(|stat| stat.process.start_ticks <= process.start_ticks)
    }

    /// Whether `path` leads to this namespace. Inodes are counted per file system, so that is compared as well.
    fn is_at(self, kind: Namespace, path: &Path) -> bool {
        let own = fs::metadata(Path::new("/proc/self/ns").join(kind.file_name()));
        match (own, fs::metadata(path)) {
            (Ok(own), Ok(there)) => there.dev() == own.dev() && there.ino() == self.0,
            _ => false,
        }
    }
}

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

/// The entries whose names are numbers: processes, threads, descriptors.
pub(crate) fn numbered(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    entries(dir).filter(|path| {
        let name = path.file_name().unwrap_or_default();
        name.as_encoded_bytes().iter().all(u8::is_ascii_digit)
    })
}

impl fmt::Display for NamespaceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The ID mappings that make this user root in a user namespace. They are prepared before a fork and applied after it.
#[derive(Debug)]
pub(crate) struct RootMap {
    users: String,
    groups: String,
}

impl RootMap {
    pub(crate) fn of_this_user() -> RootMap {
        RootMap {
            users: format!("0 {} 1", nix::unistd::geteuid()),
            groups: format!("0 {} 1", nix::unistd::getegid()),
        }
    }

    /// Moves the calling process, which must have one thread, into a new user namespace in which it is root. Makes
    /// system calls only.
    pub(crate) fn enter(&self) -> io::Result<()> {
        unshare(CloneFlags::CLONE_NEWUSER)?;
        fs::write("/proc/self/setgroups", "deny")?;
        fs::write("/proc/self/uid_map", &self.users)?;
        fs::write("/proc/self/gid_map", &self.groups)
    }
}

/// Explains why a user namespace could not be created or used, and names the remedy. The kernel's own message is
/// misleading here: it reports a limit of zero namespaces as a full disk.
pub(crate) fn explain_refusal(error: &io::Error) -> String {
    refusal(error, |name| {
        fs::read_to_string(Path::new("/proc/sys").join(name.replace('.', "/"))).ok()
    })
}

fn refusal(error: &io::Error, sysctl: impl Fn(&str) -> Option<String>) -> String {
    // Each setting with the value that forbids the namespaces, and a value that allows them.
    const SWITCHES: [(&str, &str, &str); 4] = [
        ("user.max_user_namespaces", "0", "15000"),
        ("user.max_net_namespaces", "0", "15000"),
        ("kernel.unprivileged_userns_clone", "0", "1"),
        ("kernel.apparmor_restrict_unprivileged_userns", "1", "0"),
    ];
    let forbidding = SWITCHES
        .into_iter()
        .find(|(name, off, _)| sysctl(name).is_some_and(|value| value.trim() == *off));
    match forbidding {
        Some((name, _, on)) => format!(
            "this system does not let ordinary users create namespaces: run depbench with sudo, or allow them with `sudo sysctl {name}={on}`"
        ),
        None if error.raw_os_error() == Some(libc::ENOSPC) => {
            "this system's limit on namespaces is reached: run depbench with sudo, or raise the sysctl user.max_user_namespaces".to_owned()
        }
        None => format!("this system refuses namespaces ({error}): run depbench with sudo, and give a container `--privileged`"),
    }
}

/// One network namespace of this boot, never confused with a later one that was given the same inode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NetworkId {
    /// The namespace's inode number, which the kernel may reuse.
    pub inode: NamespaceId,
    /// The namespace's cookie, which the kernel never reuses, or `None` before Linux 5.14.
    pub cookie: Option<u64>,
}

impl NetworkId {
    /// The network namespace of the calling thread.
    pub fn current() -> io::Result<NetworkId> {
        Ok(NetworkId {
            inode: NamespaceId::current(Namespace::Net)?,
            cookie: network_cookie()?,
        })
    }

    /// Whether no process is in this namespace any more. Only a caller that can inspect all processes of the machine can be sure.
    pub(crate) fn has_ended(self) -> bool {
        let sees_all = NamespaceId::current(Namespace::Pid).ok() == Some(FIRST_PID_NAMESPACE)
            && NamespaceId::of_file(Path::new("/proc/1/ns/net")).is_ok();
        let is_another = |path: PathBuf| {
            let found = NetNs::open(&path).and_then(|network| network.id());
            found.is_ok_and(|found| found != self)
        };
        sees_all && self.inode.find(Namespace::Net).is_none_or(is_another)
    }
}

fn network_cookie() -> io::Result<Option<u64>> {
    let socket = std::os::unix::net::UnixDatagram::unbound()?;
    let mut cookie = 0_u64;
    let mut length = size_of_val(&cookie) as libc::socklen_t;
    // SAFETY: the kernel writes at most `length` bytes into `cookie`, and both outlive the call.
    let got = unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            libc::SO_NETNS_COOKIE,
            (&raw mut cookie).cast(),
            &raw mut length,
        )
    };
    Ok((got == 0).then_some(cookie))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_setting_that_caused_it() {
        for (errno, setting, value, remedy) in [
            (
                libc::ENOSPC,
                "user.max_user_namespaces",
                "0",
                "user.max_user_namespaces=15000",
            ),
            (
                libc::ENOSPC,
                "user.max_user_namespaces",
                "9",
                "limit on namespaces is reached",
            ),
            (
                libc::EACCES,
                "kernel.apparmor_restrict_unprivileged_userns",
                "1",
                "unprivileged_userns=0",
            ),
            (
                libc::EPERM,
                "kernel.apparmor_restrict_unprivileged_userns",
                "0",
                "--privileged",
            ),
        ] {
            let text = refusal(&io::Error::from_raw_os_error(errno), |name| {
                (name == setting).then(|| format!("{value}\n"))
            });
            assert!(
                text.contains(remedy) && !text.contains("No space"),
                "{text}"
            );
        }
    }
}
