//! Checks that a fault stayed on its node, by comparing the healthy nodes' flush times and CPU waits with and without it.
//!
//! Another program on the machine slows the healthy nodes as well, but it does not start when the fault does. So a fault is
//! blamed only if they were slower during it, and also became slower at the moments at which it began.

mod run_queue;

use std::collections::BTreeSet;

use records::{CanaryReading, Environment, EventKind, TrialEvent, string_enum};
use vocab::ids::{NodeName, Phase};
use vocab::numbers::MedianRange;
use vocab::time::TrialTime;

use self::run_queue::RunQueue;
use crate::trial_data::TrialData;

/// Readings within this many nanoseconds after a fault was injected or cleared are ignored.
const WASHOUT_NANOS: i64 = 50_000_000;

/// Readings within this many nanoseconds of a fault's onset show whether a slowdown began with it.
const ONSET_WINDOW_NANOS: i64 = 1_000_000_000;

/// The minimum number of readings, both with and without the faults, for blaming a fault. More would give steadier medians,
/// but leave short phases unchecked.
const MIN_READINGS: usize = 10;

/// The minimum number of readings on each side of an onset. The median of three withstands one outlier.
const MIN_ONSET_READINGS: usize = 3;

/// With fewer onsets than this, another program may have started at the same moments by chance.
const MIN_CONCLUSIVE_ONSETS: usize = 3;

/// The factor and the milliseconds by which a flush must become slower. The factor alone would count tiny changes on a fast
/// disk.
const MIN_DISK_SLOWDOWN: (f64, f64) = (1.5, 0.25);

/// The factor and the milliseconds by which a wait for a CPU must grow. On an idle machine that wait is nearly zero, so the
/// factor alone says little.
const MIN_CPU_SLOWDOWN: (f64, f64) = (2.0, 1.0);

/// A slowdown lasted as long as the fault if this share of the readings shows it. Some readings are fast by luck.
const MIN_LASTING_SHARE: f64 = 0.75;

/// The share of the onsets at which the healthy nodes must become slower. Noise may thus hide one of
/// [`MIN_CONCLUSIVE_ONSETS`].
const MIN_SLOWED_ONSET_SHARE: f64 = 2.0 / 3.0;

string_enum! {
    /// What is measured on the healthy nodes.
    pub enum Resource {
        /// The time of a synced write.
        Disk = "flush",
        /// The wait for a CPU.
        Cpu = "cpu_wait",
        /// The wait of the nodes' own programs, for each second of their CPU time.
        RunQueue = "run_queue",
    }
}

impl Resource {
    fn of(self, reading: &CanaryReading) -> Option<f64> {
        let value = match self {
            Resource::Disk => reading.flush_ms,
            Resource::Cpu => Some(reading.cpu_wait_ms),
            Resource::RunQueue => None,
        };
        value.filter(|value| value.is_finite())
    }

    /// Whether `with_ms` is substantially longer than `without_ms`. A fault also changes the load on the healthy nodes,
    /// but the effect of that on the canary stays below these margins.
    fn is_slower(self, with_ms: f64, without_ms: f64) -> bool {
        let (factor, least_ms) = match self {
            Resource::Disk => MIN_DISK_SLOWDOWN,
            Resource::Cpu | Resource::RunQueue => MIN_CPU_SLOWDOWN,
        };
        with_ms >= without_ms * factor && with_ms >= without_ms + least_ms
    }
}

/// The flush times and CPU waits of a trial's healthy nodes, which are those that had no fault.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Locality {
    canary: Vec<(Resource, Times)>,
    run_queue: Option<RunQueue>,
    /// Whether a program of a fault competed for the memory of a machine with healthy nodes.
    pub(crate) shares_memory: bool,
}

/// The times of one resource, in milliseconds.
#[derive(Debug, Clone, Default, PartialEq)]
struct Times {
    without: Vec<f64>,
    with: Vec<f64>,
    /// For each beginning of a fault, whether the nodes became slower with it.
    onsets: Vec<bool>,
}

