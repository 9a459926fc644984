//! Measures a group while a fault comes and goes on a spare node, whose server is no member of it.

use std::pin::pin;
use std::time::Duration;

use clusters::agent::clock;
use clusters::agent::wire::FaultOrder;
use clusters::{Cluster, Node};
use experiment::Cell;
use faults::{FaultScope, FaultType, LEASE_MARGIN};
use results::stats::{BystanderPairs, BystanderWindow};
use results::{Interval, InvalidCause, Latency, ProbeMoment};
use tokio::time::{sleep, timeout};
use vocab::ids::Phase;
use vocab::time::Monotonic;
use vocab::units::Span;
use workloads::report::LoadReport;
use workloads::{LoadJob, Workload};

use super::deploy::{Clients, Deployment};
use super::roles::Roles;
use super::workers::LoadWorkers;
use super::{Objection, TrialError};
use crate::plan::ShuffleRng;

/// The measured part of a window. The speed of a machine drifts, which cancels best between short windows.
pub const WINDOW: Duration = Duration::from_millis(300);

/// The time after a switch that is not measured.
const WASHOUT: Duration = Duration::from_millis(50);

/// How long the fault is held before its probes must show that it has taken effect. In one second, the spare server's
/// few packets can pass a limit on the rate within its first burst.
const PROOF_TIME: Duration = Duration::from_secs(2);

/// No measurement takes so long. The loads end by themselves then, and so does a fault.
const LONGEST: Span = Span::seconds(3600);

/// The timeout for a report of the load, which normally comes ten times a second.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

/// The spare server has enough work to feel every fault, but so little that the group gains nothing when it stops.
const SPARE_LOAD: &str =
    r#"{"clients": 1, "connections": 1, "think": "8ms", "value": "1KiB", "timeout": "200ms"}"#;

/// A test of one fault.
pub struct BystanderTest<'a> {
    /// The cluster, whose last server is the spare node.
    pub cluster: &'a Cluster,
    /// The system and the load of the group.
    pub cell: &'a Cell,
    /// The fault on the spare node.
    pub fault: &'a FaultType,
}

/// The loads on the group and on the spare server.
struct Loads {
    group: LoadWorkers,
    zero: Monotonic,
    spare: LoadWorkers,
}

impl BystanderTest<'_> {
    /// Proves that the fault takes effect on the spare server, and then measures pairs of windows until they are `enough`.
    ///
    /// # Errors
    /// Fails if the fault has no effect or cannot be injected, or if a server or a load fails.
    pub async fn run(
        &self,
        enough: impl Fn(&BystanderPairs) -> bool,
    ) -> Result<BystanderPairs, TrialError> {
        let nodes = Vec::from_iter(self.cluster.servers().cloned());
        let (members, spare) = nodes.split_at(nodes.len() - 1);
        let mut servers = Vec::new();
        let mut loads = Vec::new();
        let measured = async {
            let light = serde_json::from_str(SPARE_LOAD).expect("these are fields of a workload");
            for (nodes, workload) in [(members, &self.cell.workload), (spare, &light)] {
                servers.push(Deployment::start(self.cluster, self.cell, nodes).await?);
                let job = self.job(&servers[servers.len() - 1], workload).await?;
                loads.push(job);
            }
            let mut loads = Loads::start(self.cluster, &loads).await?;
            let measured = self.measure(&mut loads, &spare[0], enough).await;
            loads.group.stop().await;
            loads.spare.stop().await;
            servers[0].check_alive().await.and(measured)
        }
        .await;
        for deployment in &servers {
            deployment.stop().await;
        }
        measured
    }

    /// Waits until the servers are ready, and returns their load.
    async fn job(&self, servers: &Deployment, workload: &Workload) -> Result<LoadJob, TrialError> {
        servers
            .until_ready(&mut Roles::default(), Clients::Own)
            .await?;
        let addresses = servers.members.iter().map(|member| member.address);
        Ok(LoadJob::new(
            self.cell.target.target().driver(),
            addresses.collect(),
            workload.clone(),
            &[(Phase::Fault, LONGEST)],
        ))
    }

    async fn measure(
        &self,
        loads: &mut Loads,
        spare: &Node,
        enough: impl Fn(&BystanderPairs) -> bool,
    ) -> Result<BystanderPairs, TrialError> {
        let (name, place) = (
            "bystander".parse().expect("a name"),
            FaultScope::node(spare.name().clone()),
        );
        let sites = self.cluster.injection_sites();
        let ordered = sites.order(&name, self.fault, &place, spare.name());
        let (site, order) = loads.beside(ordered).await?.map_err(failed)?;
        let measured = async {
            loads.beside(self.prove(&site, &order)).await??;
            let (mut pairs, mut coin) = (
                BystanderPairs::default(),
                ShuffleRng::new(clock::now().nanos()),
            );
            let mut is_active = false;
            while !enough(&pairs) {
                let mut sides = [true, false];
                coin.shuffle(&mut sides);
                let mut windows = Vec::new();
                for with_fault in sides {
                    if with_fault && !is_active {
                        loads.beside(site.inject(order.clone(), LONGEST)).await??;
                    } else if is_active && !with_fault {
                        loads.beside(site.clear(order.clone())).await??;
                    }
                    is_active = with_fault;
                    windows.push(loads.window().await?);
                }
                let first = usize::from(!sides[0]);
                pairs.0.push([windows[first], windows[1 - first]]);
            }
            Ok(pairs)
        }
        .await;
        loads.beside(site.clear(order)).await??;
        measured
    }

    /// A fault without effect would pass the test for no merit.
    async fn prove(&self, site: &Node, order: &FaultOrder) -> Result<(), TrialError> {
        let before = site.probe(order.clone(), ProbeMoment::Before).await?;
        // The lease also limits how long the probe waits for what the fault has delayed.
        let lease = 2 * PROOF_TIME + LEASE_MARGIN;
        site.inject(order.clone(), lease.into()).await?;
        sleep(PROOF_TIME).await;
        let during = site.probe(order.clone(), ProbeMoment::During).await?;
        site.clear(order.clone()).await?;
        let effect = faults::effect(self.fault, &before, &during);
        match effect.invalid_reason() {
            Some(_) => Err(failed(format!("on the spare node, {effect}"))),
            None => Ok(()),
        }
    }
}

