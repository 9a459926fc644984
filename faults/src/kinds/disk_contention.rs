use std::num::NonZeroU32;

use vocab::units::Bytes;

use super::disk::{MIN_SLOWDOWN_MS, SATURATED_FRACTION};
use super::prelude::*;
use crate::context::FaultDisk;
use crate::helpers::disk_writer::{DiskWriterJob, WriteSync};
use crate::injector::competitor::Competitor;
use crate::injector::flooded_budget::FloodedBudget;
use crate::injector::synced_write::SyncedWrites;
use crate::process::REPLY_TIMEOUT;

/// Parameters of `disk.contention`; all may be left out.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskContention {
    /// The number of writing threads, from 1 to 64. Each has its own file.
    #[serde(default = "one_writer")]
    pub writers: NonZeroU32,
    /// The size of each write, which is a multiple of 4KiB up to 16MiB.
    #[serde(default = "one_mebibyte")]
    pub block: Bytes,
    /// How each write is flushed to the disk.
    #[serde(default)]
    pub sync: WriteSync,
}

fn one_writer() -> NonZeroU32 {
    NonZeroU32::MIN
}

fn one_mebibyte() -> Bytes {
    Bytes(1 << 20)
}

impl Default for DiskContention {
    fn default() -> DiskContention {
        DiskContention {
            writers: one_writer(),
            block: one_mebibyte(),
            sync: WriteSync::default(),
        }
    }
}

/// A program that writes to the disk.
const WRITER: Backend = Backend {
    name: "program that writes to the disk",
    needs: "free disk space",
    site: Site::Node,
    missing: |_, _| None,
};

/// Bytes the competing program wrote to the server's disk in a second.
const CONTENTION_WRITE_RATE: Probe = Probe::new("contention_write_rate", "B/s");

/// How much of the node's budget for writes the server and the competing program used together.
const DISK_BUDGET_USED: Probe = Probe::new("disk_budget_used", "%");

const PRESETS: &str = "
    atc22-disk-contention-follower | ATC'22 table 2, follower (dd, whose options are not given) | {disk.contention: {}}
    hotos21-disk-contention        | HotOS'21 table 1, follower (options not given)             | {disk.contention: {}}
";

/// More writers than this only wait for each other.
const MAX_WRITERS: u32 = 64;

/// The block alignment that `O_DIRECT` accepts on every disk.
const BLOCK_ALIGNMENT: Bytes = Bytes(4 << 10);

/// The largest block: each writer holds one in memory.
const MAX_BLOCK_SIZE: Bytes = Bytes(16 << 20);

/// A fast synced write counts as unaffected if its latency grows by at most this factor.
const MAX_UNAFFECTED_LATENCY_RATIO: f64 = 1.1;

