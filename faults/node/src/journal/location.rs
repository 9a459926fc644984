//! The default locations of the journal, and the search for pending entries in the locations that are not in use.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::unistd::{AccessFlags, Uid, access, geteuid};

use super::owner::OwnerName;
use super::{JournalError, store};

/// The location of the journal when depbench runs as root.
const SYSTEM: &str = "/var/lib/depbench/journal";

/// Returns the journal's directory. The candidates are, in order, `$DEPBENCH_STATE_DIR/journal`,
/// `/var/lib/depbench/journal` for root, `depbench/journal` under `$XDG_STATE_HOME` or `~/.local/state`, and
/// `/var/tmp/depbench-UID/journal` for an account without a home.
///
/// Call this before entering a user namespace, in which every user appears to be root.
pub fn default_dir() -> PathBuf {
    match variable("DEPBENCH_STATE_DIR") {
        Some(dir) => PathBuf::from(dir).join("journal"),
        None => usual_dir(),
    }
}

/// Returns the parent of the nodes' directories, which lies beside the journal.
pub fn nodes_dir(journal: &Path) -> PathBuf {
    journal.with_file_name("nodes")
}

/// Returns the path by which owners name a journal, even if it no longer exists.
pub fn resolved(journal: &Path) -> PathBuf {
    let journal = std::path::absolute(journal).unwrap_or_else(|_| journal.to_owned());
    let resolve = |above: &Path| {
        let rest = journal.strip_prefix(above).ok()?.components();
        Some(
            fs::canonicalize(above)
                .ok()?
                .components()
                .chain(rest)
                .collect(),
        )
    };
    let found = journal.ancestors().find_map(resolve);
    found.unwrap_or(journal)
}

/// Returns the journal's directory if `DEPBENCH_STATE_DIR` is not set.
fn usual_dir() -> PathBuf {
    // Root in a user namespace has user ID 0, but cannot write here.
    if geteuid().is_root() && access("/var/lib", AccessFlags::W_OK).is_ok() {
        return SYSTEM.into();
    }
    let named = |name| variable(name).map(PathBuf::from);
    let home = || {
        let known = || home_of(&geteuid().to_string(), 2).filter(|home| may_write(home));
        Some(named("HOME").or_else(known)?.join(".local/state"))
    };
    let state = named("XDG_STATE_HOME").or_else(home);
    state.map_or_else(
        || shared_dir(geteuid()).join("journal"),
        |state| state.join("depbench/journal"),
    )
}

/// The default locations other than `healed`: root's, this account's, and that of the account that used `sudo`.
fn others(healed: &Path) -> Vec<PathBuf> {
    let by_sudo = variable("SUDO_USER").filter(|_| geteuid().is_root());
    let home = by_sudo.and_then(|name| home_of(name.to_str()?, 0));
    let of_home = home.map(|home| home.join(".local/state/depbench/journal"));
    let mut all = vec![PathBuf::from(SYSTEM), usual_dir()];
    all.extend(of_home);
    all.dedup();
    let healed = fs::canonicalize(healed).unwrap_or_else(|_| healed.to_owned());
    all.retain(|dir| fs::canonicalize(dir).unwrap_or_else(|_| dir.clone()) != healed);
    all
}

/// A journal at a default location other than the healed one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherJournal {
    /// The journal's top-level directory.
    pub journal: PathBuf,
    /// The user ID of the journal's owner, or 0 if that cannot be read.
    pub account: u32,
    /// How many changes of dead owners are pending there; `None` if this account may not read it.
    pub pending: Option<usize>,
}

/// Finds journals with pending changes at the other default locations: root's, this account's, and that of the account that
/// used `sudo`. Changes nothing.
pub fn other_journals(healed: &Path) -> Vec<OtherJournal> {
    let found = others(healed).into_iter().filter_map(look);
    found.filter(|other| other.pending != Some(0)).collect()
}

fn look(journal: PathBuf) -> Option<OtherJournal> {
    let pending = match pending(&journal) {
        Ok(count) => Some(count),
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => None,
        // There is no journal here.
        Err(_) => return None,
    };
    Some(OtherJournal {
        account: fs::metadata(&journal).map_or(0, |found| found.uid()),
        journal,
        pending,
    })
}

fn pending(journal: &Path) -> io::Result<usize> {
    let mut count = 0;
    for entry in fs::read_dir(journal)? {
        let owner = entry?.path();
        if owner.is_dir() && !OwnerName::of_dir(&owner).may_live() {
            // Another heal may be removing the directory.
            count += store::list(&owner).map_or(0, |entries| entries.len());
        }
    }
    Ok(count)
}

