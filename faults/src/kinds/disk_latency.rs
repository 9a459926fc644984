use std::num::NonZeroU32;

use vocab::units::{Share, Span};

use super::prelude::*;
use crate::backend::lacks;
use crate::disk::latency::{DelayedBy, Hold, LatencyNeeds, is_accurate_at_tick};
use crate::disk::selection::{DelayedOperations, Selection, delayed_operations};
use crate::injector::delayed_disk::DelayedDisk;
use crate::setup::disk_delay::DiskDelay;

/// Parameters of `disk.latency`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskLatency {
    /// The time that is added to each chosen operation, at most 10s.
    pub delay: Span,
    /// The kind of operations that are delayed.
    #[serde(default)]
    pub on: DelayedOperations,
    /// A pattern such as `*.wal`: only operations on matching files are delayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
    /// The percentage of those operations that is delayed, chosen at random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<Share>,
    /// With a number n, only every n-th of those operations is delayed. It cannot be combined with `share`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<NonZeroU32>,
    /// The backend that adds the delay.
    #[serde(default)]
    pub by: DelayedBy,
}

impl DiskLatency {
    fn selection(&self) -> Selection {
        Selection {
            on: self.on,
            files: self.files.clone(),
            share: self.share,
            every: self.every,
        }
    }

    /// The backend that the parameters name or imply.
    fn required_backend(&self) -> DelayedBy {
        if self.selection().is_partial() {
            DelayedBy::Fuse
        } else {
            self.by
        }
    }
}

/// The kernel's device `dm-delay` below the servers' data.
const DEVICE: Backend = Backend {
    name: "dm-delay below the servers' data",
    needs: "root, a disk of the node's own, kernel module dm-delay",
    site: Site::Node,
    missing: |facts, _| lacks(&facts.dm_delay),
};

/// A file system of depbench's own over the servers' data.
pub(super) const LAYER: Backend = Backend {
    name: "file system layer (FUSE) over the servers' data",
    needs: "FUSE",
    site: Site::Node,
    missing: |facts, _| lacks(&facts.fuse),
};

const CASES: &[FidelityCase] = &[
    by_layer("disk.latency=delay=5ms,by=fuse", 5.0),
    by_layer("disk.latency=delay=50ms,by=fuse", 50.0),
    by_layer("disk.latency=delay=200ms,by=fuse", 200.0),
    by_device("disk.latency=delay=50ms,by=dm-delay", 50.0),
    by_device("disk.latency=delay=200ms,by=dm-delay", 200.0),
    by_device("disk.latency=delay=400ms,by=dm-delay", 400.0),
];

const fn by_layer(fault: &'static str, asked: f64) -> FidelityCase {
    let measure = Measure::Gained(SYNCED_WRITE);
    FidelityCase::new(fault, Work::Sync(DelayedBy::Fuse), measure, asked)
}

const fn by_device(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase {
        work: Work::Sync(DelayedBy::DmDelay),
        note: "the kernel keeps it to the tick of its timers",
        ..by_layer(fault, asked)
    }
}

/// The longest delay: a server that waits longer for its disk looks dead.
const MAX_DISK_DELAY: Span = Span::seconds(10);

/// The longest timer tick in milliseconds. The delay of a device is only accurate to one tick.
const TICK_MS: f64 = 10.0;

/// The fault has no effect if a synced write shows less than this fraction of the requested delay.
const MIN_DELAY_FRACTION: f64 = 0.5;

