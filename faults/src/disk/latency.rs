//! The device or FUSE layer that `disk.latency` and `disk.stall` require. It must be in place before the servers start.

use std::path::{Path, PathBuf};
use std::time::Duration;

use node::devmapper::{DelayHandle, Delays};
use serde::{Deserialize, Serialize};
use vocab::units::Span;

use crate::disk::layer::LatencyLayer;
use crate::disk::selection::{OperationCounts, Selection};
use crate::error::FaultError;
use crate::kinds::{DelayedBy, DelayedOperations, FaultType, Mechanism};

/// How long a chosen operation is held back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Hold {
    For(Span),
    UntilCleared,
}

impl Hold {
    pub(crate) const NONE: Hold = Hold::For(Span::ZERO);
}

impl Default for Hold {
    fn default() -> Hold {
        Hold::NONE
    }
}

/// The combined requirements of all the faults of a run that delay a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LatencyNeeds {
    /// The backend that a fault requires, or `Auto`.
    pub by: DelayedBy,
    /// The shortest requested delay.
    pub shortest: Span,
    /// The longest requested delay.
    pub longest: Span,
}

impl LatencyNeeds {
    /// Returns the requirements of these faults, or `None` if none of them delays a disk. If they require both
    /// backends, which is a [`contradiction`](LatencyNeeds::contradiction), the device is chosen.
    pub fn of<'a>(kinds: impl IntoIterator<Item = &'a FaultType>) -> Option<LatencyNeeds> {
        let wishes = kinds.into_iter().filter_map(LatencyNeeds::of_one);
        wishes.reduce(|combined, other| LatencyNeeds {
            by: match (combined.by, other.by) {
                (DelayedBy::DmDelay, _) | (_, DelayedBy::DmDelay) => DelayedBy::DmDelay,
                (DelayedBy::Fuse, _) | (_, DelayedBy::Fuse) => DelayedBy::Fuse,
                (DelayedBy::Auto, DelayedBy::Auto) => DelayedBy::Auto,
            },
            shortest: combined.shortest.min(other.shortest),
            longest: combined.longest.max(other.longest),
        })
    }

    fn of_one(kind: &FaultType) -> Option<LatencyNeeds> {
        match kind.parameters().mechanism() {
            Mechanism::DiskDelay(needs) => Some(needs),
            Mechanism::Own | Mechanism::CpuShare => None,
        }
    }

    /// Returns an explanation if the faults require conflicting backends.
    pub fn contradiction<'a>(
        kinds: impl IntoIterator<Item = &'a FaultType, IntoIter: Clone>,
    ) -> Option<String> {
        let kinds = kinds.into_iter();
        let named = |by| {
            let is_named =
                |kind: &FaultType| LatencyNeeds::of_one(kind).is_some_and(|needs| needs.by == by);
            kinds.clone().any(is_named)
        };
        (named(DelayedBy::DmDelay) && named(DelayedBy::Fuse)).then(|| {
            "one fault requires dm-delay and another requires fuse, but a node's disk has only one of them for the whole run; \
             move one of the faults into an experiment of its own"
                .to_owned()
        })
    }

    /// Returns whether a node with this timer tick should use the `dm-delay` device, if that is available.
    pub fn prefers_device(self, tick: Span) -> bool {
        match self.by {
            DelayedBy::DmDelay => true,
            DelayedBy::Fuse => false,
            DelayedBy::Auto => {
                is_accurate_at_tick(tick, self.shortest) && is_accurate_at_tick(tick, self.longest)
            }
        }
    }
}

/// Returns whether a delay stays within 1 ms or 5 % of the request when it is rounded to the kernel's timer tick. If
/// this holds for two delays, it holds for all delays between them.
pub(crate) fn is_accurate_at_tick(tick: Span, delay: Span) -> bool {
    let (tick, delay) = (tick.duration(), delay.duration());
    let fine = tick <= Duration::from_millis(1) || tick * 20 <= delay;
    // From 63 ticks on, the timer wheel rounds to multiples of eight ticks.
    fine && delay < tick * 63
}

/// The mechanism that delays operations on a node's data. Clones refer to the same layer or device.
#[derive(Debug, Clone)]
pub enum DiskDelay {
    /// A FUSE layer over the data directory.
    Layer(LatencyLayer),
    /// A `dm-delay` device below the file system.
    Device(LatencyDevice),
}

/// A node's private disk with a `dm-delay` device.
#[derive(Debug, Clone)]
pub struct LatencyDevice {
    /// A directory on the disk.
    pub dir: PathBuf,
    /// Sets the delays of the device.
    pub device: DelayHandle,
}

