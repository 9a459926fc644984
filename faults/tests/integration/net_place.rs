//! Tests which packets a network fault affects, and that it preserves the node's existing configuration.

use std::io::{Read, Write};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::time::Duration;

use depbench_faults::{Effect, Fault, FaultContext, Flow, RemoteHosts, TcpFlow, Topology};
use node::facts::Capability;
use node::netns::NetNs;

use crate::common::network::{
    Network, clear, hub_address, inject, node_address, probe, tc, within,
};
use crate::common::{
    Rig, assert_not_injected, is_root, is_root_with, judged, kind, unwanted, value,
};

const RATE: &str = "{net.rate: {rate: 2MB/s, queue: 10s}}";

/// A fault on node 1's own link.
fn on_node_1(network: &Network, rig: &Rig, flow: Flow) -> FaultContext {
    let mut context = rig.context_of_link(network.link_at_node(1));
    context.flow = flow;
    context
}

/// Sends a burst from node 1 to node 0, and returns the number of packets that passed through the fault's queue.
fn hit(network: &Network, fault: &mut Fault) -> f64 {
    let node = &network.nodes[1];
    let passed = |fault: &mut Fault| value(&probe(node, fault), "delayed_packets");
    let before = passed(fault);
    assert_eq!(network.datagrams(100, 500, Duration::ZERO).len(), 100);
    // The second probe's own echoes are among them too.
    passed(fault) - before
}

fn only(address: impl Into<IpAddr>) -> Flow {
    Flow {
        peers: RemoteHosts::Only(vec![address.into()]),
        ..Flow::default()
    }
}

#[test]
fn a_link_to_one_peer_leaves_the_others_alone() {
    if !is_root_with("place", |facts| &facts.tbf) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let node = &network.nodes[1];
    let qdiscs = tc(node, "qdisc show dev eth0");
    for (flow, is_hit) in [
        (only(node_address(0)), true),
        (only(hub_address(1)), false),
        (
            Flow {
                exempt: vec![node_address(0).into()],
                ..Flow::default()
            },
            false,
        ),
    ] {
        let context = on_node_1(&network, &rig, flow.clone());
        let (mut fault, injected) = inject(node, RATE, &context);
        assert!(injected.detail.contains("others pass by"));
        assert_eq!(hit(&network, &mut fault) >= 100.0, is_hit, "{flow}");
        clear(node, &mut fault);
        assert_eq!(tc(node, "qdisc show dev eth0"), qdiscs);
    }
    assert_eq!(rig.applied(), 0);
}

#[test]
fn the_control_connection_is_always_exempt() {
    if !is_root_with("control", |facts| &facts.tbf) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let (node, other) = (&network.nodes[1], &network.nodes[0]);
    let [sshd, server] = [(); 2].map(|()| within(node, || TcpListener::bind("0.0.0.0:0").unwrap()));
    let connect = |listener: &TcpListener| {
        let to = (node_address(1), listener.local_addr().unwrap().port());
        let out = within(other, || TcpStream::connect(to).unwrap());
        (out, listener.accept().unwrap().0)
    };
    let (mut control, mut accepted) = connect(&sshd);
    let flow = Flow {
        control: vec![TcpFlow {
            local: accepted.local_addr().unwrap(),
            remote: accepted.peer_addr().unwrap(),
        }],
        ..Flow::default()
    };
    let context = on_node_1(&network, &rig, flow);
    let (mut fault, _) = inject(node, RATE, &context);
    let before = value(&probe(node, &mut fault), "delayed_packets");
    let mut send = |out: &mut TcpStream, incoming: &mut TcpStream| {
        let sender = out.try_clone().unwrap();
        let writer = std::thread::spawn(move || (&sender).write_all(&[7; 1 << 20]).unwrap());
        incoming.read_exact(&mut vec![0; 1 << 20]).unwrap();
        writer.join().unwrap();
        value(&probe(node, &mut fault), "delayed_packets")
    };
    let after_control = send(&mut accepted, &mut control);
    // Only the probe's echoes passed through the fault's queue.
    assert!(after_control - before < 20.0, "{before} {after_control}");
    // A later connection to heal the node.
    let (mut later, mut its_end) = connect(&sshd);
    let after_later = send(&mut its_end, &mut later);
    assert!(
        after_later - after_control < 20.0,
        "{after_control} {after_later}"
    );
    let (mut another, mut its_end) = connect(&server);
    assert!(send(&mut its_end, &mut another) > after_later + 20.0);
    clear(node, &mut fault);
    assert_eq!(rig.applied(), 0);
}

