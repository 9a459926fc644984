//! Delay, loss and rate on the packets that a node receives, in the hub and on the node itself.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use depbench_faults::{Fault, FaultContext, Flow, RemoteHosts, TcpFlow, Topology};
use node::facts::Capability;
use node::netns::NetNs;

use crate::common::network::{
    Network, assert_no_chains, clear, hub_address, inject, node_address, node_address_6, probe, tc,
    within,
};
use crate::common::{Rig, is_root_with, judged, kind, value};

/// `Network::datagrams` sends from one of these nodes to the other.
const RECEIVER: usize = 0;
const SENDER: usize = 1;

/// Runs `check` for a fault on `victim` that is injected in the hub, and for one that is injected on the node.
fn at_each_site(victim: usize, check: impl Fn(&Network, &NetNs, FaultContext)) {
    let test = "faults on incoming packets";
    if !is_root_with(test, |facts| &facts.nfqueue) || !is_root_with(test, |facts| &facts.tap) {
        return;
    }
    for topology in [Topology::Hub, Topology::Direct] {
        let (network, rig) = (Network::new(), Rig::bare());
        let (site, link) = match topology {
            Topology::Hub => (&network.hub, network.link_at_hub(victim)),
            _ => (&network.nodes[victim], network.link_at_node(victim)),
        };
        let mut context = rig.context_of_link(link);
        context.topology = topology;
        // A kernel with netem must take the same path.
        context.facts.netem = Capability::Yes;
        check(&network, site, context);
        assert_eq!(rig.applied(), 0);
        assert_no_chains(site);
    }
}

/// Runs `traffic` under a fault, which its probes must then prove.
fn under<T>(site: &NetNs, text: &str, context: &FaultContext, traffic: impl FnOnce() -> T) -> T {
    let mut fault = within(site, || Fault::prepare(&kind(text), context).unwrap());
    let before = probe(site, &mut fault);
    within(site, || fault.inject().unwrap());
    let seen = traffic();
    let during = probe(site, &mut fault);
    assert!(value(&during, "delayed_packets_in") > 0.0);
    assert_eq!(judged(&fault, &before, &during).invalid_reason(), None);
    clear(site, &mut fault);
    seen
}

#[test]
fn a_delay_in_both_directions_counts_twice_in_a_round_trip() {
    at_each_site(1, |network, site, context| {
        let version_6 = network.add_version_6().then(|| node_address_6(1).into());
        under(
            site,
            "{net.delay: {delay: 10ms, direction: both}}",
            &context,
            || {
                for address in [node_address(1).into()].into_iter().chain(version_6) {
                    assert!(network.round_trip(address) >= 20.0, "{address}");
                }
            },
        );
    });
}

#[test]
fn an_incoming_loss_spares_what_the_node_sends() {
    // The bounds are seven standard deviations from the mean.
    for (victim, expected) in [(RECEIVER, 50..=150), (SENDER, 200..=200)] {
        at_each_site(victim, |network, site, context| {
            let send = || network.datagrams(200, 100, Duration::ZERO).len();
            let arrived = under(
                site,
                "{net.loss: {share: 50%, direction: in}}",
                &context,
                send,
            );
            assert!(expected.contains(&arrived), "{arrived}");
        });
    }
}

#[test]
fn a_rate_in_both_directions_limits_a_node_that_only_receives() {
    at_each_site(RECEIVER, |network, site, context| {
        let send = || network.datagrams(500, 1000, Duration::ZERO).len();
        let arrived = under(
            site,
            "{net.rate: {rate: 10KB/s, direction: both}}",
            &context,
            send,
        );
        assert!((1..250).contains(&arrived), "{arrived}");
    });
}

#[test]
fn two_faults_that_begin_together_add_up() {
    at_each_site(1, |network, site, context| {
        let begin = || inject(site, "{net.delay: {delay: 10ms, direction: in}}", &context).0;
        let mut faults = std::thread::scope(|scope| {
            [scope.spawn(begin), scope.spawn(begin)].map(|thread| thread.join().unwrap())
        });
        assert!(network.round_trip(node_address(1).into()) >= 20.0);
        assert!(value(&probe(site, &mut faults[0]), "round_trip") >= 20.0);
        faults.iter_mut().for_each(|fault| clear(site, fault));
    });
}

/// The packets that have entered the outgoing and the incoming queue of a fault.
fn queued(site: &NetNs, fault: &mut Fault) -> [f64; 2] {
    let readings = within(site, || fault.probe_passively(Duration::ZERO).unwrap());
    ["delayed_packets", "delayed_packets_in"].map(|probe| value(&readings, probe))
}

