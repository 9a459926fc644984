//! How much of a resource a member really lost to a fault that limits it.

use std::collections::BTreeMap;
use std::fmt;

use records::{ProbeMoment, ProbeReading};
use vocab::ids::{FaultName, NodeName};
use vocab::numbers::significant;

/// A fault that takes a smaller share of what a member uses has hardly tested it. The use also varies by several per cent
/// without any fault.
const MIN_TELLING_SHARE: f64 = 0.1;

/// A resource that a fault can take from a member.
#[derive(Debug, PartialEq)]
pub struct LimitedResource {
    /// The resource's name in a sentence.
    pub name: &'static str,
    /// The unit of [`ResourceLoss::before`] and [`ResourceLoss::during`].
    pub unit: &'static str,
    /// The size of that unit in the probe's own unit.
    scale: f64,
    /// The probe that measures the member's use of it.
    usage: &'static str,
    /// A probe that only the faults on this resource report.
    marker: &'static str,
}

static RESOURCES: [LimitedResource; 4] = [
    LimitedResource {
        name: "CPU use",
        unit: "CPUs",
        scale: 1.0,
        usage: "cpus_used",
        marker: "cpu_capacity",
    },
    LimitedResource {
        name: "memory use",
        unit: "MB",
        scale: 1e6,
        usage: "memory_usage",
        marker: "memory_limit",
    },
    LimitedResource {
        name: "disk writes",
        unit: "MB/s",
        scale: 1e6,
        usage: "disk_write_rate",
        marker: "allowed_rate",
    },
    LimitedResource {
        name: "disk operations",
        unit: "a second",
        scale: 1.0,
        usage: "disk_operations",
        marker: "allowed_operations",
    },
];

/// One member's use of a resource before and during one fault.
#[derive(Debug, Clone, PartialEq)]
pub struct ResourceLoss {
    /// The fault that limited the resource.
    pub fault: FaultName,
    /// The member's node.
    pub node: NodeName,
    /// The resource that was limited.
    pub resource: &'static LimitedResource,
    /// The use without the fault, which is above zero.
    pub before: f64,
    /// The use while the fault was active.
    pub during: f64,
}

impl ResourceLoss {
    /// Finds the losses in the probes of a trial.
    pub(crate) fn all(probes: &[ProbeReading]) -> Vec<ResourceLoss> {
        let loss = |marker: &ProbeReading| {
            let resource = RESOURCES
                .iter()
                .find(|resource| resource.marker == marker.probe)?;
            let read = |moment, probe| {
                let wanted = (&marker.fault, &marker.node, moment, probe);
                probes
                    .iter()
                    .find(|other| {
                        (
                            &other.fault,
                            &other.node,
                            other.moment,
                            other.probe.as_str(),
                        ) == wanted
                    })
                    .map(|reading| reading.value / resource.scale)
            };
            let during = read(ProbeMoment::During, resource.usage)?;
            // Prefer the usage that a CPU quota has measured, which covers a longer time than its first probe.
            let before = read(ProbeMoment::During, "usual_cpus")
                .or_else(|| read(ProbeMoment::Before, resource.usage))
                .filter(|usage| *usage > 0.0)?;
            // A server that grows into its limit uses more than before, but would also hold what has been swapped out.
            let swapped = [ProbeMoment::Before, ProbeMoment::During]
                .map(|moment| read(moment, "swapped_memory"));
            let wanted = match swapped {
                [Some(earlier), Some(now)] if now > earlier => during + now - earlier,
                _ => 0.0,
            };
            Some(ResourceLoss {
                fault: marker.fault.clone(),
                node: marker.node.clone(),
                resource,
                before: before.max(wanted),
                during,
            })
        };
        probes
            .iter()
            .filter(|reading| reading.moment == ProbeMoment::During)
            .filter_map(loss)
            .collect()
    }

    /// The share of its use that the member lost. It is negative if the member used more during the fault.
    pub fn share(&self) -> f64 {
        1.0 - self.during / self.before
    }

    /// Whether the fault took almost nothing.
    pub(crate) fn is_negligible(&self) -> bool {
        self.share() < MIN_TELLING_SHARE
    }

    /// Sorts the losses of several trials by fault, the mildest first. Of a trial's members, the one that lost least counts,
    /// because a fault that was too mild makes a system look tolerant.
    pub(crate) fn by_fault<'a>(
        trials: impl Iterator<Item = &'a [ResourceLoss]>,
    ) -> Vec<Vec<&'a ResourceLoss>> {
        let mut by_fault: BTreeMap<_, Vec<&ResourceLoss>> = BTreeMap::new();
        let by_share = |a: &&ResourceLoss, b: &&ResourceLoss| a.share().total_cmp(&b.share());
        for losses in trials {
            let mut all = Vec::from_iter(losses);
            all.sort_by(|a, b| a.fault.cmp(&b.fault).then(by_share(a, b)));
            all.dedup_by_key(|loss| loss.fault.clone());
            for loss in all {
                by_fault.entry(&loss.fault).or_default().push(loss);
            }
        }
        let mut all = Vec::from_iter(by_fault.into_values());
        all.iter_mut().for_each(|losses| losses.sort_by(by_share));
        all
    }
}

impl fmt::Display for ResourceLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, name, unit) = (&self.node, self.resource.name, self.resource.unit);
        let [before, during] = [self.before, self.during].map(significant);
        match (100.0 * self.share()).round() {
            percent if percent > 0.0 => write!(
                f,
                "the fault cut the {name} of {node} by {percent} %, from {before} to {during} {unit}"
            ),
            _ => write!(
                f,
                "the fault did not reduce the {name} of {node}, which went from {before} to {during} {unit}"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use vocab::time::TrialTime;

    use super::*;

    #[test]
    fn a_growing_server_loses_what_is_swapped_out() {
        let share = |swapped: f64| {
            let readings = [
                (ProbeMoment::Before, "memory_usage", 20e6),
                (ProbeMoment::Before, "swapped_memory", 0.0),
                (ProbeMoment::During, "memory_limit", 50e6),
                (ProbeMoment::During, "memory_usage", 50e6),
                (ProbeMoment::During, "swapped_memory", swapped),
            ];
            let probes = readings.map(|(moment, probe, value)| ProbeReading {
                at: TrialTime::default(),
                fault: "slow".parse().unwrap(),
                node: "s1".parse().unwrap(),
                moment,
                probe: probe.to_owned(),
                value,
                unit: "B".to_owned(),
            });
            ResourceLoss::all(&probes)[0].share()
        };
        assert_eq!(share(150e6), 0.75);
        assert!(share(0.0) < 0.0);
    }
}
