//! Combines the requirements of all the faults of a run that delay a disk.

use crate::disk::latency::{DelayedBy, LatencyNeeds};
use crate::kind::Mechanism;
use crate::kinds::FaultType;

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
}

#[cfg(test)]
mod tests {
    use vocab::units::Span;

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
