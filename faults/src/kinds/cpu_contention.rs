use std::num::NonZeroU32;

use node::cgroup::{self, Child, NodeCgroup, QuotaError, Scope};
use vocab::units::{Span, Weight};

use super::prelude::*;
use crate::applied::AppliedChanges;
use crate::backend::lacks_cpu;
use crate::helpers::spinner::SpinnerJob;
use crate::injector::competitor::Competitor;
use crate::injector::cpu_window::CpuWindow;
use crate::process::REPLY_TIMEOUT;
use crate::servers::Servers;

/// Parameters of `cpu.contention`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CpuContention {
    /// The scheduler weight of the competing program, from 0.01x to 1000x the server's weight.
    pub weight: Weight,
    /// The number of busy threads. The default is one for each CPU that the server may use.
    #[serde(default)]
    pub threads: Option<NonZeroU32>,
}

/// Busy threads in a cgroup with a weight.
const SPINNER: Backend = Backend {
    name: "spinner in a weighted cgroup",
    needs: "root, cgroup controller cpu",
    site: Site::Node,
    missing: |facts, _| lacks_cpu(facts, "weights"),
};

const CASES: &[FidelityCase] = &[
    case("cpu.contention=1x", 50.0),
    case("cpu.contention=4x", 20.0),
    case("cpu.contention=15x", 100.0 / 16.0),
    case("cpu.contention=16x", 100.0 / 17.0),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase {
        proof: DemandProof::UsedUp,
        note: "the kernel may put the server's processes on one CPU, where they face more competition",
        ..FidelityCase::new(fault, Work::Compute, Measure::During(CPU_SHARE), asked)
    }
}

const PRESETS: &str = "
    atc22-cpu-contention-follower | ATC'22 table 2, follower   | {cpu.contention: {weight: 15x}}
    atc22-cpu-contention-leader   | ATC'22 table 2, leader     | {cpu.contention: {weight: 1x}}
    hotos21-cpu-contention        | HotOS'21 table 1, follower | {cpu.contention: {weight: 16x}}
";

/// An unaffected server keeps at least this fraction of its baseline CPU share.
const MIN_UNAFFECTED_SHARE_RATIO: f64 = 0.9;
/// An unaffected server's CPU wait grows by at most this factor, plus the margin below.
const MAX_UNAFFECTED_WAIT_RATIO: f64 = 1.1;
/// The margin for the CPU wait, in percentage points.
const WAIT_MARGIN_POINTS: f64 = 0.1;
/// A competing program that uses more of the node than this after the fault counts as a residue.
const MAX_RESIDUAL_SHARE_PERCENT: f64 = 5.0;

impl FaultKind for CpuContention {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "runs a busy program that competes for the server's CPU",
            examples: &[
                "cpu.contention=15x",
                "cpu.contention=1x",
                "cpu.contention=20x",
            ],
            backends: &[SPINNER],
            tolerance: Some(Tolerance::Points(1.0)),
            cases: CASES,
            presets: PRESETS,
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::CpuShare
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(Spinners::new(self, context)?))
    }

    fn in_words(&self, place: &Place) -> String {
        let weight = self.weight.to_string();
        format!(
            "{place} competing for the CPU with a busy program of {} times {} weight",
            weight.trim_end_matches('x'),
            place.its()
        )
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        if let Some(outside) = readings.above_allowed_cpu() {
            return outside;
        }
        // A light program, or one thread among many CPUs, gets less than a per cent.
        if readings.now(CONTENTION_SHARE) == Some(0.0) {
            return Effect::none("the competing program got no CPU time");
        }
        let shares = (readings.before(CPU_SHARE), readings.now(CPU_SHARE));
        let waits = (readings.before(CPU_WAIT), readings.now(CPU_WAIT));
        match (shares, waits) {
            ((Some(share), Some(now)), (Some(wait), Some(waits)))
                if now >= MIN_UNAFFECTED_SHARE_RATIO * share
                    && waits <= MAX_UNAFFECTED_WAIT_RATIO * wait + WAIT_MARGIN_POINTS =>
            {
                Effect::none(format!(
                    "the server got {now:.1}% of its machine ({share:.1}% before) and waited for a CPU no longer than before"
                ))
            }
            _ => Effect::Confirmed,
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        let share = readings.now(CONTENTION_SHARE)?;
        (share > MAX_RESIDUAL_SHARE_PERCENT)
            .then(|| format!("a competing program still gets {share:.1}% of the machine"))
    }
}

