//! Delays on real packets between namespaces.

use std::io::{Read, Write};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use depbench_faults::{Effect, Fault, FaultContext, Topology};
use node::facts::Capability;

use crate::common::network::{
    self, Arrivals, Network, assert_no_chains, node_address, node_address_6, within,
};
use crate::common::{
    Rig, is_root_with, is_yes, judged, kind, refusal, until_gone, unwanted, value,
};

/// Returns the context for a delay line for node 1 in the hub.
fn in_the_hub(network: &Network, rig: &Rig) -> FaultContext {
    let mut context = rig.context_of_link(network.link_at_hub(1));
    context.facts.netem = unwanted();
    context
}

/// Returns the context for a delay line on node 1 itself.
fn on_the_node(network: &Network, rig: &Rig) -> FaultContext {
    let mut context = rig.context_of_link(network.link_at_node(1));
    context.facts.netem = unwanted();
    context.topology = Topology::Direct;
    context
}

/// Delays what node 1 sends by 40 ms; every round trip with it grows by that, and nothing is lost.
fn delays_by_40_ms(network: &Network, rig: &Rig, context: &FaultContext, backend: &str) {
    let mut targets: Vec<IpAddr> = vec![node_address(1).into()];
    if network.add_version_6() {
        targets.push(node_address_6(1).into());
    }
    let namespace = match backend {
        "delay line in the hub" => &network.hub,
        _ => &network.nodes[1],
    };
    for to in targets {
        within(namespace, || {
            let delay = kind("{net.delay: {delay: 40ms}}");
            let undelayed = network.round_trip(to);
            let mut fault = Fault::prepare(&delay, context).unwrap();
            assert_eq!(fault.backend().to_string(), backend);
            let before = fault.probe().unwrap();
            println!("{}", fault.inject().unwrap().detail);
            let delayed = network.round_trip(to);
            let during = fault.probe().unwrap();
            println!("round trip to {to}: {undelayed:.3} -> {delayed:.3} ms; {during:?}");
            // Only one direction is delayed, and never by less than the requested delay.
            assert!((39.9..79.0).contains(&delayed), "{delayed}");
            assert!(value(&during, "round_trip") >= 39.9);
            assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
            bulk(network);
            let loaded = fault.probe().unwrap();
            assert_eq!(value(&loaded, "dropped_packets"), 0.0, "{loaded:?}");

            fault.clear().unwrap();
            fault.clear().unwrap();
            until_gone(&mut fault, &before);
            assert_eq!(rig.applied(), 0);
        });
    }
}

/// Transfers several megabytes from the delayed node over one connection, checks that all arrive, and prints the
/// throughput.
fn bulk(network: &Network) {
    const SIZE: usize = 32 << 20;
    let listener = within(&network.nodes[0], || {
        TcpListener::bind("0.0.0.0:0").unwrap()
    });
    let to = (node_address(0), listener.local_addr().unwrap().port());
    let mut out = within(&network.nodes[1], || TcpStream::connect(to).unwrap());
    let (mut incoming, _) = listener.accept().unwrap();
    let sent: Vec<u8> = (0..SIZE as u32).map(|n| (n ^ (n >> 8)) as u8).collect();
    let expected = sent.clone();
    let start = Instant::now();
    let sender = std::thread::spawn(move || out.write_all(&sent).unwrap());
    let mut received = vec![0; SIZE];
    incoming.read_exact(&mut received).unwrap();
    sender.join().unwrap();
    assert!(received == expected, "the transfer was damaged");
    let rate = SIZE as f64 * 8.0 / start.elapsed().as_secs_f64() / 1e6;
    println!("one TCP connection through the delay: {rate:.0} Mbit/s");
}

#[test]
fn the_delay_line_in_the_hub_delays_what_the_node_sends() {
    if !is_root_with("delay line", |facts| &facts.nfqueue) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let context = in_the_hub(&network, &rig);
    delays_by_40_ms(&network, &rig, &context, "delay line in the hub");
    assert_no_chains(&network.hub);
}

#[test]
fn the_delay_line_on_the_node_delays_what_it_sends_itself() {
    if !is_root_with("tap", |facts| &facts.tap) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let context = on_the_node(&network, &rig);
    delays_by_40_ms(&network, &rig, &context, "delay line on the node");
    let left = network::tc(&network.nodes[1], "qdisc show dev eth0");
    assert!(!left.contains("clsact"), "{left}");
}

#[test]
fn netem_delays_what_the_node_sends_where_the_kernel_has_it() {
    if !is_root_with("netem", |facts| &facts.netem) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let context = rig.context_of_link(network.link_at_node(1));
    delays_by_40_ms(&network, &rig, &context, "netem");
}

#[test]
fn jitter_keeps_the_order_unless_it_is_free() {
    let test = "jitter";
    if !is_root_with(test, |facts| &facts.nfqueue) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let mut places = vec![(&network.hub, in_the_hub(&network, &rig))];
    let on_the_node = on_the_node(&network, &rig);
    if is_yes(test, &on_the_node.facts.tap) {
        places.push((&network.nodes[1], on_the_node));
    }
    for (namespace, context) in places {
        for (order, distribution) in [("keep", "pareto"), ("free", "normal")] {
            let text = format!(
                "{{net.delay: {{delay: 20ms, jitter: 10ms, distribution: {distribution}, correlation: 20%, order: {order}}}}}"
            );
            let delay = kind(&text);
            let mut fault = within(namespace, || Fault::prepare(&delay, &context).unwrap());
            within(namespace, || fault.inject().unwrap());
            let arrived = network.datagrams(300, 100, Duration::from_millis(1));
            let arrivals = Arrivals::of(&arrived);
            println!("{} {delay}: {arrivals:?}", fault.backend());
            assert_eq!((arrivals.distinct, arrivals.again), (300, 0));
            // A busy kernel may let a few packets overtake on its own.
            let expected = if order == "free" { 40..300 } else { 0..10 };
            assert!(expected.contains(&arrivals.overtaken), "{arrivals:?}");
            within(namespace, || fault.clear().unwrap());
        }
    }
    assert_eq!(rig.applied(), 0);
}

#[test]
fn two_delays_on_one_link_add_up() {
    if !is_root_with("two delays", |facts| &facts.nfqueue) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let context = in_the_hub(&network, &rig);
    within(&network.hub, || {
        let prepare = |text| Fault::prepare(&kind(text), &context).unwrap();
        let mut first = prepare("{net.delay: {delay: 30ms}}");
        let mut second = prepare("{net.delay: {delay: 50ms}}");
        first.inject().unwrap();
        second.inject().unwrap();
        let both = network.round_trip(node_address(1).into());
        assert!(both >= 79.9, "{both}");
        first.clear().unwrap();
        let single_delay = network.round_trip(node_address(1).into());
        assert!(single_delay >= 49.9, "{single_delay}");
        second.clear().unwrap();
    });
    assert_no_chains(&network.hub);
    assert_eq!(rig.applied(), 0);
}

#[test]
fn a_node_without_a_link_is_a_clear_error() {
    let rig = Rig::bare();
    let mut context = rig.context();
    context.facts.netem = Capability::Yes;
    let error = refusal("{net.delay: {delay: 40ms}}", &context);
    assert!(error.contains("no link of its own"), "{error}");
}
