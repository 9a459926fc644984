//! All processes of a node's member: its main process, the daemons that have detached from it, and their descendants.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;

use nix::sys::signal::Signal;
use nix::unistd::{Pid, getsid};
use node::identity::ProcessId;
use node::procfs::{Listener, ProcessTree, Transport, ephemeral_ports, own_children, process_name};

use super::{ChildWatch, ProcessState, Processes, reap_one};
use crate::agent::wire::{ChildReport, ProcessGroup, ProcessNumber};

impl Processes {
    /// The orphans that the agent has inherited from its member, or from the commands that were run beside it.
    pub(in crate::agent) fn daemons(&self) -> Vec<i32> {
        if !self.hosts_member {
            return Vec::new();
        }
        // The helpers of faults share the agent's session, and each started process leads its own.
        let others = self
            .running
            .values()
            .filter(|running| running.spawn.group != ProcessGroup::Server);
        let foreign = Vec::from_iter(others.map(|running| running.pid).chain(getsid(None)));
        let mut children = own_children();
        children.retain(|pid| {
            let session = getsid(Some(Pid::from_raw(*pid)));
            !self.knows(*pid) && session.is_ok_and(|session| !foreign.contains(&session))
        });
        children
    }

    /// The processes from which all others of a group descend.
    pub(in crate::agent) fn roots(&self, group: ProcessGroup) -> Vec<i32> {
        let mut roots = self.pids(group);
        if group == ProcessGroup::Server {
            roots.extend(self.daemons());
        }
        roots
    }

    /// The addresses at which a server's processes listen for TCP.
    pub(in crate::agent) fn listeners(&self, process: ProcessNumber) -> Vec<SocketAddr> {
        self.held(process, &Listener::all())
    }

    /// The addresses at which other machines can reach a server's processes, except those that only await a reply over UDP.
    pub(in crate::agent) fn public_listeners(&self, process: ProcessNumber) -> Vec<SocketAddr> {
        let (mut all, ephemeral) = (Listener::all_with_udp(), ephemeral_ports());
        all.retain(
            |Listener {
                 transport, address, ..
             }| {
                let awaits_reply =
                    *transport == Transport::Udp && ephemeral.contains(&address.port());
                !address.ip().is_loopback() && !awaits_reply
            },
        );
        self.held(process, &all)
    }

    fn held(&self, process: ProcessNumber, listeners: &[Listener]) -> Vec<SocketAddr> {
        let main = self
            .running
            .get(&process)
            .map(|running| running.pid.as_raw());
        let own = trees(main.into_iter().chain(self.daemons()))
            .flat_map(|process| Listener::held_by(listeners, process.pid));
        Vec::from_iter(BTreeSet::from_iter(own.map(|listener| listener.address)))
    }

    /// Signals all processes of the member, and returns the names of their programs.
    pub(in crate::agent) fn signal_leftovers(
        &mut self,
        signal: Option<i32>,
    ) -> Result<Vec<String>, String> {
        let signal = signal.map(Signal::try_from).transpose();
        let signal = signal.map_err(|_| "there is no such signal")?;
        self.suspend_watch();
        // A zombie counts until it can be reaped, because its other threads may still hold its files and ports.
        for pid in self.daemons() {
            reap_one(Pid::from_raw(pid));
        }
        let roots = self.roots(ProcessGroup::Server);
        let mut names = BTreeSet::new();
        for process in Vec::from_iter(trees(roots)) {
            names.extend(process_name(process.pid).map(|name| name.escape_debug().to_string()));
            if let Some(signal) = signal {
                // A process that cannot be signalled stays on the list.
                let _refused = process.signal(signal);
            }
        }
        Ok(Vec::from_iter(names))
    }

    /// Starts to watch the children of a member that serves clients at `address`.
    pub(in crate::agent) fn watch_children(
        &mut self,
        process: ProcessNumber,
        address: SocketAddr,
        dir: &Path,
        oom_kills: u64,
    ) {
        let roots = self.roots(ProcessGroup::Server);
        let running = self.running.get(&process);
        let Some(running) = running.filter(|running| running.state == ProcessState::Runs) else {
            return;
        };
        self.watch.take_if(|(watched, _)| *watched != process);
        let (_, watch) = self
            .watch
            .get_or_insert_with(|| (process, ChildWatch::new(running.logs.clone())));
        watch.start(running.pid.as_raw(), &roots, address, dir, oom_kills);
    }

    pub(in crate::agent) fn is_watching(&self) -> bool {
        self.watch
            .as_ref()
            .is_some_and(|(_, watch)| watch.is_active())
    }

    /// See [`ChildWatch::poll`].
    pub(in crate::agent) fn poll_children(
        &mut self,
        is_killed: &dyn Fn(i32) -> bool,
        oom_kills: &dyn Fn() -> u64,
    ) {
        let roots = self.roots(ProcessGroup::Server);
        if let Some((process, watch)) = &mut self.watch {
            watch.poll(&roots, is_killed, oom_kills);
            if !self.running.contains_key(process) {
                watch.suspend();
            }
        }
    }

    pub(in crate::agent) fn child_report(&mut self, process: ProcessNumber) -> ChildReport {
        match &mut self.watch {
            Some((watched, watch)) if *watched == process => watch.report(),
            _ => ChildReport::default(),
        }
    }

    pub(super) fn suspend_watch(&mut self) {
        if let Some((_, watch)) = &mut self.watch {
            watch.suspend();
        }
    }
}

fn trees(roots: impl IntoIterator<Item = i32>) -> impl Iterator<Item = ProcessId> {
    let trees = roots
        .into_iter()
        .filter_map(|root| ProcessTree::under(root).ok());
    trees
        .flat_map(|tree| tree.processes)
        .map(|sample| sample.process)
}