impl FaultKind for DiskLatency {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "delays the server's disk operations",
            examples: &[
                "disk.latency=50ms",
                "disk.latency=1ms",
                "disk.latency=300ms",
            ],
            backends: &[DEVICE, LAYER],
            tolerance: Some(Tolerance::Time(1.0, 0.05)),
            cases: CASES,
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::DiskDelay(LatencyNeeds {
            by: self.required_backend(),
            shortest: self.delay,
            longest: self.delay,
        })
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.delay == Span::ZERO || self.delay > MAX_DISK_DELAY {
            let message = format!(
                "{} is out of range, expected above 0s and at most {MAX_DISK_DELAY}",
                self.delay
            );
            problems.add_with_help(
                at.key("delay"),
                message,
                "for a disk that hangs, use `disk.stall`",
            );
        }
        self.selection().validate(at, problems);
        if self.by == DelayedBy::DmDelay && self.selection().is_partial() {
            problems.add(
                at.key("by"),
                "dm-delay delays the whole disk, so `files`, `share` and `every` need `fuse`",
            );
        }
    }

    fn obstacle(&self, backend: Backend, facts: &Facts, topology: Topology) -> Option<String> {
        let by = if backend == DEVICE {
            DelayedBy::DmDelay
        } else {
            DelayedBy::Fuse
        };
        if ![DelayedBy::Auto, by].contains(&self.required_backend()) {
            return Some(format!("the fault asks for {}", self.required_backend()));
        }
        let too_coarse = by == DelayedBy::DmDelay
            && self.by == DelayedBy::Auto
            && !is_accurate_at_tick(facts.tick, self.delay);
        let missing = (backend.missing)(facts, topology);
        missing.or_else(|| {
            too_coarse.then(|| {
                format!(
                    "the kernel's timers, with a tick of {}, do not keep {} within 5%",
                    facts.tick, self.delay
                )
            })
        })
    }

    fn note(&self, backend: Backend, facts: &Facts, _: Topology) -> Option<String> {
        let tick = facts.tick;
        Some(if backend == DEVICE {
            format!("delays are kept to {tick}, the tick of the kernel's timers")
        } else {
            "the FUSE layer stays mounted for the whole run, so all trials pay for it alike"
                .to_owned()
        })
    }

    /// Uses the layer or device that was chosen for all the faults of the run.
    fn backend_on(&self, context: &FaultContext, best: Backend) -> Backend {
        context.latency.as_ref().map_or(best, backend_of)
    }

    /// How much longer a synced write takes: both the write and the sync are late if all operations are.
    fn delays_answers(&self) -> Option<Duration> {
        let operations = match self.on {
            DelayedOperations::Fsync => 1,
            DelayedOperations::All => 2,
        };
        Some(operations * self.delay.duration())
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(DelayedDisk::new(
            Self::NAME,
            self.required_backend(),
            Hold::For(self.delay),
            self.selection(),
            context,
        )?))
    }

    fn in_words(&self, place: &Place) -> String {
        format!(
            "{} on {} delayed by {}",
            self.selection(),
            place.disk(),
            spaced(self.delay)
        )
    }

    fn counts_demand(&self) -> bool {
        true
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        if let Some(effect) = self.selection().without_effect(readings) {
            return effect;
        }
        let asked = self.delay.as_secs_f64() * 1e3;
        let tick = match self.by {
            DelayedBy::DmDelay => TICK_MS,
            _ => 0.0,
        };
        let least = asked - readings.tolerance.width(asked, 1.0).max(tick);
        let pending = readings.now(PENDING_WRITE);
        if let Some(so_far) = pending.filter(|so_far| *so_far < least) {
            let untimed = Effect::unproven(format!(
                "a synced write had not ended after {so_far:.0} ms, with a delay of {}: the fault was not active for long enough to time a whole one",
                self.delay
            ));
            return Effect::worst([untimed, delayed_operations(readings)]);
        }
        let before = readings.before(SYNCED_WRITE);
        let base = readings.now(BASE_LATENCY).unwrap_or_default();
        match (before, readings.now(SYNCED_WRITE)) {
            (Some(before), Some(now)) if now - base < MIN_DELAY_FRACTION * asked => {
                Effect::none(format!(
                    "a synced write took {now:.2} ms, {before:.2} ms before, with a delay of {}",
                    self.delay
                ))
            }
            (_, Some(now)) if now - base < least => Effect::outside(format!(
                "a synced write took {:.2} ms, which is less than the delay of {}",
                now - base,
                self.delay
            )),
            _ => delayed_operations(readings),
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        readings.left(DELAYED_OPERATIONS, |delayed| {
            format!("{delayed} operations were delayed after the fault")
        })
    }
}

impl fmt::Display for DiskLatency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.delay, self.selection())?;
        match self.by {
            DelayedBy::Auto => Ok(()),
            by => write!(f, " by {by}"),
        }
    }
}

fn backend_of(latency: &DiskDelay) -> Backend {
    match latency {
        DiskDelay::Layer(_) => LAYER,
        DiskDelay::Device(_) => DEVICE,
    }
}
