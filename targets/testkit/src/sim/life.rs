//! The result of one simulated run of a group, which the tests call a life.

use std::collections::BTreeMap;

use depfast::sim::Sim;
use history::{Input, Operation, Output};

use super::client::History;
use crate::expect_linearizable;

/// Event counters by name.
pub type Counts = BTreeMap<&'static str, u64>;

/// The summary of a run, with which tests compare runs and check their coverage.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Life {
    /// The steps of the simulation.
    pub steps: u64,
    /// The history of the clients' requests and replies.
    pub operations: Vec<Operation>,
    /// How often each kind of fault and protocol event occurred.
    pub counts: Counts,
}

impl Life {
    /// Checks and summarizes a run. Client 0 must have read each of `keys` keys after all faults were removed.
    ///
    /// # Errors
    ///
    /// Fails if a key could not be read, or the history is not linearizable.
    pub fn of(sim: &Sim, history: &History, keys: u64) -> Result<Self, String> {
        let operations: Vec<_> = history.borrow().values().copied().collect();
        let last_reads = operations.iter().filter(|operation| operation.client == 0);
        let read = last_reads.count();
        if read as u64 != keys {
            return Err(format!(
                "only {read} of {keys} keys could be read after healing"
            ));
        }
        expect_linearizable(&operations)?;
        let mut life = Self {
            steps: sim.steps(),
            operations,
            counts: sim.marks(),
        };
        life.count("operations", life.operations.len() as u64);
        life.count("acknowledged writes", life.acknowledged().count() as u64);
        Ok(life)
    }

    /// Adds `times` to the counter `name`.
    pub fn count(&mut self, name: &'static str, times: u64) {
        *self.counts.entry(name).or_default() += times;
    }

    /// When each answered read began and ended, in nanoseconds.
    pub fn reads(&self) -> impl Iterator<Item = (u64, u64)> {
        let reads = self
            .operations
            .iter()
            .filter(|operation| matches!(operation.output, Output::Value(_)));
        reads.map(|read| {
            [read.invoked, read.returned]
                .map(|at| at.nanos().cast_unsigned())
                .into()
        })
    }

    /// The values of all writes that were not refused.
    pub fn written(&self) -> impl Iterator<Item = u64> {
        self.operations.iter().filter_map(|operation| {
            if let Input::Write(value) = operation.input {
                Some(value)
            } else {
                None
            }
        })
    }

    /// The values of acknowledged writes.
    pub fn acknowledged(&self) -> impl Iterator<Item = u64> {
        let value = |operation: &Operation| match (operation.input, operation.output) {
            (Input::Write(value), Output::Ok) => Some(value),
            _ => None,
        };
        self.operations.iter().filter_map(value)
    }
}
