//! Faults that are aimed at a moment of the protocol.
//!
//! Every wait of a protocol has a label. A trap is set for one label at one replica, whose next such wait springs it.
//! A rare moment is therefore hit about as often as a frequent one, and the protocol needs no hooks for its tests.

use std::rc::Rc;
use std::time::Duration;

use depfast::NodeId;

use super::RandomFaults;
use crate::sim::cluster::Setup;
use crate::sim::draw::any_magnitude;

/// Every trap is first armed within this time after the faults begin.
const MAX_FIRST_TRAP_DELAY: Duration = Duration::from_millis(1000);

/// Moments of one kind in a protocol.
pub struct Moments {
    /// The name under which the faults at these moments are counted.
    pub name: &'static str,
    /// The labels of the waits with which they begin.
    pub labels: &'static [&'static str],
}

impl<S: Setup> RandomFaults<S> {
    pub(super) fn set_traps(self: &Rc<Self>) {
        for label in &self.mix.labels {
            for node in &self.cluster.ids {
                self.set_trap(*node, label, MAX_FIRST_TRAP_DELAY);
            }
        }
        // The faults end with their node, and the system is not kept alive by its own observer.
        let faults = Rc::downgrade(self);
        self.cluster.sim.on_wait(move |node, label| {
            if let Some(faults) = faults.upgrade() {
                faults.on_wait(node, label);
            }
        });
    }

    fn set_trap(&self, node: NodeId, label: &'static str, within: Duration) {
        let delay = self.rng().duration(&(Duration::ZERO..within));
        self.traps
            .borrow_mut()
            .insert((node, label), self.env.now() + delay);
    }

    fn on_wait(self: Rc<Self>, node: NodeId, label: &'static str) {
        if S::ELECTION_WAIT == Some(label) {
            self.candidate.set(Some(node));
        }
        let set_at = self.traps.borrow().get(&(node, label)).copied();
        if set_at.is_none_or(|at| at > self.env.now()) {
            return;
        }
        // With many traps, each is rearmed later, so that the group still makes progress.
        let traps = u32::try_from(self.traps.borrow().len()).unwrap();
        self.set_trap(node, label, self.mix.pause.end * traps * 4);
        self.env.clone().spawn(self.strike(node, label));
    }

    /// Injects a fault immediately, during the wait or soon after it. The victim is usually the waiting replica, and
    /// otherwise one that it may be waiting for.
    async fn strike(self: Rc<Self>, node: NodeId, label: &'static str) {
        let soon = Duration::from_micros(20)..self.mix.disk.flush.end * 2 + self.mix.link.delay.end;
        if self.rng().chance(0.6) {
            let delay = any_magnitude(&mut self.rng(), soon);
            self.env.timeout("aim", delay).await;
        }
        let moments = self.options.moments.iter();
        for moments in moments.filter(|moments| moments.labels.contains(&label)) {
            self.count(moments.name);
        }
        let is_itself = self.rng().chance(0.85);
        let victim = if is_itself { node } else { self.victim() };
        let kind = self.mix.strikes.draw(&mut self.rng());
        self.inject(kind, victim);
    }
}
