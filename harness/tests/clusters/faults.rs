//! Tests that agents inject faults, that probes detect them, and that they are cleared.

use std::time::{Duration, Instant};

use ::node::cgroup::CgroupMode;
use clusters::agent::wire::{ExitCause, FaultOrder, Layer};
use clusters::spec::{BudgetSpec, ClusterSpec, LocalSpec, ModeSpec};
use clusters::{Cluster, Node, Settings};
use faults::spec::DelayedBy;
use faults::{Availability, LatencyNeeds, Reading, Site, available, effect, residue};
use futures_util::future::join_all;
use nix::sys::signal::Signal;
use results::ProbeMoment;
use testenv::MachineLock;
use vocab::units::Span;

use crate::support::state::TestState;
use crate::support::{WAIT_TIMEOUT, in_every_mode, needs_root, node, order, skip, small, spawn};

const FAULTS: [&str; 9] = [
    "cpu.quota=10%",
    "cpu.contention=15x",
    "disk.throughput=128KB/s",
    "memory.contention=64MiB",
    "net.delay=40ms",
    "net.loss=30%",
    "net.partition",
    "process.pause",
    "process.kill",
];

/// Returns a shell script for a server that `fault` would affect.
fn work(fault: &str) -> &'static str {
    match fault.split_once('.').unwrap().0 {
        "cpu" => "while :; do :; done",
        "disk" => {
            "while :; do dd if=/dev/zero of=wal bs=4096 count=64 conv=notrunc oflag=dsync 2>/dev/null; done"
        }
        _ => "sleep 1000",
    }
}

/// Injects, probes and clears one fault on a server, and returns whether that is possible here. A fault that is expected to be
/// possible, and is not, is reported as skipped.
async fn is_felt(cluster: &Cluster, server: &Node, fault: &str, is_expected: bool) -> bool {
    let order = order(server, fault);
    let facts = server.facts().await.unwrap();
    let kind = &order.kind;
    if let Availability::No { reason, .. } = available(kind, &facts, cluster.topology()) {
        if is_expected {
            skip(&kind.to_string(), &reason);
        }
        return false;
    }
    let site = match kind.site(&facts, cluster.topology()) {
        Site::Node => server,
        Site::Hub => cluster.hub().expect("the fault is possible in a hub"),
    };
    let works = spawn("works", &["sh", "-c", work(fault)]);
    let works = server.spawn(works).await.unwrap();
    let before = site.probe(order.clone(), ProbeMoment::Before).await;
    let before = before.unwrap();
    let injected = site
        .inject(order.clone(), Span::seconds(600))
        .await
        .unwrap();
    println!("{kind} by {}: {before:?}", injected.detail);
    let during = |readings: &[Reading]| {
        let effect = effect(kind, &before, readings);
        effect.invalid_reason().map(str::to_owned)
    };
    probe_until(site, &order, ProbeMoment::During, during).await;
    site.clear(order.clone()).await.unwrap();
    let after = |readings: &[Reading]| residue(kind, &before, readings);
    probe_until(site, &order, ProbeMoment::After, after).await;
    works.signal(Signal::SIGKILL).await.unwrap();
    works.wait().await.unwrap();
    true
}

/// Probes until `objection` returns `None`, which may take a while on a busy machine.
async fn probe_until(
    site: &Node,
    order: &FaultOrder,
    moment: ProbeMoment,
    objection: impl Fn(&[Reading]) -> Option<String>,
) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let readings = site.probe(order.clone(), moment).await.unwrap();
        let Some(objection) = objection(&readings) else {
            return;
        };
        println!("not yet: {objection}: {readings:?}");
        assert!(Instant::now() < deadline, "{}: {objection}", order.kind);
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

#[test]
fn faults_take_effect_and_are_cleaned_up() {
    in_every_mode("felt", async |mode| {
        let state = TestState::new("felt");
        // Each fault has its own server, so that all can be active at once. Few of the servers need a CPU.
        let spec = LocalSpec {
            budget: BudgetSpec::None,
            ..small(FAULTS.len() as u8, 1, mode)
        };
        let cluster = state.up(spec).await;
        let servers: Vec<&Node> = cluster.servers().collect();
        let felt = servers.iter().zip(FAULTS);
        // The other modes lack some faults by design, on every machine.
        let is_expected = mode == ModeSpec::Root;
        let felt = felt.map(|(server, fault)| is_felt(&cluster, server, fault, is_expected));
        let felt = join_all(felt).await;
        let possible = felt.into_iter().filter(|felt| *felt).count();
        let least = match mode {
            ModeSpec::Root => 4,
            ModeSpec::User => 3,
            _ => 2,
        };
        assert!(possible >= least, "only {possible} faults are possible");
        cluster.down().await.unwrap();
        state.assert_clean();
    });
}

