//! Tests that an adopted process returns to its original cgroup whichever of our processes is killed, and that this
//! cgroup exists throughout.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use nix::sys::signal::Signal;
use node::cgroup::{Abandoned, CgroupController, Hierarchies, abandoned};
use node::identity::ProcessId;
use node::journal;

use crate::Test;
use crate::stage::{Stage, children, eventually, ready};

pub(crate) const TESTS: &[Test] = tests![
    an_adopted_process_comes_back_from_a_killed_agent,
    finds_abandoned_cgroups,
];

/// A process alone in a scope, and a watcher that removes the scope as soon as it is empty, as systemd does.
struct Scope {
    process: Child,
    group: PathBuf,
    over: &'static AtomicBool,
    manager: Option<JoinHandle<()>>,
}

impl Scope {
    fn start() -> Option<Scope> {
        let hierarchies = Hierarchies::detect();
        if !hierarchies.has(CgroupController::Cpu) {
            println!("skipped: {hierarchies}, {:?}", hierarchies.refused());
            return None;
        }
        let mut bases = hierarchies.bases();
        let v2 = bases.find(|base| base.join("cgroup.controllers").exists())?;
        let process = Command::new("sleep").arg("600").spawn().unwrap();
        let group = v2.join(format!("lifetimes-{}.scope", process.id()));
        fs::create_dir(&group).unwrap();
        fs::write(group.join("cgroup.procs"), process.id().to_string()).unwrap();
        let over: &'static AtomicBool = Box::leak(Box::default());
        let watched = group.clone();
        let manager = std::thread::spawn(move || {
            while !over.load(Ordering::Relaxed) {
                // This fails while the scope has a process.
                let _stands = fs::remove_dir(&watched);
                std::thread::sleep(Duration::from_micros(100));
            }
        });
        Some(Scope {
            process,
            group,
            over,
            manager: Some(manager),
        })
    }

    fn members(&self) -> String {
        fs::read_to_string(self.group.join("cgroup.procs")).unwrap()
    }

    fn assert_as_before(&self) {
        assert_eq!(self.members().trim(), self.process.id().to_string());
    }

    /// Starts a guardian whose agent adopts the process.
    fn adopted(&self, stage: &Stage) -> (Child, ProcessId) {
        let mut command = stage.command("adopts");
        command.env("DEPBENCH_TEST_PID", self.process.id().to_string());
        let mut guardian = command.spawn().unwrap();
        ready(&mut guardian);
        assert_ne!(self.members().trim(), self.process.id().to_string());
        let agent = children(guardian.id())[0];
        (guardian, agent)
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        let _ended_before = self.process.kill();
        let _status = self.process.wait();
        eventually("the scope is removed", || !self.group.exists());
        self.over.store(true, Ordering::Relaxed);
        let _ended = self.manager.take().map(JoinHandle::join);
    }
}

fn an_adopted_process_comes_back_from_a_killed_agent() {
    let Some(scope) = Scope::start() else {
        return;
    };
    let stage = Stage::new();
    let (mut guardian, agent) = scope.adopted(&stage);
    agent.signal(Signal::SIGKILL).unwrap();
    assert_eq!(guardian.wait().unwrap().code(), Some(128 + 9));
    scope.assert_as_before();
    assert!(stage.owners().is_empty(), "{:?}", stage.owners());
}

fn finds_abandoned_cgroups() {
    let Some(scope) = Scope::start() else {
        return;
    };
    let stage = Stage::new();
    let (mut guardian, agent) = scope.adopted(&stage);
    let journal = fs::canonicalize(stage.journal()).unwrap();
    let found = || {
        let is_ours = |group: &Abandoned| {
            let owner = group.owner.as_deref();
            owner.is_some_and(|owner| owner.starts_with(&journal))
        };
        abandoned().into_iter().find(is_ours)
    };
    assert_eq!(found(), None, "it is alive");
    guardian.kill().unwrap();
    guardian.wait().unwrap();
    assert_eq!(found(), None, "the agent is alive");
    agent.signal(Signal::SIGKILL).unwrap();
    eventually("the agent ends", || !agent.is_alive());
    let left = found().unwrap();
    assert!(left.group.exists(), "{left:?}");
    assert_eq!(left.account, nix::unistd::geteuid().as_raw());

    let report = journal::heal(&stage.journal()).unwrap();
    assert!(report.is_complete() && report.healed.len() == 1, "{report}");
    scope.assert_as_before();
    assert_eq!(found(), None);
}
