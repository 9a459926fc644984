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
/// The number of writes in a pipeline, which is more than the clients make while a leader is cut off.
const PIPELINE: usize = 100;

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

    /// Often cuts the leader off at once. Its lease is then as long as it can be, while new members may soon elect another.
    pub(super) fn maybe_cut_off_leader(self: &Rc<Self>) {
        if let Some(leader) = self.history.leader.get().filter(|_| self.chance(0.5)) {
            let this = Rc::clone(self);
            self.env
                .spawn(async move { this.cut_off(&[leader], this.usual.timeout * 3).await });
        }
    }

    async fn cut_off(&self, island: &[NodeId], length: Duration) {
        self.note(&format!("{island:?} are cut off for {length:?}"));
        self.sim.partition(island);
        // A leader that is cut off then has a long log, most of which is never committed.
        let stream = self
            .history
            .leader
            .get()
            .filter(|leader| S::CAN_GROW && island.contains(leader));
        let stream = stream.and_then(|leader| self.connect(leader));
        if let Some(stream) = &stream {
            let _closed = stream.try_write(&b"SET filler 0\r\n".repeat(PIPELINE));
        }
        self.sleep(length).await;
        self.sim.partition(&[]);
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
    pub(super) async fn strike(&self) {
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
            self.cut_off(&island, length).await;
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