#[tokio::test]
async fn an_earlier_probe_does_not_change_the_injected_fault() {
    let state = TestState::new("ordered");
    let cluster = state.up(small(1, 1, ModeSpec::Auto)).await;
    let s1 = cluster.node(&node("s1")).unwrap();
    s1.spawn(spawn("idle", &["sleep", "1000"])).await.unwrap();
    let pause = |length: &str| order(s1, &format!("process.pause=for={length},period=1s"));
    let probed = s1.probe(pause("900ms"), ProbeMoment::Before).await;
    probed.unwrap();
    for length in ["100ms", "500ms", "900ms"] {
        let injected = s1.inject(pause(length), Span::seconds(600)).await.unwrap();
        let said = format!("stopped for {length} every 1s");
        assert!(injected.detail.contains(&said), "{}", injected.detail);
        // A probe must not clear a fault that someone else has injected.
        let probed = s1.probe(pause("100ms"), ProbeMoment::Before).await;
        assert!(
            probed
                .unwrap_err()
                .to_string()
                .contains("is already active")
        );
        s1.clear(pause(length)).await.unwrap();
    }
    cluster.down().await.unwrap();
}

#[test]
fn the_latency_layer_delays_the_disk() {
    in_every_mode("layer", async |mode| {
        if mode == ModeSpec::Plain {
            return;
        }
        let state = TestState::new("layer");
        let settings = Settings {
            layer: Layer::Latency(LatencyNeeds {
                by: DelayedBy::Auto,
                shortest: Span::millis(20),
                longest: Span::seconds(2),
            }),
            ..state.settings(Span::seconds(15))
        };
        let spec = ClusterSpec::Local(small(2, 1, mode));
        let cluster = Cluster::up(&spec, settings, |_| {}).await.unwrap();
        let [s1, s2] = ["s1", "s2"].map(|name| cluster.node(&node(name)).unwrap());
        let old = s1.data().join("old");
        s1.put_file(&old, b"x", 0o600).await.unwrap();
        s1.wipe().await.unwrap();
        assert_eq!(s1.list_dir(&s1.data()).await.unwrap(), []);
        tokio::join!(
            is_felt(&cluster, s1, "disk.latency=20ms", true),
            is_felt(&cluster, s2, "disk.latency=2s", true),
        );
        cluster.down().await.unwrap();
        state.assert_clean();
    });
}

#[tokio::test]
async fn the_swap_of_a_memory_share_stays_until_its_server_ends() {
    let _swap = MachineLock::swap();
    if !needs_root("swap") {
        return;
    }
    let state = TestState::new("swap");
    let cluster = state.up(small(1, 1, ModeSpec::Root)).await;
    let s1 = cluster.node(&node("s1")).unwrap();
    let wait = "until [ -e go ]; do sleep 0.1; done";
    let server = s1.spawn(spawn("wait", &["sh", "-c", wait])).await.unwrap();
    let limit = order(s1, "memory.limit=100%");
    let window = async || {
        let injected = s1.inject(limit.clone(), Span::seconds(600)).await.unwrap();
        s1.clear(limit.clone()).await.unwrap();
        let (_, device) = injected.detail.split_once("of swap on ")?;
        Some(format!("{device} "))
    };
    if let Some(device) = window().await {
        let is_used = || {
            std::fs::read_to_string("/proc/swaps")
                .unwrap()
                .contains(&device)
        };
        assert!(is_used());
        assert_eq!(window().await.unwrap(), device);
        s1.put_file(&s1.data().join("go"), &[], 0o600)
            .await
            .unwrap();
        server.wait().await.unwrap();
        let removed = async {
            while is_used() {
                tokio::time::sleep(Span::millis(20).duration()).await;
            }
        };
        tokio::time::timeout(crate::support::WAIT_TIMEOUT, removed)
            .await
            .unwrap();
    } else {
        skip("swap", "the machine has swap already");
    }
    cluster.down().await.unwrap();
    state.assert_clean();
}

#[tokio::test]
async fn reports_an_out_of_memory_kill() {
    if !needs_root("oom") {
        return;
    }
    let state = TestState::new("oom");
    let cluster = state.up(small(1, 1, ModeSpec::Root)).await;
    let s1 = cluster.node(&node("s1")).unwrap();
    if s1.facts().await.unwrap().cgroups.mode() != CgroupMode::V1 {
        let reason = "needs cgroup v1, because v2 slows a growing server instead of killing it";
        skip("oom", reason);
    } else {
        // The process grows without bound once its limit is set.
        let grow = "until [ -e go ]; do sleep 0.01; done; exec tail /dev/zero";
        let server = s1.spawn(spawn("grow", &["sh", "-c", grow])).await.unwrap();
        let limit = order(s1, "memory.limit=20MB,swap=none");
        s1.inject(limit, Span::seconds(600)).await.unwrap();
        let go = s1.data().join("go");
        s1.put_file(&go, &[], 0o600).await.unwrap();
        assert_eq!(server.wait().await.unwrap().cause, ExitCause::OutOfMemory);
    }
    cluster.down().await.unwrap();
}
