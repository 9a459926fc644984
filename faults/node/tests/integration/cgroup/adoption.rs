//! Tests moving existing processes into our cgroups and back.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child as Process, Command, Stdio};
use std::time::Duration;

use nix::sys::signal::Signal;
use node::cgroup::{CgroupError, CgroupMode, Child, Hierarchies, NodeCgroup, NodeSpec};
use node::identity::ProcessId;
use node::journal::{Journal, NodeRef};
use tempfile::TempDir;

use super::{eventually, groups, heal, purpose};

/// An unrelated process with three threads. In cgroup v1 one thread has its own cgroup, and in v2 the process is alone
/// in a scope.
struct Bystander {
    process: Process,
    own_group: Option<PathBuf>,
    scope: PathBuf,
}

impl Bystander {
    fn start(hierarchies: &Hierarchies) -> Bystander {
        // On request, the program forks a child and prints its ID.
        let program = "import os,sys,threading,time
for _ in range(2): threading.Thread(target=lambda: time.sleep(600), daemon=True).start()
print('up', flush=True)
for line in sys.stdin:
    child = os.fork()
    if child == 0:
        time.sleep(600); os._exit(0)
    print(child, flush=True)
";
        let mut process = Command::new("python3")
            .args(["-c", program])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        line(&mut process);
        let mut bases = hierarchies.bases();
        let v2 = bases.find(|base| base.join("cgroup.controllers").exists());
        let mut bystander = Bystander {
            scope: v2.unwrap().join(format!("stranger-{}.scope", process.id())),
            process,
            own_group: None,
        };
        fs::create_dir(&bystander.scope).unwrap();
        let procs = bystander.scope.join("cgroup.procs");
        fs::write(procs, bystander.pid().to_string()).unwrap();
        if hierarchies.mode() == CgroupMode::V1 {
            let group = PathBuf::from(format!("/sys/fs/cgroup/cpu/stranger-{}", bystander.pid()));
            fs::create_dir(&group).unwrap();
            bystander.own_group = Some(group.clone());
            let last = *bystander.threads().last().unwrap();
            fs::write(group.join("tasks"), last.to_string()).unwrap();
        }
        bystander
    }

    fn pid(&self) -> i32 {
        self.process.id() as i32
    }

