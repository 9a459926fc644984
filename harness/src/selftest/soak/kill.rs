use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// The component that must undo the changes of a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Healer {
    /// The agents, because their controller or guardian is dead or silent.
    Agent,
    /// The guardians, because their agents are dead.
    Guardian,
    /// `depbench heal`, because all are dead.
    Heal,
}

/// The processes that are killed in a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KillTarget {
    /// The controller is killed.
    Controller,
    /// The link between controller and agents: the controller is stopped for longer than the lease.
    Link,
    /// The guardians are killed.
    Guardians,
    /// The agents are killed.
    Agents,
    /// Controller and agents are killed at once.
    ControllerAndAgents,
    /// Controller, agents and guardians are killed at once.
    All,
}

impl KillTarget {
    /// All variants. [`KillTarget::All`] is listed twice, so that `depbench heal` gets enough rounds.
    pub(super) const ALL: [KillTarget; 7] = [
        KillTarget::Controller,
        KillTarget::Link,
        KillTarget::Guardians,
        KillTarget::Agents,
        KillTarget::ControllerAndAgents,
        KillTarget::All,
        KillTarget::All,
    ];

    /// Returns the component that must undo the changes afterwards.
    pub(super) fn healer(self) -> Healer {
        match self {
            KillTarget::Controller | KillTarget::Link | KillTarget::Guardians => Healer::Agent,
            KillTarget::Agents | KillTarget::ControllerAndAgents => Healer::Guardian,
            KillTarget::All => Healer::Heal,
        }
    }

    /// Returns whether the controller survives.
    pub(super) fn spares_controller(self) -> bool {
        matches!(
            self,
            KillTarget::Link | KillTarget::Guardians | KillTarget::Agents
        )
    }
}

impl fmt::Display for KillTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            KillTarget::Controller => "kill -9 controller",
            KillTarget::Link => "link cut",
            KillTarget::Guardians => "kill -9 guardians",
            KillTarget::Agents => "kill -9 agents",
            KillTarget::ControllerAndAgents => "kill -9 controller, agents",
            KillTarget::All => "kill -9 all",
        })
    }
}

impl fmt::Display for Healer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Healer::Agent => "agents (controller, guardian killed; link cut)",
            Healer::Guardian => "guardians (agents killed)",
            Healer::Heal => "depbench heal (all killed)",
        })
    }
}

/// The guardians and agents of one controller.
#[derive(Debug, Default, PartialEq)]
struct AgentTree {
    guardians: Vec<i32>,
    agents: Vec<i32>,
}

/// Kills the target; returns when its processes are dead.
pub(super) fn kill_target(target: KillTarget, controller: i32) {
    let tree = AgentTree::of(controller);
    match target {
        KillTarget::Controller => kill_together(&[controller]),
        KillTarget::Link => signal(controller, Signal::SIGSTOP),
        KillTarget::Guardians => kill_together(&tree.guardians),
        KillTarget::Agents => kill_together(&tree.agents),
        KillTarget::ControllerAndAgents => {
            kill_together(&[&tree.agents[..], &[controller]].concat());
        }
        KillTarget::All => {
            // A stopped process starts no others.
            signal(controller, Signal::SIGSTOP);
            let mut tree = AgentTree::of(controller);
            for _ in 0..20 {
                for pid in tree.guardians.iter().chain(&tree.agents) {
                    signal(*pid, Signal::SIGSTOP);
                }
                std::thread::sleep(Duration::from_millis(5));
                let now = AgentTree::of(controller);
                if now == tree {
                    break;
                }
                tree = now;
            }
            kill_together(&[&tree.guardians[..], &tree.agents, &[controller]].concat());
        }
    }
}

impl AgentTree {
    /// Guardians are children of the controller that were started as `agent`. Agents are the children of guardians.
    fn of(controller: i32) -> AgentTree {
        let mut children: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for pid in pids() {
            if let Some((_, parent)) = stat(pid).filter(|_| is_agent(pid)) {
                children.entry(parent).or_default().push(pid);
            }
        }
        let guardians = children.remove(&controller).unwrap_or_default();
        let agents = guardians
            .iter()
            .filter_map(|guardian| children.remove(guardian))
            .flatten()
            .collect();
        AgentTree { guardians, agents }
    }
}

/// All processes of this machine.
pub(super) fn pids() -> impl Iterator<Item = i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn is_agent(pid: i32) -> bool {
    let cmdline = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    cmdline.split(|byte| *byte == 0).nth(1) == Some(b"agent".as_slice())
}

/// The state of a process, as `ps` shows it, and its parent; `None` once it is gone.
pub(super) fn stat(pid: i32) -> Option<(char, i32)> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, fields) = stat.rsplit_once(") ")?;
    let mut fields = fields.split(' ');
    Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}

/// Returns whether a process has exited; it may still be a zombie.
pub(super) fn is_dead(pid: i32) -> bool {
    stat(pid).is_none_or(|(state, _)| matches!(state, 'Z' | 'X'))
}

/// Kills all processes at once, so that none can react to the death of another.
fn kill_together(pids: &[i32]) {
    for kind in [Signal::SIGSTOP, Signal::SIGKILL] {
        for pid in pids {
            signal(*pid, kind);
        }
    }
    let deadline = Instant::now() + Duration::from_secs(30);
    while pids.iter().any(|pid| !is_dead(*pid)) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(1));
    }
}

fn signal(pid: i32, signal: Signal) {
    // The process may have ended by itself.
    let _gone = kill(Pid::from_raw(pid), signal);
}