impl fmt::Display for CpuContention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.weight)?;
        let mut threads = self.threads.iter();
        threads.try_for_each(|threads| write!(f, " on {threads} threads"))
    }
}

const CONTENTION: Scope = Scope::Child(Child::Contention);
const SERVER: Scope = Scope::Child(Child::Server);

/// The largest weight that both cgroup versions can give the spinner; beyond it the server's is lowered.
const MAX_SPINNER_WEIGHT: f64 = 100.0;

/// Busy threads beside the server, in a cgroup with a weight of its own inside the node's budget.
struct Spinners {
    spec: CpuContention,
    group: NodeCgroup,
    servers: Servers,
    machine: f64,
    window: CpuWindow,
    used: Duration,
    /// The CPU bandwidth to which the server's weight entitles it while a spinner runs on each of its CPUs.
    due: Option<cgroup::CpuBandwidth>,
    spinner: Competitor,
    applied: AppliedChanges,
}

impl Spinners {
    fn new(spec: &CpuContention, context: &FaultContext) -> Result<Self, FaultError> {
        let group = context.group(CpuContention::NAME)?;
        let servers = Servers::of(context);
        let machine = context.machine_cpus();
        Ok(Spinners {
            spec: spec.clone(),
            window: CpuWindow::open(&servers, machine),
            used: used(&group),
            group,
            servers,
            machine,
            due: None,
            spinner: Competitor::new("spinner", context),
            applied: AppliedChanges::new(&context.journal),
        })
    }

    /// Caps the server at its weighted share of the node's budget.
    ///
    /// Whenever a throttled budget is refilled, the scheduler gives every group a tick on each CPU, regardless of its
    /// weight. With weights alone, 15x within a sixth of two CPUs left the server 32% in periods of 10 ms and 9.7% in
    /// periods of 250 ms (kernel 6.18), instead of 6.25%. A node without a budget is never throttled, so weights are
    /// enough there.
    fn cap_at_weighted_share(&mut self, due: cgroup::CpuBandwidth) -> Result<(), FaultError> {
        if self.group.budget().is_some() {
            self.applied.add(self.group.set_quota(SERVER, due)?);
        }
        self.due = Some(due);
        Ok(())
    }
}

/// Returns the server's weighted share of `cpus` as a quota. Its period is 100 ms, or longer if the kernel requires
/// that for a small quota.
fn due(cpus: f64, ratio: Weight) -> Result<cgroup::CpuBandwidth, QuotaError> {
    let share = (cpus / (1.0 + ratio.ratio())).max(cgroup::CpuBandwidth::MIN_CPUS);
    cgroup::CpuBandwidth::new(share, cgroup::CpuBandwidth::FAULT_PERIOD)
        .or_else(|_| cgroup::CpuBandwidth::new(share, Span::seconds(1)))
}

fn used(group: &NodeCgroup) -> Duration {
    Duration::from_nanos(group.stat(CONTENTION).cpu_ns.unwrap_or_default())
}

/// The weights of spinner and server with the ratio asked for.
fn weights(ratio: Weight) -> (Weight, Weight) {
    let weight = |ratio: f64| format!("{ratio}x").parse().ok();
    let scaled = |most: f64| Some((weight(most)?, weight(most / ratio.ratio())?));
    let plain = weight(1.0).map(|unit_weight| (ratio, unit_weight));
    if ratio.ratio() > MAX_SPINNER_WEIGHT {
        scaled(MAX_SPINNER_WEIGHT).or(plain)
    } else {
        plain
    }
    .unwrap_or((ratio, ratio))
}

