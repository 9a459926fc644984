//! Watches how the descendants of a process end, without tracing them or becoming their parent.
//!
//! `wait` tells only a parent how its child ended, and the kernel's process events are not available in a PID namespace. That
//! leaves two sources: process accounting, which needs root, and pidfds, which need Linux 6.15.

mod accounting;
mod pidfds;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::ExitStatus;

use self::accounting::Accounting;
use self::pidfds::Pidfds;
use crate::procfs::{Stat, all_pids, process_name};

/// A process that has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Termination {
    /// The process ID.
    pub pid: i32,
    /// The kernel's short name for its program.
    pub name: String,
    /// The exit code or signal.
    pub status: ExitStatus,
}

enum StatusSource {
    Accounting(Accounting),
    Pidfds(Pidfds),
}

/// Watches a set of processes and their descendants. A process may have only one such watcher at a time.
pub struct Descendants {
    source: StatusSource,
    /// All processes of the last poll, so that only new ones have to be read.
    seen: BTreeSet<i32>,
    /// The watched processes, and their names.
    watched: BTreeMap<i32, String>,
    /// The processes that were new in the last poll. They may since have executed another program.
    newest: Vec<i32>,
}

impl Descendants {
    /// Starts to watch. A temporary file may be created in `dir`.
    pub fn watch(dir: &Path) -> Descendants {
        Descendants {
            source: match Accounting::start(dir) {
                Some(accounting) => StatusSource::Accounting(accounting),
                None => StatusSource::Pidfds(Pidfds::new()),
            },
            seen: BTreeSet::new(),
            watched: BTreeMap::new(),
            newest: Vec::new(),
        }
    }

    /// The processes that existed at the last poll.
    pub fn pids(&self) -> impl Iterator<Item = i32> {
        self.watched.keys().copied()
    }

    /// Whether the exit status of every watched process will be known.
    pub fn sees_all(&self) -> bool {
        match &self.source {
            StatusSource::Accounting(_) => true,
            StatusSource::Pidfds(pidfds) => pidfds.sees_all(),
        }
    }

    /// Finds the new processes at and below `roots`, and returns those that have ended since the last call.
    pub fn poll(&mut self, roots: &[i32]) -> Vec<Termination> {
        let present = BTreeSet::from_iter(all_pids());
        self.discover(roots, &present);
        let ended = match &mut self.source {
            StatusSource::Accounting(accounting) => {
                let records = accounting.read().into_iter();
                let own = records.filter_map(|(parent, mut ended)| {
                    match self.watched.get(&ended.pid) {
                        // The record has the name of the thread that ended last.
                        Some(name) => ended.name.clone_from(name),
                        // It lived only between two polls.
                        None if self.watched.contains_key(&parent) => {}
                        None => return None,
                    }
                    Some(ended)
                });
                own.collect()
            }
            StatusSource::Pidfds(pidfds) => {
                let named = |(pid, status)| Termination {
                    pid,
                    name: self.watched.get(&pid).cloned().unwrap_or_default(),
                    status,
                };
                pidfds.take_ended().into_iter().map(named).collect()
            }
        };
        self.watched.retain(|pid, _| present.contains(pid));
        self.seen = present;
        ended
    }

    fn discover(&mut self, roots: &[i32], present: &BTreeSet<i32>) {
        for pid in std::mem::take(&mut self.newest) {
            self.watched
                .extend(process_name(pid).map(|name| (pid, name)));
        }
        let new_roots = roots.iter().filter(|pid| !self.watched.contains_key(pid));
        let new = BTreeSet::from_iter(present.difference(&self.seen).chain(new_roots));
        let stat = |pid| Stat::read(format!("/proc/{pid}")).ok()?;
        let mut new = Vec::from_iter(new.into_iter().filter_map(stat));
        // Parents come before their children.
        new.sort_by_key(|stat| (stat.process.start_ticks, stat.process.pid));
        for stat in new {
            let pid = stat.process.pid;
            if !roots.contains(&pid) && !self.watched.contains_key(&stat.parent) {
                continue;
            }
            self.watched
                .insert(pid, process_name(pid).unwrap_or_default());
            self.newest.push(pid);
            if let StatusSource::Pidfds(pidfds) = &mut self.source {
                pidfds.add(pid);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn reports_a_reaped_grandchild_or_admits_that_it_cannot() {
        let mut shell = Command::new("sh")
            .args(["-c", "sh -c 'echo $$; read line; exit 7'; true"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(shell.stdout.take().unwrap()).lines();
        let pid: i32 = lines.next().unwrap().unwrap().parse().unwrap();
        let roots = [shell.id().cast_signed()];
        let mut descendants = Descendants::watch(&std::env::temp_dir());
        assert_eq!(descendants.poll(&roots), []);
        assert_eq!(descendants.pids().count(), 2);
        // This closes the input for which the grandchild waits.
        shell.wait().unwrap();
        let ended = descendants.poll(&roots);
        let code = ended
            .iter()
            .find(|termination| termination.pid == pid)
            .and_then(|termination| termination.status.code());
        assert!(code == Some(7) || !descendants.sees_all(), "{ended:?}");
        assert_eq!(descendants.pids().count(), 0);
    }
}
