//! Tests that a partition cuts connections in the requested directions, and affects no others.

use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use depbench_faults::{Effect, Fault, FaultContext, Flow, RemoteHosts, TcpFlow, Topology};
use nix::mount::{MsFlags, mount};
use node::netns::NetNs;
use node::tool::Tool;

use crate::common::network::{
    Network, assert_no_chains, clear, filter, hub_address, inject, node_address, probe, within,
};
use crate::common::support::skip;
use crate::common::{self, Rig, is_root, is_root_with, judged, kind, until_gone, value};

const CUT: &str = "{net.partition: {}}";

/// A connection between the two nodes, through which lines are sent.
struct Pair {
    /// The socket on node 0.
    far: TcpStream,
    /// The socket on node 1, which is the partitioned node.
    near: TcpStream,
}

impl Pair {
    fn connect(network: &Network) -> Pair {
        let listener = within(&network.nodes[1], || {
            TcpListener::bind("0.0.0.0:0").unwrap()
        });
        let to = (node_address(1), listener.local_addr().unwrap().port());
        let far = within(&network.nodes[0], || TcpStream::connect(to).unwrap());
        let near = listener.accept().unwrap().0;
        Pair { far, near }
    }

    /// Returns whether a byte reaches the other end. A blocked byte arrives once the partition is healed. An expected
    /// byte may take long on a busy machine.
    fn carries(from: &mut TcpStream, to: &mut TcpStream, expected: bool) -> bool {
        // A send may be refused on the node that is cut off itself.
        let _ = from.write_all(b".");
        let patience = Duration::from_millis(if expected { 30_000 } else { 700 });
        to.set_read_timeout(Some(patience)).unwrap();
        loop {
            match to.read(&mut [0; 1]) {
                Ok(1) => return true,
                Ok(_) => panic!("the connection has ended"),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => {
                    let kinds = [ErrorKind::WouldBlock, ErrorKind::TimedOut];
                    assert!(kinds.contains(&error.kind()), "{error}");
                    return false;
                }
            }
        }
    }

    /// Checks whether node 1 can send (`out`) and receive (`back`) a byte.
    fn assert_ways(&mut self, [out, back]: [bool; 2]) {
        assert_eq!(
            Pair::carries(&mut self.near, &mut self.far, out),
            out,
            "out"
        );
        assert_eq!(
            Pair::carries(&mut self.far, &mut self.near, back),
            back,
            "back"
        );
    }
}

fn in_the_hub<'a>(network: &'a Network, rig: &Rig) -> (&'a NetNs, FaultContext) {
    (&network.hub, rig.context_of_link(network.link_at_hub(1)))
}

fn on_the_node<'a>(network: &'a Network, rig: &Rig) -> (&'a NetNs, FaultContext) {
    let mut context = rig.context_of_link(network.link_at_node(1));
    context.topology = Topology::Direct;
    (&network.nodes[1], context)
}

/// Cuts node 1 off in each direction, and checks what comes through; calls `check` with whether it is cut.
fn assert_cut_each_way(
    network: &Network,
    namespace: &NetNs,
    context: &FaultContext,
    check: impl Fn(bool),
) {
    for (direction, ways) in [
        ("both", [false, false]),
        ("out", [false, true]),
        ("in", [true, false]),
    ] {
        let cut = kind(&format!("{{net.partition: {{direction: {direction}}}}}"));
        let mut pair = Pair::connect(network);
        pair.assert_ways([true, true]);
        let (mut fault, before) = within(namespace, || {
            let mut fault = Fault::prepare(&cut, context).unwrap();
            assert_eq!(fault.backend().to_string(), "packet filter");
            let before = fault.probe().unwrap();
            println!("{}", fault.inject().unwrap().detail);
            (fault, before)
        });
        check(true);
        // A one-way link reliably carries only the first bytes, because the sender may then wait for acknowledgements.
        pair.assert_ways(ways);
        let during = probe(namespace, &mut fault);
        println!("{cut}: {during:?}");
        assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
        assert!(value(&during, "cut_packets") > 0.0);
        within(namespace, || {
            fault.clear().unwrap();
            until_gone(&mut fault, &before);
        });
        check(false);
        pair.assert_ways([true, true]);
    }
}

#[test]
fn an_established_connection_is_cut_and_recovers() {
    if !is_root_with("partition", |facts| &facts.packet_filter) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    for (namespace, context) in [in_the_hub(&network, &rig), on_the_node(&network, &rig)] {
        assert_cut_each_way(&network, namespace, &context, |_| {});
    }
    for namespace in [&network.hub, &network.nodes[1]] {
        assert_no_chains(namespace);
    }
    assert_eq!(rig.applied(), 0);
}

