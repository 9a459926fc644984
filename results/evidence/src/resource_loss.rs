//! How much of a resource a member really lost to a fault that limits it.

use records::{ProbeMoment, ProbeReading};
use vocab::ids::{FaultName, NodeName};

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
    /// The use before the fault, which is above zero.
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
            Some(ResourceLoss {
                fault: marker.fault.clone(),
                node: marker.node.clone(),
                resource,
                // Prefer the usage that a CPU quota has measured, which covers a longer time than its first probe.
                before: read(ProbeMoment::During, "usual_cpus")
                    .or_else(|| read(ProbeMoment::Before, resource.usage))
                    .filter(|usage| *usage > 0.0)?,
                during: read(ProbeMoment::During, resource.usage)?,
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
}
