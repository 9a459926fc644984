//! Wrong options as one of the random faults, and the rule that no message of a refused replica is answered.
//!
//! Members are restarted with wrong options, and *outsiders* are started: replicas on machines of their own, which may have the
//! IDs and the addresses of members. Each mistake is undone before the next one, so that every message can be judged.
//! The [random operator](super::operator) combines mistakes freely, and is judged by what the clients see.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use depfast::NodeId;
use depfast::sim::SentMessage;
use kv::MemberEndpoints;

use super::cluster::{Setup, SimCluster, client_address, peer_address};
use super::{RandomFaults, any_magnitude, pick};

/// The simulated nodes from this one on are outsiders.
const FIRST_OUTSIDER: u32 = 3000;
/// An ID that no group under test has.
const NEW_ID: NodeId = NodeId(99);

/// The names under which the mistakes are counted.
pub const MISTAKES: [&str; 7] = [
    "swapped addresses",
    "other settings",
    "reused addresses",
    "original commands on a wiped disk",
    "members pointed at another group",
    "other groups pointed at a member",
    "newcomers pointed at the wrong group",
];

/// How the operator can get the options of a protocol wrong.
pub trait CarelessSetup: Setup {
    /// Whether a group can begin with one member and gain others.
    const CAN_GROW: bool;

    /// The same setup, but for one setting that must agree. It is `None` if the replica would read its own log differently.
    fn with_other_setting(&self) -> Option<Self>;

    /// The setup of a replica on a new machine. It founds a group, unless it is to succeed a member.
    #[must_use]
    fn for_outsider(&self, id: NodeId, is_successor: bool) -> Self;
}

type Members = BTreeMap<NodeId, MemberEndpoints>;

/// How a member is started while a mistake lasts.
#[derive(Clone)]
pub(super) enum WrongStart<S> {
    Addresses(Members),
    Settings(S),
    /// An outsider has its address.
    Never,
}

/// The mistake that is in force.
pub(super) struct Mistakes<S> {
    is_active: Cell<bool>,
    pub(super) wrong_starts: RefCell<BTreeMap<NodeId, WrongStart<S>>>,
    outsiders: Cell<u32>,
}

impl<S> Mistakes<S> {
    pub(super) fn none() -> Self {
        Self {
            is_active: Cell::default(),
            wrong_starts: RefCell::default(),
            outsiders: Cell::default(),
        }
    }

    /// Panics if a member has stopped because of what a peer said during a mistake.
    pub(super) fn check_exit(&self, id: NodeId, error: &io::Error) {
        assert!(
            !self.is_active.get() || error.kind() != io::ErrorKind::InvalidInput,
            "identity: {id} has its log, but stops: {error}"
        );
    }
}

fn is_outsider(node: NodeId) -> bool {
    node.0 >= FIRST_OUTSIDER
}

fn at(node: NodeId) -> MemberEndpoints {
    MemberEndpoints {
        peer: peer_address(node),
        client: client_address(node),
    }
}

fn point(members: &mut Members, id: NodeId, machine: NodeId) {
    members.get_mut(&id).unwrap().peer = peer_address(machine);
}

impl<S: CarelessSetup> RandomFaults<S> {
    /// A random fault. All members must have recorded each other's logs, and none may lose its own in the same run.
    pub fn make_mistake(&self, victim: NodeId) {
        let (cluster, env) = (self.cluster.clone(), self.env.clone());
        if cluster.mistakes.is_active.replace(true) {
            return;
        }
        let rng = &mut cluster.sim.rng();
        let kind = pick(rng, &MISTAKES);
        let length = any_magnitude(rng, self.failover() / 2..self.failover() * 4);
        self.count(kind);
        self.env.spawn(async move {
            cluster
                .begin_mistake(
                    kind,
                    victim,
                    env.timeout("other group", Duration::from_millis(20)),
                )
                .await;
            env.timeout("mistake", length).await;
            cluster.undo_mistake();
        });
    }
}

