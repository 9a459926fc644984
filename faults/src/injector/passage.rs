//! Coordinates the faults on one direction of a link.
//!
//! The kernel gives a packet only to the first delay line whose rule matches. Each line therefore knows the lines behind it,
//! and hands its packets on to them.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use node::links::LinkName;
use node::namespace::NetworkId;

use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::helpers::delay_line::{Ingress, LineOrder, LineState, NextLine};
use crate::net::flow::TrafficDirection;
use crate::process::HelperProcess;

/// One fault's access to a direction of a link. Faults that begin together change the link one at a time.
pub(super) struct Passage {
    occupants: Arc<Mutex<Occupants>>,
    is_entered: bool,
}

/// What the active faults of a passage have in common.
#[derive(Default)]
pub(super) struct Occupants {
    faults: usize,
    /// The delay lines, in the order in which the kernel tries their rules.
    lines: Vec<Line>,
    common: Option<AppliedChanges>,
}

/// A delay line in a passage.
pub(super) struct Line {
    /// The kernel tries lower ranks first, and equal ones in the order in which they were added.
    pub(super) rank: u16,
    pub(super) address: NextLine,
    pub(super) helper: Arc<Mutex<HelperProcess>>,
}

impl Passage {
    /// Finds the passage of a link in the calling thread's network namespace.
    pub(super) fn of(device: &LinkName, way: TrafficDirection) -> Result<Passage, FaultError> {
        type Passages = HashMap<(NetworkId, LinkName, TrafficDirection), Arc<Mutex<Occupants>>>;
        static ALL: LazyLock<Mutex<Passages>> = LazyLock::new(Mutex::default);
        let network = NetworkId::current().map_err(FaultError::system("identify the network"))?;
        let occupants = Arc::clone(
            lock(&ALL)
                .entry((network, device.clone(), way))
                .or_default(),
        );
        Ok(Passage {
            occupants,
            is_entered: false,
        })
    }

    /// Counts the fault as active, and keeps the others waiting until the result is dropped.
    pub(super) fn enter(&mut self) -> MutexGuard<'_, Occupants> {
        let mut occupants = lock(&self.occupants);
        if !std::mem::replace(&mut self.is_entered, true) {
            occupants.faults += 1;
        }
        occupants
    }

    /// Runs the fault's own `undo`. The last fault also undoes the common changes.
    pub(super) fn leave(
        &mut self,
        undo: impl FnOnce(&mut Occupants) -> Result<(), FaultError>,
    ) -> Result<(), FaultError> {
        let mut occupants = lock(&self.occupants);
        let undone = undo(&mut occupants);
        occupants.faults -= usize::from(std::mem::take(&mut self.is_entered));
        let is_last = occupants.faults == 0;
        let common = occupants.common.take_if(|_| is_last);
        undone.and(common.map_or(Ok(()), |mut common| common.undo()))
    }
}

impl Occupants {
    /// The changes that later faults build on, such as a table for their rules. They use the journal of `own`.
    pub(super) fn common(&mut self, own: &AppliedChanges) -> &mut AppliedChanges {
        self.common.get_or_insert_with(|| own.others())
    }

    pub(super) fn add(&mut self, line: Line) -> Result<(), FaultError> {
        let position = self.lines.partition_point(|other| other.rank <= line.rank);
        self.lines.insert(position, line);
        (0..self.lines.len() - 1).try_for_each(|index| self.connect(index))
    }

    pub(super) fn remove(&mut self, entrance: &Ingress) {
        self.lines.retain(|line| line.address.entrance != *entrance);
        for index in 0..self.lines.len() {
            // If that line has died, its own fault reports it.
            let _ = self.connect(index);
        }
    }

    fn connect(&self, index: usize) -> Result<(), FaultError> {
        let later = self.lines[index + 1..]
            .iter()
            .map(|line| line.address.clone());
        let order = LineOrder::Onward(later.collect());
        lock(&self.lines[index].helper)
            .send_order::<LineState>(&order)
            .map(drop)
    }
}

/// Ignores a panic of another holder, because faults must still be cleared.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
