use std::time::{Duration, Instant};

use node::cgroup::{CgroupController, Child, NodeCgroup};
use node::identity::ProcessId;
use serde::Serialize;

use crate::applied::AppliedChanges;
use crate::context::FaultContext;
use crate::error::FaultError;
use crate::helpers::ContentionProgress;
use crate::process::{HelperProcess, HelperProgram};
use crate::reading::seconds_since;

/// A helper that competes with the server. It runs in the node's contention cgroup, if there is one.
pub(crate) struct Competitor {
    verb: &'static str,
    program: HelperProgram,
    group: Option<NodeCgroup>,
    uses_disk: bool,
    running: Option<HelperProcess>,
    applied: AppliedChanges,
    /// The start of the measurement, and the byte count at that time.
    since: (Instant, u64),
}

impl Competitor {
    /// Creates a competitor for the helper `verb`, without starting it.
    pub(crate) fn new(verb: &'static str, context: &FaultContext) -> Competitor {
        Competitor {
            verb,
            program: context.helper.clone(),
            group: context.cgroup.clone(),
            uses_disk: false,
            running: None,
            applied: AppliedChanges::new(&context.journal),
            since: (Instant::now(), 0),
        }
    }

    /// Creates a competitor that writes to the node's disk, and therefore shares the budget for it with the server.
    pub(crate) fn for_disk(verb: &'static str, context: &FaultContext) -> Competitor {
        Competitor {
            uses_disk: true,
            ..Competitor::new(verb, context)
        }
    }

    /// Starts the helper, and waits until its job is in effect.
    pub(crate) fn start(
        &mut self,
        job: &impl Serialize,
        patience: Duration,
    ) -> Result<(), FaultError> {
        let mut command = self.program.command(self.verb);
        if let Some(group) = &self.group {
            group.admission(Child::Contention)?.admit(&mut command);
            if self.uses_disk && group.charges_disk_to_server() {
                group
                    .admission_to(CgroupController::Io, Child::Server)?
                    .admit(&mut command);
            }
        }
        let mut helper = HelperProcess::start_journaled(self.verb, command, &mut self.applied)?;
        let _: ContentionProgress = helper.send_order_within(job, patience)?;
        self.running = Some(helper);
        Ok(())
    }

    /// Returns the helper's process, or `None` if it is not running.
    pub(crate) fn process(&self) -> Result<Option<ProcessId>, FaultError> {
        self.running.as_ref().map(HelperProcess::id).transpose()
    }

    /// Restarts the measurement.
    pub(crate) fn mark(&mut self) {
        // If the helper has died, the next probe reports it.
        self.since = (Instant::now(), self.bytes().unwrap_or_default());
    }

    /// Returns the helper's write rate since the last mark.
    pub(crate) fn bytes_per_second(&mut self) -> Result<f64, FaultError> {
        let (start, before) = self.since;
        Ok(self.bytes()?.saturating_sub(before) as f64 / seconds_since(start))
    }

    fn bytes(&mut self) -> Result<u64, FaultError> {
        let state = self
            .running
            .as_mut()
            .map(HelperProcess::state::<ContentionProgress>);
        Ok(state.transpose()?.unwrap_or_default().bytes)
    }

    /// Stops the helper if it is running.
    pub(crate) fn end(&mut self) -> Result<(), FaultError> {
        drop(self.running.take());
        self.applied.undo()
    }
}
