//! A simulated group of replicas.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::rc::{Rc, Weak};
use std::time::Duration;

use depfast::sim::Sim;
use depfast::{Env, NodeId, Rng, Stream};
use kv::server::serve_clients;
use kv::{ClientLimits, MemberEndpoints, Replica, ReplicaRole, ReplicaStatus};

use super::mistakes::{Mistakes, WrongStart};
use super::pick;

/// How the replicas of a group are configured and started.
pub trait Setup: Clone + 'static {
    /// The protocol implementation under test.
    type Replica: Replica + 'static;

    /// Whether its random faults include pauses, stalled disks and bursts of messages. These change what happens between
    /// two steps of a coroutine.
    const TIMING_FAULTS: bool = false;

    /// The label of the wait in which a candidate collects its votes. With it, the random faults include series of leaders
    /// that are cut off as they are elected, which leaves logs that contradict each other.
    const ELECTION_WAIT: Option<&'static str> = None;

    /// How many replicas belong to the group when it is new.
    fn size(&self) -> u32;

    /// How many more replicas run, which may be added later.
    fn spares(&self) -> u32 {
        0
    }

    /// The limits of each replica's front end.
    fn limits(&self) -> ClientLimits {
        ClientLimits::default()
    }

    /// Starts a replica on the disk that it had before.
    fn start(
        &self,
        env: &Env,
        id: NodeId,
        members: BTreeMap<NodeId, MemberEndpoints>,
    ) -> impl Future<Output = io::Result<Rc<Self::Replica>>>;

    /// Returns when a replica cannot go on.
    fn failed(replica: &Self::Replica) -> impl Future<Output = Rc<io::Error>>;
}

type Started<R> = Rc<RefCell<Vec<(NodeId, Weak<R>)>>>;

/// The replicas of a group, running or not.
pub struct SimCluster<S: Setup> {
    /// The simulation in which the replicas run.
    pub sim: Sim,
    /// All replicas, spares included.
    pub ids: Vec<NodeId>,
    /// The configuration with which replicas are started and restarted.
    pub setup: S,
    running: Rc<RefCell<BTreeMap<NodeId, Rc<S::Replica>>>>,
    started: Started<S::Replica>,
    errors: Rc<RefCell<BTreeMap<NodeId, String>>>,
    pub(super) mistakes: Rc<Mistakes<S>>,
}

// A derived implementation would require the replicas to be `Clone`.
impl<S: Setup> Clone for SimCluster<S> {
    fn clone(&self) -> Self {
        Self {
            sim: self.sim.clone(),
            ids: self.ids.clone(),
            setup: self.setup.clone(),
            running: self.running.clone(),
            started: self.started.clone(),
            errors: self.errors.clone(),
            mistakes: self.mistakes.clone(),
        }
    }
}

/// Returns a replica's client address.
pub fn client_address(id: NodeId) -> String {
    format!("{id}:6379")
}

/// Returns a replica's peer address.
pub fn peer_address(id: NodeId) -> String {
    format!("{id}:7000")
}

impl<S: Setup> SimCluster<S> {
    /// Starts all replicas.
    pub fn start(sim: &Sim, setup: S) -> Self {
        sim.route_by_address();
        let cluster = Self {
            sim: sim.clone(),
            ids: (1..=setup.size() + setup.spares()).map(NodeId).collect(),
            setup,
            running: Rc::default(),
            started: Rc::default(),
            errors: Rc::default(),
            mistakes: Rc::new(Mistakes::none()),
        };
        for id in &cluster.ids {
            cluster.start_replica(*id);
        }
        cluster
    }

    /// Starts, or restarts, a replica. It exits when its log fails.
    pub fn start_replica(&self, id: NodeId) {
        let (running, started) = (Rc::clone(&self.running), Rc::clone(&self.started));
        running.borrow_mut().remove(&id);
        let (setup, members) = match self.mistakes.wrong_starts.borrow().get(&id).cloned() {
            None => (self.setup.clone(), self.members(id)),
            Some(WrongStart::Addresses(members)) => (self.setup.clone(), members),
            Some(WrongStart::Settings(setup)) => (setup, self.members(id)),
            Some(WrongStart::Never) => return,
        };
        let (errors, mistakes) = (Rc::clone(&self.errors), Rc::clone(&self.mistakes));
        errors.borrow_mut().remove(&id);
        self.sim.start(id, move |env| async move {
            let ended = |error: &io::Error| {
                mistakes.check_exit(id, error);
                errors.borrow_mut().insert(id, error.to_string());
            };
            let replica = match setup.start(&env, id, members.clone()).await {
                Ok(replica) => replica,
                Err(error) => return ended(&error),
            };
            running.borrow_mut().insert(id, Rc::clone(&replica));
            started.borrow_mut().push((id, Rc::downgrade(&replica)));
            let served = Rc::<S::Replica>::clone(&replica);
            let serving = serve_clients(&env, served, id, &members, None, setup.limits());
            serving.await.unwrap();
            ended(&*S::failed(&replica).await);
            running.borrow_mut().remove(&id);
        });
    }

