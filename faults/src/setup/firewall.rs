//! Keeps every machine that is not a node away from the ports of a node's programs.
//!
//! Nobody knows in advance on which ports a system will listen, and a rule that follows a listener comes too late. So all ports
//! are closed to other machines, except those at which a program that is not ours listens. These are looked up once a second,
//! which is when a TCP client repeats its first packet.

mod rules;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use node::journal::{Journal, Undo};
use node::procfs::{Listener, ephemeral_ports};
use node::tool::iptables::{Chain, ChainName, FilterTool, Hook, Table};

use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::net::filter;
use crate::net::flow::{chain_name, versions};
use rules::Policy;

const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// Firewalls of the machine rarely flush this table, and no rule of theirs that accepts a packet can bypass it.
const TABLE: Table = Table::Mangle;

/// The thread that keeps a node's rules up to date. Dropping this ends the thread. The rules stay until the journal is undone,
/// so that they outlast the node's programs.
#[derive(Debug)]
pub struct Firewall {
    running: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Firewall {
    /// Admits only `nodes` to the programs of this PID namespace. `ssh_port` stays open even while nobody listens there, so that
    /// a later `heal` can always log in. `in_force` learns when the first rules are in force, or why there are none.
    pub fn start(
        nodes: BTreeSet<IpAddr>,
        ssh_port: Option<u16>,
        journal: &Journal,
        in_force: impl FnOnce(Result<(), FaultError>) + Send + 'static,
    ) -> Firewall {
        let mut filter = PortFilter {
            nodes,
            ssh_port,
            journal: journal.in_memory(),
            is_ours: BTreeMap::new(),
            current: None,
            chains: Vec::new(),
        };
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            let first = filter.refresh();
            let works = first.is_ok();
            in_force(first);
            while works && stopped.recv_timeout(REFRESH_INTERVAL) == Err(RecvTimeoutError::Timeout)
            {
                // The earlier rules stay in force, and the next round tries again.
                let _failed = filter.refresh();
            }
        });
        Firewall {
            running: Some((stop, thread)),
        }
    }
}

impl Drop for Firewall {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            let _panicked = thread.join();
        }
    }
}

struct PortFilter {
    nodes: BTreeSet<IpAddr>,
    ssh_port: Option<u16>,
    journal: Journal,
    /// Whether each listener of the machine belongs to one of the node's programs.
    is_ours: BTreeMap<Listener, bool>,
    current: Option<(Policy, AppliedChanges)>,
    /// The chains of the current policy, each with its name.
    chains: Vec<(Chain, ChainName)>,
}

impl PortFilter {
    /// Replaces the rules if the listeners have changed, or a reload of the machine's firewall has removed them.
    /// The new ones are added first, so there is no moment without rules.
    fn refresh(&mut self) -> Result<(), FaultError> {
        self.classify();
        let sockets = self.is_ours.iter();
        let sockets = sockets.map(|(socket, is_ours)| (socket.transport, socket.address, *is_ours));
        let policy = Policy::new(&self.nodes, self.ssh_port, ephemeral_ports(), sockets);
        if matches!(&self.current, Some((current, _)) if *current == policy)
            && !self.chains.iter().any(is_lost)
        {
            return Ok(());
        }
        let mut applied = AppliedChanges::new(&self.journal);
        self.chains = self.install(&policy, &mut applied).inspect_err(|_| {
            // An undo that fails stays in the journal.
            let _kept = applied.undo();
        })?;
        let earlier = self.current.replace((policy, applied));
        earlier.map_or(Ok(()), |(_, mut earlier)| earlier.undo())
    }

    /// Finds out whose the new listeners are. One that is closed or handed to another process during a search would seem to
    /// be somebody else's, so it must be missed twice and still exist afterwards.
    fn classify(&mut self) {
        let mut present = BTreeSet::from_iter(Listener::all_with_udp());
        let mut new = Vec::from_iter(present.iter().copied());
        new.retain(|socket| !self.is_ours.contains_key(socket));
        if !new.is_empty() {
            let held = Listener::held_here(&new).chain(Listener::held_here(&new));
            let held = BTreeSet::from_iter(held);
            self.is_ours
                .extend(new.iter().map(|socket| (*socket, held.contains(socket))));
            present = BTreeSet::from_iter(Listener::all_with_udp());
        }
        self.is_ours.retain(|socket, _| present.contains(socket));
    }

    fn install(
        &self,
        policy: &Policy,
        applied: &mut AppliedChanges,
    ) -> Result<Vec<(Chain, ChainName)>, FaultError> {
        // The agents of one machine all have the process ID 1.
        let unique = RandomState::new().hash_one(()) as u32;
        let name = chain_name(&format!("in-{unique:x}"));
        let mut chains = Vec::new();
        for version in versions() {
            let chain = Chain::new(TABLE, Hook::Input, name.clone()).of(version);
            if chain.creates_table() {
                let table = TABLE;
                let _stands = self.journal.record(Undo::DeleteTable { version, table })?;
            }
            let chain = filter::install(&chain, applied, |tool| policy.rules(version, tool))?;
            chains.push((chain, name.clone()));
        }
        Ok(chains)
    }
}

/// Whether a chain was seen to be gone, empty or cut off from its hook.
fn is_lost((chain, name): &(Chain, ChainName)) -> bool {
    if *chain == chain.clone().by(FilterTool::Nft) {
        // It has a table of its own, which is listed for its counters.
        return chain
            .dropped()
            .is_err_and(|error| error.stderr().contains("No such file"));
    }
    let needed = [format!("-j {name}"), format!("-A {name} ")];
    let shown = chain.show_table().run();
    shown.is_ok_and(|shown| !needed.iter().all(|part| shown.contains(part)))
}