impl Injector for Spinners {
    fn inject(&mut self) -> Result<String, FaultError> {
        // Weights apply per CPU, so a spinner on any other CPU would only consume the node's budget.
        let cpus = self.servers.cpus();
        let each = NonZeroU32::new(cpus.len() as u32).unwrap_or(NonZeroU32::MIN);
        let threads = self.spec.threads.unwrap_or(each);
        // The server is not limited on a CPU without a spinner.
        if threads >= each {
            let due = due(self.machine.min(f64::from(each.get())), self.spec.weight);
            self.cap_at_weighted_share(due.map_err(|error| {
                FaultError::unavailable(CpuContention::NAME, error.to_string())
            })?)?;
        }
        let (spinner, server) = weights(self.spec.weight);
        self.applied
            .add(self.group.set_weight(CONTENTION, spinner)?);
        self.applied.add(self.group.set_weight(SERVER, server)?);

        let detail = format!(
            "{threads} busy threads on CPUs {cpus:?} with {} the server's weight",
            self.spec.weight
        );
        self.spinner
            .start(&SpinnerJob { threads, cpus }, REPLY_TIMEOUT)?;
        Ok(detail)
    }

    fn mark(&mut self) {
        self.window.restart();
        self.used = used(&self.group);
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let measured = self.window.measure();
        let used = used(&self.group).saturating_sub(self.used);
        let share = self.window.share(used, measured.length);
        let due = self.due.iter();
        let mut readings = measured.readings;
        readings.push(CONTENTION_SHARE.reading(share));
        readings.extend(due.map(|due| {
            self.window
                .allowed(due.cpus(), due.period(), measured.length)
        }));
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.due = None;
        let ended = self.spinner.end();
        self.applied.undo().and(ended)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn contention_is_confirmed_when_the_server_gets_less_or_waits_longer() {
        let probes = [CPU_SHARE, CPU_WAIT, CONTENTION_SHARE, ALLOWED_SHARE];
        let table = "
            40 1 | 10  90 60     | the fault took effect
            40 1 | 40  20 60     | the fault took effect
            40 1 | 40  1  60     | waited for a CPU no longer than before
            40 1 | 9.6 -  90 6.4 | not have the requested severity: the server got 9.6% of its machine
            40 1 | -   -  0      | no effect: the competing program got no CPU time
        ";
        assert_effects("cpu.contention=15x", probes, table);
        let table = "40 1 | 35 - 0.7 | the fault took effect";
        assert_effects("cpu.contention=0.01x", probes, table);
    }

    #[test]
    fn computes_the_servers_weighted_share() {
        let due = |cpus, ratio: &str| due(cpus, ratio.parse().unwrap()).unwrap();
        assert_eq!(due(1.0, "1x").to_string(), "0.5 CPUs in periods of 100ms");
        assert_eq!(
            due(0.32, "15x").to_string(),
            "0.02 CPUs in periods of 100ms"
        );
        assert_eq!(due(0.1, "24x").to_string(), "0.004 CPUs in periods of 1s");
        // The quota never falls below the kernel's minimum, whatever the spinner's weight.
        assert_eq!(due(0.1, "1000x").cpus(), cgroup::CpuBandwidth::MIN_CPUS);
    }

    #[test]
    fn weights_have_the_requested_ratio() {
        for text in ["0.5x", "1x", "15x", "100x", "400x", "1000x"] {
            let asked: Weight = text.parse().unwrap();
            let (spinner, server) = weights(asked);
            assert!(spinner.ratio() <= MAX_SPINNER_WEIGHT);
            let ratio = spinner.ratio() / server.ratio();
            assert!(
                (ratio / asked.ratio() - 1.0).abs() < 0.01,
                "{text}: {ratio}"
            );
        }
    }
}
