//! Finds the processes of a running cluster, so that tests can kill them.

use std::path::Path;

use clusters::StateDir;
use clusters::running;
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use node::identity::ProcessId;

use super::leftovers::{is_dead, namespaces_of, processes_in};
use super::{wait_until, wait_until_none};

/// The nodes of a cluster that is up.
pub struct Live {
    /// The name of each node and the PID of its agent.
    nodes: Vec<(String, i32)>,
    /// All processes in the nodes' namespaces. The namespaces' own IDs are not kept, because the kernel soon reuses them.
    inside: Vec<ProcessId>,
}

impl Live {
    /// The cluster of the only run whose name starts with `run`: its servers, its client, and the hub where there is one.
    pub fn find(state: &Path, run: &str) -> Live {
        let nodes = running::list(&StateDir::at(state).unwrap()).unwrap();
        let is_its = |name: &str| name == run || name.starts_with(&format!("{run}-"));
        let nodes: Vec<(String, i32)> = nodes
            .into_iter()
            .filter(|node| is_its(node.purpose.run.as_str()))
            .map(|node| (node.purpose.node.to_string(), node.agent.pid))
            .collect();
        assert!(!nodes.is_empty(), "no node of {run} is up");
        let own = namespaces_of(std::process::id() as i32);
        let namespaces = nodes.iter().flat_map(|(_, agent)| namespaces_of(*agent));
        let namespaces: Vec<String> = namespaces.filter(|name| !own.contains(name)).collect();
        let inside = processes_in(&namespaces).into_iter();
        let inside = inside.filter_map(|pid| ProcessId::of(pid).unwrap());
        Live {
            inside: inside.collect(),
            nodes,
        }
    }

    pub fn has(&self, node: &str) -> bool {
        self.nodes.iter().any(|(name, _)| name == node)
    }

    /// The agent of a node.
    pub fn agent(&self, node: &str) -> i32 {
        let found = self.nodes.iter().find(|(name, _)| name == node);
        found
            .unwrap_or_else(|| panic!("no {node} in {:?}", self.nodes))
            .1
    }

    pub fn agents(&self) -> Vec<i32> {
        self.nodes.iter().map(|(_, agent)| *agent).collect()
    }

    /// The processes that the agent of a node has started with this argument.
    pub fn started_with(&self, node: &str, argument: &str) -> Vec<i32> {
        let threads = std::fs::read_dir(format!("/proc/{}/task", self.agent(node))).unwrap();
        let read = |path| std::fs::read_to_string(path).unwrap_or_default();
        let children =
            String::from_iter(threads.map(|thread| read(thread.unwrap().path().join("children"))));
        let children = children.split_whitespace().filter(|pid| {
            let arguments = read(format!("/proc/{pid}/cmdline").into());
            arguments.split('\0').any(|other| other == argument)
        });
        children.map(|pid| pid.parse().unwrap()).collect()
    }

    /// The parent of each agent.
    pub fn guardians(&self) -> Vec<i32> {
        self.agents().into_iter().map(parent).collect()
    }

    /// Waits until all processes from the cluster's namespaces are gone. A killed process may remain visible for a moment.
    pub fn assert_all_gone(&self) {
        wait_until_none("processes of the cluster", || {
            // A zombie does not count as a leftover.
            let lives = |process: &&ProcessId| process.is_alive() && !is_dead(process.pid);
            self.inside
                .iter()
                .filter(lives)
                .copied()
                .collect::<Vec<_>>()
        });
    }
}

/// Kills all the processes before any of them can react, and waits until they are dead.
pub fn kill_at_once(pids: &[i32]) {
    let send = |pid: &i32, signal| kill(Pid::from_raw(*pid), signal);
    for pid in pids {
        send(pid, Signal::SIGSTOP).unwrap_or_else(|error| panic!("{pid}: {error}"));
    }
    for pid in pids {
        // Some die with their parent.
        assert!(matches!(
            send(pid, Signal::SIGKILL),
            Ok(()) | Err(Errno::ESRCH)
        ));
    }
    wait_until("they are dead", || pids.iter().all(|pid| is_dead(*pid)));
}

pub fn parent(pid: i32) -> i32 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let (_, fields) = stat.rsplit_once(')').unwrap();
    fields.split_whitespace().nth(1).unwrap().parse().unwrap()
}
