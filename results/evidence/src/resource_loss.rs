//! How much of a resource a member really lost to a fault that limits it.

use std::collections::BTreeMap;
use std::fmt;

use records::{PhaseSpan, ProbeMoment, ProbeReading, SampleScope};
use vocab::ids::{FaultName, NodeName, Phase};
use vocab::numbers::significant;

use crate::trial_data::TrialData;

/// A fault that takes a smaller share of what a member uses has hardly tested it. The use also varies by several per cent
/// without any fault.
const MIN_TELLING_SHARE: f64 = 0.1;

/// A server misses the memory that it has lost if one of these probes grows by so much: ten pages a second.
const READING_BACK: [(&str, f64); 2] = [("major_faults", 10.0), ("disk_read_rate", 40960.0)];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Wait {
    Throttled,
    ForFiles,
}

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
    /// How the time is measured for which a limit holds a member up.
    wait: Option<Wait>,
}

static RESOURCES: [LimitedResource; 4] = [
    LimitedResource {
        name: "CPU use",
        unit: "CPUs",
        scale: 1.0,
        usage: "cpus_used",
        marker: "cpu_capacity",
        wait: Some(Wait::Throttled),
    },
    LimitedResource {
        name: "memory use",
        unit: "MB",
        scale: 1e6,
        usage: "memory_usage",
        marker: "memory_limit",
        wait: None,
    },
    LimitedResource {
        name: "disk writes",
        unit: "MB/s",
        scale: 1e6,
        usage: "disk_write_rate",
        marker: "allowed_rate",
        wait: Some(Wait::ForFiles),
    },
    LimitedResource {
        name: "disk operations",
        unit: "a second",
        scale: 1.0,
        usage: "disk_operations",
        marker: "allowed_operations",
        wait: Some(Wait::ForFiles),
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
    paging: Option<Paging>,
    /// By how much the share of the time grew in which the server waited for the resource.
    waited: f64,
}

/// How a server coped with a memory limit, where that tells more than the amount that it lost.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Paging {
    /// It keeps reading from the disk what it has lost.
    ReadsBack,
    /// It gave up page cache, and did not need it again.
    DropsCache,
}

impl ResourceLoss {
    /// Finds the losses in the probes of a trial.
    pub(crate) fn all(trial: &TrialData) -> Vec<ResourceLoss> {
        ResourceLoss::of_probes(&trial.probes, |node, resource| {
            let wait = match resource.wait? {
                Wait::Throttled => throttled,
                Wait::ForFiles => disk_wait,
            };
            let [before, during] = [Phase::Baseline, Phase::Fault]
                .map(|phase| wait(trial, node, trial.planned(phase)?));
            Some(during? - before?)
        })
    }

