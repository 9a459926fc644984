//! Runs a group, and applies all rules to each replica whose state a step has changed.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use depfast_raft::{Raft, ReplicaId};
use testkit::sim::Life;

use super::cluster::Cluster;
use super::invariants::Invariants;
use super::messages::{MessageRules, check_messages};
use super::steps::{State, StepRules};

pub(crate) struct Observer<'a> {
    cluster: &'a Cluster,
    pub(crate) invariants: Invariants,
    messages: Rc<RefCell<MessageRules>>,
    steps: StepRules,
    seen: BTreeMap<ReplicaId, (Rc<Raft>, State)>,
}

impl<'a> Observer<'a> {
    pub(crate) fn new(cluster: &'a Cluster) -> Self {
        Self {
            cluster,
            invariants: Invariants::default(),
            messages: check_messages(cluster),
            steps: StepRules::default(),
            seen: BTreeMap::new(),
        }
    }

    pub(crate) fn run_for(&mut self, time: Duration) -> Result<(), String> {
        let (cluster, mut result) = (self.cluster, Ok(()));
        cluster.sim.run_until(time, || {
            if result.is_ok() {
                result = cluster.check_each(|id, raft| self.check(id, raft));
            }
            result.is_err()
        });
        result
    }

    fn check(&mut self, id: ReplicaId, raft: &Rc<Raft>) -> Result<(), String> {
        let (now, messages) = (State::of(raft), &mut *self.messages.borrow_mut());
        let seen = self
            .seen
            .get(&id)
            .filter(|(replica, _)| Rc::ptr_eq(replica, raft));
        let before = seen.map(|(_, state)| *state);
        if before != Some(now) {
            if before.is_none() {
                self.invariants.forget(id);
            }
            self.invariants.check_replica(id, raft)?;
            now.check_kept(messages);
            self.steps
                .check(raft, before.unwrap_or(now), &self.invariants, messages);
            self.seen.insert(id, (Rc::clone(raft), now));
        }
        if raft.may_read_locally() {
            self.steps
                .check_lease(now, self.cluster.sim.now(), &self.invariants, messages);
        }
        Ok(())
    }

    pub(crate) fn check_reads(&self, life: &Life) {
        self.steps.check_reads(life, &self.messages.borrow());
    }
}