/// Returns the state directory of an account without a home. The parent directory is shared, so the name includes the
/// user ID.
fn shared_dir(account: Uid) -> PathBuf {
    PathBuf::from(format!("/var/tmp/depbench-{account}"))
}

/// Refuses a directory in the shared folder that another account has made. Its journal could have us undo anything.
pub(super) fn refuse_foreign(journal: &Path) -> Result<(), JournalError> {
    let shared = shared_dir(geteuid());
    if journal.starts_with(&shared) {
        require_owner(geteuid(), &shared)
    } else {
        Ok(())
    }
}

fn require_owner(account: Uid, dir: &Path) -> Result<(), JournalError> {
    let foreign = match fs::symlink_metadata(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => error,
        Ok(found) if found.is_dir() && found.uid() == account.as_raw() => return Ok(()),
        Ok(_) => io::Error::other("it belongs to another account"),
    };
    Err(JournalError::NoPlace {
        dir: dir.to_owned(),
        source: foreign,
    })
}

/// The home of an account as `/etc/passwd` says, found by its name (field 0) or number (field 2). This program is linked
/// statically and cannot ask the system's name services.
fn home_of(account: &str, field: usize) -> Option<PathBuf> {
    home_in(&fs::read_to_string("/etc/passwd").ok()?, account, field)
}

fn home_in(accounts: &str, account: &str, field: usize) -> Option<PathBuf> {
    let fields = |line: &'_ str| line.split(':').map(str::to_owned).collect::<Vec<_>>();
    let mut accounts = accounts.lines().map(fields);
    let found = accounts.find(|fields| fields.get(field).is_some_and(|value| value == account))?;
    found
        .get(5)
        .filter(|home| !home.is_empty())
        .map(PathBuf::from)
}

fn may_write(dir: &Path) -> bool {
    access(dir, AccessFlags::W_OK | AccessFlags::X_OK).is_ok()
}

fn variable(name: &str) -> Option<std::ffi::OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::super::{Journal, NodeRef, Undo};
    use super::*;

    #[test]
    fn a_home_is_found_by_name_and_by_number() {
        let accounts = "root:x:0:0:root:/root:/bin/bash\nana:x:1000:1000:Ana,,,:/home/ana:/bin/sh\n\
                        1000:x:7:7::/odd:/bin/sh\nbare:x:8:8:::\n";
        assert_eq!(home_in(accounts, "1000", 2), Some("/home/ana".into()));
        assert_eq!(home_in(accounts, "ana", 0), Some("/home/ana".into()));
        assert_eq!(home_in(accounts, "8", 2), None);
        assert_eq!(home_in(accounts, "nobody", 0), None);
    }

    #[test]
    fn rejects_another_users_directory_in_the_shared_folder() {
        let folder = tempfile::tempdir().unwrap();
        let me = geteuid();
        let other = Uid::from_raw(me.as_raw() + 1);
        let dir = folder.path().join("depbench-1");
        require_owner(me, &dir).unwrap();
        fs::create_dir(&dir).unwrap();
        require_owner(me, &dir).unwrap();
        let refused = require_owner(other, &dir).unwrap_err().to_string();
        assert!(
            refused.contains("it belongs to another account"),
            "{refused}"
        );
        assert!(refused.contains("DEPBENCH_STATE_DIR"), "{refused}");
        let link = folder.path().join("depbench-2");
        std::os::unix::fs::symlink(&dir, &link).unwrap();
        assert!(require_owner(me, &link).is_err());
        assert_ne!(shared_dir(me), shared_dir(other));
    }

    #[test]
    fn counts_only_entries_of_dead_owners() {
        let dir = tempfile::tempdir().unwrap();
        let journal = dir.path().join("journal");
        assert_eq!(look(journal.clone()), None);
        let purpose = NodeRef {
            run: "elsewhere".parse().unwrap(),
            node: "s1".parse().unwrap(),
        };
        let owner = Journal::open(&journal, &purpose).unwrap();
        let undo = || Undo::RemoveDir {
            path: dir.path().join("depbench-x"),
        };
        let _stand = [owner.record(undo()).unwrap(), owner.record(undo()).unwrap()];
        let pending = || look(journal.clone()).unwrap().pending;
        assert_eq!(pending(), Some(0));
        // No process has this number.
        let dead = journal.join(format!("elsewhere-s1-{}-1", i32::MAX));
        fs::rename(owner.dir(), dead).unwrap();
        assert_eq!(pending(), Some(2));
    }
}
