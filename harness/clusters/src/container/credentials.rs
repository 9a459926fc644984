//! The user, the groups and the capabilities of a container.

use std::fs;

use nix::errno::Errno;
use nix::libc;
use nix::unistd::{Gid, Uid, setgid, setgroups, setuid};

use super::{Container, cannot};

/// Docker's default capabilities with their numbers. `MKNOD` is missing, because no cgroup keeps a container from devices.
const DEFAULT: [(&str, u8); 13] = [
    ("CHOWN", 0),
    ("DAC_OVERRIDE", 1),
    ("FOWNER", 3),
    ("FSETID", 4),
    ("KILL", 5),
    ("SETGID", 6),
    ("SETUID", 7),
    ("SETPCAP", 8),
    ("NET_BIND_SERVICE", 10),
    ("NET_RAW", 13),
    ("SYS_CHROOT", 18),
    ("AUDIT_WRITE", 29),
    ("SETFCAP", 31),
];

/// The further capabilities that lead neither out of the container nor around a fault.
const ADDABLE: [(&str, u8); 4] = [
    ("IPC_LOCK", 14),
    ("SYS_PTRACE", 19),
    ("SYS_NICE", 23),
    ("SYS_RESOURCE", 24),
];

/// The bit of a capability that a container may have.
pub(super) fn capability(name: &str) -> Option<u64> {
    let name = name.to_uppercase();
    let mut known = DEFAULT.iter().chain(&ADDABLE);
    known
        .find(|(known, _)| *known == name.trim_start_matches("CAP_"))
        .map(|(_, number)| 1 << number)
}

/// The mask for a service's `cap_add` and `cap_drop`. The error is a capability that cannot be added.
pub(crate) fn capabilities<'a>(add: &'a [String], drop: &[String]) -> Result<u64, &'a str> {
    let mut mask = DEFAULT.iter().map(|(_, number)| 1 << number).sum::<u64>();
    for name in drop {
        mask &= if name.eq_ignore_ascii_case("all") {
            0
        } else {
            !capability(name).unwrap_or(0)
        };
    }
    add.iter().try_fold(mask, |mask, name| {
        Ok(mask | capability(name).ok_or(name.as_str())?)
    })
}

#[derive(Debug, PartialEq)]
struct Account {
    uid: u32,
    /// The primary group comes first.
    gids: Vec<u32>,
    home: String,
}

impl Account {
    /// Looks a user up in the texts of an image's `/etc/passwd` and `/etc/group`. Numbers need no entry.
    fn of(
        user: &str,
        more_groups: &[String],
        passwd: &str,
        group: &str,
    ) -> Result<Account, String> {
        fn rows(text: &str, fields: usize) -> impl Iterator<Item = Vec<&str>> {
            text.lines()
                .map(|line| Vec::from_iter(line.split(':')))
                .filter(move |row| row.len() >= fields)
        }
        let (name, primary) = user.split_once(':').unwrap_or((user, ""));
        let name = if name.is_empty() { "0" } else { name };
        let entry = rows(passwd, 6).find(|row| row[0] == name || row[2] == name);
        let field = |index: usize| entry.as_ref().map(|row| row[index]);
        let mut groups = vec![primary];
        if primary.is_empty() {
            let has_user =
                |row: &Vec<&str>| row[3].split(',').any(|member| Some(member) == field(0));
            groups = vec![field(3).unwrap_or("0")];
            groups.extend(rows(group, 4).filter(has_user).map(|row| row[2]));
        }
        groups.extend(more_groups.iter().map(String::as_str));
        let gid = |name: &str| {
            let number = rows(group, 3)
                .find(|row| row[0] == name)
                .map_or(name, |row| row[2]);
            number
                .parse()
                .map_err(|_| format!("the image has no group `{name}`"))
        };
        Ok(Account {
            uid: field(2)
                .unwrap_or(name)
                .parse()
                .map_err(|_| format!("the image has no user `{name}`"))?,
            gids: groups.into_iter().map(gid).collect::<Result<_, _>>()?,
            home: field(5).unwrap_or("/").to_owned(),
        })
    }
}

/// Becomes the container's user, and returns its home. The capabilities are lost with the next `exec`.
pub(super) fn assume(container: &Container) -> Result<String, String> {
    let [passwd, group] =
        ["/etc/passwd", "/etc/group"].map(|path| fs::read_to_string(path).unwrap_or_default());
    let Account { uid, gids, home } =
        Account::of(&container.user, &container.groups, &passwd, &group)?;
    limit_capabilities(container.capabilities).map_err(cannot("give up capabilities"))?;
    if container.no_new_privileges {
        nix::sys::prctl::set_no_new_privs().map_err(cannot("give up new privileges"))?;
    }
    let gids = Vec::from_iter(gids.into_iter().map(Gid::from_raw));
    setgroups(&gids)
        .and_then(|()| setgid(gids[0]))
        .and_then(|()| setuid(Uid::from_raw(uid)))
        .map_err(cannot(format!("become the user {uid}")))?;
    Ok(home)
}

/// A program of root starts with the bounding set and the inheritable set, so both are reduced.
fn limit_capabilities(kept: u64) -> nix::Result<()> {
    const VERSION_3: u32 = 0x2008_0522;
    for number in (0..64_u64).filter(|number| kept & (1 << number) == 0) {
        // SAFETY: the system call takes only integers.
        match Errno::result(unsafe { libc::prctl(libc::PR_CAPBSET_DROP, number, 0, 0, 0) }) {
            // The kernel has fewer capabilities.
            Ok(_) | Err(Errno::EINVAL) => {}
            Err(error) => return Err(error),
        }
    }
    // Each half has the effective, the permitted and the inheritable set.
    let (mut header, mut halves) = ([VERSION_3, 0], [[0_u32; 3]; 2]);
    // SAFETY: both arrays have the layout that this version of the calls expects.
    unsafe {
        Errno::result(libc::syscall(
            libc::SYS_capget,
            &raw mut header,
            &raw mut halves,
        ))?;
        let halves = halves.map(|[effective, permitted, _]| [effective, permitted, 0]);
        Errno::result(libc::syscall(
            libc::SYS_capset,
            &raw mut header,
            &raw const halves,
        ))
        .map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_are_looked_up_in_the_image() {
        let of = |user| {
            let account = Account::of(user, &[], "db:x:70:71::/db:/bin/sh\n\n", "ssl:x:9:web,db\n");
            account.map(|account| (account.uid, account.gids))
        };
        assert_eq!(of(""), Ok((0, vec![0])));
        assert_eq!(of("db"), Ok((70, vec![71, 9])));
        assert_eq!(of("70:ssl"), Ok((70, vec![9])));
        assert_eq!(of("1001"), Ok((1001, vec![0])));
        assert_eq!(of("web"), Err("the image has no user `web`".to_owned()));
    }

    #[test]
    fn only_harmless_capabilities_can_be_added() {
        let all = ["ALL".to_owned()];
        assert_eq!(
            capabilities(&["cap_ipc_lock".to_owned()], &all),
            Ok(1 << 14)
        );
        assert_eq!(capabilities(&all, &[]), Err("ALL"));
    }
}
