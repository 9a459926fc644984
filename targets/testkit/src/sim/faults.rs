//! What random faults need, whatever the protocol.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::{DiskFault, DiskSpeed, Link};
use depfast::{Env, NodeId, Rng};

use super::cluster::{Setup, SimCluster};
use super::life::Counts;

/// Draws faults and the replicas that they hit.
pub struct RandomFaults<S: Setup> {
    /// The group that suffers them.
    pub cluster: SimCluster<S>,
    /// Where they are injected from.
    pub env: Env,
    /// What they are drawn with.
    pub rng: Rng,
    /// How often each happened.
    pub counts: Rc<RefCell<Counts>>,
}

impl<S: Setup> RandomFaults<S> {
    /// Faults for a group.
    pub fn new(cluster: &SimCluster<S>) -> Self {
        Self {
            cluster: cluster.clone(),
            env: cluster.sim.env(),
            rng: cluster.sim.rng(),
            counts: Rc::default(),
        }
    }

    /// Counts a fault.
    pub fn count(&self, name: &'static str) {
        *self.counts.borrow_mut().entry(name).or_default() += 1;
    }

    /// Waits until the next fault is due.
    pub async fn wait(&mut self) {
        let range = Duration::from_millis(20)..Duration::from_millis(400);
        let pause = self.rng.duration(&range);
        self.env.timeout("next fault", pause).await;
    }

    /// Any replica.
    pub fn victim(&mut self) -> NodeId {
        let ids = &self.cluster.ids;
        ids[usize::try_from(self.rng.below(0..ids.len() as u64)).unwrap()]
    }

    /// Replicas that are cut off from the others together.
    pub fn island(&mut self) -> Vec<NodeId> {
        let ids = self.cluster.ids.iter().copied();
        ids.filter(|_| self.rng.chance(0.4)).collect()
    }

    /// A slow link that loses and repeats messages.
    pub fn link(&mut self) -> Link {
        let slowest = Duration::from_micros(self.rng.below(200..40_000));
        Link {
            delay: slowest / 20..slowest,
            loss: self.rng.below(0..20) as f64 / 100.0,
            duplication: self.rng.below(0..20) as f64 / 100.0,
        }
    }

    /// A slow disk.
    pub fn disk_speed(&mut self) -> DiskSpeed {
        let slow = Duration::from_millis(self.rng.below(1..80));
        DiskSpeed {
            access: slow / 10..slow,
            flush: slow..slow * 2,
        }
    }

    /// Starts a replica after a while, if it is down by then, on a disk with this fault.
    pub fn restart_later(&mut self, id: NodeId, disk: DiskFault) {
        let range = Duration::from_millis(5)..Duration::from_millis(600);
        let pause = self.rng.duration(&range);
        let (env, cluster) = (self.env.clone(), self.cluster.clone());
        self.env.spawn(async move {
            env.timeout("restart", pause).await;
            cluster.sim.set_disk_fault(id, disk);
            if !cluster.sim.is_up(id) {
                cluster.start_replica(id);
            }
        });
    }
}

impl<S: Setup> SimCluster<S> {
    /// Takes all faults of links and disks away.
    pub fn heal(&self) {
        self.sim.restore();
        self.sim.reset_links();
        self.sim.set_default_link(Link::default());
        for id in &self.ids {
            self.sim.set_disk_fault(*id, DiskFault::None);
            self.sim.set_disk_speed(*id, DiskSpeed::default());
        }
    }

    /// Starts the replicas that are down.
    pub fn start_missing(&self) {
        for id in self.ids.iter().filter(|id| !self.sim.is_up(**id)) {
            self.start_replica(*id);
        }
    }
}
