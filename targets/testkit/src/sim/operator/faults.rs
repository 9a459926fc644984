//! The crashes, partitions and slow disks that happen while the operator works.

use std::rc::Rc;
use std::time::Duration;

use depfast::NodeId;
use depfast::sim::DiskSpeed;

use super::Operated;
use super::site::{Site, machines};
use crate::sim::any_magnitude;

/// How often, and for how many times, a newcomer is asked for its members.
const WATCH_PERIOD: Duration = Duration::from_millis(2);
const WATCH_COUNT: u32 = 100;

impl<S: Operated> Site<S> {
    /// Often injects a fault while the step that has just begun is under way.
    pub(super) fn maybe_interrupt(self: &Rc<Self>) {
        if self.chance(self.interruptions) {
            self.inject_fault();
        }
    }

    /// Aims a fault at one of the moments at which a newcomer's members change, above all when they name its own ID. Random
    /// times seldom meet these.
    pub(super) fn maybe_interrupt_catching_up(self: &Rc<Self>, id: NodeId, machine: NodeId) {
        let Some(stream) = self.connect(machine) else {
            return;
        };
        let this = Rc::clone(self);
        self.env.spawn(async move {
            let list = ["DF.MEMBER", "LIST"];
            let mut seen = this.ask(&stream, &list).await;
            for _ in 0..WATCH_COUNT {
                let listed = this.ask(&stream, &list).await;
                let is_listed = listed
                    .iter()
                    .any(|listed| listed.contains(&format!("[{} ", id.0)));
                if listed != seen && this.chance(if is_listed { 0.4 } else { 0.05 }) {
                    return this.strike().await;
                } else if !this.changing.borrow().contains(&id) {
                    return;
                }
                seen = listed;
                this.sleep(WATCH_PERIOD).await;
            }
        });
    }

    /// Strikes a moment from now.
    pub(super) fn inject_fault(self: &Rc<Self>) {
        let (this, timeout) = (Rc::clone(self), self.usual.timeout);
        let delay = any_magnitude(&mut self.rng(), timeout / 256..timeout / 2);
        self.env.spawn(async move {
            this.sleep(delay).await;
            this.strike().await;
        });
    }

    /// Crashes a machine, cuts it off, or slows its disk for a while.
    async fn strike(&self) {
        let (sim, timeout) = (&self.sim, self.usual.timeout);
        let length = self.rng().duration(&(timeout / 2..timeout * 4));
        let leader = self.history.leader.get().filter(|_| self.chance(0.7));
        let victim = leader.unwrap_or_else(|| self.any_machine());
        let kind = self.rng().below(0..5);
        if kind < 2 {
            self.note(&format!("{victim} crashes"));
            sim.crash(victim);
            self.sleep(length).await;
            if let Some(line) = self.last_command(victim).filter(|_| !sim.is_up(victim)) {
                self.start(victim, &line);
            }
        } else if kind < 4 {
            let others = machines().filter(|_| kind == 3 && self.chance(0.3));
            let island = Vec::from_iter(others.chain([victim]));
            self.note(&format!("{island:?} are cut off for {length:?}"));
            sim.partition(&island);
            self.sleep(length).await;
            sim.partition(&[]);
        } else {
            self.note(&format!("{victim} has a slow disk for {length:?}"));
            let speed = DiskSpeed {
                flush: timeout / 50..timeout / 5,
                ..DiskSpeed::default()
            };
            sim.set_disk_speed(victim, speed);
            self.sleep(length).await;
            sim.set_disk_speed(victim, DiskSpeed::default());
        }
    }
}
