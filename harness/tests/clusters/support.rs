//! Shared utilities for the cluster tests.
#![expect(unreachable_pub, reason = "as if it were a crate of its own")]

pub mod bystander;
pub mod calls;
pub mod contention;
pub mod features;
pub mod freezable_disk;
pub mod kept;
pub mod lab;
pub mod leftovers;
pub mod live;
pub mod load;
pub mod nohup;
pub mod program;
pub mod repeat;
pub mod replicas;
mod skip;
pub mod small_disk;
mod stalls;
pub mod state;
pub mod store;
mod wait;

use std::num::NonZeroU8;
use std::path::Path;

use clusters::Node;
use clusters::agent::wire::{FaultOrder, ProcessGroup, Spawn, StdoutTarget};
use clusters::spec::{DiskSpec, LocalSpec, ModeSpec};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use node::facts::{Facts, IsolationSupport};
use testenv::MachineLock;
use vocab::ids::NodeName;
use vocab::units::Bytes;

pub use skip::{build_folder, needs_program, needs_root, skip};
pub use wait::{WAIT_TIMEOUT, wait_for, wait_until, wait_until_none};

/// The program under test.
pub const PROGRAM: &str = env!("CARGO_BIN_EXE_depbench");

/// The user ID of `nobody`.
pub const NOBODY: u32 = 65534;

/// Puts the program where a test needs it.
pub fn install_program(path: &Path) {
    if std::fs::hard_link(PROGRAM, path).is_err() {
        // Copy in another process. A child that a parallel test forks would inherit this process's open file for a while.
        let copied = std::process::Command::new("cp")
            .arg(PROGRAM)
            .arg(path)
            .status();
        assert!(copied.unwrap().success());
    }
}

/// A cluster whose disks are made quickly.
pub fn small(servers: u8, clients: u8, mode: ModeSpec) -> LocalSpec {
    let count = |n| NonZeroU8::new(n).unwrap();
    LocalSpec {
        mode,
        disk: DiskSpec::Own(Bytes(64 << 20)),
        ..LocalSpec::new(count(servers), count(clients))
    }
}

pub fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

pub fn spawn(name: &str, argv: &[&str]) -> Spawn {
    Spawn {
        user: None,
        name: name.into(),
        argv: argv.iter().map(ToString::to_string).collect(),
        env: Default::default(),
        group: ProcessGroup::Server,
        output: StdoutTarget::Log,
    }
}

/// A fault on a node, as on a command line.
pub fn order(node: &Node, fault: &str) -> FaultOrder {
    FaultOrder {
        fault: "slow".parse().unwrap(),
        kind: fault.parse().unwrap(),
        victim: node.name().clone(),
        address: node.address(),
        flow: faults::Flow::default(),
    }
}

/// Returns the command line that runs the ignored test at the path `test`, for use as a child process of another test.
pub fn helper(test: &str) -> Vec<String> {
    let program = std::env::current_exe().unwrap();
    let (_program, test) = test.split_once("::").unwrap();
    let arguments = ["--exact", test, "--ignored", "--nocapture", "--quiet"];
    let program = std::iter::once(program.to_str().unwrap());
    program.chain(arguments).map(str::to_owned).collect()
}

/// Moves this thread, and what it starts from now on, into a private mount namespace.
///
/// A test calls this before it mounts anything. Otherwise a namespace that another test creates meanwhile gets a copy of the
/// mount, which keeps the device busy after `umount`.
pub fn enter_private_mount_namespace() {
    unshare(CloneFlags::CLONE_NEWNS).unwrap();
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none).unwrap();
}

pub fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

/// Returns the local cluster modes that this machine supports.
fn modes(test: &str) -> Vec<ModeSpec> {
    let mut modes = vec![ModeSpec::Plain];
    match Facts::gather().unwrap().isolation {
        IsolationSupport::None(reason) => skip(test, &reason),
        _ => modes.push(ModeSpec::User),
    }
    if needs_root(test) {
        modes.push(ModeSpec::Root);
    }
    modes
}

/// Runs a test in every mode, side by side.
pub fn in_every_mode(test: &str, run: impl AsyncFn(ModeSpec) + Sync) {
    let run = &run;
    std::thread::scope(|scope| {
        for mode in modes(test) {
            scope.spawn(move || {
                // Two clusters of plain processes occasionally get the same loopback addresses.
                let plain = (mode == ModeSpec::Plain).then(|| MachineLock::acquire("loopback"));
                println!("{mode:?}");
                let mut runtime = tokio::runtime::Builder::new_current_thread();
                runtime.enable_all().build().unwrap().block_on(run(mode));
                drop(plain);
            });
        }
    });
}
