//! A node's groups on the real kernel. Needs root and writable cgroups; skipped with a reason otherwise.

mod adoption;
mod limits;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use node::cgroup::{CgroupController, Hierarchies, groups_named};
use node::journal::{self, NodeRef};

fn hierarchies() -> Option<Hierarchies> {
    let hierarchies = Hierarchies::detect();
    if !hierarchies.has(CgroupController::Cpu) {
        println!("skipped: {hierarchies}, {:?}", hierarchies.refused());
        return None;
    }
    Some(hierarchies)
}

/// Returns a node reference that is unique to this test.
fn purpose(run: &str) -> NodeRef {
    NodeRef {
        run: format!("{run}-{}", std::process::id()).parse().unwrap(),
        node: "s1".parse().unwrap(),
    }
}

/// The groups that exist for a node, one per hierarchy.
fn groups(NodeRef { run, node }: &NodeRef) -> Vec<PathBuf> {
    groups_named(&format!("depbench-{run}-{node}"))
}

/// Heals the journal, retrying while a child between fork and exec still holds a dead owner's lock.
fn heal(journal: &Path) -> journal::HealReport {
    eventually(|| {
        let report = journal::heal(journal).unwrap();
        report.live.is_empty().then_some(report)
    })
}

/// Retries `attempt` until it returns a value.
fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        if let Some(done) = attempt() {
            return done;
        }
        assert!(Instant::now() < deadline, "not within two minutes");
        std::thread::sleep(Duration::from_millis(10));
    }
}