impl FaultKind for DiskContention {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "runs a program that writes heavily to the server's disk",
            examples: &["disk.contention"],
            backends: &[WRITER],
            // The severity depends on the disk, so there is no value to verify.
            tolerance: None,
            cases: &[],
            presets: PRESETS,
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.writers.get() > MAX_WRITERS {
            let message = format!(
                "{} is too many, expected at most {MAX_WRITERS}",
                self.writers
            );
            problems.add(at.key("writers"), message);
        }
        let whole = self.block.0 > 0 && self.block.0.is_multiple_of(BLOCK_ALIGNMENT.0);
        if !whole || self.block > MAX_BLOCK_SIZE {
            let message = format!(
                "{} is not a valid block size for direct I/O, expected a multiple of {BLOCK_ALIGNMENT} up to {MAX_BLOCK_SIZE}",
                self.block
            );
            problems.add(at.key("block"), message);
        }
    }

    /// Rounds the block size up to one that direct I/O accepts.
    fn possible(self) -> DiskContention {
        let block = Bytes(self.block.0.next_multiple_of(BLOCK_ALIGNMENT.0));
        DiskContention { block, ..self }
    }

    fn note(&self, _: Backend, _: &Facts, topology: Topology) -> Option<String> {
        // Where nodes share a machine, their own disks are files on its disk.
        (topology != Topology::Direct).then(|| {
            "the nodes of this machine share its disk: without a disk budget, the fault also affects the other nodes"
                .to_owned()
        })
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        let disk = context.disk(DiskContention::NAME)?;
        Ok(Box::new(DiskWriters {
            spec: self.clone(),
            writes: SyncedWrites::prepare(&disk.dir, context)?,
            disk,
            writer: Competitor::for_disk("disk-writer", context),
            budget: FloodedBudget::of(context),
        }))
    }

    fn in_words(&self, place: &Place) -> String {
        match self.writers.get() {
            1 => format!("{} flooded with writes", place.disk()),
            writers => format!("{} flooded by {writers} writers", place.disk()),
        }
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        // The kernel hands out a budget in slices: most writes pass at once, and the one that ends a slice waits for the next.
        if readings.now(DISK_BUDGET_USED) >= Some(100.0 * SATURATED_FRACTION) {
            return Effect::Confirmed;
        }
        let rate = readings.now(CONTENTION_WRITE_RATE);
        if let Some(rate) = rate.filter(|rate| *rate < 1.0) {
            return Effect::none(format!("the competing program wrote {rate:.1} B/s"));
        }
        match (readings.before(SYNCED_WRITE), readings.now(SYNCED_WRITE)) {
            // The latency of a synced write stays the same only if the disk has capacity for both programs. The size of
            // any increase also depends on other machines that share the disk.
            (Some(before), Some(now))
                if now <= before * MAX_UNAFFECTED_LATENCY_RATIO && now < MIN_SLOWDOWN_MS =>
            {
                Effect::none(format!(
                    "a synced write took {now:.2} ms, compared with {before:.2} ms before: the disk is fast enough for both \
                     the server and the competing program; raise `writers`, or use `disk.latency`"
                ))
            }
            _ => readings.confirmed_by(&[CONTENTION_WRITE_RATE]),
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        readings.left(CONTENTION_WRITE_RATE, |rate| {
            format!("a competing program still writes {rate:.0} bytes per second")
        })
    }
}

impl fmt::Display for DiskContention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} × {} {}", self.writers, self.block, self.sync)
    }
}

/// A program beside the server that writes to its disk.
struct DiskWriters {
    spec: DiskContention,
    disk: FaultDisk,
    writes: SyncedWrites,
    writer: Competitor,
    budget: Option<FloodedBudget>,
}

impl Injector for DiskWriters {
    fn inject(&mut self) -> Result<String, FaultError> {
        let DiskContention {
            writers,
            block,
            sync,
        } = self.spec;
        let job = DiskWriterJob {
            dir: self.disk.dir.clone(),
            writers,
            block,
            sync,
        };
        self.budget.iter_mut().try_for_each(FloodedBudget::begin)?;
        self.writer.start(&job, REPLY_TIMEOUT)?;
        let shared = self.budget.as_ref().map_or(String::new(), |budget| {
            format!(", and share {} with the server", budget.rates())
        });
        Ok(format!(
            "{writers} threads write blocks of {} bytes ({sync}) to disk {}{shared}",
            block.0, self.disk.whole
        ))
    }

    fn mark(&mut self) {
        self.writer.mark();
        self.budget.iter_mut().for_each(FloodedBudget::mark);
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let write = self.writes.measure();
        let rate = CONTENTION_WRITE_RATE.reading(self.writer.bytes_per_second()?);
        let used = self.budget.as_ref().and_then(FloodedBudget::used);
        let used = used.map(|used| DISK_BUDGET_USED.reading(used));
        Ok(write.into_iter().chain([rate]).chain(used).collect())
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        // Restore the budget first, because the writer cannot exit while its writes are throttled.
        let restored = self.budget.iter_mut().try_for_each(FloodedBudget::end);
        self.writer.end().and(restored)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_flood_is_confirmed_by_slower_writes_or_by_a_budget_that_is_used_up() {
        let probes = [SYNCED_WRITE, CONTENTION_WRITE_RATE, DISK_BUDGET_USED];
        let table = "
            0.5 | 6   1e8     | the fault took effect
            0.5 | 0.5 1e8     | no effect: a synced write took 0.50 ms
            0.5 | 0.5 5e5 100 | the fault took effect
            0.5 | 0.5 5e5 20  | no effect: a synced write took 0.50 ms
            0.5 | 0.5 0   20  | no effect: the competing program wrote 0.0 B/s
        ";
        assert_effects("disk.contention", probes, table);
    }
}