fn failed(reason: String) -> TrialError {
    TrialError::Broken(Objection::new(InvalidCause::FaultFailed, reason))
}

impl Loads {
    async fn start(cluster: &Cluster, jobs: &[LoadJob]) -> Result<Loads, TrialError> {
        let client = cluster.clients().next().expect("a cluster has a client");
        let (spare, _) = LoadWorkers::start_one(client, &jobs[1]).await?;
        let job = LoadJob {
            windows: Some(WINDOW.into()),
            ..jobs[0].clone()
        };
        match LoadWorkers::start_one(client, &job).await {
            Ok((group, start)) => Ok(Loads {
                group,
                zero: start.monotonic,
                spare,
            }),
            Err(error) => {
                spare.stop().await;
                Err(error)
            }
        }
    }

    async fn window(&mut self) -> Result<BystanderWindow, TrialError> {
        let begin = clock::now().since(self.zero) + WASHOUT;
        let (mut latency, mut served, mut covered) = (Latency::new(), 0, Duration::ZERO);
        while covered < WINDOW {
            let tick = self.next_tick().await?;
            if tick.start.nanos() >= begin.as_nanos() as i64 {
                latency.merge(&tick.latency);
                served += tick.ok;
                covered += tick.length.duration();
            }
        }
        Ok(BystanderWindow {
            rps: served as f64 / covered.as_secs_f64(),
            p99_ms: latency.quantile_ms(0.99).unwrap_or(f64::INFINITY),
        })
    }

    /// Runs `work`. Reports are read meanwhile, because unread ones would block the responses of the client's node.
    async fn beside<T>(&mut self, work: impl Future<Output = T>) -> Result<T, TrialError> {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return Ok(done),
                tick = self.next_tick() => drop(tick?),
            }
        }
    }

    /// Returns the next interval of the group's load.
    async fn next_tick(&mut self) -> Result<Interval, TrialError> {
        loop {
            let (report, is_of_group) = tokio::select! {
                report = timeout(REPORT_TIMEOUT, self.group.next()) => {
                    (report.map_err(|_| TrialError::Load("it has stopped reporting".to_owned()))?, true)
                }
                report = self.spare.next() => (report, false),
            };
            match report? {
                LoadReport::Interval(tick) if is_of_group => return Ok(tick),
                LoadReport::Failed { message } => return Err(TrialError::Load(message)),
                LoadReport::Done(_) => {
                    return Err(TrialError::Load("it has ended early".to_owned()));
                }
                _ => {}
            }
        }
    }
}
