//! Tests `depbench inject` on existing processes, including when they have their own cgroups or someone removes depbench's.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::bystander::Bystander;
use crate::support::lab::Lab;
use crate::support::leftovers::{pids, texts};
use crate::support::live::{kill_at_once, parent};
use crate::support::program::Program;
use crate::support::{needs_program, skip, wait_for};

fn inject(lab: &Lab, bystander: &Bystander, fault: &[&str]) -> Program {
    let on_it = ["inject", "--pid", &bystander.pid(), "--fault"];
    lab.depbench(&[&on_it[..], fault].concat())
}

/// Returns the root of the CPU cgroup hierarchy, and the name of its quota file.
fn quotas() -> (&'static Path, &'static str) {
    if Path::new("/sys/fs/cgroup/cpu").exists() {
        (Path::new("/sys/fs/cgroup/cpu"), "cpu.cfs_quota_us")
    } else {
        (Path::new("/sys/fs/cgroup"), "cpu.max")
    }
}

/// A user's own cgroup with a CPU quota.
struct Group(PathBuf);

impl Group {
    /// Returns `None` if the machine does not support such a cgroup.
    fn make() -> Option<Group> {
        let (root, quota) = quotas();
        let group = Group(root.join(format!("somebody-{}", std::process::id())));
        let made = fs::create_dir(&group.0).and_then(|()| fs::write(group.0.join(quota), "80000"));
        match made {
            Ok(()) => Some(group),
            Err(error) => {
                let reason = format!("no group has a quota: {error}");
                skip("a user's own group", &reason);
                None
            }
        }
    }

    fn admit(&self, bystander: &Bystander) {
        fs::write(self.0.join("cgroup.procs"), bystander.pid()).unwrap();
    }

