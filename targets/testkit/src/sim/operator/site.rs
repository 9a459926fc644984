//! The machines, their disks, and what the operator remembers about them.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::{Link, Sim};
use depfast::{Env, NodeId, Rng, Stream};
use kv::{Durability, MemberEndpoints};

use super::clients::Recorder;
use super::copies::Backup;
use super::{CommandLine, Operated, Settings};
use crate::sim::{ask, client_address, peer_address, pick};

/// There are enough machines for the largest group and two newcomers.
pub(super) const MACHINES: u32 = 7;
/// The nodes from this one on never run. They keep the disks that were taken out.
const FIRST_SHELF: u32 = 100;
/// The nodes from this one on hold copies of disks.
const FIRST_COPY: u32 = 10_000;

/// A leader with the short timeout can be elected within a lease of the long one.
pub(super) const SHORT_TIMEOUT: Duration = Duration::from_millis(75);
pub(super) const LONG_TIMEOUT: Duration = Duration::from_millis(300);

/// How often the operator looks whether a replica has started.
const START_POLL: Duration = Duration::from_millis(5);

pub(super) type Members = BTreeMap<NodeId, MemberEndpoints>;

pub(super) struct Site<S> {
    pub(super) sim: Sim,
    pub(super) env: Env,
    pub(super) store: S,
    rng: RefCell<Rng>,
    /// The settings with which the group was founded.
    pub(super) usual: Settings,
    /// Scales the probability of each mistake. Some situations are reached only after many right steps.
    carelessness: f64,
    /// The probability that a fault comes while a step is under way.
    pub(super) interruptions: f64,
    /// For each machine and shelf, the commands that were run on its present disk.
    pub(super) commands: RefCell<BTreeMap<NodeId, Vec<CommandLine>>>,
    shelves: Cell<u32>,
    /// The members, as the operator has last seen them.
    pub(super) members: RefCell<Members>,
    /// The same members, in the order in which they came.
    pub(super) seniority: RefCell<Vec<NodeId>>,
    /// The members that may lack their logs.
    pub(super) lost: RefCell<BTreeSet<NodeId>>,
    /// The IDs in the requests to add or remove a member that have no answer yet.
    pub(super) changing: RefCell<Vec<NodeId>>,
    /// How many such requests were made, and how many of them `members` reflects if none was under way at the last review.
    pub(super) requests: Cell<u32>,
    pub(super) reviewed_requests: Cell<Option<u32>>,
    /// For each machine, how often a replica was started there.
    pub(super) starts: RefCell<BTreeMap<NodeId, u32>>,
    /// The message with which a machine's latest replica has stopped by itself.
    stops: Rc<RefCell<BTreeMap<NodeId, String>>>,
    /// For each machine, the nodes with earlier copies of its present disk.
    pub(super) backups: RefCell<BTreeMap<NodeId, Vec<NodeId>>>,
    /// The copies of all disks, in the order in which they were made.
    pub(super) archive: RefCell<Vec<Backup>>,
    /// A machine that lacks a file and has not started yet, and the copy of its whole directory.
    pub(super) tampered: Cell<Option<(NodeId, NodeId)>>,
    copies: Cell<u32>,
    pub(super) history: Recorder,
    pub(super) journal: Rc<RefCell<Vec<String>>>,
}

pub(super) fn at(machine: NodeId) -> MemberEndpoints {
    MemberEndpoints {
        peer: peer_address(machine),
        client: client_address(machine),
    }
}

pub(super) fn machines() -> impl Iterator<Item = NodeId> + Clone {
    (1..=MACHINES).map(NodeId)
}

impl<S: Operated> Site<S> {
    pub(super) fn new(sim: &Sim, store: S) -> Rc<Self> {
        sim.route_by_address();
        let mut rng = sim.rng();
        // Slow links make the moments longer in which a fault can interrupt a step.
        let delay = Duration::from_micros(pick(&mut rng, &[500, 4000]));
        sim.set_default_link(Link {
            delay: delay / 5..delay,
            ..Link::default()
        });
        Rc::new(Self {
            sim: sim.clone(),
            env: sim.env(),
            store,
            usual: Settings {
                timeout: pick(&mut rng, &[SHORT_TIMEOUT, SHORT_TIMEOUT, LONG_TIMEOUT]),
                durability: Durability::Fsync,
                has_shortcut: rng.chance(0.5),
            },
            carelessness: pick(&mut rng, &[0.2, 1.0]),
            interruptions: pick(&mut rng, &[0.1, 0.4, 0.9]),
            rng: RefCell::new(rng),
            commands: RefCell::default(),
            shelves: Cell::default(),
            members: RefCell::default(),
            seniority: RefCell::default(),
            lost: RefCell::default(),
            changing: RefCell::default(),
            requests: Cell::default(),
            reviewed_requests: Cell::new(Some(0)),
            starts: RefCell::default(),
            stops: Rc::default(),
            backups: RefCell::default(),
            archive: RefCell::default(),
            tampered: Cell::default(),
            copies: Cell::default(),
            history: Recorder::default(),
            journal: Rc::default(),
        })
    }

