//! Checks that each type of fault takes nothing from the nodes beside its own.

use std::fmt;
use std::ops::ControlFlow;

use clusters::runtime::StopSignals;
use clusters::{Cluster, Settings, run_of};
use experiment::Cell;
use faults::{Availability, FaultType, LatencyNeeds, available};
use results::stats::{Bound, BoundVerdict, BystanderPairs, Check, Ratio};
use trials::run::RunError;
use trials::trial::{BYSTANDER_WINDOW, BystanderTest};
use vocab::units::Span;

/// A severe fault of each type, which the lightly loaded spare server feels on any machine.
const FAULTS: [&str; 18] = [
    "cpu.quota=5%,of=usage",
    "cpu.contention=1000x",
    "memory.limit=50%",
    "memory.contention=512MiB",
    "disk.throughput=64KB/s",
    "disk.iops=20/s",
    "disk.contention",
    "disk.latency=50ms",
    "disk.stall",
    "net.delay=40ms",
    "net.loss=30%",
    "net.reorder=share=30%,delay=10ms",
    "net.duplicate=30%",
    "net.corrupt=30%",
    "net.rate=2KB/s",
    "net.partition",
    "process.pause",
    "process.kill",
];

/// The names of the group's throughput and p99 in the results, and the share by which each may change in either direction.
pub(super) const TOLERANCES: [(&str, f64); 2] = [("throughput", 0.03), ("p99", 0.15)];

/// The windows with the fault add up to these multiples of the hold when the ratios are judged.
const LOOKS: [f64; 3] = [0.5, 1.5, 4.0];

/// Fewer pairs give no useful interval.
const MIN_PAIRS: usize = 4;

/// What sets the pace of the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupLoad {
    /// The leader uses up its CPU time.
    Saturated,
    /// Requests mostly wait for the links.
    Waiting,
}

impl GroupLoad {
    pub(super) const ALL: [GroupLoad; 2] = [GroupLoad::Saturated, GroupLoad::Waiting];

    /// Three of the servers are the group, and the fourth is the spare node.
    fn cell(self) -> Result<Cell, RunError> {
        let (machine, clients) = match self {
            GroupLoad::Saturated => ("{}", 64),
            GroupLoad::Waiting => ("{link_latency: 4ms}", 340),
        };
        let text = format!(
            "name: bystander\n\
             cluster: {{local: {{servers: 4, budget: {{at_most: 1cpu}}, budget_period: 5ms, machine: {machine}}}}}\n\
             targets: [{{depfast-raft: {{}}}}]\n\
             workload: {{clients: {clients}, connections: 16}}\n"
        );
        Ok(experiment::from_text("(bystander)", text)?
            .cells
            .swap_remove(0))
    }
}

impl fmt::Display for GroupLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            GroupLoad::Saturated => "saturated group",
            GroupLoad::Waiting => "waiting group",
        })
    }
}

/// What one fault did to a group that it was not on.
#[derive(Debug)]
pub(super) struct BystanderResult {
    pub(super) fault: &'static str,
    pub(super) load: GroupLoad,
    /// The ratios of the throughput and the p99, or the reason why there are none.
    pub(super) ratios: Result<[Option<Ratio>; 2], String>,
}

/// Returns the faults of these types, or all if none is named.
pub(super) fn faults(types: &[&str]) -> Vec<&'static str> {
    let is_wanted = |fault: &&str| types.is_empty() || types.contains(&kind(fault).name());
    FAULTS.into_iter().filter(is_wanted).collect()
}

fn kind(fault: &str) -> FaultType {
    fault.parse().expect("a test parses all of them")
}

/// Judges whether a ratio is within `tolerance` of 1.
pub(super) fn verdict(ratio: Option<Ratio>, tolerance: f64) -> BoundVerdict {
    let bounds = [
        Bound::AtLeast(1.0 - tolerance),
        Bound::AtMost(1.0 + tolerance),
    ];
    BoundVerdict::of_all(bounds.map(|bound| {
        ratio.map_or(BoundVerdict::Undecided, |ratio| {
            Check::judge(bound, &ratio).0
        })
    }))
}

fn verdict_of_both(ratios: [Option<Ratio>; 2]) -> BoundVerdict {
    let both = ratios.into_iter().zip(TOLERANCES);
    BoundVerdict::of_all(both.map(|(ratio, (_, tolerance))| verdict(ratio, tolerance)))
}

/// Whether a look is due and decides, or is the last one.
fn is_enough(pairs: &BystanderPairs, hold: Span) -> bool {
    let windows = hold.duration().div_duration_f64(BYSTANDER_WINDOW);
    let looks = LOOKS.map(|multiple| MIN_PAIRS.max((multiple * windows) as usize));
    let count = pairs.0.len();
    count >= looks[2]
        || (looks.contains(&count) && verdict_of_both(pairs.ratios()) != BoundVerdict::Undecided)
}

