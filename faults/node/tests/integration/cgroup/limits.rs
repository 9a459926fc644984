//! Tests budgets, quotas, weights and limits, and the cleanup of the cgroups.

use std::io::Read;
use std::process::{Child as Process, Command, Stdio};
use std::time::{Duration, Instant};

use node::cgroup::{
    CgroupController, CgroupError, CgroupMode, CgroupStat, Child, CpuBandwidth, CpuSet,
    MemoryPolicy, NodeCgroup, NodeSpec, Scope,
};
use node::journal::{self, Journal, NodeRef};
use tempfile::TempDir;

use super::{groups, heal, hierarchies, purpose};

const SERVER: Scope = Scope::Child(Child::Server);
const SPIN: &str = "while :; do :; done";

/// The groups of a node on the first processor, and the journal they are in.
fn make(run: &str, budget: Option<f64>) -> Option<(NodeCgroup, Journal, TempDir)> {
    let hierarchies = hierarchies()?;
    let dir = tempfile::tempdir().unwrap();
    let purpose = purpose(run);
    let journal = Journal::open(dir.path(), &purpose).unwrap();
    let spec = NodeSpec {
        budget: budget.map(|cpus| CpuBandwidth::new(cpus, CpuBandwidth::BUDGET_PERIOD).unwrap()),
        cpus: hierarchies
            .has(CgroupController::Cpuset)
            .then(|| CpuSet::one(0)),
        ..NodeSpec::unlimited(purpose.clone())
    };
    let group = NodeCgroup::create(&hierarchies, &spec, &journal).unwrap();
    assert!(groups(&purpose).len() >= hierarchies.bases().count());
    Some((group, journal, dir))
}

/// Groups for one test, which removes them however it ends.
struct Fixture {
    group: NodeCgroup,
    journal: Journal,
    purpose: NodeRef,
    _dir: TempDir,
}

impl Fixture {
    fn new(run: &str, budget: Option<f64>) -> Option<Fixture> {
        let (group, journal, dir) = make(run, budget)?;
        Some(Fixture {
            group,
            journal,
            purpose: purpose(run),
            _dir: dir,
        })
    }

    /// Measures a cgroup's usage for `millis` milliseconds.
    fn used(&self, scope: Scope, millis: u64) -> Used {
        let start = Instant::now();
        let before = self.group.stat(scope);
        std::thread::sleep(Duration::from_millis(millis));
        Used {
            before,
            after: self.group.stat(scope),
            seconds: start.elapsed().as_secs_f64(),
        }
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.group.remove().unwrap();
        // The entries of limits that a test has left in force are outside its directory.
        self.journal.heal_own().unwrap();
        self.journal.close().unwrap();
    }
}

/// Starts a shell in a group.
fn start(group: &NodeCgroup, child: Child, script: &str) -> Process {
    let mut command = Command::new("sh");
    command
        .args(["-c", script])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null());
    group.admission(child).unwrap().admit(&mut command);
    command.spawn().unwrap()
}

#[derive(Debug)]
struct Used {
    before: CgroupStat,
    after: CgroupStat,
    seconds: f64,
}

impl Used {
    fn cpus(&self) -> f64 {
        let nanos = self.after.cpu_ns.unwrap() - self.before.cpu_ns.unwrap();
        nanos as f64 / 1e9 / self.seconds
    }

    fn was_throttled(&self) -> bool {
        self.after.throttled_periods > self.before.throttled_periods
    }
}

#[test]
fn a_budget_throttles_and_removal_leaves_nothing() {
    let Some(fixture) = Fixture::new("budget", Some(0.3)) else {
        return;
    };
    let mut spinner = start(&fixture.group, Child::Server, SPIN);
    let members = fixture.group.members(Child::Server).unwrap();
    assert_eq!(members, [spinner.id() as i32]);
    // On a busy machine it may not get even its budget for a while.
    let begun = Instant::now();
    loop {
        let used = fixture.used(Scope::Node, 600);
        assert!(used.cpus() < 0.5, "at most 0.3 CPUs and a margin: {used:?}");
        if used.was_throttled() && used.after.throttled_ns > used.before.throttled_ns {
            break;
        }
        assert!(begun.elapsed() < Duration::from_secs(60), "{used:?}");
    }
    fixture.group.remove().unwrap();
    spinner.wait().unwrap();
    assert!(groups(&fixture.purpose).is_empty());
}

#[test]
fn a_quota_works_within_the_budget_and_is_restored() {
    let Some(fixture) = Fixture::new("quota", Some(0.8)) else {
        return;
    };
    let group = &fixture.group;
    let mut spinner = start(group, Child::Server, SPIN);
    let five = "5%".parse().unwrap();
    let quota = group
        .budget()
        .unwrap()
        .share(five, CpuBandwidth::FAULT_PERIOD);
    let entry = group.set_quota(SERVER, quota.unwrap()).unwrap();
    let during = fixture.used(SERVER, 500);
    assert!(during.was_throttled(), "{during:?}");
    entry.undo().unwrap();
    let after = fixture.used(SERVER, 500);
    assert!(!after.was_throttled(), "{after:?}");
    assert!(after.cpus() > 2.0 * during.cpus(), "{during:?} {after:?}");

    if group.hierarchies().mode() == CgroupMode::V1 {
        let more = CpuBandwidth::new(0.9, CpuBandwidth::FAULT_PERIOD).unwrap();
        let error = group.set_quota(SERVER, more).unwrap_err();
        assert!(error.to_string().contains("exceeds the quota"), "{error}");
    }
    group.remove().unwrap();
    spinner.wait().unwrap();
}

