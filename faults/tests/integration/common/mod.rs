//! Real nodes for tests: a journal, cgroups with a budget, a server process, everything removed at the end.

pub(crate) mod network;
pub(crate) mod support;

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child as Process, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use depbench_faults::{
    Effect, Fault, FaultContext, FaultLink, FaultType, Flow, HelperProgram, Reading, Topology,
    effect, residue,
};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::Pid;
use node::cgroup::{
    CgroupController, CgroupMode, Child, CpuBandwidth, Hierarchies, NodeCgroup, NodeSpec,
};
use node::facts::{Capability, Facts};
use node::identity::ProcessId;
use node::journal::{Journal, NodeRef};
use node::loopdisk::{LoopDisk, LoopDiskSpec};
use node::tool::Tool;
use vocab::units::Bytes;

use support::skip;

/// Parses a fault in the syntax of experiment files.
pub(crate) fn kind(text: &str) -> FaultType {
    serde_yaml::from_str(text).unwrap()
}

/// Returns the error from preparing a fault that must be rejected.
pub(crate) fn refusal(text: &str, context: &FaultContext) -> String {
    match Fault::prepare(&kind(text), context) {
        Err(error) => error.to_string(),
        Ok(_) => panic!("{text} is not refused"),
    }
}

/// Asserts that the injection fails with an error that contains `reason`.
#[track_caller]
pub(crate) fn assert_not_injected(fault: &mut Fault, reason: &str) {
    let error = fault.inject().unwrap_err().to_string();
    assert!(error.contains(reason), "{}: {error}", fault.kind());
}

/// Returns the value of the named probe, which must be among the readings.
pub(crate) fn value(readings: &[Reading], name: &str) -> f64 {
    let found = readings.iter().find(|reading| reading.probe.name() == name);
    found
        .unwrap_or_else(|| panic!("no {name} in {readings:?}"))
        .value
}

/// One of the programs in `examples/`, which cargo builds with the tests.
pub(crate) fn example(name: &str) -> PathBuf {
    let test = std::env::current_exe().unwrap();
    let path = test.ancestors().nth(2).unwrap().join("examples").join(name);
    assert!(
        path.exists(),
        "{} is not built: run `cargo test -p depbench-faults`",
        path.display()
    );
    path
}

/// The program that stands in for `depbench`.
pub(crate) fn helper() -> HelperProgram {
    HelperProgram::new(example("fault_helper"), [])
}

/// Skips a test unless the machine has what it needs.
fn has(test: &str, has: bool, needs: &str) -> bool {
    if !has {
        skip(test, needs);
    }
    has
}

/// Whether a test is run by root.
pub(crate) fn is_root(test: &str) -> bool {
    has(test, nix::unistd::geteuid().is_root(), "needs root")
}

/// Whether cgroups can be made for a test.
pub(crate) fn has_cgroups(test: &str) -> bool {
    let has_mode = || Hierarchies::detect().mode() != CgroupMode::None;
    is_root(test) && has(test, has_mode(), "needs cgroups")
}

/// Whether a node can have a disk of its own in a test.
pub(crate) fn has_disks(test: &str) -> bool {
    let has_all = || {
        let facts = Facts::gather().unwrap();
        let io = facts.cgroups.has(CgroupController::Io);
        io && facts.loop_devices.is_yes() && facts.program(Tool::MkfsExt4).is_some()
    };
    let needs = "needs blkio, loop devices and mkfs.ext4";
    has_cgroups(test) && has(test, has_all(), needs)
}

/// Returns whether a capability is present, and reports the test as skipped otherwise.
pub(crate) fn is_yes(test: &str, answer: &Capability) -> bool {
    if let Some(reason) = answer.reason() {
        skip(test, reason);
    }
    answer.is_yes()
}

/// Whether a test is run by root, on a machine that has the given capability.
pub(crate) fn is_root_with(test: &str, fact: fn(&Facts) -> &Capability) -> bool {
    is_root(test) && is_yes(test, fact(&Facts::gather().unwrap()))
}

/// Returns a missing capability, which forces a test to use another backend.
pub(crate) fn unwanted() -> Capability {
    Capability::No("not wanted here".to_owned())
}

/// Runs `test` on a thread with a mount namespace of its own, which ends with it.
pub(crate) fn in_a_mount_namespace(test: impl FnOnce() + Send) {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            unshare(CloneFlags::CLONE_NEWNS).unwrap();
            let none: Option<&str> = None;
            mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none).unwrap();
            test();
        });
        thread.join().unwrap();
    });
}