    /// Returns the initial members with which a replica is configured, including itself.
    pub(super) fn members(&self, id: NodeId) -> BTreeMap<NodeId, MemberEndpoints> {
        let first = (1..=self.setup.size()).map(NodeId).chain([id]);
        let member = |id| MemberEndpoints {
            peer: peer_address(id),
            client: client_address(id),
        };
        first.map(|id| (id, member(id))).collect()
    }

    /// Crashes a replica.
    pub fn crash(&self, id: NodeId) {
        self.running.borrow_mut().remove(&id);
        self.sim.crash(id);
    }

    /// Runs for up to `limit` until a condition holds, and returns whether it does. The condition may inspect all state
    /// of the replicas, so it is checked once a millisecond instead of after each step.
    pub fn run_until(&self, limit: Duration, holds: impl Fn(&Self) -> bool) -> bool {
        let end = self.sim.now() + limit;
        while !holds(self) {
            if self.sim.now() >= end {
                return false;
            }
            self.sim.run_for(Duration::from_millis(1));
        }
        true
    }

    /// Every replica that ever ran, in the order of their starts. Holding the list keeps none of them alive.
    pub fn started(&self) -> Started<S::Replica> {
        Rc::clone(&self.started)
    }

    /// Returns the errors with which replicas have exited or failed to start.
    pub fn errors(&self) -> BTreeMap<NodeId, String> {
        self.errors.borrow().clone()
    }

    /// The replicas that run now.
    pub fn running(&self) -> Vec<(NodeId, Rc<S::Replica>)> {
        let running = self.running.borrow();
        let running = running.iter();
        running
            .map(|(id, replica)| (*id, Rc::clone(replica)))
            .collect()
    }

    /// Checks each running replica. It allocates nothing, so it can be called after every step.
    ///
    /// # Errors
    ///
    /// Returns the first error of `check`.
    pub fn check_each(
        &self,
        mut check: impl FnMut(NodeId, &Rc<S::Replica>) -> Result<(), String>,
    ) -> Result<(), String> {
        self.running
            .borrow()
            .iter()
            .try_for_each(|(id, replica)| check(*id, replica))
    }

    /// Picks a replica for a client: often one that some replica reports as a leader or a pilot, and otherwise a random
    /// one.
    pub(super) fn pick_server(&self, rng: &mut Rng) -> NodeId {
        let running = self.running();
        let named = (rng.chance(0.6) && !running.is_empty()).then(|| {
            let (_, asked) = pick(rng, &running);
            pick(rng, &asked.pilots()).or(asked.status().leader)
        });
        named.flatten().unwrap_or_else(|| pick(rng, &self.ids))
    }

    /// Returns a running replica.
    ///
    /// # Panics
    ///
    /// Panics if the replica is not running.
    pub fn replica(&self, id: NodeId) -> Rc<S::Replica> {
        Rc::clone(&self.running.borrow()[&id])
    }

    /// Returns the status of each running replica.
    pub fn statuses(&self) -> Vec<ReplicaStatus> {
        let running = self.running.borrow();
        running.values().map(|replica| replica.status()).collect()
    }

    /// The leader of the latest term that has one.
    pub fn leader(&self) -> Option<NodeId> {
        let leaders = self.statuses().into_iter();
        leaders
            .filter(|status| status.role == ReplicaRole::Leader)
            .max_by_key(|status| status.term)
            .map(|status| status.id)
    }

    /// Connects a client to a replica.
    ///
    /// # Errors
    ///
    /// Fails if the replica is not listening.
    pub fn connect(&self, id: NodeId) -> io::Result<Stream> {
        self.sim.connect(&client_address(id))
    }
}
