//! Random faults, whatever the protocol.
//!
//! Faults that come at random times, in the same proportions in every run, almost never meet the few milliseconds in which a
//! protocol is most likely to be wrong, and hardly ever twice at one replica. So three things are done differently:
//!
//! - Each seed has its own [mix](mix) of faults, and leaves many kinds out altogether (swarm testing).
//! - Some faults are [aimed](aim) at a moment of the protocol, such as a flush during a change of leader.
//! - A seed may hit the same replica again and again, and one kind of fault crashes a replica several times in a row.

mod aim;
mod kinds;
mod mix;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::{DiskFault, DiskSpeed, Link};
use depfast::{Env, Instant, NodeId, Rng, ValueEvent};
use kv::ReplicaRole;

use super::cluster::{Setup, SimCluster};
use super::draw::pick;
use super::life::Counts;
pub use aim::Moments;
use mix::Mix;

/// The suffix of the log files of both protocols.
const LOG: &str = ".log";

/// A protocol-specific fault, such as a membership change. Its second argument is the victim.
pub type OwnFault<S> = fn(&RandomFaults<S>, NodeId);

/// The protocol-specific settings of the random faults.
pub struct FaultOptions<S: Setup> {
    /// How long it takes until a silent leader is replaced. Faults are shorter than this, about as long, or much longer.
    pub failover: Duration,
    /// Whether a replica that has crashed may come back. If not, a majority is left running.
    pub restarts: bool,
    /// The failure mode of the disks while no other fault affects them.
    pub usual_disk: DiskFault,
    /// The ways in which a disk may fail for a while.
    pub disk_faults: &'static [DiskFault],
    /// The moments of the protocol at which faults are aimed.
    pub moments: &'static [Moments],
    /// Additional faults that are specific to the protocol.
    pub own: Vec<OwnFault<S>>,
}

/// The fault injector of one simulated run.
pub struct RandomFaults<S: Setup> {
    /// The group into which faults are injected.
    pub cluster: SimCluster<S>,
    /// The node that injects the faults. When it crashes they stop, and [`SimCluster::heal`] removes those that remain.
    pub env: Env,
    options: FaultOptions<S>,
    mix: Mix,
    rng: RefCell<Rng>,
    counts: Rc<RefCell<Counts>>,
    last_victim: Cell<Option<NodeId>>,
    /// The replica that has last begun the [`Setup::ELECTION_WAIT`].
    candidate: ValueEvent<Option<NodeId>>,
    /// How many faults are in force.
    active: Cell<u64>,
    /// How many faults have cut each link.
    cuts: RefCell<BTreeMap<(NodeId, NodeId), u32>>,
    /// For each replica and label, the time from which the next such wait triggers a fault.
    traps: RefCell<BTreeMap<(NodeId, &'static str), Instant>>,
}

impl<S: Setup> RandomFaults<S> {
    /// Draws a mix of faults and injects them for ever. How often each happened is added to `counts`.
    pub async fn run(
        cluster: SimCluster<S>,
        env: Env,
        options: FaultOptions<S>,
        counts: Rc<RefCell<Counts>>,
    ) {
        let mut rng = cluster.sim.rng();
        let faults = Rc::new(Self {
            mix: Mix::draw(&mut rng, &options, &cluster.ids),
            candidate: ValueEvent::new(&env, None),
            cluster,
            env,
            options,
            rng: RefCell::new(rng),
            counts,
            last_victim: Cell::default(),
            active: Cell::default(),
            cuts: RefCell::default(),
            traps: RefCell::default(),
        });
        faults.set_background();
        faults.set_traps();
        loop {
            let pause = faults.rng().duration(&faults.mix.pause);
            faults.env.timeout("next fault", pause).await;
            if faults.active.get() < faults.mix.max_active {
                let kind = faults.mix.kinds.draw(&mut faults.rng());
                faults.inject(kind, faults.victim());
            }
        }
    }

    /// Increments the counter `name`.
    pub fn count(&self, name: &'static str) {
        *self.counts.borrow_mut().entry(name).or_default() += 1;
    }

    /// The counts, for a coroutine that adds to them later.
    pub fn counts(&self) -> Rc<RefCell<Counts>> {
        Rc::clone(&self.counts)
    }

    pub(super) const fn failover(&self) -> Duration {
        self.options.failover
    }

    fn rng(&self) -> RefMut<'_, Rng> {
        self.rng.borrow_mut()
    }

    fn set_background(&self) {
        let sim = &self.cluster.sim;
        sim.set_max_pending_calls(pick(
            &mut self.rng(),
            &[None, None, None, Some(32), Some(4)],
        ));
        for id in &self.cluster.ids {
            sim.set_bursts(*id, self.mix.bursts);
            sim.set_disk_speed(*id, self.mix.disk.clone());
            sim.set_disk_fault(*id, self.options.usual_disk);
            sim.set_file_speed(*id, LOG, self.mix.log_of(*id));
            for peer in &self.cluster.ids {
                sim.set_link(*peer, *id, self.mix.link_to(*id));
            }
        }
    }

    /// Picks the previous victim, a leader or a random replica.
    fn victim(&self) -> NodeId {
        let again = self.rng().chance(self.mix.same_victim);
        let leader = self.rng().chance(self.mix.leading_victim);
        let last = self.last_victim.get().filter(|_| again);
        last.or_else(|| self.leader(None).filter(|_| leader))
            .unwrap_or_else(|| self.any_replica())
    }

    fn any_replica(&self) -> NodeId {
        pick(&mut self.rng(), &self.cluster.ids)
    }

    /// One of the replicas that believe that they lead, or are pilots.
    fn leader(&self, except: Option<NodeId>) -> Option<NodeId> {
        let mut leaders = self.cluster.statuses();
        leaders.retain(|status| {
            !matches!(status.role, ReplicaRole::Follower | ReplicaRole::Candidate)
        });
        leaders.retain(|status| Some(status.id) != except);
        let leaders: Vec<_> = leaders.iter().map(|status| status.id).collect();
        (!leaders.is_empty()).then(|| pick(&mut self.rng(), &leaders))
    }
}

impl<S: Setup> SimCluster<S> {
    /// Removes all faults of links, disks and CPUs, and the operator's mistake. A pause runs to its end, for three failovers at most.
    pub fn heal(&self) {
        self.sim.restore();
        self.sim.reset_links();
        self.sim.set_max_pending_calls(None);
        self.sim.set_default_link(Link::default());
        for id in &self.ids {
            self.sim.set_cpu(*id, None);
            self.sim.set_bursts(*id, None);
            self.sim.set_disk_stalled(*id, false);
            self.sim.set_file_speed(*id, LOG, None);
            self.sim.set_disk_fault(*id, DiskFault::None);
            self.sim.set_disk_speed(*id, DiskSpeed::default());
        }
        self.undo_mistake();
    }

    /// Starts the replicas that are down.
    pub fn start_missing(&self) {
        for id in self.ids.iter().filter(|id| !self.sim.is_up(**id)) {
            self.start_replica(*id);
        }
    }
}
