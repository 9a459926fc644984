//! However an agent ends, nothing of it is left.

use std::io::{Read, Write};
use std::os::unix::process::CommandExt;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Child, ChildStdin};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use node::cgroup::{CgroupMode, Hierarchies, groups_named};
use node::guardian::Receipt;
use node::identity::ProcessId;
use node::journal::{self, NodeRef};
use node::procfs::ProcessTree;

use crate::Test;
use crate::stage::{Stage, children, eventually, is_root, purpose, ready};

pub(crate) const TESTS: &[Test] = tests![
    heals_after_a_killed_agent,
    heals_after_a_killed_isolated_agent,
    heals_after_an_agent_in_a_user_namespace,
    an_agent_that_says_goodbye_exits_cleanly,
    a_guardian_ignores_terminal_signals,
    the_next_heal_cleans_up_after_a_killed_agent_and_guardian,
    only_the_agent_holds_standard_output,
];

/// A guardian's agent, and a process that has detached from that agent.
struct Cast {
    guardian: Child,
    input: ChildStdin,
    agent: ProcessId,
    runaway: ProcessId,
}

impl Cast {
    fn of(mut guardian: Child) -> Cast {
        ready(&mut guardian);
        let id = guardian.id();
        let is_sleep = |process: &ProcessId| {
            std::fs::read_to_string(format!("/proc/{}/comm", process.pid))
                .is_ok_and(|name| name.trim() == "sleep")
        };
        let tree = || ProcessTree::under(id as i32).unwrap().processes;
        let mut runaway = None;
        eventually("the runaway sleeps", || {
            runaway = tree().iter().map(|sample| sample.process).find(is_sleep);
            runaway.is_some()
        });
        let agent = children(id)
            .into_iter()
            .find(|child| Some(*child) != runaway);
        Cast {
            input: guardian.stdin.take().unwrap(),
            guardian,
            agent: agent.unwrap(),
            runaway: runaway.unwrap(),
        }
    }

    fn tell(&mut self, what: u8) {
        self.input.write_all(&[what]).unwrap();
    }

    /// A complete undo needs no message.
    fn assert_only_a_receipt(&mut self) {
        let said = Receipt::split(&self.errors());
        assert_eq!(said, (Some(Receipt::Undone), String::new()));
    }

    fn errors(&mut self) -> String {
        let mut text = String::new();
        self.guardian
            .stderr
            .as_mut()
            .unwrap()
            .read_to_string(&mut text)
            .unwrap();
        text
    }
}

/// The agent's cgroups that exist.
fn groups(stage: &Stage) -> Vec<PathBuf> {
    let NodeRef { run, node } = purpose(stage.dir());
    groups_named(&format!("depbench-{run}-{node}"))
}

fn killed_and_healed(stage: &Stage, role: &str) {
    let mut cast = Cast::of(stage.command(role).spawn().unwrap());
    assert!(stage.tagged("agent").exists());
    let made = groups(stage).len();
    assert_eq!(made > 0, Hierarchies::detect().mode() != CgroupMode::None);
    cast.agent.signal(Signal::SIGKILL).unwrap();
    let status = cast.guardian.wait().unwrap();
    assert_eq!(status.code(), Some(128 + 9), "{}", cast.errors());
    assert!(!stage.tagged("agent").exists());
    assert!(!cast.runaway.is_alive(), "what slipped away is dead");
    assert!(stage.owners().is_empty(), "{:?}", stage.owners());
    assert!(groups(stage).is_empty(), "{:?}", groups(stage));
    cast.assert_only_a_receipt();
}

fn heals_after_a_killed_agent() {
    killed_and_healed(&Stage::new(), "shared");
}

fn heals_after_a_killed_isolated_agent() {
    if !is_root() {
        println!("skipped: namespaces of an own need root");
        return;
    }
    killed_and_healed(&Stage::new(), "isolated");
}

