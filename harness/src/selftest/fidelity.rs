//! Compares the requested severity of each fault with the measured one, by the fault's own probes, and checks that the fault
//! stays on its node.
//!
//! - `work`: what the server does meanwhile;
//! - `measurement`: measures one severity;
//! - `line`: the result of one severity;
//! - `bystander`: measures a group beside each type of fault;
//! - `report`: all results as a table and as CSV.

mod bystander;
mod line;
mod measurement;
mod report;
mod work;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;
use std::time::Duration;

use clusters::agent::wire::{ProcessGroup, Spawn};
use clusters::runtime::{self, StopSignals};
use clusters::{Cluster, ClusterError, NodeError, Settings, run_of};
use faults::bench::{FidelityCase, Work};
use node::facts::Facts;
use trials::run::RunError;
use vocab::units::Span;

use line::CaseResult;
pub use report::Fidelity;

/// One server node with half of the machine.
const CLUSTER: &str = "name: fidelity\n\
                       cluster: {local: {servers: 1, clients: 1, disk: {own: 128MiB}}}\n\
                       targets: [{redis: {}}]\n";

/// How long a server may take until its work is steady.
const SETTLE_TIME: Duration = Duration::from_secs(2);

/// Measures the cases of the given fault types in turn on one node, then their effect on bystanders, and stops early on Ctrl-C. An empty `types` selects
/// all. Each severity is held for `hold` or longer. `on_result` is called after each.
///
/// # Errors
/// No cluster can be made, or its node was lost.
pub fn measure(
    hold: Span,
    types: &[&str],
    mut on_result: impl FnMut(&dyn fmt::Display),
) -> Result<Fidelity, RunError> {
    let facts = Facts::gather().map_err(RunError::system("cannot inspect this machine"))?;
    let is_wanted = |case: &&FidelityCase| {
        let name = case.fault.split('=').next().unwrap_or_default();
        types.is_empty() || types.contains(&name)
    };
    // One cluster measures all cases for which the server does the same work.
    let mut groups: BTreeMap<Work, Vec<&FidelityCase>> = BTreeMap::new();
    for case in faults::bench::cases().filter(is_wanted) {
        groups.entry(case.work).or_default().push(case);
    }
    let beside = bystander::faults(types);
    let planned = groups.values().map(Vec::len).sum::<usize>()
        + beside.len() * bystander::GroupLoad::ALL.len();
    let mut fidelity = Fidelity::new(&facts, hold, planned);
    runtime::block_on(async {
        let mut stop = StopSignals::catch().map_err(RunError::system("cannot catch signals"))?;
        for (work, cases) in groups {
            let on_result = |line: CaseResult| {
                on_result(&line);
                fidelity.lines.push(line);
            };
            let flow = measure_during(work, &cases, hold, &mut stop, on_result).await?;
            if flow.is_break() {
                return Ok(fidelity);
            }
        }
        let on_result = |result| {
            on_result(&result);
            fidelity.bystanders.push(result);
        };
        let _is_partial = bystander::measure(&beside, hold, &mut stop, on_result).await?;
        Ok(fidelity)
    })?
}

/// Measures on a cluster made for a server that does this work. It stops when `stop` resolves.
async fn measure_during(
    work: Work,
    cases: &[&FidelityCase],
    hold: Span,
    stop: &mut StopSignals,
    on_result: impl FnMut(CaseResult),
) -> Result<ControlFlow<()>, RunError> {
    let spec = experiment::from_text("(fidelity)", CLUSTER.to_owned())?
        .spec
        .cluster;
    let settings = Settings {
        layer: work::layer(work),
        ..Settings::new(run_of("fidelity"))?
    };
    let cluster = Cluster::up(&spec, settings, |_| {}).await?;
    let measured = tokio::select! {
        biased;
        () = stop.stopped() => Ok(ControlFlow::Break(())),
        measured = on(&cluster, work, cases, hold, on_result) => measured.map(ControlFlow::Continue),
    };
    cluster.down().await?;
    Ok(measured.map_err(ClusterError::from)?)
}

async fn on(
    cluster: &Cluster,
    work: Work,
    cases: &[&FidelityCase],
    hold: Span,
    mut on_result: impl FnMut(CaseResult),
) -> Result<(), NodeError> {
    let server = cluster.servers().next().expect("it has one");
    let client = cluster.clients().next().expect("it has one").address();
    let facts = cluster.facts(server).await?;
    let argv = work::argv(work, facts.cpus, client, server.program());
    server
        .spawn(Spawn::new("server", argv, ProcessGroup::Server))
        .await?;
    tokio::time::sleep(SETTLE_TIME).await;
    for case in cases {
        on_result(CaseResult {
            case: **case,
            got: measurement::measure(cluster, server, case, hold).await,
            load: load_average(),
        });
    }
    Ok(())
}

/// The load average of the last minute, if it can be read.
fn load_average() -> Option<f64> {
    let text = std::fs::read_to_string("/proc/loadavg").ok()?;
    text.split(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_definition_is_valid() {
        experiment::from_text("(fidelity)", CLUSTER.to_owned())
            .unwrap_or_else(|error| panic!("{error}"));
    }
}