/// Runs `test` in a mount namespace of its own, unless a node cannot have a disk there.
pub(crate) fn with_disks(name: &str, test: impl FnOnce() + Send) {
    if has_disks(name) {
        in_a_mount_namespace(test);
    }
}

/// A name that no other test uses.
pub(crate) fn run_name() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let number = COUNT.fetch_add(1, Ordering::Relaxed);
    format!("faults-{}-{number}", std::process::id())
}

/// A node with a journal of its own.
pub(crate) struct Rig {
    pub(crate) journal: Journal,
    pub(crate) group: Option<NodeCgroup>,
    pub(crate) servers: Vec<Server>,
    disk: Option<LoopDisk>,
    purpose: NodeRef,
    dir: tempfile::TempDir,
}

impl Rig {
    /// A node without cgroups.
    pub(crate) fn bare() -> Rig {
        let dir = tempfile::tempdir().unwrap();
        let purpose = NodeRef {
            run: run_name().parse().unwrap(),
            node: "s1".parse().unwrap(),
        };
        Rig {
            journal: Journal::open(dir.path(), &purpose).unwrap(),
            group: None,
            servers: Vec::new(),
            disk: None,
            purpose,
            dir,
        }
    }

    /// Creates a node with a budget of `cpus` CPUs.
    pub(crate) fn with_budget(cpus: f64) -> Rig {
        Rig::with_cgroup(Some(
            CpuBandwidth::new(cpus, CpuBandwidth::BUDGET_PERIOD).unwrap(),
        ))
    }

    /// Creates a node with a cgroup.
    pub(crate) fn with_cgroup(budget: Option<CpuBandwidth>) -> Rig {
        let mut rig = Rig::bare();
        let spec = NodeSpec {
            run: rig.purpose.run.clone(),
            node: rig.purpose.node.clone(),
            budget,
            cpus: None,
        };
        let hierarchies = Facts::gather().unwrap().cgroups;
        rig.group = Some(NodeCgroup::create(&hierarchies, &spec, &rig.journal).unwrap());
        rig
    }

    /// Creates a node with a CPU budget and a private disk. Call it within [`in_a_mount_namespace`].
    pub(crate) fn with_disk(cpus: f64) -> Rig {
        let mut rig = Rig::with_budget(cpus);
        let mount_point = rig.dir.path().join("disk");
        std::fs::create_dir(&mount_point).unwrap();
        let spec = LoopDiskSpec {
            size: Bytes(128 << 20),
            image_dir: rig.dir.path().to_owned(),
            mount_point,
        };
        rig.disk = Some(LoopDisk::create(&spec).unwrap());
        rig
    }

    /// Returns a directory on the node's disk.
    pub(crate) fn disk_dir(&self) -> PathBuf {
        match &self.disk {
            Some(disk) => disk.mount_point().to_owned(),
            None => self.dir.path().to_owned(),
        }
    }

    /// Starts a server in the node's group.
    pub(crate) fn serve(&mut self, mut command: Command) -> ProcessId {
        if let Some(group) = &self.group {
            group.admission(Child::Server).unwrap().admit(&mut command);
        }
        let server = Server(command.stdin(Stdio::null()).spawn().unwrap());
        let id = server.id();
        self.servers.push(server);
        id
    }

    /// Returns the context for faults on this node.
    pub(crate) fn context(&self) -> FaultContext {
        FaultContext {
            journal: self.journal.clone(),
            facts: Facts::gather().unwrap(),
            cgroup: self.group.clone(),
            servers: self.servers.iter().map(Server::id).collect(),
            disk: Some(self.disk_dir()),
            device: None,
            latency: None,
            restarter: None,
            link: None,
            flow: Flow::default(),
            topology: Topology::Hub,
            helper: helper(),
        }
    }

    /// Returns the context for faults on `link`.
    pub(crate) fn context_of_link(&self, link: FaultLink) -> FaultContext {
        FaultContext {
            link: Some(link),
            ..self.context()
        }
    }

    /// Prepares a fault on this node without injecting it.
    pub(crate) fn prepare(&self, text: &str) -> Fault {
        Fault::prepare(&kind(text), &self.context()).unwrap()
    }

    /// Returns the number of pending undos in the journal.
    pub(crate) fn applied(&self) -> usize {
        self.entries().len()
    }

