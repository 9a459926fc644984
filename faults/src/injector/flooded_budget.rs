use std::time::Instant;

use node::blockdev::DeviceStat;
use node::cgroup::{DiskBudget, DiskRates, NodeCgroup, Scope, TighterLimit};

use crate::context::FaultContext;
use crate::error::FaultError;
use crate::reading::seconds_since;

/// The budget of a node whose disk a program floods.
pub(crate) struct FloodedBudget {
    group: NodeCgroup,
    budget: DiskBudget,
    sustained: Option<TighterLimit>,
    /// The start of the measurement, and the budget's counters at that time.
    since: (Instant, DeviceStat),
}

impl FloodedBudget {
    /// Returns `None` if the node has no budget for its disk.
    pub(crate) fn of(context: &FaultContext) -> Option<FloodedBudget> {
        let group = context.cgroup.clone()?;
        Some(FloodedBudget {
            budget: group.disk_budget()?,
            sustained: None,
            since: (Instant::now(), DeviceStat::default()),
            group,
        })
    }

    /// The limits that hold during the flood.
    pub(crate) fn rates(&self) -> DiskRates {
        self.budget.peak.min(self.budget.sustained)
    }

    /// Lowers the budget to its sustained rates.
    pub(crate) fn begin(&mut self) -> Result<(), FaultError> {
        self.sustained = self.group.tighten_disk(Scope::Node, self.rates())?;
        Ok(())
    }

    /// Restores the budget if it was lowered.
    pub(crate) fn end(&mut self) -> Result<(), FaultError> {
        Ok(self.sustained.take().map_or(Ok(()), TighterLimit::lift)?)
    }

    /// Restarts the measurement.
    pub(crate) fn mark(&mut self) {
        let charged = self.group.disk_budget_stat().unwrap_or_default();
        self.since = (Instant::now(), charged);
    }

    /// Returns the write usage since the last mark as a percentage of the tightest limit, or `None` if no flood is
    /// active.
    pub(crate) fn used(&self) -> Option<f64> {
        self.sustained.as_ref()?;
        let ((start, then), now) = (self.since, self.group.disk_budget_stat()?);
        let DiskRates { bytes, operations } = self.rates();
        let share = |now: u64, then: u64, limit: Option<u64>| {
            Some(100.0 * now.saturating_sub(then) as f64 / seconds_since(start) / limit? as f64)
        };
        let shares = [
            share(now.write_bytes, then.write_bytes, bytes),
            share(now.writes, then.writes, operations.map(u64::from)),
        ];
        shares.into_iter().flatten().reduce(f64::max)
    }
}
