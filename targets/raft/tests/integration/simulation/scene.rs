//! A group in a scripted situation, with its invariants and the history of its clients.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::sim::Sim;
use depfast_raft::ReplicaId;
use testkit::expect_linearizable;
use testkit::sim::{Client, History, SimOutcome};

use super::cluster::{CLIENTS, Cluster, Setup};
use super::invariants::Invariants;

pub(crate) const MOMENT: Duration = Duration::from_millis(1);

/// A group, its invariants and what its clients saw.
pub(crate) struct Scene {
    pub(crate) sim: Sim,
    pub(crate) cluster: Cluster,
    pub(crate) invariants: Invariants,
    pub(crate) history: History,
    clients: Cell<u32>,
}

impl Scene {
    pub(crate) fn new(seed: u64, setup: &Setup) -> Self {
        Self::in_simulation(Sim::new(seed), setup)
    }

    pub(crate) fn in_simulation(sim: Sim, setup: &Setup) -> Self {
        let cluster = Cluster::start(&sim, setup.clone());
        Self {
            sim,
            cluster,
            invariants: Invariants::default(),
            history: History::default(),
            clients: Cell::new(0),
        }
    }

    /// Runs for a time and checks the invariants at every moment.
    pub(crate) fn run(&mut self, time: Duration) -> Result<(), String> {
        let end = self.sim.now() + time;
        while self.sim.now() < end {
            self.sim.run_for(MOMENT);
            self.invariants.check(&self.cluster)?;
        }
        Ok(())
    }

    /// Runs until a condition holds.
    pub(crate) fn until(
        &mut self,
        what: &str,
        mut reached: impl FnMut(&Cluster) -> bool,
    ) -> Result<(), String> {
        for _ in 0..20_000 {
            if reached(&self.cluster) {
                return Ok(());
            }
            self.run(MOMENT)?;
        }
        let statuses = self.cluster.statuses();
        Err(format!("never reached: {what}; {statuses:?}"))
    }

    pub(crate) fn wait_for_leader(&mut self) -> Result<ReplicaId, String> {
        self.until("a leader", |cluster| cluster.leader().is_some())?;
        Ok(self.cluster.leader().unwrap())
    }

    /// A replica that does not lead.
    pub(crate) fn follower(&self) -> ReplicaId {
        let leader = self.cluster.leader();
        let mut ids = self.cluster.ids.iter().copied();
        ids.find(|id| Some(*id) != leader).unwrap()
    }

    /// Starts a client that writes `value`, or reads, at one replica. The returned cell is set when the request ends.
    pub(crate) fn ask(&self, to: ReplicaId, value: Option<u64>) -> Rc<Cell<Option<bool>>> {
        self.clients.set(self.clients.get() + 1);
        let number = self.clients.get();
        let client = Client::new(&self.cluster, number, CLIENTS, &self.history);
        let done = Rc::new(Cell::new(None));
        let note = Rc::clone(&done);
        let connection = self.cluster.connect(to);
        self.sim.env().spawn(async move {
            let ok = match connection {
                Ok(stream) => matches!(
                    client.ask(&stream, 0, value).await,
                    SimOutcome::Ok | SimOutcome::Value(_)
                ),
                Err(_) => false,
            };
            note.set(Some(ok));
        });
        done
    }

    /// Checks that the clients' history is linearizable.
    pub(crate) fn check_history(&self) -> Result<(), String> {
        let operations: Vec<_> = self.history.borrow().values().copied().collect();
        expect_linearizable(&operations)
    }
}
