//! Leftovers on this machine that need another `heal` command, or the user's hand.

use std::fs;
use std::path::Path;

use clusters::StateDir;
use nix::unistd::geteuid;
use node::cgroup::{self, Abandoned};
use node::journal::{self, HealScope, OtherJournal};

/// Messages about leftovers, each with its remedy.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Leftovers {
    /// Leftovers that must still be undone.
    pub(super) blocking: Vec<String>,
    /// Journals that could not be read, or that were not asked for.
    pub(super) notes: Vec<String>,
}

impl Leftovers {
    pub(super) fn of(state: &StateDir, scope: HealScope) -> Leftovers {
        let healed = journal::resolved(&state.journal());
        // Failures from the healed journal are already in its report.
        let is_told = |owner: &Path| owner.starts_with(&healed) && owner.exists();
        let mut abandoned = cgroup::abandoned();
        abandoned.retain(|group| !group.owner.as_deref().is_some_and(is_told));
        Leftovers::told(
            &abandoned,
            &journal::other_journals(&healed),
            &healed,
            scope,
            geteuid().as_raw(),
        )
    }

    fn told(
        abandoned: &[Abandoned],
        others: &[OtherJournal],
        healed: &Path,
        scope: HealScope,
        me: u32,
    ) -> Leftovers {
        let mut leftovers = Leftovers::default();
        for Abandoned {
            group,
            account,
            owner,
            is_marked,
        } in abandoned
        {
            let journal = owner.as_deref().and_then(Path::parent);
            let lost = owner
                .as_deref()
                .filter(|owner| matches!(fs::exists(owner), Ok(false)));
            let remedy = match lost {
                Some(owner) if !is_marked => format!(
                    "{} is gone, so move them into another cgroup and remove this one by hand (`rmdir`)",
                    owner.display()
                ),
                Some(_) => format!("{} where that run was started", hint(journal, *account, me)),
                None => hint(journal, *account, me),
            };
            let line = format!(
                "not healed: {} still exists with its processes and limits, and was left by a run of {}: {remedy}",
                group.display(),
                name(*account),
            );
            // A marked group that remains is that of a container, whose state directory merely has the same path.
            let is_asked_for = journal == Some(healed) && !is_marked;
            // Leftovers of another account always count.
            if scope == HealScope::Machine || is_asked_for || *account != me {
                leftovers.blocking.push(line);
            } else {
                leftovers.notes.push(line);
            }
        }
        for other in others {
            let hint = hint(Some(&other.journal), other.account, me);
            let journal = other.journal.display();
            match other.pending {
                None => leftovers.notes.push(format!(
                    "not checked: {journal}, which only {} may read: {hint}",
                    name(other.account)
                )),
                Some(count) => {
                    let line = format!("not healed: {count} changes recorded in {journal}: {hint}");
                    match scope {
                        HealScope::Machine => leftovers.blocking.push(line),
                        HealScope::OneDirectory => leftovers.notes.push(line),
                    }
                }
            }
        }
        leftovers
    }
}

fn name(account: u32) -> String {
    match account {
        0 => "root".to_owned(),
        number => format!("account {number}"),
    }
}

/// The command that heals a journal, as the account that owns it.
fn hint(journal: Option<&Path>, account: u32, me: u32) -> String {
    let (before, whose) = match account {
        _ if account == me => ("", String::new()),
        0 => ("sudo ", String::new()),
        _ => ("", format!(" as {}", name(account))),
    };
    let Some(journal) = journal else {
        return format!(
            "run `{before}depbench heal --state-dir DIR`{whose}, where DIR is the DEPBENCH_STATE_DIR of that run"
        );
    };
    let state = journal.parent().unwrap_or(journal);
    let dir = if account == 0 && state == Path::new("/var/lib/depbench") {
        String::new()
    } else {
        format!(" --state-dir {}", state.display())
    };
    format!("run `{before}depbench heal{dir}`{whose}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(account: u32, owner: Option<&Path>) -> Abandoned {
        Abandoned {
            group: "/sys/fs/cgroup/depbench-inject-1-pid-7".into(),
            account,
            owner: owner.map(Path::to_owned),
            is_marked: false,
        }
    }

    #[test]
    fn leftovers_name_the_account_that_can_undo_them() {
        let dir = tempfile::tempdir().unwrap();
        let owner = dir.path().join("journal/inject-1-pid-7-8-9");
        fs::create_dir_all(&owner).unwrap();
        let told = |group: Abandoned, scope, me| {
            Leftovers::told(&[group], &[], Path::new("/healed"), scope, me)
        };
        let state = dir.path().display();
        for scope in [HealScope::Machine, HealScope::OneDirectory] {
            let Leftovers { blocking, notes } = told(group(0, Some(&owner)), scope, 1000);
            assert!(notes.is_empty());
            let command = format!("run `sudo depbench heal --state-dir {state}`");
            assert!(blocking[0].ends_with(&command), "{blocking:?}");
        }
        // The leftover belongs to this user, but to a state directory that is not named now.
        let own = told(group(1000, Some(&owner)), HealScope::Machine, 1000);
        let command = format!("run `depbench heal --state-dir {state}`");
        assert!(own.blocking[0].ends_with(&command), "{own:?}");
        let own = told(group(1000, Some(&owner)), HealScope::OneDirectory, 1000);
        assert_eq!((own.blocking.len(), own.notes.len()), (0, 1));
        let unknown = told(group(0, None), HealScope::Machine, 0);
        assert!(unknown.blocking[0].contains("DIR is the DEPBENCH_STATE_DIR of that run"));
        fs::remove_dir(&owner).unwrap();
        let gone = told(group(0, Some(&owner)), HealScope::Machine, 0);
        assert!(gone.blocking[0].contains("is gone"), "{gone:?}");
        let (lost, journal) = ([group(0, Some(&owner))], owner.parent().unwrap());
        let asked_for = Leftovers::told(&lost, &[], journal, HealScope::OneDirectory, 0);
        assert_eq!(asked_for, gone);
    }

    #[test]
    fn reports_unreadable_journals() {
        let other = |pending| OtherJournal {
            journal: "/var/lib/depbench/journal".into(),
            account: 0,
            pending,
        };
        let unread = Leftovers::told(
            &[],
            &[other(None)],
            Path::new("/healed"),
            HealScope::Machine,
            1000,
        );
        assert_eq!(unread.blocking.len(), 0);
        assert!(
            unread.notes[0]
                .starts_with("not checked: /var/lib/depbench/journal, which only root may")
        );
        let pending = Leftovers::told(
            &[],
            &[other(Some(3))],
            Path::new("/healed"),
            HealScope::Machine,
            1000,
        );
        assert!(pending.blocking[0].contains("3 changes recorded in"));
    }
}
