//! Replicas of earlier releases, and the upgrades that both stores must survive.

use std::path::PathBuf;

use super::{DEFAULTS, Group, TestLoad, pause, under_load};

/// The program of one store in an earlier release.
pub struct Release(PathBuf);

impl Release {
    /// Finds the program that `scripts/test.sh` has built. If there is none, it reports the test as skipped.
    pub fn find(version: &str, store: &str) -> Option<Self> {
        let folder = std::env::var_os("DEPBENCH_TEST_RELEASES").map(PathBuf::from);
        let program = folder
            .map(|folder| folder.join(version).join(store))
            .filter(|program| program.exists());
        if program.is_none() {
            eprintln!(
                "skipped: it needs {store} {version}, which `scripts/test.sh --install` builds"
            );
        }
        program.map(Self)
    }

    /// Starts one replica in this release.
    pub fn start(&self, group: &mut Group, id: usize) {
        group.start_program(id, &self.0, DEFAULTS);
    }

    /// Starts three replicas in this release, and waits until each has executed the first [`increment`].
    pub fn group(&self) -> Group {
        let mut group = Group::stopped(tempfile::tempdir().unwrap(), 3, &DEFAULTS);
        for id in 0..3 {
            self.start(&mut group, id);
        }
        increment(&group, 1);
        for id in 0..3 {
            group.find(&[id], |info| info.contains("keys:1\r\n"));
        }
        group
    }

    /// Kills and upgrades all replicas at once. A retried command must get its first reply.
    pub fn upgrade_together(&self) {
        let mut group = self.group();
        increment(&group, 2);
        (0..3).for_each(|id| group.kill(id));
        (0..3).for_each(|id| group.start_replica(id));
        increment(&group, 2);
        increment(&group, 3);
        assert_eq!([0, 1, 2].map(|id| group.said(id)), ["", "", ""]);
    }

    /// Upgrades one replica after the other under load, and then downgrades them. `order` counts from the first replica with
    /// the role `leads`. After each step that role's holder is restarted. The group must serve whenever one replica is down.
    pub fn roll(&self, order: [usize; 3], leads: &str, load: TestLoad) {
        let mut group = self.group();
        let first = group.with_role(leads, &[0, 1, 2]);
        let (mut is_upgraded, mut count) = ([false; 3], 1);
        let mut restart = |group: &mut Group, id: usize, changes_version: bool| {
            assert!(group.is_running(id));
            group.kill(id);
            count += 1;
            increment(group, count);
            is_upgraded[id] ^= changes_version;
            if is_upgraded[id] {
                group.start_replica(id);
            } else {
                self.start(group, id);
            }
            group.find(&[id], |info| info.contains("role:"));
        };
        under_load(&mut group, load, |group| {
            for place in order {
                restart(group, (first + place) % 3, true);
                let leader = group.with_role(leads, &[0, 1, 2]);
                restart(group, leader, false);
            }
            for id in order {
                restart(group, id, true);
            }
        });
        for id in 0..3 {
            assert!(group.is_running(id));
            assert_eq!(group.said(id), "");
        }
    }
}

/// Increments a counter with command `number` of a session, which must bring the counter to that number.
///
/// # Panics
///
/// Panics if the reply differs, or if no replica serves the command.
pub fn increment(group: &Group, number: u64) {
    let number = number.to_string();
    let ask = |id| {
        pause();
        let mut client = group.connect(id)?;
        let mut ask = |words: &[&str]| {
            client
                .try_ask(words)
                .filter(|reply| !reply.starts_with('-'))
        };
        // Copilot holds a plain request until it has a pilot, but leaves the retries of a session to its client.
        ask(&["EXISTS", "counter"])?;
        ask(&["DF.SESSION", "77"])?;
        ask(&["DF.DO", &number, "INCR", "counter"])
    };
    let reply = group.ids().into_iter().cycle().take(1200).find_map(ask);
    assert_eq!(reply, Some(number));
}