/// Hides the programs of `iptables` from this thread and those it starts.
fn without_iptables(test: impl FnOnce() + Send) {
    common::in_a_mount_namespace(|| {
        for program in [Tool::Iptables, Tool::Ip6tables] {
            while let Some(path) = program.find() {
                let none: Option<&str> = None;
                mount(Some("/dev/null"), &path, none, MsFlags::MS_BIND, none).unwrap();
            }
        }
        test();
    });
}

#[test]
fn partitions_with_nft_when_iptables_is_missing() {
    let test = "partition by nft";
    if !is_root(test) {
        return;
    }
    if Tool::Nft.find().is_none() {
        return skip(test, "nft is not installed");
    }
    without_iptables(|| {
        let (network, rig) = (Network::new(), Rig::bare());
        let tables = |namespace| {
            let list = node::tool::ToolCall::new(Tool::Nft).args(["list", "tables"]);
            within(namespace, || list.run().unwrap())
        };
        for (namespace, mut context) in [in_the_hub(&network, &rig), on_the_node(&network, &rig)] {
            let answer = &context.facts.packet_filter;
            assert!(answer.is_yes(), "{answer}");
            assert_cut_each_way(&network, namespace, &context, |is_cut| {
                let tables = tables(namespace);
                assert_eq!(tables.contains("DEPBENCH-cut"), is_cut, "{tables}");
                assert_eq!(tables.contains("DEPBENCH"), is_cut, "{tables}");
            });
            // The control connection is exempt.
            let mut pair = Pair::connect(&network);
            context.flow.control.push(TcpFlow {
                local: pair.near.local_addr().unwrap(),
                remote: pair.near.peer_addr().unwrap(),
            });
            let (mut fault, _) = inject(namespace, CUT, &context);
            pair.assert_ways([true, true]);
            clear(namespace, &mut fault);
        }
        assert_eq!(rig.applied(), 0);
    });
}

#[test]
fn a_partition_spares_other_peers_and_the_control_connection() {
    if !is_root_with("partition of a pair", |facts| &facts.packet_filter) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let (namespace, mut context) = on_the_node(&network, &rig);
    let mut pair = Pair::connect(&network);
    let of = |peer: std::net::Ipv4Addr| Flow {
        peers: RemoteHosts::Only(vec![peer.into()]),
        ..Flow::default()
    };
    context.flow = of(hub_address(1));
    let (mut fault, _) = inject(namespace, CUT, &context);
    pair.assert_ways([true, true]);
    clear(namespace, &mut fault);

    context.flow = of(node_address(0));
    context.flow.control.push(TcpFlow {
        local: pair.near.local_addr().unwrap(),
        remote: pair.near.peer_addr().unwrap(),
    });
    let mut other = Pair::connect(&network);
    let (mut fault, _) = inject(namespace, CUT, &context);
    pair.assert_ways([true, true]);
    other.assert_ways([false, false]);
    clear(namespace, &mut fault);
    other.assert_ways([true, true]);
    assert_eq!(rig.applied(), 0);
}

#[test]
fn foreign_rules_survive_and_cannot_bypass_a_partition() {
    if !is_root_with("foreign rules", |facts| &facts.packet_filter) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let (namespace, context) = in_the_hub(&network, &rig);
    // Imitate a firewall that accepts established connections.
    for rule in [
        "-t raw -A PREROUTING -i n0 -j ACCEPT",
        "-t mangle -A FORWARD -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT",
        "-A FORWARD -p tcp -j ACCEPT",
    ] {
        let call = node::tool::ToolCall::new(Tool::Iptables)
            .args(["-w", "5"])
            .args(rule.split(' '));
        if let Err(error) = within(namespace, || call.run()) {
            println!("rule left out: {error}");
        }
    }
    let state = || {
        ["raw", "mangle", "filter"]
            .map(|table| filter(namespace, Tool::Iptables, &format!("-t {table} -S")))
    };
    let alone = state();
    let mut pair = Pair::connect(&network);
    let (mut fault, _) = inject(namespace, CUT, &context);
    pair.assert_ways([false, false]);
    clear(namespace, &mut fault);
    assert_eq!(state(), alone);
    pair.assert_ways([true, true]);
}

#[test]
fn tolerates_an_externally_removed_chain() {
    if !is_root_with("chain removed underneath", |facts| &facts.packet_filter) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let (namespace, context) = in_the_hub(&network, &rig);
    within(namespace, || {
        let mut fault = Fault::prepare(&kind(CUT), &context).unwrap();
        fault.inject().unwrap();
        for program in [Tool::Iptables, Tool::Ip6tables] {
            for words in ["-t raw -F", "-t raw -X", "-t mangle -F", "-t mangle -X"] {
                filter(namespace, program, words);
            }
        }
        let error = fault.probe().unwrap_err().to_string();
        assert!(error.contains("DEPBENCH"), "{error}");
        fault.clear().unwrap();
    });
    assert_eq!(rig.applied(), 0);
}