    /// Returns the cgroup's quota and its processes.
    fn state(&self) -> [String; 2] {
        [quotas().1, "cgroup.procs"].map(|file| fs::read_to_string(self.0.join(file)).unwrap())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // The cgroup's processes have only just been killed, so removal may need several attempts.
        for _ in 0..100 {
            if fs::remove_dir(&self.0).is_ok() {
                return;
            }
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
    }
}

#[test]
fn slows_any_process_and_restores_its_cgroup() {
    let Some(lab) = Lab::as_root("inject") else {
        return;
    };
    let group = Group::make();
    let bystander = Bystander::start();
    if let Some(group) = &group {
        group.admit(&bystander);
    }
    let state = || group.as_ref().map(Group::state);
    let (group_before, before) = (state(), bystander.condition());

    // The fault expires.
    let ended = inject(&lab, &bystander, &["cpu.quota=2%", "--for", "1s"]).end();
    ended.expect(0).says(&[
        "injected, for 1s",
        "server limited",
        "the fault took effect",
        "cleared",
    ]);
    assert_eq!(
        (state(), bystander.condition()),
        (group_before.clone(), before.clone())
    );

    // The fault is interrupted with Ctrl-C.
    let paused = inject(&lab, &bystander, &["process.pause"]);
    bystander.until_stopped();
    paused.interrupt().expect(0).says(&["cleared"]);
    assert_eq!(
        (state(), bystander.condition()),
        (group_before.clone(), before.clone())
    );

    // The injecting process is killed.
    let paused = inject(&lab, &bystander, &["process.pause"]);
    bystander.until_stopped();
    paused.kill();
    bystander.until(&before);
    assert_eq!(state(), group_before);
}

#[test]
fn rejects_invalid_injections_without_side_effects() {
    let Some(lab) = Lab::as_root("inject-wrong") else {
        return;
    };
    let bystander = Bystander::start();
    let pid = bystander.pid();
    let before = bystander.condition();
    let on_it = |fault: &'static str| vec!["--pid", &pid, "--fault", fault];
    for (arguments, code, says) in [
        (on_it("cpu.qouta=5%"), 3, "did you mean `cpu.quota`"),
        (on_it("cpu.quota=5"), 3, "such as 5%"),
        (on_it("cpu.quota=0%"), 3, "above 0%"),
        (on_it("memory.limit=50ms"), 3, "such as 16B, 50MB or 64KiB"),
        (on_it("disk.throughput=1KB/s"), 3, "4KiB/s to 100GB/s"),
        (
            [on_it("process.pause"), vec!["--for", "10"]].concat(),
            3,
            "such as",
        ),
        (
            [on_it("process.pause"), vec!["--for", "1ms"]].concat(),
            3,
            "at least 1s",
        ),
        (
            vec!["--pid", &pid, "--preset", "atc22-slow"],
            3,
            "expected one of",
        ),
        (
            vec!["--pid", "1", "--fault", "process.pause"],
            3,
            "expected a whole number from 2 to",
        ),
        (
            vec!["--pid", "999999999", "--fault", "process.pause"],
            4,
            "there is no process",
        ),
        (
            on_it("net.delay=40ms"),
            4,
            "not possible: a single process shares its network interfaces with other processes; nearest: process.pause",
        ),
        (on_it("process.kill"), 4, "so it cannot restart it"),
        (
            vec!["--node", "s99", "--fault", "process.pause"],
            4,
            "no node `s99` is up",
        ),
        (vec!["--fault", "process.pause"], 3, "required"),
    ] {
        let arguments = [vec!["inject"], arguments].concat();
        lab.depbench(&arguments).end().expect(code).says(&[says]);
        assert_eq!(bystander.condition(), before, "{arguments:?}");
    }
}

#[test]
fn concurrent_injections_are_independent_and_cannot_share_a_process() {
    let Some(lab) = Lab::as_root("inject-two") else {
        return;
    };
    let neighbour = lab.neighbour("inject-other");
    let [one, other] = [Bystander::start(), Bystander::start()];
    let before = [&one, &other].map(Bystander::condition);
    let first = inject(&lab, &one, &["process.pause"]);
    one.until_stopped();
    let second = inject(&neighbour, &other, &["process.pause"]);
    other.until_stopped();
    let third = inject(&neighbour, &one, &["process.pause"]).end();
    third
        .expect(4)
        .says(&["it already belongs to a depbench run"]);
    assert!(one.condition().1, "it is the first one's still");
    first.interrupt().expect(0).says(&["cleared"]);
    assert_eq!(one.condition(), before[0]);
    assert!(other.condition().1, "it is the second one's still");
    second.interrupt().expect(0).says(&["cleared"]);
    assert_eq!(other.condition(), before[1]);
}

#[test]
fn reports_an_exit_during_the_fault_and_cleans_up() {
    let Some(lab) = Lab::as_root("inject-ends") else {
        return;
    };
    let bystander = Bystander::start();
    let mut paused = inject(&lab, &bystander, &["process.pause"]);
    bystander.until_stopped();
    drop(bystander);
    paused.until_printed("the fault stopped the server", 1);
    paused.interrupt().says(&["cleared"]);
    let healed = lab.depbench(&["heal"]).end();
    healed.expect(0).says(&["nothing to heal"]);
}

#[test]
fn cleans_up_after_its_cgroup_is_removed_externally() {
    let Some(lab) = Lab::as_root("inject-removed") else {
        return;
    };
    let bystander = Bystander::start();
    let before = bystander.condition();
    let limited = inject(&lab, &bystander, &["cpu.quota=2%"]);
    let (root, quota) = quotas();
    let ours = format!("pid-{}", bystander.pid());
    let group = wait_for("it is limited", || {
        let (groups, _) = bystander.condition();
        let line = groups.lines().find(|line| line.contains(&ours))?;
        let group = root.join(line.rsplit_once(':')?.1.trim_start_matches('/'));
        let quota = fs::read_to_string(group.join(quota)).ok()?;
        quota
            .starts_with(|first: char| first.is_ascii_digit())
            .then_some(group)
    });
    // Simulate an outside clean-up that moves the process to the root cgroup and removes depbench's cgroup.
    fs::write(root.join("cgroup.procs"), bystander.pid()).unwrap();
    fs::remove_dir(&group).unwrap();
    let ended = limited.interrupt();
    println!("{ended}");
    assert_eq!(bystander.condition(), before);
    lab.depbench(&["heal"]).end().expect(0);
    assert!(!group.parent().unwrap().exists(), "{}", group.display());
}

#[test]
fn without_a_journal_heal_resumes_a_process_and_moves_it_back() {
    let Some(lab) = Lab::as_root("inject-unlisted") else {
        return;
    };
    let group = Group::make();
    let bystander = Bystander::start();
    if let Some(group) = &group {
        group.admit(&bystander);
    }
    let before = bystander.condition();
    let paused = inject(&lab, &bystander, &["process.pause"]);
    bystander.until_stopped();
    let node = format!("\"node\":\"pid-{}\"", bystander.pid());
    let mut ours: Vec<i32> = pids()
        .filter(|pid| texts(*pid, "cmdline").contains(&node))
        .collect();
    // The placeholder in the process's own cgroup is a fork of the agent, and outlives it.
    ours.retain(|pid| parent(*pid) == paused.pid() || parent(parent(*pid)) == paused.pid());
    ours.push(paused.pid());
    kill_at_once(&ours);
    assert!(bystander.condition().1, "nobody is left to resume it");

    fs::remove_dir_all(lab.state()).unwrap();
    lab.depbench(&["heal"]).end().expect(0);
    bystander.until(&before);
}

#[test]
fn explains_missing_privileges_and_changes_nothing() {
    if !needs_program("inject-nobody", "setpriv") {
        return;
    }
    let Some(lab) = Lab::as_root("inject-nobody") else {
        return;
    };
    let bystander = Bystander::start();
    let (pid, before) = (bystander.pid(), bystander.condition());
    for (fault, reason) in [
        ("process.pause", "run this as root"),
        ("cpu.quota=5%", "run this as root"),
        ("memory.limit=50MB", "run as root"),
    ] {
        let ended = lab.as_nobody(&["inject", "--pid", &pid, "--fault", fault]);
        let ended = ended.end();
        ended.expect(4);
        let said = ended.err.to_lowercase();
        assert!(said.contains(reason), "{fault}: {ended}");
        assert_eq!(bystander.condition(), before, "{fault}");
        // Nothing may be left in the journal or among the nodes' directories.
        for kept in ["journal", "nodes"] {
            let names = fs::read_dir(lab.state().join(kept)).into_iter().flatten();
            let names = names.map(|entry| entry.unwrap().file_name());
            let left: Vec<_> = names.filter(|name| name != "gate").collect();
            assert!(left.is_empty(), "{fault}: {left:?} in {kept}");
        }
    }
}