#[test]
fn preserves_a_configured_root_qdisc_and_foreign_filters() {
    if !is_root_with("foreign qdisc", |facts| &facts.tbf) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let context = on_node_1(&network, &rig, Flow::default());
    let node = &network.nodes[1];
    tc(node, "qdisc add dev eth0 root handle 7: pfifo limit 5000");
    let state = || {
        let shown = ["qdisc show dev eth0", "filter show dev eth0 egress"];
        shown.map(|words| tc(node, words))
    };
    let alone = state();
    let (mut fault, injected) = inject(node, RATE, &context);
    assert!(injected.detail.contains("detour"), "{}", injected.detail);
    assert!(hit(&network, &mut fault) >= 100.0);
    let during = probe(node, &mut fault);
    assert_eq!(judged(&fault, &during, &during), Effect::Confirmed);
    clear(node, &mut fault);
    assert_eq!(state(), alone);

    // Add another program's filters where ours would go.
    tc(node, "qdisc add dev eth0 clsact");
    tc(
        node,
        "filter add dev eth0 egress protocol ip pref 9 u32 match ip dst 10.1.2.3/32 flowid 1:1",
    );
    let alone = state();
    let (mut fault, _) = inject(node, RATE, &context);
    assert!(hit(&network, &mut fault) >= 100.0);
    clear(node, &mut fault);
    assert_eq!(state(), alone);
    assert_eq!(rig.applied(), 0);
    assert_no_links_of_ours(node);
}

#[test]
fn every_packet_of_a_delay_line_passes_the_configured_qdisc_once() {
    if !is_root_with("own qdisc", |facts| &facts.tap) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let mut context = on_node_1(&network, &rig, Flow::default());
    (context.topology, context.flow.is_shared) = (Topology::Direct, true);
    let node = &network.nodes[1];
    tc(node, "qdisc add dev eth0 root handle 7: pfifo limit 5000");
    let alone = tc(node, "qdisc show");
    let counted = || {
        let shown = tc(node, "-s -j qdisc show dev eth0 root");
        let shown: serde_json::Value = serde_json::from_str(&shown).unwrap();
        shown[0]["packets"].as_u64().unwrap()
    };
    let texts = [
        "{net.delay: {delay: 5ms}}",
        "{net.duplicate: {share: 100%}}",
    ];
    let faults = texts.map(|text| inject(node, text, &context).0);
    for mut fault in faults {
        let before = counted();
        assert_eq!(network.datagrams(100, 500, Duration::ZERO).len(), 200);
        // IPv6 adds a few packets of its own.
        let passed = counted() - before;
        assert!((200..240).contains(&passed), "{passed}");
        clear(node, &mut fault);
    }
    assert_eq!((rig.applied(), tc(node, "qdisc show")), (0, alone));
}

#[test]
fn two_runs_on_one_node_do_not_disturb_each_other() {
    if !is_root_with("two runs", |facts| &facts.tbf) {
        return;
    }
    let (network, first_rig, other) = (Network::new(), Rig::bare(), Rig::bare());
    let node = &network.nodes[1];
    let qdiscs = tc(node, "qdisc show dev eth0");
    let context = on_node_1(&network, &first_rig, Flow::default());
    let (mut first, _) = inject(node, RATE, &context);
    let context = on_node_1(&network, &other, only(node_address(0)));
    let (mut second, _) = inject(node, "{net.rate: {rate: 1MB/s, queue: 10s}}", &context);
    let (mut third, _) = inject(node, RATE, &context);
    assert!(hit(&network, &mut first) >= 100.0);
    assert!(hit(&network, &mut second) >= 100.0);
    clear(node, &mut third);
    clear(node, &mut first);
    assert_eq!(first_rig.applied(), 0);
    assert!(hit(&network, &mut second) >= 100.0, "it outlives the other");
    clear(node, &mut second);
    assert_eq!(other.applied(), 0);
    assert_eq!(tc(node, "qdisc show dev eth0"), qdiscs);
    assert_no_links_of_ours(node);
}

/// The links of a namespace, one per line.
fn links(namespace: &NetNs) -> String {
    let read = || std::fs::read_to_string("/proc/thread-self/net/dev").unwrap();
    within(namespace, read)
}

fn assert_no_links_of_ours(namespace: &NetNs) {
    let links = links(namespace);
    assert!(!links.contains("db-"), "{links}");
}

#[test]
fn nothing_is_half_applied_where_the_kernel_refuses() {
    if !is_root("refusals") {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let node = &network.nodes[1];
    let state = || {
        let shown = ["qdisc show", "filter show dev eth0 egress"];
        (
            shown.map(|words| tc(node, words)),
            links(node).lines().count(),
        )
    };
    let alone = state();
    let mut context = rig.context_of_link(network.link_at_node(1));

    // The link does not exist.
    let mut missing = context.clone();
    missing.link.as_mut().unwrap().device = "eth7".parse().unwrap();
    let mut by_line = missing.clone();
    (by_line.facts.tbf, by_line.facts.netem) = (unwanted(), unwanted());
    by_line.topology = Topology::Direct;
    for (context, backend) in [(missing, "tbf"), (by_line, "delay line on the node")] {
        within(node, || {
            let mut fault = Fault::prepare(&kind(RATE), &context).unwrap();
            assert_eq!(fault.backend().to_string(), backend);
            assert_not_injected(&mut fault, "eth7");
        });
        assert_eq!((rig.applied(), state()), (0, alone.clone()));
    }

    // A missing kernel feature is discovered only in the last step.
    if context.facts.netem.reason().is_some() {
        context.facts.netem = Capability::Yes;
        context.flow = only(node_address(0));
        let loss = kind("{net.loss: {share: 5%}}");
        within(node, || {
            let mut fault = Fault::prepare(&loss, &context).unwrap();
            assert_not_injected(&mut fault, "netem");
        });
        assert_eq!((rig.applied(), state()), (0, alone));
    }
}
