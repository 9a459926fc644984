//! All replicas crash at a random moment. The operator rebuilds the group, and restarts the old members wherever there is room.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::{Env, NodeId, ValueEvent};
use kv::Store;
use kv::rebuild::new_logs;

use super::Operated;
use super::site::{Site, at, machines};
use crate::sim::{any_magnitude, pick};

/// The longest time for which clients write as fast as they can before the crash.
const RUSH: Duration = Duration::from_millis(40);

impl<S: Operated> Site<S> {
    /// Returns in the middle of a step, and often of a fault, with all replicas crashed.
    pub(super) async fn work_until_disaster(self: &Rc<Self>) {
        let timeout = self.usual.timeout;
        let calm = any_magnitude(&mut self.rng(), timeout / 8..timeout * 16);
        let rush = any_magnitude(&mut self.rng(), RUSH / 16..RUSH);
        let this = Rc::clone(self);
        self.env.spawn(async move {
            // There is time to elect another leader, but not for the old one to learn of it.
            let election = calm.min(timeout * 5 / 2);
            this.sleep(calm - election).await;
            this.maybe_cut_off_leader();
            this.sleep(election).await;
            machines().for_each(|machine| this.rush(machine));
            let moment = this.rng().duration(&(Duration::ZERO..rush));
            this.sleep(moment / 2).await;
            this.maybe_back_up();
            this.sleep(moment / 2).await;
            if this.chance(0.5) {
                this.strike().await;
            } else if let Some(machine) = this.machine_of(this.any_member()) {
                let length = any_magnitude(&mut this.rng(), RUSH / 16..RUSH);
                this.sim.pause(machine, length);
            }
        });
        let steps = async {
            loop {
                self.take_steps().await;
            }
        };
        self.env.within("disaster", calm + rush, steps).await;
        self.note("all replicas crash");
        if self
            .tampered
            .get()
            .is_some_and(|(machine, _)| self.connect(machine).is_some())
        {
            self.tampered.set(None);
        }
        machines().for_each(|machine| self.sim.crash(machine));
        self.undo_tampering();
    }

    pub(super) async fn rebuild(self: &Rc<Self>) -> Result<(), String> {
        // No client uses the old group any more, even if a fault that ends restarts its members.
        let old_name = self.history.name.replace(self.history.name.get() + 1);
        self.history.is_paused.set(true);
        let store = Rc::new(self.salvage(old_name).await?);
        let size = pick(&mut self.rng(), S::SIZES) as usize;
        let first = pick(&mut self.rng(), &[0, 0, 1, 2]);
        let members = machines().zip(machines().skip(first).map(at)).take(size);
        self.members.replace(members.collect());
        self.seniority.take();
        self.lost.take();
        self.reviewed_requests.set(Some(self.requests.get()));
        self.move_in(&store).await?;
        for machine in machines().filter(|machine| !self.sim.is_up(*machine)) {
            if let Some(line) = self.last_command(machine) {
                self.start(machine, &line);
            }
        }
        self.name_group().await?;
        self.history.is_paused.set(false);
        Ok(())
    }

    /// Writes the new directories, and starts their members. Sometimes a file of one is lost on its way.
    async fn move_in(&self, store: &Rc<Store>) -> Result<(), String> {
        let logs = Rc::new(new_logs(&self.members.borrow(), &mut self.rng()));
        let mut directories = Vec::new();
        for id in logs.keys() {
            let (node, line) = (self.spare_node(), self.founder(*id));
            let (program, store, logs) = (self.store.clone(), store.clone(), logs.clone());
            let found = async move |env| program.found(env, line, &store, &logs).await;
            let found = self.run_offline(node, found).await;
            found.map_err(|error| error.to_string())?;
            directories.push((*id, self.machine_of(*id).unwrap(), node));
        }
        let mut incomplete = self.any(directories.clone()).filter(|_| self.chance(0.2));
        for (id, machine, node) in directories {
            self.swap_disk(machine, None);
            let lost = incomplete.take_if(|(chosen, ..)| *chosen == id);
            let lost = lost.and_then(|_| self.any(self.files(node).into_keys()));
            self.sim
                .copy_files(node, machine, |name| Some(name) != lost.as_deref());
            self.start(machine, &self.founder(id));
            if let Some(name) = lost {
                self.note(&format!("{machine} lacks its file {name}"));
                self.tampered.set(Some((machine, node)));
                self.wait_for_start(machine, &self.founder(id)).await;
            }
        }
        Ok(())
    }

    pub(super) async fn run_offline<T: 'static, F: Future<Output = T> + 'static>(
        &self,
        node: NodeId,
        work: impl FnOnce(Env) -> F,
    ) -> T {
        let (result, ended) = (Rc::new(Cell::new(None)), ValueEvent::new(&self.env, false));
        let (done, end) = (Rc::clone(&result), ended.clone());
        self.sim.crash(node);
        self.sim.start(node, |env| {
            let work = work(env);
            async move {
                done.set(Some(work.await));
                end.set(true);
            }
        });
        ended.wait("offline step", |ended| *ended).await;
        self.sim.crash(node);
        result.take().unwrap()
    }
}
