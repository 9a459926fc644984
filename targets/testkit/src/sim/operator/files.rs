//! One file of a directory is lost, or is replaced by an earlier copy. The replica must refuse to start, or stay safe.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use depfast::NodeId;
use depfast::disk::frame::QUIET;
use kv::Durability;

use super::site::{Site, machines};
use super::{CommandLine, Operated};

type Files = BTreeMap<String, Vec<u8>>;

impl<S: Operated> Site<S> {
    pub(super) fn maybe_back_up(&self) {
        for machine in machines().filter(|machine| self.sim.is_up(*machine) && self.chance(0.3)) {
            let copy = self.copy(machine);
            self.archive(machine, copy);
            self.backups
                .borrow_mut()
                .entry(machine)
                .or_default()
                .push(copy);
        }
    }

    pub(super) fn files(&self, node: NodeId) -> Files {
        let mut files = Files::new();
        self.sim.inspect_durable(node, |name, bytes| {
            files.insert(name.to_owned(), bytes.to_vec());
        });
        files
    }

    /// The member keeps counting as intact, whether or not its replica accepts the directory.
    pub(super) async fn tamper(self: &Rc<Self>) -> Option<()> {
        let machine = self.machine_of(self.any_member())?;
        let line = self.last_command(machine)?;
        (line.settings.durability == Durability::Fsync).then_some(())?;
        self.connect(machine)?;
        let (starts, recent) = (self.starts.borrow()[&machine], self.files(machine));
        // This is time for a replica to note how far its log reaches, even on a slow disk.
        self.sleep(QUIET * 2 + self.usual.timeout * 5).await;
        (self.sim.is_up(machine) && self.starts.borrow()[&machine] == starts).then_some(())?;
        let backups = self.backups.borrow().get(&machine).cloned();
        let backup = self
            .any(backups.unwrap_or_default())
            .unwrap_or_else(|| self.spare_node());
        self.sim.crash(machine);
        let (older, present) = (self.files(backup), self.files(machine));
        // A log that lacks only what came in the last moment looks as if the crash had come that much sooner.
        let is_noticeable = |name: &&String| {
            let [older, recent, present] =
                [&older, &recent, &present].map(|files| files.get(*name));
            !name.ends_with(".log")
                || recent == present
                || older.is_some_and(|older| Some(older) != recent)
        };
        let names = BTreeSet::from_iter(older.keys().chain(present.keys()).filter(is_noticeable));
        let name = self.any(names).expect("it has a file besides its log");
        let from = if self.chance(0.5) {
            backup
        } else {
            self.spare_node()
        };
        self.note(&format!(
            "{machine} gets its file {name} from {from}, and its backup is {backup}"
        ));
        self.tampered.set(Some((machine, self.copy(machine))));
        self.sim.copy_files(from, machine, |file| file == name);
        if self.chance(0.3) {
            self.restart_otherwise(machine);
        } else {
            self.start(machine, &line);
        }
        self.maybe_interrupt();
        self.wait_for_start(machine, &line).await;
        Some(())
    }

    /// If the replica refuses a directory that was tampered with, it gets the whole one and the command `line`.
    pub(super) async fn wait_for_start(&self, machine: NodeId, line: &CommandLine) {
        if self.has_started(machine).await {
            self.env.mark("accepted directories");
            self.tampered.set(None);
        } else {
            self.env.mark("refused directories");
            self.undo_tampering();
            self.start(machine, line);
        }
    }

    /// Puts back the file that a replica has not started without.
    pub(super) fn undo_tampering(&self) {
        if let Some((machine, whole)) = self.tampered.take() {
            self.sim.copy_files(whole, machine, |_| true);
        }
    }
}