#[test]
fn weights_share_the_cpu() {
    // No budget: on some kernels a quota with a short period defeats weights (see faults/src/kinds/cpu_contention.rs).
    let Some(fixture) = Fixture::new("weight", None) else {
        return;
    };
    let group = &fixture.group;
    let mut server = start(group, Child::Server, SPIN);
    let mut rival = start(group, Child::Contention, SPIN);
    let contention = Scope::Child(Child::Contention);
    let weight = "15x".parse().unwrap();
    let entry = group.set_weight(contention, weight).unwrap();
    let before = group.stat(SERVER);
    let heavy = fixture.used(contention, 800);
    let light = Used {
        before,
        after: group.stat(SERVER),
        ..heavy
    };
    assert!(heavy.cpus() > 3.0 * light.cpus(), "{heavy:?} {light:?}");
    entry.undo().unwrap();
    group.remove().unwrap();
    server.wait().unwrap();
    rival.wait().unwrap();
}

#[test]
fn memory_over_the_limit_is_killed_and_counted() {
    let Some(fixture) = Fixture::new("memory", None) else {
        return;
    };
    let group = &fixture.group;
    if !group.hierarchies().has(CgroupController::Memory) {
        println!("skipped: this kernel has no memory controller");
        return;
    }
    // The machine may have swap space, if only that of another test.
    let _no_swap = group.forbid_swap(SERVER).unwrap();
    let limit = MemoryPolicy::Hard("20MB".parse().unwrap());
    let entry = group.limit_memory(SERVER, limit).unwrap();
    let eat = "x=$(head -c 60000000 /dev/zero | tr '\\0' x)";
    start(group, Child::Server, eat).wait().unwrap();
    let stat = group.stat(SERVER);
    assert!(stat.oom_kills.unwrap() > 0, "{stat:?}");
    entry.undo().unwrap();
}

#[test]
fn rejects_a_limit_below_current_usage_in_v1() {
    let Some(fixture) = Fixture::new("held", None) else {
        return;
    };
    let group = &fixture.group;
    if group.hierarchies().mode() != CgroupMode::V1 {
        println!("skipped: needs cgroup v1, which alone refuses");
        return;
    }
    let _no_swap = group.forbid_swap(SERVER).unwrap();
    // The script holds its memory until it is told to end.
    let hold = "x=$(head -c 20000000 /dev/zero | tr '\\0' x); echo; read y";
    let mut holder = start(group, Child::Server, hold);
    let mut line = [0];
    holder
        .stdout
        .as_mut()
        .unwrap()
        .read_exact(&mut line)
        .unwrap();
    let limit = MemoryPolicy::Hard("4MB".parse().unwrap());
    let refused = group.limit_memory(SERVER, limit).unwrap_err();
    assert!(matches!(refused, CgroupError::InUse { .. }), "{refused}");
    let throttle = MemoryPolicy::Throttle("4MB".parse().unwrap());
    let refused = group.limit_memory(Scope::Node, throttle).unwrap_err();
    assert!(
        matches!(refused, CgroupError::NoController { .. }),
        "{refused}"
    );
    holder.kill().unwrap();
    holder.wait().unwrap();
}

#[test]
fn a_process_that_runs_can_be_moved() {
    let Some(fixture) = Fixture::new("attach", None) else {
        return;
    };
    let mut sleeper = Command::new("sleep").arg("60").spawn().unwrap();
    let pid = sleeper.id() as i32;
    fixture.group.attach(Child::Client, pid).unwrap();
    assert_eq!(fixture.group.members(Child::Client).unwrap(), [pid]);
    assert!(fixture.group.attach(Child::Client, i32::MAX).is_err());
    fixture.group.remove().unwrap();
    sleeper.wait().unwrap();
}

#[test]
fn heals_the_cgroups_of_a_dead_owner() {
    let Some((group, journal, dir)) = make("heal", Some(0.5)) else {
        return;
    };
    let quota = CpuBandwidth::new(0.1, CpuBandwidth::FAULT_PERIOD).unwrap();
    let stands = group.set_quota(SERVER, quota).unwrap();
    let mut spinner = start(&group, Child::Server, SPIN);
    assert_eq!(journal::heal(dir.path()).unwrap().live.len(), 1);
    // The owner disappears without cleaning up.
    drop((stands, group, journal));
    let report = heal(dir.path());
    assert!(report.is_complete() && report.healed.len() == 2, "{report}");
    spinner.wait().unwrap();
    assert!(groups(&purpose("heal")).is_empty());
}

#[test]
fn a_name_that_is_taken_is_refused_and_left_alone() {
    let Some(fixture) = Fixture::new("taken", None) else {
        return;
    };
    let hierarchies = fixture.group.hierarchies();
    let spec = NodeSpec::unlimited(fixture.purpose.clone());
    let error = NodeCgroup::create(hierarchies, &spec, &fixture.journal).unwrap_err();
    assert!(error.to_string().contains("heal"), "{error}");
    assert!(groups(&fixture.purpose).len() >= hierarchies.bases().count());
}
