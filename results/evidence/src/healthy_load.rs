//! How hard the healthy servers had to work, without the faults and with them.
//!
//! A server that its budget often pauses is paced by the kernel, and its ratios then describe the test bed. A server that is never
//! paused has time to spare, and can hide a flaw that costs only CPU time. So both the pauses and the CPU time are kept.

use records::{Environment, Ops, SampleScope};
use vocab::ids::Phase;

use crate::counters::CounterSeries;
use crate::locality::hit;
use crate::summary::PhaseSummary;
use crate::trial_data::TrialData;

/// The load of a trial's servers that had no fault, first in the baseline and then in the fault phase.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct HealthyLoad {
    /// The largest share of the periods in which a server had used up its CPU budget. In the baseline, every server counts.
    pub paused: [f64; 2],
    /// The CPU time of the busiest server for each successful request, in milliseconds.
    pub cpu_ms: Option<[f64; 2]>,
}

impl HealthyLoad {
    pub(crate) fn of(
        trial: &TrialData,
        phases: &[PhaseSummary],
        environment: &Environment,
    ) -> HealthyLoad {
        let slow = hit(&trial.events);
        let servers = |scope, with_slow: bool| {
            let nodes = environment
                .nodes
                .iter()
                .filter(|node| node.purpose == "server");
            let nodes = nodes.filter(|node| with_slow || !slow.contains(&node.node));
            Vec::from_iter(
                nodes.map(|node| CounterSeries::of_scope(&node.node, scope, &trial.samples)),
            )
        };
        let paused = |phase| {
            // Before its fault, the slow server is a healthy one too, and it may be the leader that sets the pace.
            let (span, nodes) = (
                trial.span_of(phase)?,
                servers(SampleScope::Node, phase == Phase::Baseline),
            );
            let shares = nodes.iter().filter_map(|node| {
                let periods = node.grown(span, |sample| sample.periods)?;
                Some(node.grown(span, |sample| sample.throttled_periods)? / periods.max(1.0))
            });
            shares.reduce(f64::max)
        };
        let cpu_ms = |phase| {
            let (span, servers) = (trial.span_of(phase)?, servers(SampleScope::Server, false));
            let used = servers
                .iter()
                .filter_map(|server| server.grown(span, |sample| sample.cpu_ns));
            let cpus = used.reduce(f64::max)? / (span.1.nanos() - span.0.nanos()) as f64;
            let served = phases
                .iter()
                .find(|summary| (summary.phase, summary.ops) == (phase, Ops::All))?;
            Some(1e3 * cpus / served.rps).filter(|ms| ms.is_normal())
        };
        let both = cpu_ms(Phase::Baseline).zip(cpu_ms(Phase::Fault));
        HealthyLoad {
            paused: [Phase::Baseline, Phase::Fault].map(|phase| paused(phase).unwrap_or(0.0)),
            cpu_ms: both.map(Into::into),
        }
    }
}
