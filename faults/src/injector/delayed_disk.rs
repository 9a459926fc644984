//! Sets the delay of the FUSE layer or device that a node's data has had from the start.

use std::time::Duration;

use vocab::units::Span;

use super::outside_writes;
use super::synced_write::SyncedWrites;
use crate::context::FaultContext;
use crate::disk::latency::{DelayedBy, Hold};
use crate::disk::selection::{OperationCounts, Selection};
use crate::error::FaultError;
use crate::kind::Injector;
use crate::probes::{
    BASE_LATENCY, BLOCKING_SYNCS, DELAYED_OPERATIONS, OTHER_FILE_OPERATIONS, SKIPPED_OPERATIONS,
    UNDELAYED_SYNCS, WRITTEN_ELSEWHERE,
};
use crate::reading::Reading;
use crate::servers::Servers;
use crate::setup::disk_delay::DiskDelay;

pub(crate) struct DelayedDisk {
    hold: Hold,
    selection: Selection,
    latency: DiskDelay,
    servers: Servers,
    writes: SyncedWrites,
    /// The counts at the last mark.
    counted: OperationCounts,
    is_in: bool,
}

impl DelayedDisk {
    pub(crate) fn new(
        fault: &'static str,
        by: DelayedBy,
        hold: Hold,
        selection: Selection,
        context: &FaultContext,
    ) -> Result<Self, FaultError> {
        let missing = "the layer that delays operations must be mounted over the servers' data before they start: bring the cluster up for an experiment that has this fault";
        let latency = context.latency.clone();
        let latency = latency.ok_or_else(|| FaultError::unavailable(fault, missing))?;
        if ![DelayedBy::Auto, latency.means()].contains(&by) {
            let reason = format!(
                "the servers' data was set up with {} instead of {by}",
                latency.means()
            );
            return Err(FaultError::unavailable(fault, reason));
        }
        Ok(DelayedDisk {
            writes: SyncedWrites::prepare(latency.dir(), context)?,
            counted: latency.counted(selection.on)?,
            servers: Servers::of(context),
            hold,
            selection,
            latency,
            is_in: false,
        })
    }

    fn counts(&self) -> Result<Vec<Reading>, FaultError> {
        let counts = self
            .latency
            .counted_since(self.counted, self.selection.on)?;
        let mut readings = vec![DELAYED_OPERATIONS.reading(counts.delayed as f64)];
        if let DiskDelay::Layer(_) = self.latency {
            readings.push(UNDELAYED_SYNCS.reading(counts.undelayed as f64));
            readings.push(BLOCKING_SYNCS.reading(counts.blocking as f64));
        }
        if self.selection.is_partial() {
            readings.push(SKIPPED_OPERATIONS.reading(counts.skipped as f64));
            readings.push(OTHER_FILE_OPERATIONS.reading(counts.other_files as f64));
        }
        Ok(readings)
    }
}

impl Injector for DelayedDisk {
    fn inject(&mut self) -> Result<String, FaultError> {
        self.mark();
        self.is_in = true;
        let selection = &self.selection;
        let place = self.latency.delay(self.hold, selection)?;
        Ok(match self.hold {
            Hold::For(delay) => format!("{selection} on {place} takes {delay} longer"),
            Hold::UntilCleared => format!("{selection} on {place} waits until the fault ends"),
        })
    }

    fn mark(&mut self) {
        // The count of an active fault starts before its injection: the first operation that it holds may be the only one.
        if !self.is_in {
            self.counted = self.latency.counted(self.selection.on).unwrap_or_default();
        }
    }

    fn probe(&mut self, patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let earlier = self.counts()?;
        let write = match self.hold {
            Hold::For(_) if self.is_in => self.writes.measure_whole(patience),
            Hold::For(_) | Hold::UntilCleared => self.writes.measure(),
        };
        let (base, mut readings) = match &self.latency {
            DiskDelay::Layer(layer) => (layer.base(), self.counts()?),
            // A device would count the probe's own writes as the server's.
            DiskDelay::Device(_) => (Span::ZERO, earlier),
        };
        readings.extend(write);
        if let DiskDelay::Layer(layer) = &self.latency {
            readings.extend(layer.state()?.synced.readings());
        }
        if base > Span::ZERO {
            readings.push(BASE_LATENCY.reading(base.as_secs_f64() * 1e3));
        }
        Ok(readings)
    }

    fn probe_passively(&mut self, _: Duration) -> Result<Vec<Reading>, FaultError> {
        let mut readings = self.counts()?;
        if let DiskDelay::Layer(layer) = &self.latency {
            let bytes = outside_writes::bytes(&self.servers, layer);
            readings.extend(bytes.map(|bytes| WRITTEN_ELSEWHERE.reading(bytes)));
        }
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        // The journal needs no entry, because the delay goes with the layer or device, which has one.
        if std::mem::take(&mut self.is_in) {
            self.latency.delay(Hold::NONE, &self.selection)?;
        }
        Ok(())
    }
}