/// The performance of one resource of the healthy nodes, with and without the faults.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct HealthyNodes {
    /// The measured resource.
    pub resource: Resource,
    /// The median without the faults, in milliseconds.
    pub without_ms: f64,
    /// The median with the faults, in milliseconds.
    pub with_ms: f64,
    /// The number of readings without the faults and with them.
    pub readings: (usize, usize),
    /// The number of observed fault onsets.
    pub onsets: usize,
    /// The number of onsets at which the nodes became slower.
    pub slowed_onsets: usize,
    /// Whether the faults are to blame for a slowdown.
    pub slowed_by_fault: bool,
}

/// A stretch of a trial in which no fault came or went.
struct Stretch {
    start: i64,
    end: i64,
    faulty: bool,
}

impl Locality {
    pub(crate) fn of(trial: &TrialData, environment: &Environment) -> Locality {
        let baseline = trial.planned(Phase::Baseline).map(|span| span.start);
        let (start, hit) = (baseline.unwrap_or_default(), hit(&trial.events));
        let stretches = stretches(&trial.events, start.nanos());
        let nodes = || environment.nodes.iter();
        let has_healthy_neighbour = |name: &NodeName| {
            let own = nodes()
                .find(|node| node.node == *name)
                .map(|node| &node.host);
            nodes().any(|other| Some(&other.host) == own && !hit.contains(&other.node))
        };
        let mut probes = trial.probes.iter();
        Locality {
            run_queue: RunQueue::of(trial, environment, &hit, &stretches),
            shares_memory: probes.any(|reading| {
                reading.probe == "contention_memory" && has_healthy_neighbour(&reading.node)
            }),
            ..Locality::from_readings(&trial.canary, &trial.events, start)
        }
    }

    /// Uses only the readings since `start`.
    fn from_readings(
        canary: &[CanaryReading],
        events: &[TrialEvent],
        start: TrialTime,
    ) -> Locality {
        let hit = hit(events);
        let mut healthy: Vec<_> = canary
            .iter()
            .filter(|reading| !hit.contains(&reading.node))
            .collect();
        healthy.sort_by_key(|reading| reading.at);
        let stretches = stretches(events, start.nanos());
        let times = |resource: Resource| {
            let between = |start: i64, end: i64| -> Vec<f64> {
                let from = healthy.partition_point(|reading| reading.at.nanos() < start);
                let within = healthy[from..]
                    .iter()
                    .take_while(|reading| reading.at.nanos() < end);
                within.filter_map(|reading| resource.of(reading)).collect()
            };
            let mut times = Times::default();
            let mut free: Option<&Stretch> = None;
            for stretch in &stretches {
                let all = between(stretch.start, stretch.end);
                if !stretch.faulty {
                    times.without.extend(all);
                    free = Some(stretch);
                    continue;
                }
                times.with.extend(all);
                let Some(free) = free.take() else { continue };
                let before = between(
                    free.start.max(free.end.saturating_sub(ONSET_WINDOW_NANOS)),
                    free.end,
                );
                let after = between(
                    stretch.start,
                    stretch
                        .end
                        .min(stretch.start.saturating_add(ONSET_WINDOW_NANOS)),
                );
                if before.len().min(after.len()) >= MIN_ONSET_READINGS {
                    let medians = median(&after).zip(median(&before));
                    let slower = medians.map(|(after, before)| resource.is_slower(after, before));
                    times.onsets.extend(slower);
                }
            }
            (resource, times)
        };
        Locality {
            canary: Resource::ALL.into_iter().map(times).collect(),
            ..Locality::default()
        }
    }
}

/// The nodes that had a fault.
pub(crate) fn hit(events: &[TrialEvent]) -> BTreeSet<&NodeName> {
    let of_faults = events.iter().filter(|event| is_switch(event));
    of_faults.filter_map(|event| event.node.as_ref()).collect()
}

fn is_switch(event: &TrialEvent) -> bool {
    use EventKind::{FaultCleared, FaultCommanded, FaultEffective};

    matches!(event.kind, FaultCommanded | FaultEffective | FaultCleared)
}

