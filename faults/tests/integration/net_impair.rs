//! Tests loss, duplication, corruption, reordering and rate limits on real packets.

use std::time::{Duration, Instant};

use depbench_faults::{Fault, FaultContext, Topology};
use node::netns::NetNs;

use crate::common::network::{Arrivals, Network, assert_no_chains, within};
use crate::common::{Rig, is_root, is_yes, judged, kind, until_gone, unwanted};

const COUNT: u32 = 2000;

/// The setup for a fault on node 1's outgoing packets, with one backend.
struct Case<'a> {
    rig: &'a Rig,
    network: &'a Network,
    namespace: &'a NetNs,
    context: FaultContext,
    backend: &'a str,
}

/// Runs `check` with each backend that this machine supports.
fn for_each_backend(test: &str, kernels_own: &str, check: impl Fn(&Case<'_>)) {
    if !is_root(test) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    for backend in [
        kernels_own,
        "delay line in the hub",
        "delay line on the node",
    ] {
        let in_the_hub = backend == "delay line in the hub";
        let (link, namespace) = if in_the_hub {
            (network.link_at_hub(1), &network.hub)
        } else {
            (network.link_at_node(1), &network.nodes[1])
        };
        let mut context = rig.context_of_link(link);
        let facts = &context.facts;
        let answer = match backend {
            "netem" => &facts.netem,
            "tbf" => &facts.tbf,
            _ if in_the_hub => &facts.nfqueue,
            _ => &facts.tap,
        };
        if !is_yes(&format!("{test} by {backend}"), answer) {
            continue;
        }
        if backend != kernels_own {
            (context.facts.netem, context.facts.tbf) = (unwanted(), unwanted());
            if !in_the_hub {
                context.topology = Topology::Direct;
            }
        }
        check(&Case {
            rig: &rig,
            network: &network,
            namespace,
            context,
            backend,
        });
        assert_eq!(rig.applied(), 0);
    }
    assert_no_chains(&network.hub);
}

impl Case<'_> {
    /// Injects a fault, sends numbered datagrams, proves its effect, clears it, and proves that nothing is left.
    fn send(&self, text: &str, size: usize, spacing: Duration) -> Arrivals {
        let kind = kind(text);
        let inside = |work: &mut (dyn FnMut() + Send)| within(self.namespace, work);
        let mut fault = None;
        let (mut before, mut during) = (Vec::new(), Vec::new());
        inside(&mut || {
            let fault = fault.insert(Fault::prepare(&kind, &self.context).unwrap());
            assert_eq!(fault.backend().to_string(), self.backend);
            before = fault.probe().unwrap();
            println!("{}", fault.inject().unwrap().detail);
        });
        let mut fault = fault.unwrap();
        let arrived = self.network.datagrams(COUNT, size, spacing);
        inside(&mut || during = fault.probe().unwrap());
        let arrivals = Arrivals::of(&arrived);
        println!("{kind} by {}: {arrivals:?}, {during:?}", self.backend);
        // A random sample may deviate widely, which is reported but does not invalidate the trial.
        assert_eq!(judged(&fault, &before, &during).invalid_reason(), None);
        inside(&mut || {
            fault.clear().unwrap();
            until_gone(&mut fault, &before);
        });
        arrivals
    }
}

/// Asserts that the share of the `COUNT` packets that arrived is within six standard deviations of `expected`.
fn assert_share(arrived: usize, expected: f64) {
    let share = arrived as f64 / f64::from(COUNT);
    let deviation = (expected * (1.0 - expected) / f64::from(COUNT)).sqrt();
    assert!((share - expected).abs() < 6.0 * deviation, "{share}");
}

const SPACING: Duration = Duration::from_micros(100);

#[test]
fn drops_the_requested_share() {
    for_each_backend("net.loss", "netem", |case| {
        let arrivals = case.send("{net.loss: {share: 20%}}", 100, SPACING);
        assert_share(arrivals.distinct, 0.8);
        assert_eq!(arrivals.again, 0);
    });
}

#[test]
fn duplicates_the_requested_share() {
    for_each_backend("net.duplicate", "netem", |case| {
        let arrivals = case.send("{net.duplicate: {share: 30%}}", 100, SPACING);
        assert_eq!(arrivals.distinct, COUNT as usize);
        assert_share(arrivals.again, 0.3);
    });
}