    pub(super) fn rng(&self) -> RefMut<'_, Rng> {
        self.rng.borrow_mut()
    }

    pub(super) fn chance(&self, probability: f64) -> bool {
        self.rng().chance(probability)
    }

    pub(super) fn errs(&self, probability: f64) -> bool {
        self.chance(probability * self.carelessness)
    }

    pub(super) fn any<T: Clone>(&self, of: impl IntoIterator<Item = T>) -> Option<T> {
        let all = Vec::from_iter(of);
        (!all.is_empty()).then(|| pick(&mut self.rng(), &all))
    }

    pub(super) fn note(&self, text: &str) {
        let line = format!("{} {text}", self.sim.now());
        self.journal.borrow_mut().push(line);
    }

    pub(super) async fn sleep(&self, time: Duration) {
        self.env.timeout("operator", time).await;
    }

    /// Kills whatever runs on a machine, and starts a replica there.
    pub(super) fn start(&self, machine: NodeId, line: &CommandLine) {
        let CommandLine {
            id,
            members,
            is_newcomer,
            settings,
        } = line;
        let members = members.iter().map(|(id, at)| format!("{id}={}", at.peer));
        let members = Vec::from_iter(members).join(" ");
        self.note(&format!(
            "{machine} starts {id} among {members}, newcomer: {is_newcomer}, {settings:?}"
        ));
        let mut commands = self.commands.borrow_mut();
        let earlier = commands.entry(machine).or_default();
        earlier.retain(|earlier| earlier != line);
        earlier.push(line.clone());
        let (store, line, journal) = (self.store.clone(), line.clone(), self.journal.clone());
        *self.starts.borrow_mut().entry(machine).or_default() += 1;
        let stops = self.stops.clone();
        stops.borrow_mut().remove(&machine);
        self.sim.crash(machine);
        self.sim.start(machine, |env| async move {
            let message = store.serve(env.clone(), line).await;
            let line = format!("{} {machine} stops: {message}", env.now());
            journal.borrow_mut().push(line);
            stops.borrow_mut().insert(machine, message);
        });
    }

    /// Waits until a machine's replica serves its port or has stopped by itself, and returns which.
    pub(super) async fn has_started(&self, machine: NodeId) -> bool {
        let address = client_address(machine);
        self.started_at(machine, &address).await.is_ok()
    }

    /// Waits until a node's replica serves an address, or returns the message with which it has stopped.
    pub(super) async fn started_at(&self, node: NodeId, address: &str) -> Result<(), String> {
        while self.sim.connect(address).is_err() {
            if let Some(message) = self.stops.borrow().get(&node) {
                return Err(message.clone());
            }
            self.sleep(START_POLL).await;
        }
        Ok(())
    }

    pub(super) fn last_command(&self, machine: NodeId) -> Option<CommandLine> {
        self.commands.borrow().get(&machine)?.last().cloned()
    }

    pub(super) fn machine_of(&self, id: NodeId) -> Option<NodeId> {
        let members = self.members.borrow();
        machines().find(|machine| members.get(&id) == Some(&at(*machine)))
    }

    pub(super) fn shelves(&self) -> impl Iterator<Item = NodeId> + use<S> {
        (0..self.shelves.get()).map(|number| NodeId(FIRST_SHELF + number))
    }

    /// Returns a node with an empty disk.
    pub(super) fn spare_node(&self) -> NodeId {
        NodeId(FIRST_COPY + self.copies.replace(self.copies.get() + 1))
    }

    /// Returns a node with a copy of what is durable on another one.
    pub(super) fn copy(&self, node: NodeId) -> NodeId {
        let copy = self.spare_node();
        self.sim.copy_files(node, copy, |_| true);
        copy
    }

    /// Exchanges a machine's disk for one from a shelf, or for an empty one.
    pub(super) fn swap_disk(&self, machine: NodeId, shelf: Option<NodeId>) {
        let new = || NodeId(FIRST_SHELF + self.shelves.replace(self.shelves.get() + 1));
        let shelf = shelf.unwrap_or_else(new);
        self.note(&format!("{machine} swaps its disk with {shelf}"));
        self.sim.swap_files(machine, shelf);
        self.backups.borrow_mut().remove(&machine);
        let mut commands = self.commands.borrow_mut();
        let [here, there] = [machine, shelf].map(|node| commands.remove(&node).unwrap_or_default());
        commands.extend([(shelf, here), (machine, there)]);
    }

    /// Returns the reply, unless the connection ends or the replica is silent for longer than an election takes.
    pub(super) async fn ask(&self, stream: &Stream, words: &[&str]) -> Option<String> {
        let reply = ask(stream, words);
        let limit = self.usual.timeout * 2;
        self.env.within("answer", limit, reply).await.flatten()
    }

    pub(super) fn connect(&self, machine: NodeId) -> Option<Stream> {
        self.sim.connect(&client_address(machine)).ok()
    }
}