/// Returns the periods since `start` in which a fault was active, and those in which none was active or being injected.
fn stretches(events: &[TrialEvent], start: i64) -> Vec<Stretch> {
    let mut switches: Vec<&TrialEvent> = events.iter().filter(|event| is_switch(event)).collect();
    switches.sort_by_key(|event| event.at);
    let (mut ordered, mut in_force) = (BTreeSet::new(), BTreeSet::new());
    let mut stretches = Vec::new();
    // The start of the current state, and whether a fault is active. That is `None` while the first fault is being injected.
    let mut state = (start, Some(false));
    let mut close = |(since, faulty): (i64, Option<bool>), end: i64| {
        let start = since.saturating_add(WASHOUT_NANOS).max(start);
        stretches.extend(faulty.map(|faulty| Stretch { start, end, faulty }));
    };
    for event in switches {
        let fault = (&event.fault, &event.node);
        if event.kind == EventKind::FaultCleared {
            ordered.remove(&fault);
            in_force.remove(&fault);
        } else {
            ordered.insert(fault);
            in_force.extend((event.kind == EventKind::FaultEffective).then_some(fault));
        }
        let faulty = !in_force.is_empty();
        let now = (faulty || ordered.is_empty()).then_some(faulty);
        if now != state.1 {
            close(state, event.at.nanos());
            state = (event.at.nanos(), now);
        }
    }
    let load_ended = events
        .iter()
        .find(|event| event.kind == EventKind::LoadEnded);
    close(state, load_ended.map_or(i64::MAX, |event| event.at.nanos()));
    stretches
}

fn median(times: &[f64]) -> Option<f64> {
    Some(MedianRange::of(times.iter().copied())?.median)
}

