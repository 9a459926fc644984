use vocab::units::Span;

use super::disk_latency::LAYER;
use super::prelude::*;
use crate::disk::latency::{DelayedBy, Hold, LatencyNeeds};
use crate::disk::selection::{DelayedOperations, Selection, delayed_operations};
use crate::helpers::disk_probe;
use crate::injector::delayed_disk::DelayedDisk;

/// Parameters of `disk.stall`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskStall {
    /// The kind of operations that hang.
    #[serde(default)]
    pub on: DelayedOperations,
    /// A pattern such as `*.wal`: only operations on matching files hang.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
}

impl DiskStall {
    fn selection(&self) -> Selection {
        Selection {
            on: self.on,
            files: self.files.clone(),
            ..Selection::default()
        }
    }
}

impl FaultKind for DiskStall {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "makes the server's disk operations hang until the fault ends",
            examples: &["disk.stall", "disk.stall=on=all"],
            backends: &[LAYER],
            tolerance: None,
            cases: &[],
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        // The delays only decide whether a device is suitable, and a stall always needs FUSE.
        Mechanism::DiskDelay(LatencyNeeds {
            by: DelayedBy::Fuse,
            shortest: Span::ZERO,
            longest: Span::ZERO,
        })
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        self.selection().validate(at, problems);
    }

    fn delays_answers(&self) -> Option<Duration> {
        Some(disk_probe::MAX_MEASUREMENT_TIME)
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(DelayedDisk::new(
            Self::NAME,
            DelayedBy::Fuse,
            Hold::UntilCleared,
            self.selection(),
            context,
        )?))
    }

    fn in_words(&self, place: &Place) -> String {
        format!("{} on {} stalled", self.selection(), place.disk())
    }

    fn counts_demand(&self) -> bool {
        true
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let ended = readings.now(SYNCED_WRITE).map(|took| {
            Effect::outside(format!(
                "a synced write ended after {took:.2} ms, although it should hang"
            ))
        });
        self.selection()
            .without_effect(readings)
            .or(ended)
            .unwrap_or_else(|| delayed_operations(readings))
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        let hangs = || readings.left(PENDING_WRITE, |_| "a synced write still hangs".to_owned());
        readings
            .left(DELAYED_OPERATIONS, |count| {
                format!("{count} operations were stalled after the fault")
            })
            .or_else(hangs)
    }
}

impl fmt::Display for DiskStall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "of {}", self.selection())
    }
}
