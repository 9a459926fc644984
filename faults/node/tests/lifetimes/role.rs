//! The roles in which the test binary runs as a child process to be killed.

use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use node::cgroup::{CgroupMode, Child, Hierarchies, NodeCgroup, NodeSpec};
use node::guardian::{self, GuardianHandle, GuardianOptions, NamespacePlan};
use node::identity::ProcessId;
use node::journal::{Journal, JournalEntry, Undo};

use crate::stage::purpose;

/// Runs the role that the environment names, if there is one.
pub(crate) fn play() -> Option<ExitCode> {
    let role = std::env::var("DEPBENCH_TEST_ROLE").ok()?;
    let dir = PathBuf::from(std::env::var_os("DEPBENCH_TEST_DIR").unwrap());
    Some(match role.as_str() {
        "traced" => traced(&dir),
        "holder" => holder(&dir),
        "shared" => agent(&dir, NamespacePlan::shared()),
        "isolated" => agent(&dir, NamespacePlan::isolated()),
        "as-user" => agent(&dir, NamespacePlan::isolated_as_user()),
        "adopts" => adopts(&dir),
        role => panic!("no role {role}"),
    })
}

/// Creates two journaled directories, undoes the second, and leaves the first pending.
fn traced(dir: &Path) -> ExitCode {
    // SAFETY: asks to be traced by the parent, and stops for it.
    unsafe {
        libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0);
        libc::raise(libc::SIGSTOP);
    }
    let journal = Journal::open(&dir.join("state/journal"), &purpose(dir)).unwrap();
    let _stands = make(&journal, dir.join("depbench-a"));
    make(&journal, dir.join("depbench-b")).undo().unwrap();
    ExitCode::SUCCESS
}

/// Holds a journal with one entry until its standard input ends.
fn holder(dir: &Path) -> ExitCode {
    let journal = Journal::open(&dir.join("state/journal"), &purpose(dir)).unwrap();
    let _stands = make(&journal, dir.join("depbench-held"));
    println!("ready");
    wait_for_input();
    ExitCode::SUCCESS
}

/// Makes a directory, whose removal is in the journal first.
fn make(journal: &Journal, path: PathBuf) -> JournalEntry {
    let undo = Undo::RemoveDir { path: path.clone() };
    let entry = journal.record(undo).unwrap();
    std::fs::create_dir(path).unwrap();
    entry
}

fn options(dir: &Path, namespaces: NamespacePlan) -> GuardianOptions {
    GuardianOptions {
        journal: dir.join("state/journal"),
        purpose: purpose(dir),
        namespaces,
    }
}

/// An agent with a guardian: makes a directory and a cgroup, starts a process that slips away into a session of its own, and does as
/// it is told: `g` says goodbye with status 7, `c` closes standard output, `?` tells whether the guardian lives.
fn agent(dir: &Path, namespaces: NamespacePlan) -> ExitCode {
    let side = match guardian::start(&options(dir, namespaces)) {
        Ok(side) => side,
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::FAILURE;
        }
    };
    let stands = make(&side.journal, dir.join("depbench-agent"));
    let mut runaway = Command::new("sh");
    runaway
        .args(["-c", "setsid sleep 60 > /dev/null 2>&1 & exit"])
        .stdin(Stdio::null());
    let _group = group(&side, dir, &mut runaway);
    runaway.spawn().unwrap().wait().unwrap();
    println!("ready");
    loop {
        match wait_for_input() {
            b'g' => {
                stands.undo().unwrap();
                side.goodbye();
                return ExitCode::from(7);
            }
            b'c' => {
                std::io::stdout().flush().unwrap();
                // SAFETY: nothing is written to standard output after this.
                unsafe { libc::close(1) };
            }
            b'?' => println!("guardian {}\nready", side.is_alive()),
            // Standard input ended: stay, to be killed.
            _ => std::thread::sleep(std::time::Duration::from_secs(60)),
        }
    }
}

/// An agent with a guardian that adopts the process in `DEPBENCH_TEST_PID`, and waits to be killed.
fn adopts(dir: &Path) -> ExitCode {
    let pid = std::env::var("DEPBENCH_TEST_PID").unwrap().parse().unwrap();
    let side = guardian::start(&options(dir, NamespacePlan::shared())).unwrap();
    let spec = NodeSpec::unlimited(purpose(dir));
    let process = ProcessId::of(pid).unwrap().unwrap();
    let _held = NodeCgroup::adopt(&Hierarchies::detect(), &spec, &side.journal, process).unwrap();
    println!("ready");
    loop {
        std::thread::sleep(std::time::Duration::from_secs(60));
    }
}

/// Makes `command` start in one of the agent's cgroups, if cgroups are available.
fn group(side: &GuardianHandle, dir: &Path, command: &mut Command) -> Option<NodeCgroup> {
    let hierarchies = Hierarchies::detect();
    if hierarchies.mode() == CgroupMode::None {
        return None;
    }
    let spec = NodeSpec::unlimited(purpose(dir));
    let group = NodeCgroup::create(&hierarchies, &spec, &side.journal).unwrap();
    group.admission(Child::Server).unwrap().admit(command);
    Some(group)
}

fn wait_for_input() -> u8 {
    let mut byte = [0];
    match std::io::stdin().read(&mut byte).unwrap() {
        0 => 0,
        _ => byte[0],
    }
}