/// Measures these faults beside both groups. It stops when `stop` resolves.
pub(super) async fn measure(
    faults: &[&'static str],
    hold: Span,
    stop: &mut StopSignals,
    mut on_result: impl FnMut(BystanderResult),
) -> Result<ControlFlow<()>, RunError> {
    // Only the faults that need a layer over the servers' data get it, as in an experiment.
    let (layered, plain): (Vec<_>, Vec<_>) = faults
        .iter()
        .partition(|fault| LatencyNeeds::of([&kind(fault)]).is_some());
    for load in GroupLoad::ALL {
        for faults in [&plain, &layered].into_iter().filter(|all| !all.is_empty()) {
            let mut report = |fault, ratios| {
                on_result(BystanderResult {
                    fault,
                    load,
                    ratios,
                });
            };
            if on_one_cluster(&load.cell()?, faults, hold, stop, &mut report)
                .await?
                .is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
    }
    Ok(ControlFlow::Continue(()))
}

async fn on_one_cluster(
    cell: &Cell,
    faults: &[&'static str],
    hold: Span,
    stop: &mut StopSignals,
    report: &mut impl FnMut(&'static str, Result<[Option<Ratio>; 2], String>),
) -> Result<ControlFlow<()>, RunError> {
    use clusters::agent::wire::Layer;

    let kinds = Vec::from_iter(faults.iter().map(|fault| kind(fault)));
    let settings = Settings {
        layer: LatencyNeeds::of(kinds.iter()).map_or(Layer::None, Layer::Latency),
        ..Settings::new(run_of("bystander"))?
    };
    let cluster = match Cluster::up(&cell.cluster, settings, |_| {}).await {
        Ok(cluster) => cluster,
        Err(error) => {
            faults
                .iter()
                .for_each(|fault| report(fault, Err(error.to_string())));
            return Ok(ControlFlow::Continue(()));
        }
    };
    let all = async {
        for (fault, kind) in faults.iter().zip(&kinds) {
            report(fault, of_fault(&cluster, cell, kind, hold).await);
        }
    };
    let flow = tokio::select! {
        biased;
        () = stop.stopped() => ControlFlow::Break(()),
        () = all => ControlFlow::Continue(()),
    };
    cluster.down().await?;
    Ok(flow)
}

async fn of_fault(
    cluster: &Cluster,
    cell: &Cell,
    fault: &FaultType,
    hold: Span,
) -> Result<[Option<Ratio>; 2], String> {
    let server = cluster.servers().next().expect("it has four");
    let facts = cluster
        .facts(server)
        .await
        .map_err(|error| error.to_string())?;
    if let no @ Availability::No { .. } = available(fault, &facts, cluster.topology()) {
        return Err(no.to_string());
    }
    let test = BystanderTest {
        cluster,
        cell,
        fault,
    };
    let pairs = test.run(|pairs| is_enough(pairs, hold)).await;
    Ok(pairs.map_err(|error| error.to_string())?.ratios())
}

impl BystanderResult {
    /// Returns the verdict on both ratios, or `None` if they were not measured.
    pub(super) fn verdict(&self) -> Option<BoundVerdict> {
        self.ratios.as_ref().ok().copied().map(verdict_of_both)
    }

    /// Formats the result as cells of a table.
    pub(super) fn cells(&self) -> [String; 5] {
        let ratios = self.ratios.as_ref().copied().unwrap_or_default();
        let [throughput, p99] =
            ratios.map(|ratio| ratio.map(|ratio| ratio.show(3)).unwrap_or_default());
        let judgement = match &self.ratios {
            Ok(_) => in_words(self.verdict()).to_owned(),
            Err(reason) => format!("{}: {reason}", in_words(None)),
        };
        [
            format!("`{}`", self.fault),
            self.load.to_string(),
            throughput,
            p99,
            judgement,
        ]
    }
}

/// Names a verdict, or the lack of a measurement.
pub(super) fn in_words(verdict: Option<BoundVerdict>) -> &'static str {
    match verdict {
        Some(BoundVerdict::Inside) => "inside",
        Some(BoundVerdict::Outside) => "outside",
        Some(BoundVerdict::Undecided) => "undecided",
        None => "not measured",
    }
}

impl fmt::Display for BystanderResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [fault, load, throughput, p99, judgement] = self.cells();
        write!(
            f,
            "{fault:<43} {load:<16} throughput {throughput:<22} p99 {p99:<22} {judgement}"
        )
    }
}

#[cfg(test)]
mod tests {
    use results::stats::BystanderWindow;

    use super::*;

    #[test]
    fn every_type_of_fault_is_tested_beside_both_groups() {
        for fault in faults::list() {
            assert_eq!(faults(&[fault.name]).len(), 1, "{}", fault.name);
        }
        for load in GroupLoad::ALL {
            assert_eq!(load.cell().unwrap().servers(), 4);
        }
    }

    #[test]
    fn a_change_in_either_direction_is_outside_and_noise_is_no_pass() {
        let judged = |throughput: f64, p99: f64, noise: f64| {
            let pair = |number: u32| {
                let error = if number.is_multiple_of(2) {
                    1.0 + noise
                } else {
                    1.0 - noise
                };
                let with = BystanderWindow {
                    rps: 1e4 * throughput * error,
                    p99_ms: p99 * error,
                };
                [
                    with,
                    BystanderWindow {
                        rps: 1e4,
                        p99_ms: 1.0,
                    },
                ]
            };
            let pairs = BystanderPairs((0..13).map(pair).collect());
            (
                verdict_of_both(pairs.ratios()),
                is_enough(&pairs, Span::seconds(8)),
            )
        };
        assert_eq!(judged(0.99, 1.1, 0.01), (BoundVerdict::Inside, true));
        assert_eq!(judged(0.83, 1.0, 0.01), (BoundVerdict::Outside, true));
        assert_eq!(judged(1.1, 1.0, 0.01), (BoundVerdict::Outside, true));
        assert_eq!(judged(1.0, 2.0, 0.01), (BoundVerdict::Outside, true));
        assert_eq!(judged(1.0, 1.0, 0.1), (BoundVerdict::Undecided, false));
    }
}