impl<S: CarelessSetup> SimCluster<S> {
    /// Another group has until `founded` to get to know its own logs.
    async fn begin_mistake(&self, kind: &str, victim: NodeId, founded: impl Future<Output = ()>) {
        let (rng, mut members) = (&mut self.sim.rng(), self.members(victim));
        let peers = Vec::from_iter(members.keys().copied().filter(|id| *id != victim));
        let (one, other) = (pick(rng, &peers), pick(rng, &peers));
        match kind {
            "swapped addresses" => {
                point(&mut members, one, other);
                point(&mut members, other, one);
                self.start_wrongly(victim, WrongStart::Addresses(members));
            }
            "other settings" => {
                if let Some(setup) = self.setup.with_other_setting() {
                    self.start_wrongly(victim, WrongStart::Settings(setup));
                }
            }
            "reused addresses" => {
                self.start_wrongly(victim, WrongStart::Never);
                members.remove(&victim);
                members.insert(NEW_ID, at(victim));
                self.start_outsider(self.new_machine(), NEW_ID, members, true);
            }
            "original commands on a wiped disk" => {
                self.start_wrongly(victim, WrongStart::Never);
                if S::CAN_GROW && rng.chance(0.5) {
                    members.retain(|id, _| *id == victim);
                }
                self.start_outsider(self.new_machine(), victim, members, false);
            }
            "newcomers pointed at the wrong group" => {
                // In a group that can grow, a newcomer that calls others is a founder, and may have any ID.
                let (machine, id) = (
                    self.new_machine(),
                    if S::CAN_GROW { NEW_ID } else { victim },
                );
                members.insert(id, at(machine));
                self.start_outsider(machine, id, members, !S::CAN_GROW);
            }
            _ => {
                let machines =
                    BTreeMap::from_iter(members.keys().map(|id| (*id, self.new_machine())));
                let mut theirs =
                    Members::from_iter(machines.iter().map(|(id, machine)| (*id, at(*machine))));
                for (id, machine) in &machines {
                    self.start_outsider(*machine, *id, theirs.clone(), false);
                }
                founded.await;
                if kind == "members pointed at another group" {
                    for id in [one, other] {
                        point(&mut members, id, machines[&id]);
                    }
                    self.start_wrongly(victim, WrongStart::Addresses(members));
                } else {
                    point(&mut theirs, victim, victim);
                    self.start_outsider(machines[&one], one, theirs, false);
                }
            }
        }
    }

    fn start_wrongly(&self, id: NodeId, how: WrongStart<S>) {
        self.crash(id);
        self.mistakes.wrong_starts.borrow_mut().insert(id, how);
        self.start_replica(id);
    }

    fn new_machine(&self) -> NodeId {
        let count = &self.mistakes.outsiders;
        NodeId(FIRST_OUTSIDER + count.replace(count.get() + 1))
    }

    fn start_outsider(&self, machine: NodeId, id: NodeId, members: Members, is_successor: bool) {
        let setup = self.setup.for_outsider(id, is_successor);
        self.sim.start(machine, move |env| async move {
            let replica = setup.start(&env, id, members).await.unwrap();
            S::failed(&replica).await;
        });
    }
}

impl<S: Setup> SimCluster<S> {
    pub(super) fn undo_mistake(&self) {
        for number in 0..self.mistakes.outsiders.get() {
            self.sim.crash(NodeId(FIRST_OUTSIDER + number));
        }
        for id in self.mistakes.wrong_starts.take().into_keys() {
            self.start_replica(id);
        }
        self.mistakes.is_active.set(false);
    }

    /// Calls `observe` with each message that a member sends, and panics if a call is answered that should be refused.
    pub fn on_send(&self, observe: impl Fn(&SentMessage) + 'static) {
        let (mistakes, misdirected) = (self.mistakes.clone(), RefCell::new(BTreeSet::new()));
        self.sim.on_send(move |message| {
            let SentMessage {
                from,
                to,
                meant_for,
                call,
                is_answer,
                ..
            } = *message;
            let has_other_settings = matches!(
                mistakes.wrong_starts.borrow().get(&from),
                Some(WrongStart::Settings(_))
            );
            if is_answer {
                // A late call from a member with the other setting may meet the next member that has it.
                assert!(
                    has_other_settings || !misdirected.borrow().contains(&(from, call)),
                    "identity: {from} answers a call of {to} that was not meant for it"
                );
            } else if is_outsider(from) != is_outsider(to)
                || (!is_outsider(to) && to != meant_for)
                || has_other_settings
            {
                misdirected.borrow_mut().insert((to, call));
            }
            if !is_outsider(from) {
                let mut message = message.clone();
                message.to = meant_for;
                observe(&message);
            }
        });
    }
}