    /// `waited` gives the growth of the share of the time in which a member was held up by a limit.
    fn of_probes(
        probes: &[ProbeReading],
        waited: impl Fn(&NodeName, &LimitedResource) -> Option<f64>,
    ) -> Vec<ResourceLoss> {
        let loss = |marker: &ProbeReading| {
            let resource = RESOURCES
                .iter()
                .find(|resource| resource.marker == marker.probe)?;
            let read = |moment, probe| {
                let wanted = (&marker.fault, &marker.node, moment, probe);
                let found = probes.iter().find(|other| {
                    (
                        &other.fault,
                        &other.node,
                        other.moment,
                        other.probe.as_str(),
                    ) == wanted
                });
                found.map(|reading| reading.value)
            };
            let gained =
                |probe| Some(read(ProbeMoment::During, probe)? - read(ProbeMoment::Before, probe)?);
            let during = read(ProbeMoment::During, resource.usage)?;
            // Prefer the usage that a CPU quota has measured, which covers a longer time than its first probe.
            let before = read(ProbeMoment::During, "usual_cpus")
                .or_else(|| read(ProbeMoment::Before, resource.usage))
                .filter(|usage| *usage > 0.0)?;
            // Only a memory limit has this probe.
            let swapped = gained("swapped_memory");
            // A server that grows into its limit uses more than before, but would also hold what has been swapped out.
            let before = match swapped {
                Some(bytes) if bytes > 0.0 => before.max(during + bytes),
                _ => before,
            };
            let paging = swapped.and_then(|bytes| {
                let reads_back = READING_BACK
                    .iter()
                    .any(|(probe, least)| gained(probe) >= Some(*least));
                let least = MIN_TELLING_SHARE * before;
                let drops_cache = bytes < least && before - during >= least;
                reads_back
                    .then_some(Paging::ReadsBack)
                    .or(drops_cache.then_some(Paging::DropsCache))
            });
            // Other work on the machine can also make a server wait for a CPU, so that counts only beside a competitor.
            let waited = match read(ProbeMoment::During, "contention_share") {
                Some(_) => gained("cpu_wait").map(|percent| percent / 100.0),
                None => waited(&marker.node, resource),
            };
            Some(ResourceLoss {
                waited: waited.unwrap_or(0.0),
                fault: marker.fault.clone(),
                node: marker.node.clone(),
                resource,
                before: before / resource.scale,
                during: during / resource.scale,
                paging,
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

    /// Whether the fault took almost nothing. A server that keeps up with a fixed rate uses as much as before, however it waits.
    pub(crate) fn is_negligible(&self) -> bool {
        match self.paging {
            Some(paging) => paging == Paging::DropsCache,
            None => self.share().max(self.waited) < MIN_TELLING_SHARE,
        }
    }

    /// Sorts the losses of several trials by fault, the mildest first. Of a trial's members, the one that lost least counts,
    /// because a fault that was too mild makes a system look tolerant.
    pub(crate) fn by_fault<'a>(
        trials: impl Iterator<Item = &'a [ResourceLoss]>,
    ) -> Vec<Vec<&'a ResourceLoss>> {
        let mut by_fault: BTreeMap<_, Vec<&ResourceLoss>> = BTreeMap::new();
        let mildest_first = |a: &&ResourceLoss, b: &&ResourceLoss| {
            let negligible_first = b.is_negligible().cmp(&a.is_negligible());
            negligible_first.then(a.share().total_cmp(&b.share()))
        };
        for losses in trials {
            let mut all = Vec::from_iter(losses);
            all.sort_by(|a, b| a.fault.cmp(&b.fault).then(mildest_first(a, b)));
            all.dedup_by_key(|loss| loss.fault.clone());
            for loss in all {
                by_fault.entry(&loss.fault).or_default().push(loss);
            }
        }
        let mut all = Vec::from_iter(by_fault.into_values());
        all.iter_mut()
            .for_each(|losses| losses.sort_by(mildest_first));
        all
    }
}

/// Returns the share of a phase for which a quota throttled a member.
fn throttled(trial: &TrialData, node: &NodeName, span: PhaseSpan) -> Option<f64> {
    let mut own = trial.samples.iter().filter(|sample| {
        (&sample.node, sample.scope) == (node, SampleScope::Server)
            && (span.start..span.end()).contains(&sample.at)
    });
    let (first, last) = (own.next()?, own.next_back()?);
    let nanos = last.throttled_ns?.saturating_sub(first.throttled_ns?) as f64;
    // The kernel adds up the time of each CPU.
    Some((nanos / (last.at.nanos() - first.at.nanos()) as f64).min(1.0))
}

/// Returns the share of a phase's samples in which a thread of a member waited for a file.
fn disk_wait(trial: &TrialData, node: &NodeName, span: PhaseSpan) -> Option<f64> {
    let all = trial.observations.iter();
    let own = all.filter(|seen| seen.node == *node && (span.start..span.end()).contains(&seen.at));
    let counts = own.filter_map(|seen| {
        let threads = seen.activity.threads?;
        Some((threads.reading.max(threads.writing), seen.activity.samples))
    });
    let (waiting, samples) = counts.reduce(|sum, more| (sum.0 + more.0, sum.1 + more.1))?;
    Some(waiting as f64 / samples.max(1) as f64)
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
        }?;
        if self.share() < MIN_TELLING_SHARE && self.waited >= MIN_TELLING_SHARE {
            let percent = 100.0 * self.waited;
            write!(f, ", and held the server up for {percent:.0} % of the time")?;
        }
        f.write_str(match self.paging {
            Some(Paging::ReadsBack) => ", and the server kept reading pages back from the disk",
            Some(Paging::DropsCache) => {
                ", but that was mostly cache which the server did not need again"
            }
            None => "",
        })
    }
}

#[cfg(test)]
mod tests {
    use vocab::time::TrialTime;

    use super::*;

    /// Each row has a probe, and its values before and during a memory limit.
    fn loss(rows: &[(&str, f64, f64)]) -> ResourceLoss {
        let rows = rows.iter().chain(&[("memory_limit", 0.0, 50e6)]);
        let readings = rows.flat_map(|&(probe, before, during)| {
            [(ProbeMoment::Before, before), (ProbeMoment::During, during)].map(|(moment, value)| {
                ProbeReading {
                    at: TrialTime::default(),
                    fault: "slow".parse().unwrap(),
                    node: "s1".parse().unwrap(),
                    moment,
                    probe: probe.to_owned(),
                    value,
                    unit: String::new(),
                }
            })
        });
        ResourceLoss::of_probes(&Vec::from_iter(readings), |_, _| None).remove(0)
    }

    #[test]
    fn a_growing_server_loses_what_is_swapped_out() {
        let share = |swapped| {
            loss(&[
                ("memory_usage", 20e6, 50e6),
                ("swapped_memory", 0.0, swapped),
            ])
            .share()
        };
        assert_eq!(share(150e6), 0.75);
        assert!(share(0.0) < 0.0);
    }

    #[test]
    fn lost_memory_counts_if_it_was_swapped_out_or_is_read_back() {
        for (before, swapped, faults, reads, is_negligible) in [
            (100e6, 0.0, 0.0, 0.0, true),
            (100e6, 0.0, 0.0, 1e6, false),
            (100e6, 50e6, 0.0, 0.0, false),
            (52e6, 2e6, 0.0, 0.0, true),
            (52e6, 2e6, 160.0, 0.0, false),
        ] {
            let loss = loss(&[
                ("memory_usage", before, 50e6),
                ("swapped_memory", 0.0, swapped),
                ("major_faults", 0.0, faults),
                ("disk_read_rate", 0.0, reads),
            ]);
            assert_eq!(loss.is_negligible(), is_negligible, "{loss}");
        }
    }
}