    /// Returns the helpers for which the journal has a kill entry.
    pub(crate) fn helpers(&self) -> Vec<Pid> {
        let undos = self.entries().into_iter().map(|path| {
            let text = std::fs::read_to_string(path).unwrap();
            serde_json::from_str::<serde_json::Value>(&text).unwrap()
        });
        undos
            .filter_map(|entry| entry["undo"]["kill"]["process"]["pid"].as_i64())
            .map(|pid| Pid::from_raw(i32::try_from(pid).unwrap()))
            .collect()
    }

    fn entries(&self) -> Vec<PathBuf> {
        let dir = self.dir.path().join(self.journal.owner().to_string());
        let in_memory = std::fs::read_dir(dir.join("memory")).into_iter().flatten();
        let files = std::fs::read_dir(dir).unwrap().chain(in_memory).flatten();
        files
            .map(|file| file.path())
            .filter(|path| path.extension().is_some_and(|e| e == "json"))
            .collect()
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        self.servers.clear();
        if let Some(group) = &self.group {
            group.remove().unwrap();
        }
        if let Some(disk) = self.disk.take() {
            disk.unmount().unwrap();
        }
    }
}

/// A process that does not outlive its test.
pub(crate) struct Server(pub(crate) Process);

impl Server {
    pub(crate) fn id(&self) -> ProcessId {
        ProcessId::of(self.0.id() as i32).unwrap().unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may have been killed with its group, or have ended as it should.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A server that wants one whole CPU.
pub(crate) fn busy() -> Command {
    shell("while :; do :; done")
}

/// An idle server.
pub(crate) fn idle() -> Command {
    let mut command = Command::new("sleep");
    command.arg("300");
    command
}

/// A server that is a shell script.
pub(crate) fn shell(script: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    command
}

/// A server that writes into one file over and over, by `dd` with these options.
pub(crate) fn writing(file: &Path, options: &str) -> Command {
    let file = file.display();
    shell(&format!(
        "while :; do dd if=/dev/zero of={file} {options} 2>/dev/null; done"
    ))
}

/// A timeout that is generous even on a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

/// Waits until `condition` holds, and panics on timeout.
pub(crate) fn wait_for(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "{what} did not happen");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Probes until the readings are as they should be.
pub(crate) fn probe_until(
    fault: &mut Fault,
    what: &str,
    mut expected: impl FnMut(&[Reading]) -> bool,
) -> Vec<Reading> {
    let mut readings = Vec::new();
    wait_for(what, || {
        readings = fault.probe().unwrap();
        expected(&readings)
    });
    readings
}

/// Returns the verdict on whether the fault took effect.
pub(crate) fn judged(fault: &Fault, before: &[Reading], during: &[Reading]) -> Effect {
    effect(fault.kind(), before, during)
}

/// Probes the fault and asserts that it has left no residue.
#[track_caller]
pub(crate) fn assert_gone(fault: &mut Fault, before: &[Reading]) {
    let after = fault.probe().unwrap();
    assert_eq!(residue(fault.kind(), before, &after), None);
}

/// Probes until the readings prove the effect of a fault, and are also otherwise as expected.
pub(crate) fn until_confirmed(
    fault: &mut Fault,
    before: &[Reading],
    expected: impl Fn(&[Reading]) -> bool,
) -> Vec<Reading> {
    let kind = fault.kind().clone();
    let during = probe_until(fault, "the effect", |during| {
        let effect = effect(&kind, before, during);
        println!("{kind}: {effect}: {during:?}");
        effect == Effect::Confirmed && expected(during)
    });
    println!("{kind}: {before:?} before");
    during
}

/// Probes until the readings prove that nothing is left of a fault.
pub(crate) fn until_gone(fault: &mut Fault, before: &[Reading]) -> Vec<Reading> {
    let kind = fault.kind().clone();
    probe_until(fault, "the end of the fault", |after| {
        let left = residue(&kind, before, after);
        left.iter().for_each(|left| println!("not yet: {left}"));
        left.is_none()
    })
}

/// The state letter of a process.
pub(crate) fn state(process: ProcessId) -> char {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", process.pid)).unwrap();
    stat.rsplit_once(") ").unwrap().1.chars().next().unwrap()
}

/// Makes a server run on the first CPU only.
pub(crate) fn pinned(mut command: Command) -> Command {
    let mut set = nix::sched::CpuSet::new();
    set.set(0).unwrap();
    let myself = nix::unistd::Pid::from_raw(0);
    // SAFETY: between fork and exec only one system call is made.
    unsafe {
        command.pre_exec(move || Ok(nix::sched::sched_setaffinity(myself, &set)?));
    }
    command
}
