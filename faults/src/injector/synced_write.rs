use std::path::Path;
use std::time::Duration;

use node::cgroup::{CgroupController, Child};

use crate::context::FaultContext;
use crate::error::FaultError;
use crate::helpers::disk_probe::{DiskProbeJob, DiskProbeOrder, DiskProbeState};
use crate::probes::{PENDING_WRITE, SYNCED_WRITE};
use crate::process::HelperProcess;
use crate::reading::Reading;

const VERB: &str = "disk-probe";

/// Allows for a write and its sync at the maximum configurable delay, plus a few seconds. A helper that stays silent
/// for longer is considered dead.
const MAX_WRITE_TIMEOUT: Duration = Duration::from_secs(25);

/// Measures synced writes in a directory, under the disk limits of the server's group.
pub(crate) struct SyncedWrites(HelperProcess);

impl SyncedWrites {
    /// Starts the probe helper, which creates and fills its file before the fault is injected.
    pub(crate) fn prepare(dir: &Path, context: &FaultContext) -> Result<SyncedWrites, FaultError> {
        let mut command = context.helper.command(VERB);
        if let Some(group) = &context.cgroup {
            group
                .admission_to(CgroupController::Io, Child::Server)?
                .admit(&mut command);
        }
        let mut helper = HelperProcess::start(VERB, command)?;
        let job = DiskProbeJob {
            dir: dir.to_owned(),
        };
        let _: DiskProbeState = helper.send_order(&job)?;
        Ok(SyncedWrites(helper))
    }

    /// Takes up to one and a half seconds. Another fault may have stopped the probe with the server: then there is no
    /// reading.
    pub(crate) fn measure(&mut self) -> Option<Reading> {
        self.measure_whole(Duration::ZERO)
    }

    /// Like `measure`, but waits up to `patience` for one whole write.
    pub(crate) fn measure_whole(&mut self, patience: Duration) -> Option<Reading> {
        let patience = patience.min(MAX_WRITE_TIMEOUT);
        let state: DiskProbeState = self.0.send_order(&DiskProbeOrder { patience }).ok()?;
        let median = state.median_us? as f64 / 1e3;
        let probe = match state.writes {
            0 => PENDING_WRITE,
            _ => SYNCED_WRITE,
        };
        Some(probe.reading(median))
    }
}