#[test]
fn damaged_packets_are_found_by_their_checksums() {
    for_each_backend("net.corrupt", "netem", |case| {
        // The packets that arrive are intact, because the test compares every byte.
        let arrivals = case.send("{net.corrupt: {share: 25%}}", 700, SPACING);
        assert_share(arrivals.distinct, 0.75);
    });
}

#[test]
fn held_packets_are_overtaken() {
    for_each_backend("net.reorder", "netem", |case| {
        let text = "{net.reorder: {share: 10%, delay: 20ms}}";
        let arrivals = case.send(text, 100, Duration::from_millis(1));
        assert_eq!((arrivals.distinct, arrivals.again), (COUNT as usize, 0));
        // A held packet arrives after about twenty others, possibly next to another held packet.
        assert!(arrivals.overtaken > COUNT as usize / 40, "{arrivals:?}");
    });
}

#[test]
fn a_rate_is_never_exceeded() {
    for_each_backend("net.rate", "tbf", |case| {
        let start = Instant::now();
        let arrivals = case.send("{net.rate: {rate: 1MB/s, queue: 10s}}", 958, SPACING);
        // 2 MB with headers, of which a bucket may let a little pass at once.
        let least = Duration::from_millis(1900);
        assert!(start.elapsed() > least, "{:?}", start.elapsed());
        assert_eq!(arrivals.distinct, COUNT as usize);
    });
}

#[test]
fn a_rate_lets_the_largest_packets_of_a_link_through() {
    for_each_backend("net.rate with large packets", "tbf", |case| {
        case.network.set_mtu(9000);
        let text = "{net.rate: {rate: 1MB/s, queue: 30s}}";
        let kind = kind(text);
        let mut fault = within(case.namespace, || {
            let mut fault = Fault::prepare(&kind, &case.context).unwrap();
            println!("{}", fault.inject().unwrap().detail);
            fault
        });
        let arrived = case.network.datagrams(100, 8972, Duration::ZERO);
        assert_eq!(arrived.len(), 100);
        within(case.namespace, || fault.clear().unwrap());
        case.network.set_mtu(1500);
    });
}

#[test]
fn queued_packets_arrive_when_a_fault_changes_or_ends() {
    for (own, [first, then]) in [
        (
            "netem",
            ["{net.delay: {delay: 700ms}}", "{net.delay: {delay: 800ms}}"],
        ),
        (
            "tbf",
            [
                "{net.rate: {rate: 300KB/s, queue: 1s}}",
                "{net.rate: {rate: 200KB/s, queue: 1s}}",
            ],
        ),
    ] {
        for_each_backend("the end of a fault", own, |case| {
            let inside = |work: &mut (dyn FnMut() + Send)| within(case.namespace, work);
            let mut fault = None;
            inside(&mut || {
                let fault = fault.insert(Fault::prepare(&kind(first), &case.context).unwrap());
                fault.inject().unwrap();
            });
            let mut fault = fault.unwrap();
            // Wait until all packets are sent, because the kernel drops packets that are sent while it deletes a qdisc.
            let change_and_end = || {
                inside(&mut || {
                    std::thread::sleep(Duration::from_millis(100));
                    let helpers = case.rig.helpers();
                    let changed = fault.change(&kind(then), &case.context).unwrap();
                    // The change happens in place, so no packet escapes the fault.
                    assert_eq!(case.rig.helpers(), helpers);
                    println!("{}", changed.detail);
                    std::thread::sleep(Duration::from_millis(100));
                    fault.clear().unwrap();
                });
            };
            let network = case.network;
            let arrived = network.datagrams_then(200, 958, Duration::ZERO, change_and_end);
            let arrived = Arrivals::of(&arrived);
            assert_eq!((arrived.distinct, arrived.again), (200, 0), "{first}");
        });
    }
}

#[test]
fn a_rate_limit_drops_packets_when_its_queue_is_full() {
    for_each_backend("net.rate with a short queue", "tbf", |case| {
        let text = "{net.rate: {rate: 100KB/s, queue: 50ms}}";
        let arrivals = case.send(text, 958, Duration::ZERO);
        assert!(arrivals.distinct < COUNT as usize, "{arrivals:?}");
    });
}
