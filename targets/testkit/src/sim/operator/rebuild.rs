//! The operator rebuilds the group from one directory, and leaves the old members running wherever there is room.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use depfast::{Env, NodeId, ValueEvent};
use kv::rebuild::new_logs;

use super::Operated;
use super::site::{Site, at, machines};
use crate::sim::pick;

impl<S: Operated> Site<S> {
    /// The survivor is up to date, so the history goes on in the new group.
    pub(super) async fn rebuild(&self, survivor: NodeId) -> Result<(), String> {
        self.env.mark("rebuilt groups");
        self.note(&format!("the group is rebuilt from {survivor}"));
        // Requests that are still under way end, and the survivor's own disk catches up with the majority.
        self.sleep(self.usual.timeout * 4).await;
        let size = pick(&mut self.rng(), S::SIZES) as usize;
        let first = pick(&mut self.rng(), &[0, 0, 1, 2]);
        let members = machines().zip(machines().skip(first).map(at)).take(size);
        self.members.replace(members.collect());
        let ids = Vec::from_iter(self.members.borrow().keys().copied());
        let logs = Rc::new(new_logs(ids.clone(), &mut self.rng()));

        let (store, line) = (self.store.clone(), self.founder(ids[0]));
        let salvage = self.run_offline(survivor, |env| store.salvage(env, line));
        let salvage = Rc::new(salvage.await?);
        self.start(survivor, &self.last_command(survivor).unwrap());
        for id in ids {
            let (machine, line) = (self.machine_of(id).unwrap(), self.founder(id));
            self.swap_disk(machine, None);
            let (store, salvage, logs) = (self.store.clone(), salvage.clone(), logs.clone());
            let found = async move |env| store.found(env, line, &salvage.store, &logs).await;
            self.run_offline(machine, found).await?;
        }
        for id in logs.keys() {
            self.start(self.machine_of(*id).unwrap(), &self.founder(*id));
        }
        self.lost.borrow_mut().clear();
        self.history.name.set(self.history.name.get() + 1);
        self.name_group().await?;
        self.history.is_paused.set(false);
        Ok(())
    }

    async fn run_offline<T: 'static, F: Future<Output = io::Result<T>> + 'static>(
        &self,
        machine: NodeId,
        work: impl FnOnce(Env) -> F,
    ) -> Result<T, String> {
        let (result, ended) = (Rc::new(Cell::new(None)), ValueEvent::new(&self.env, false));
        let (done, end) = (Rc::clone(&result), ended.clone());
        self.sim.crash(machine);
        self.sim.start(machine, |env| {
            let work = work(env);
            async move {
                done.set(Some(work.await));
                end.set(true);
            }
        });
        ended.wait("offline step", |ended| *ended).await;
        result.take().unwrap().map_err(|error| error.to_string())
    }
}