/// Sends 300 KB from each node to the other, which takes at least five packets of any size.
fn exchange(network: &Network) {
    let listener = within(&network.nodes[1], || {
        TcpListener::bind((node_address(1), 0)).unwrap()
    });
    let client = within(&network.nodes[0], || {
        TcpStream::connect(listener.local_addr().unwrap()).unwrap()
    });
    let server = listener.accept().unwrap().0;
    for (mut from, mut to) in [(&client, &server), (&server, &client)] {
        std::thread::scope(|scope| {
            scope.spawn(move || from.write_all(&vec![7; 300_000]).unwrap());
            to.read_exact(&mut vec![0; 300_000]).unwrap();
        });
    }
}

#[test]
fn any_number_of_faults_share_a_link_and_end_in_any_order() {
    at_each_site(1, |network, site, context| {
        network.set_mtu(9000);
        let qdiscs = tc(site, "qdisc show");
        let texts = [
            "{net.delay: {delay: 2ms, direction: both}}",
            "{net.loss: {share: 0.1%, direction: both}}",
            "{net.rate: {rate: 50MB/s, direction: both}}",
            "{net.delay: {delay: 1ms, direction: both}}",
        ];
        let mut faults = Vec::from(texts.map(|text| inject(site, text, &context).0));
        for next_to_end in [1, 0, 1, 0] {
            let before = Vec::from_iter(faults.iter_mut().map(|fault| queued(site, fault)));
            exchange(network);
            for (fault, before) in faults.iter_mut().zip(before) {
                let now = queued(site, fault);
                assert!(
                    now[0] >= before[0] + 5.0 && now[1] >= before[1] + 5.0,
                    "{}: {before:?} {now:?}",
                    fault.kind()
                );
                let readings = within(site, || fault.probe_passively(Duration::ZERO).unwrap());
                assert!(value(&readings, "dropped_packets") < 1.0, "{readings:?}");
            }
            clear(site, &mut faults.remove(next_to_end));
        }
        assert_eq!(tc(site, "qdisc show"), qdiscs);
    });
}

#[test]
fn each_fault_on_a_link_gets_only_its_own_packets() {
    at_each_site(1, |network, site, mut context| {
        let only = |peer: std::net::Ipv4Addr| Flow {
            peers: RemoteHosts::Only(vec![peer.into()]),
            ..Flow::default()
        };
        let sparing = Flow {
            exempt: vec![node_address(0).into()],
            ..Flow::default()
        };
        let flows = [
            sparing,
            Flow::default(),
            only(hub_address(1)),
            only(node_address(0)),
        ];
        let mut faults = flows.map(|flow| {
            context.flow = flow;
            inject(site, "{net.delay: {delay: 1ms, direction: both}}", &context).0
        });
        // These are 15 packets each way. IPv6 adds a few of its own.
        network.round_trip(node_address(1).into());
        for (fault, is_hit) in faults.iter_mut().zip([false, true, false, true]) {
            assert_eq!(
                queued(site, fault).map(|packets| packets >= 15.0),
                [is_hit; 2]
            );
            clear(site, fault);
        }
    });
}

#[test]
fn the_control_connection_and_other_peers_are_spared() {
    at_each_site(1, |network, site, mut context| {
        let listen = || TcpListener::bind((node_address(1), 0)).unwrap();
        let [sshd, server] = [(); 2].map(|()| within(&network.nodes[1], listen));
        let send = |from: &NetNs, to: &TcpListener| {
            let mut client = within(from, || {
                TcpStream::connect(to.local_addr().unwrap()).unwrap()
            });
            client.write_all(b"?").unwrap();
            to.accept().unwrap().0.read_exact(&mut [0]).unwrap();
        };
        context.flow.peers = RemoteHosts::Only(vec![hub_address(1).into()]);
        context.flow.control = vec![TcpFlow {
            local: sshd.local_addr().unwrap(),
            remote: (hub_address(1), 50_000).into(),
        }];
        let (mut fault, _) = inject(site, "{net.delay: {delay: 1ms, direction: both}}", &context);
        let mut queued = || {
            let readings = within(site, || fault.probe_passively(Duration::ZERO).unwrap());
            ["delayed_packets", "delayed_packets_in"].map(|probe| value(&readings, probe) > 0.0)
        };
        send(&network.hub, &sshd);
        send(&network.nodes[0], &server);
        assert_eq!(queued(), [false; 2]);
        send(&network.hub, &server);
        assert_eq!(queued(), [true; 2]);
        clear(site, &mut fault);
    });
}