impl DiskDelay {
    /// Returns the directory whose files are affected by the delay.
    pub fn dir(&self) -> &Path {
        match self {
            DiskDelay::Layer(layer) => layer.dir(),
            DiskDelay::Device(device) => &device.dir,
        }
    }

    /// Returns the backend, which is never `Auto`.
    pub fn means(&self) -> DelayedBy {
        match self {
            DiskDelay::Layer(_) => DelayedBy::Fuse,
            DiskDelay::Device(_) => DelayedBy::DmDelay,
        }
    }

    /// Sets the delay, or removes it if it is zero. Returns a description of where and how it is applied.
    pub(crate) fn delay(&self, hold: Hold, selection: &Selection) -> Result<String, FaultError> {
        match self {
            DiskDelay::Layer(layer) => {
                let state = layer.delay(hold, selection.clone())?;
                let dir = layer.dir().display();
                Ok(format!("{dir} ({} priority)", state.priority))
            }
            DiskDelay::Device(LatencyDevice { device, .. }) => {
                let Hold::For(delay) = hold else {
                    return Err(FaultError::unavailable(
                        "disk.stall",
                        "dm-delay cannot stall a disk",
                    ));
                };
                let transfers = match selection.on {
                    DelayedOperations::Fsync => Span::ZERO,
                    DelayedOperations::All => delay,
                };
                device.set(Delays {
                    read: transfers,
                    write: transfers,
                    flush: delay,
                })?;
                Ok(device.name().to_owned())
            }
        }
    }

    /// The operations that were counted so far.
    pub(crate) fn counted(&self, on: DelayedOperations) -> Result<OperationCounts, FaultError> {
        match self {
            DiskDelay::Layer(layer) => Ok(layer.state()?.counts),
            DiskDelay::Device(LatencyDevice { device, .. }) => {
                let passed = device.passed()?;
                let delayed = match on {
                    DelayedOperations::Fsync => passed.flushes,
                    DelayedOperations::All => passed.flushes + passed.transfers,
                };
                Ok(OperationCounts {
                    delayed,
                    ..OperationCounts::default()
                })
            }
        }
    }

    /// The operations since an earlier count.
    pub(crate) fn counted_since(
        &self,
        counted: OperationCounts,
        on: DelayedOperations,
    ) -> Result<OperationCounts, FaultError> {
        match self {
            // The device counts all operations, even while it does not delay them.
            DiskDelay::Device(LatencyDevice { device, .. })
                if device.delays()? == Delays::default() =>
            {
                Ok(OperationCounts::default())
            }
            _ => Ok(self.counted(on)?.since(counted)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wish(faults: &[&str]) -> Option<LatencyNeeds> {
        let kinds: Vec<FaultType> = faults.iter().map(|text| text.parse().unwrap()).collect();
        LatencyNeeds::of(&kinds)
    }

    #[test]
    fn combines_the_requirements_of_several_faults() {
        assert_eq!(wish(&["process.pause"]), None);
        let both = wish(&["disk.latency=50ms", "disk.latency=delay=5ms,by=fuse"]).unwrap();
        assert_eq!((both.by, both.shortest), (DelayedBy::Fuse, Span::millis(5)));
    }

    #[test]
    fn detects_conflicting_backends() {
        let said = |faults: &[&str]| {
            let kinds: Vec<FaultType> = faults.iter().map(|text| text.parse().unwrap()).collect();
            LatencyNeeds::contradiction(&kinds)
        };
        let [device, layer] =
            ["dm-delay", "fuse"].map(|by| format!("disk.latency=delay=80ms,by={by}"));
        assert_eq!(said(&[&device, "disk.latency=80ms", "process.pause"]), None);
        assert!(said(&[&device, &layer]).unwrap().contains("one of them"));
    }

    #[test]
    fn a_coarse_tick_suits_only_long_delays() {
        let tick = Span::millis(4);
        assert!(!wish(&["disk.latency=50ms"]).unwrap().prefers_device(tick));
        assert!(wish(&["disk.latency=80ms"]).unwrap().prefers_device(tick));
        let with_a_long_one = wish(&["disk.latency=80ms", "disk.latency=1s"]).unwrap();
        assert!(!with_a_long_one.prefers_device(tick));
        let named = wish(&["disk.latency=delay=5ms,by=dm-delay"]).unwrap();
        assert!(named.prefers_device(tick));
    }
}