    fn threads(&self) -> Vec<i32> {
        let entries = fs::read_dir(format!("/proc/{}/task", self.pid())).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name());
        let numbers = names.map(|name| name.to_str().unwrap().parse().unwrap());
        let mut threads: Vec<i32> = numbers.collect();
        threads.sort_unstable();
        threads
    }

    /// The groups of each thread.
    fn places(&self) -> Vec<String> {
        let read = |thread: &i32| fs::read_to_string(format!("/proc/{thread}/cgroup")).unwrap();
        self.threads().iter().map(read).collect()
    }

    /// Returns the processes in the scope. systemd removes a scope as soon as it is empty.
    fn in_scope(&self) -> Vec<i32> {
        let text = fs::read_to_string(self.scope.join("cgroup.procs")).unwrap();
        text.lines().map(|line| line.parse().unwrap()).collect()
    }

    fn fork(&mut self) -> ProcessId {
        writeln!(self.process.stdin.as_mut().unwrap()).unwrap();
        let child = line(&mut self.process).trim().parse().unwrap();
        ProcessId::of(child).unwrap().unwrap()
    }

    fn end(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

impl Drop for Bystander {
    fn drop(&mut self) {
        let _ended_before = self.process.kill();
        let _status = self.process.wait();
        for group in self.own_group.iter().chain([&self.scope]) {
            // This cannot succeed if a failed test has left a process inside.
            for _ in 0..12_000 {
                if fs::remove_dir(group).is_ok() || !group.exists() {
                    break;
                }
                std::thread::sleep(Duration::from_millis(10));
            }
        }
    }
}

fn line(process: &mut Process) -> String {
    let mut line = String::new();
    let mut out = BufReader::new(process.stdout.as_mut().unwrap());
    out.read_line(&mut line).unwrap();
    line
}

/// An unrelated process, and a node that may adopt it.
struct Stage {
    hierarchies: Hierarchies,
    purpose: NodeRef,
    bystander: Bystander,
    process: ProcessId,
    dir: TempDir,
}

impl Stage {
    fn new(run: &str) -> Option<Stage> {
        let hierarchies = super::hierarchies()?;
        if Command::new("python3").arg("-V").output().is_err() {
            println!("skipped: no python3");
            return None;
        }
        let bystander = Bystander::start(&hierarchies);
        Some(Stage {
            process: ProcessId::of(bystander.pid()).unwrap().unwrap(),
            hierarchies,
            purpose: purpose(run),
            bystander,
            dir: tempfile::tempdir().unwrap(),
        })
    }

    fn journal(&self) -> Journal {
        Journal::open(self.dir.path(), &self.purpose).unwrap()
    }

    fn adopt(&self, purpose: &NodeRef, journal: &Journal) -> Result<NodeCgroup, CgroupError> {
        let spec = NodeSpec::unlimited(purpose.clone());
        NodeCgroup::adopt(&self.hierarchies, &spec, journal, self.process)
    }

    fn adopted(&self) -> (NodeCgroup, Journal) {
        let journal = self.journal();
        (self.adopt(&self.purpose, &journal).unwrap(), journal)
    }

    /// Like `adopted`, but also returns the placeholder that waits in the scope.
    fn adopted_with_placeholder(&self) -> (NodeCgroup, Journal, ProcessId) {
        let (group, journal) = self.adopted();
        let [placeholder] = self.bystander.in_scope()[..] else {
            panic!("one keeps the scope: {:?}", self.bystander.in_scope());
        };
        assert_ne!(placeholder, self.bystander.pid());
        let placeholder = ProcessId::of(placeholder).unwrap().unwrap();
        (group, journal, placeholder)
    }

    fn assert_nothing_left(&self) {
        assert_eq!(groups(&self.purpose), Vec::<PathBuf>::new());
    }
}

#[test]
fn every_thread_comes_back_to_its_own_group_and_nothing_is_killed() {
    let Some(mut stage) = Stage::new("adopt") else {
        return;
    };
    let before = stage.bystander.places();
    let (group, journal) = stage.adopted();
    let members = group.members(Child::Server).unwrap();
    assert!(members.contains(&stage.bystander.pid()), "{members:?}");
    let inside = stage.bystander.places();
    assert!(
        inside.iter().all(|place| place.contains("depbench-")),
        "{inside:?}"
    );
    // A second run cannot adopt the same process.
    let again = stage.adopt(&purpose("adopt2"), &journal).unwrap_err();
    assert!(again.to_string().contains("a depbench run"), "{again}");
    let born = stage.bystander.fork();

    group.remove().unwrap();
    assert_eq!(stage.bystander.places(), before);
    assert!(born.is_alive(), "what it forked meanwhile was killed");
    let of_child = fs::read_to_string(format!("/proc/{}/cgroup", born.pid)).unwrap();
    assert!(!of_child.contains("depbench-"), "{of_child}");
    born.signal(Signal::SIGKILL).unwrap();
    stage.assert_nothing_left();
    journal.close().unwrap();
}

#[test]
fn heal_releases_processes_adopted_by_a_killed_owner() {
    let Some(mut stage) = Stage::new("adopt-heal") else {
        return;
    };
    let before = stage.bystander.places();
    // Simulate a crash, which releases the lock and leaves the entries pending.
    drop(stage.adopted());
    let report = heal(stage.dir.path());
    assert!(report.is_complete(), "{report}");
    assert_eq!(stage.bystander.places(), before);
    stage.assert_nothing_left();

    // A process that has ended is rejected, without leaving partial changes.
    stage.bystander.end();
    let journal = stage.journal();
    assert!(stage.adopt(&stage.purpose, &journal).is_err());
    stage.assert_nothing_left();
    journal.close().unwrap();
}

#[test]
fn the_group_of_an_adopted_process_is_never_empty() {
    let Some(mut stage) = Stage::new("adopt-scope") else {
        return;
    };
    let (group, journal, placeholder) = stage.adopted_with_placeholder();
    group.remove().unwrap();
    assert_eq!(stage.bystander.in_scope(), [stage.bystander.pid()]);
    assert!(!placeholder.is_alive());
    journal.close().unwrap();

    // The placeholder outlives its creator, and the next heal ends it.
    let (group, journal, placeholder) = stage.adopted_with_placeholder();
    drop((group, journal));
    assert!(placeholder.is_alive());
    let report = heal(stage.dir.path());
    assert!(report.is_complete() && report.healed.len() == 1, "{report}");
    assert_eq!(stage.bystander.in_scope(), [stage.bystander.pid()]);
    assert!(!placeholder.is_alive());

    // The placeholder exits when the adopted process does.
    let (group, journal, _) = stage.adopted_with_placeholder();
    stage.bystander.end();
    eventually(|| stage.bystander.in_scope().is_empty().then_some(()));
    group.remove().unwrap();
    journal.close().unwrap();
}

#[test]
fn reports_once_that_a_process_cannot_be_moved_back() {
    let Some(stage) = Stage::new("adopt-stray") else {
        return;
    };
    let (group, journal, placeholder) = stage.adopted_with_placeholder();
    // Stop the scope from outside, as `systemctl stop` does.
    placeholder.signal(Signal::SIGTERM).unwrap();
    eventually(|| fs::remove_dir(&stage.bystander.scope).ok());
    let told = group.remove().unwrap_err().to_string();
    assert!(
        told.contains("its own group") && told.contains("was removed"),
        "{told}"
    );
    assert!(stage.process.is_alive());
    stage.assert_nothing_left();
    drop((group, journal));
    let report = heal(stage.dir.path());
    assert!(report.is_complete(), "{report}");
}