fn heals_after_an_agent_in_a_user_namespace() {
    let stage = Stage::new();
    let mut command = stage.command("as-user");
    if is_root() {
        let nobody = 65534;
        std::os::unix::fs::chown(stage.dir(), Some(nobody), Some(nobody)).unwrap();
        command.uid(nobody).gid(nobody);
    }
    let facts = node::facts::Facts::gather().unwrap();
    if let node::facts::IsolationSupport::None(reason) = facts.isolation {
        println!("skipped: {reason}");
        return;
    }
    let mut cast = Cast::of(command.spawn().unwrap());
    cast.agent.signal(Signal::SIGKILL).unwrap();
    assert_eq!(cast.guardian.wait().unwrap().code(), Some(137));
    assert!(!stage.tagged("agent").exists() && !cast.runaway.is_alive());
    assert!(stage.owners().is_empty());
}

fn an_agent_that_says_goodbye_exits_cleanly() {
    let stage = Stage::new();
    let mut cast = Cast::of(stage.command("shared").spawn().unwrap());
    cast.tell(b'g');
    assert_eq!(cast.guardian.wait().unwrap().code(), Some(7));
    cast.assert_only_a_receipt();
    assert!(!cast.runaway.is_alive() && stage.owners().is_empty());
}

fn a_guardian_ignores_terminal_signals() {
    let stage = Stage::new();
    let mut cast = Cast::of(stage.command("shared").spawn().unwrap());
    let guardian = Pid::from_raw(cast.guardian.id() as i32);
    for signal in [
        Signal::SIGINT,
        Signal::SIGTERM,
        Signal::SIGHUP,
        Signal::SIGQUIT,
    ] {
        kill(guardian, signal).unwrap();
    }
    assert_eq!(
        nix::unistd::getsid(Some(guardian)).unwrap(),
        guardian,
        "leads a session"
    );
    // The agent itself does not ignore the signal.
    cast.agent.signal(Signal::SIGTERM).unwrap();
    assert_eq!(cast.guardian.wait().unwrap().code(), Some(128 + 15));
    assert!(!stage.tagged("agent").exists());
}

fn the_next_heal_cleans_up_after_a_killed_agent_and_guardian() {
    let stage = Stage::new();
    let mut cast = Cast::of(stage.command("shared").spawn().unwrap());
    cast.tell(b'?');
    assert_eq!(ready(&mut cast.guardian), ["guardian true"]);
    cast.guardian.kill().unwrap();
    assert_eq!(cast.guardian.wait().unwrap().signal(), Some(9));
    cast.tell(b'?');
    assert_eq!(ready(&mut cast.guardian), ["guardian false"]);
    let report = journal::heal(&stage.journal()).unwrap();
    assert_eq!(
        (report.healed.len(), report.live.len()),
        (0, 1),
        "the agent holds the lock"
    );
    cast.agent.signal(Signal::SIGKILL).unwrap();
    eventually("the agent ends", || !cast.agent.is_alive());
    let report = journal::heal(&stage.journal()).unwrap();
    assert!(report.is_complete() && report.live.is_empty(), "{report}");
    assert!(!stage.tagged("agent").exists() && stage.owners().is_empty());
    assert!(groups(&stage).is_empty(), "{:?}", groups(&stage));
    // Without guardian, namespace and cgroup, nothing ties this process to the agent.
    cast.runaway.signal(Signal::SIGKILL).unwrap();
}

fn only_the_agent_holds_standard_output() {
    let stage = Stage::new();
    let mut cast = Cast::of(stage.command("shared").spawn().unwrap());
    cast.tell(b'c');
    let mut rest = String::new();
    cast.guardian
        .stdout
        .as_mut()
        .unwrap()
        .read_to_string(&mut rest)
        .unwrap();
    assert_eq!(rest, "", "end of file although the guardian lives");
    assert!(cast.guardian.try_wait().unwrap().is_none());
    cast.tell(b'g');
    assert_eq!(cast.guardian.wait().unwrap().code(), Some(7));
}
