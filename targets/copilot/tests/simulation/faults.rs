//! What goes wrong, at random.

use depfast::sim::DiskFault;
use depfast_copilot::{Durability, ReplicaId};
use kv::Replica;
use testkit::sim::RandomFaults;

use crate::cluster::Setup;

pub(crate) struct Faults(pub(crate) RandomFaults<Setup>);

impl Faults {
    /// Something new goes wrong, or right, every few hundred milliseconds.
    pub(crate) async fn run(mut self) {
        loop {
            self.0.wait().await;
            self.happen();
        }
    }

    fn happen(&mut self) {
        let cluster = self.0.cluster.clone();
        let sim = &cluster.sim;
        let victim = self.0.victim();
        match self.0.rng.below(0..12) {
            0 => self.crash(victim),
            1 => {
                let pilot = self.pilot().unwrap_or(victim);
                self.crash(pilot);
            }
            2 if self.0.rng.chance(0.3) && self.restarts() => {
                for id in &cluster.ids {
                    self.crash(*id);
                }
            }
            2 | 3 => {
                sim.partition(&self.0.island());
                self.0.count("partitions");
            }
            4 | 5 => sim.partition(&[]),
            6 => sim.set_default_link(self.0.link()),
            7 => {
                let other = self.0.victim();
                sim.set_link(victim, other, self.0.link());
            }
            8 => {
                // One slow replica, to and from everybody: what the protocol is for.
                let link = self.0.link();
                self.0.count("slow replicas");
                for other in &cluster.ids {
                    sim.set_link(victim, *other, link.clone());
                    sim.set_link(*other, victim, link.clone());
                }
            }
            9 => sim.reset_links(),
            10 => sim.set_disk_speed(victim, self.0.disk_speed()),
            _ if self.restarts() => {
                // The replica stops at its next write, and gets a new disk controller when it restarts.
                sim.set_disk_fault(victim, DiskFault::Error);
                self.0.restart_later(victim, DiskFault::None);
            }
            _ => {}
        }
    }

    fn restarts(&self) -> bool {
        self.0.cluster.setup.durability == Durability::Fsync
    }

    /// One of the replicas that have a role.
    fn pilot(&mut self) -> Option<ReplicaId> {
        let running = self.0.cluster.running().into_iter();
        let pilots =
            running.filter(|(_, copilot)| copilot.status().role != kv::ReplicaRole::Follower);
        let pilots: Vec<_> = pilots.map(|(id, _)| id).collect();
        let choice = self.0.rng.below(0..pilots.len().max(1) as u64);
        pilots.get(usize::try_from(choice).unwrap()).copied()
    }

    fn crash(&mut self, id: ReplicaId) {
        let cluster = &self.0.cluster;
        // What lives in memory only does not come back, so a majority has to stay.
        let down = cluster.ids.len() - cluster.running().len();
        if !self.restarts() && down >= (cluster.ids.len() - 1) / 2 {
            return;
        }
        cluster.crash(id);
        self.0.count("crashes");
        if self.restarts() {
            self.0.restart_later(id, DiskFault::None);
        }
    }
}