impl HealthyNodes {
    /// Pools several trials. A resource is omitted unless it was measured both with and without the faults.
    pub(crate) fn over<'a>(
        trials: impl Iterator<Item = &'a Locality> + Clone,
    ) -> Vec<HealthyNodes> {
        let times: Vec<&(Resource, Times)> =
            trials.clone().flat_map(|trial| &trial.canary).collect();
        let queues = Vec::from_iter(trials.filter_map(|trial| trial.run_queue));
        let of_resource = |resource: Resource| {
            let mut all = Times::default();
            for (_, times) in times.iter().filter(|(of, _)| *of == resource) {
                all.without.extend(&times.without);
                all.with.extend(&times.with);
                all.onsets.extend(&times.onsets);
            }
            HealthyNodes::of(resource, &all)
        };
        let of_canary = Resource::ALL.into_iter().filter_map(of_resource);
        of_canary.chain(RunQueue::over(&queues)).collect()
    }

    fn of(resource: Resource, times: &Times) -> Option<HealthyNodes> {
        let (without_ms, with_ms) = (median(&times.without)?, median(&times.with)?);
        let readings = (times.without.len(), times.with.len());
        let onsets = times.onsets.len();
        let slowed_onsets = times.onsets.iter().filter(|slower| **slower).count();
        let is_slow = |with_ms: &&f64| resource.is_slower(**with_ms, without_ms);
        // Where a coincidence is likelier, the slowdown must also have lasted about as long as the fault.
        let lasted = times.with.iter().filter(is_slow).count() as f64
            >= MIN_LASTING_SHARE * times.with.len() as f64;
        Some(HealthyNodes {
            resource,
            without_ms,
            with_ms,
            readings,
            onsets,
            slowed_onsets,
            slowed_by_fault: readings.0.min(readings.1) >= MIN_READINGS
                && resource.is_slower(with_ms, without_ms)
                && slowed_onsets as f64 / onsets.max(1) as f64 >= MIN_SLOWED_ONSET_SHARE
                && (onsets >= MIN_CONCLUSIVE_ONSETS || lasted),
        })
    }

    pub(crate) fn sentence(&self) -> String {
        let (part, measured, remedy) = match self.resource {
            Resource::Disk => (
                "disks",
                "a flush",
                "a disk of its own with a smaller budget",
            ),
            Resource::Cpu => ("CPUs", "the wait for a CPU", "a smaller CPU budget"),
            Resource::RunQueue => (
                "programs",
                "the wait for each second of CPU time",
                "a smaller CPU budget",
            ),
        };
        let digits = if self.resource == Resource::RunQueue {
            0
        } else {
            2
        };
        format!(
            "The fault was not local: it also slowed the {part} of the healthy nodes, where {measured} took {:.digits$} ms with the \
             fault and {:.digits$} ms without it. The system may therefore look less tolerant than it is. Give each server {remedy}, \
             or a machine of its own.",
            self.with_ms, self.without_ms
        )
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use vocab::time::Wall;

    use super::*;

    fn seconds(seconds: f64) -> TrialTime {
        TrialTime::from_nanos((seconds * 1e9) as i64)
    }

    /// Thirty seconds with a fault on s1 in some of them. `slow` says when the flushes of s2 and s3 take ten times as long.
    fn trial(faults: &[Range<f64>], slow: impl Fn(f64) -> bool) -> Locality {
        let event = |at, kind| {
            let event = TrialEvent::new(seconds(at), Wall::from_unix_nanos(0), kind);
            event.on("s1".parse().unwrap()).of("f".parse().unwrap())
        };
        let events = faults.iter().flat_map(|span| {
            [
                event(span.start - 0.01, EventKind::FaultCommanded),
                event(span.start, EventKind::FaultEffective),
                event(span.end, EventKind::FaultCleared),
            ]
        });
        let readings = (0..300).flat_map(|tenth| {
            let at = f64::from(tenth) / 10.0 + 0.07;
            let healthy = if slow(at) { 5.0 } else { 0.5 };
            let hit = if within(faults, at) { 50.0 } else { healthy };
            [("s1", hit), ("s2", healthy), ("s3", healthy)].map(|(node, flush)| CanaryReading {
                at: seconds(at),
                node: node.parse().unwrap(),
                flush_ms: Some(flush),
                cpu_wait_ms: 0.1,
            })
        });
        Locality::from_readings(
            &Vec::from_iter(readings),
            &Vec::from_iter(events),
            seconds(0.0),
        )
    }

    fn within(spans: &[Range<f64>], at: f64) -> bool {
        spans.iter().any(|span| span.contains(&at))
    }

    fn blamed(trials: &[Locality]) -> Vec<Resource> {
        let all = HealthyNodes::over(trials.iter()).into_iter();
        all.filter(|nodes| nodes.slowed_by_fault)
            .map(|nodes| nodes.resource)
            .collect()
    }

    fn once() -> Vec<Range<f64>> {
        std::iter::once(10.0..20.0).collect()
    }

    fn windows() -> Vec<Range<f64>> {
        (2..28).map(f64::from).map(|at| at..at + 0.5).collect()
    }

    #[test]
    fn a_fault_that_slows_healthy_nodes_is_blamed() {
        for faults in [once(), windows()] {
            let trials = [trial(&faults, |at| within(&faults, at))];
            assert_eq!(blamed(&trials), [Resource::Disk]);
            let disk = HealthyNodes::over(trials.iter())[0];
            assert_eq!(disk.onsets, faults.len());
            let said = disk.sentence();
            assert!(
                said.contains("5.00 ms with the fault and 0.50 ms without"),
                "{said}"
            );
        }
    }

    #[test]
    fn ignores_readings_of_the_faulty_node() {
        let trials = [trial(&once(), |_| false)];
        let disk = HealthyNodes::over(trials.iter())[0];
        assert_eq!((disk.without_ms, disk.with_ms), (0.5, 0.5));
        assert_eq!(blamed(&trials), []);
    }

    #[test]
    fn another_program_is_not_taken_for_the_fault() {
        // The other program covers all or most of the fault but begins earlier or later, or it begins with the fault
        // and ends too soon.
        for busy in [8.0..21.0, 11.0..25.0, 10.0..16.0] {
            assert_eq!(
                blamed(&[trial(&once(), |at| busy.contains(&at))]),
                [],
                "{busy:?}"
            );
        }
        for period in [1.7, 3.0, 7.0, 13.0] {
            let busy = |at: f64| at % period < period / 2.0;
            assert_eq!(blamed(&[trial(&windows(), busy)]), [], "{period}");
        }
        // The other program coincides exactly with the fault in one of three trials.
        let quiet = || trial(&once(), |_| false);
        let unlucky = trial(&once(), |at| within(&once(), at));
        assert_eq!(blamed(&[quiet(), unlucky, quiet()]), []);
    }

    #[test]
    fn trials_without_faults_or_readings_give_no_result() {
        let old = Locality::from_readings(&[], &[], seconds(0.0));
        assert_eq!(HealthyNodes::over([old, trial(&[], |_| true)].iter()), []);
    }
}
