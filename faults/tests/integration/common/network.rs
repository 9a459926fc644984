//! Two nodes in network namespaces, joined by a hub that routes.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use depbench_faults::{Fault, FaultContext, FaultLink, Injected, Reading};
use nix::sys::socket::{setsockopt, sockopt};
use node::links::{LinkName, Links};
use node::netns::NetNs;
use node::tool::{Tool, ToolCall};

use crate::common::kind;
use crate::common::support::skip;

/// The test's network namespaces, which are removed when this value is dropped.
pub(crate) struct Network {
    pub(crate) hub: NetNs,
    pub(crate) nodes: [NetNs; 2],
}

impl Network {
    /// Makes the namespaces and the links between them.
    pub(crate) fn new() -> Network {
        let hub = NetNs::create().unwrap();
        let nodes = [NetNs::create().unwrap(), NetNs::create().unwrap()];
        let hub_links = Links::open_in(&hub).unwrap();
        for (number, node) in nodes.iter().enumerate() {
            let (ours, theirs) = (hub_link(number), node_link());
            hub_links
                .create_veth(&ours, &theirs, std::os::fd::AsFd::as_fd(node))
                .unwrap();
            let links = Links::open_in(node).unwrap();
            let gateway: IpAddr = hub_address(number).into();
            hub_links.add_address(&ours, gateway, 24).unwrap();
            links
                .add_address(&theirs, node_address(number).into(), 24)
                .unwrap();
            hub_links.set_up(&ours).unwrap();
            links.set_up(&theirs).unwrap();
            links
                .add_route(Ipv4Addr::UNSPECIFIED.into(), 0, gateway)
                .unwrap();
        }
        hub.enable_forwarding().unwrap();
        let network = Network { hub, nodes };
        network.wait_until_up();
        network
    }

    /// Some kernels bring links up in the background.
    fn wait_until_up(&self) {
        let to = bound(&self.nodes[0], node_address(0).into());
        let from = bound(&self.nodes[1], node_address(1).into());
        to.set_read_timeout(Some(Duration::from_millis(100)))
            .unwrap();
        let came = (0..300).any(|_| {
            // Sending fails while the link is down.
            let _ = from.send_to(b"?", to.local_addr().unwrap());
            to.recv(&mut [0; 8]).is_ok()
        });
        assert!(came, "the nodes do not reach each other");
    }

    /// Sets the MTU of all links.
    pub(crate) fn set_mtu(&self, bytes: u32) {
        for (number, node) in self.nodes.iter().enumerate() {
            for (namespace, link) in [(&self.hub, hub_link(number)), (node, node_link())] {
                let words = format!("link set dev {link} mtu {bytes}");
                let call = ToolCall::new(Tool::Ip).args(words.split(' '));
                within(namespace, || call.run().unwrap());
            }
        }
    }

    /// Adds IPv6 addresses, or returns `false` if the kernel lacks IPv6.
    pub(crate) fn add_version_6(&self) -> bool {
        if !std::path::Path::new("/proc/net/if_inet6").exists() {
            skip("version 6", "this kernel has no version 6");
            return false;
        }
        for (number, node) in self.nodes.iter().enumerate() {
            let (hub, address) = (hub_address_6(number), node_address_6(number));
            let run = |namespace: &NetNs, words: &str| {
                let call = ToolCall::new(Tool::Ip).args(words.split(' '));
                namespace.run(|| call.run().unwrap()).unwrap()
            };
            run(
                &self.hub,
                &format!("-6 addr add {hub}/64 dev n{number} nodad"),
            );
            run(node, &format!("-6 addr add {address}/64 dev eth0 nodad"));
            run(node, &format!("-6 route add default via {hub}"));
        }
        let forwarding = "/proc/sys/net/ipv6/conf/all/forwarding";
        within(&self.hub, || std::fs::write(forwarding, "1").unwrap());
        true
    }

    /// The link of a node as the hub sees it.
    pub(crate) fn link_at_hub(&self, number: usize) -> FaultLink {
        FaultLink {
            device: hub_link(number),
            peer: node_address(number).into(),
        }
    }

    /// The link of a node as the node sees it.
    pub(crate) fn link_at_node(&self, number: usize) -> FaultLink {
        FaultLink {
            device: node_link(),
            peer: hub_address(number).into(),
        }
    }

    /// Returns the minimum round-trip time of a few datagrams between nodes 0 and 1, in milliseconds. The minimum is
    /// insensitive to other load on the machine.
    pub(crate) fn round_trip(&self, to: IpAddr) -> f64 {
        let server = bound(&self.nodes[1], to);
        let any = if to.is_ipv4() { "0.0.0.0" } else { "::" };
        let client = bound(&self.nodes[0], any.parse().unwrap());
        client.connect(server.local_addr().unwrap()).unwrap();
        (0..15)
            .map(|_| {
                let mut buffer = [0; 8];
                let start = Instant::now();
                client.send(b"?").unwrap();
                let (_, from) = vocab::io::uninterrupted(|| server.recv_from(&mut buffer)).unwrap();
                server.send_to(b"!", from).unwrap();
                vocab::io::uninterrupted(|| client.recv(&mut buffer)).unwrap();
                start.elapsed().as_secs_f64() * 1e3
            })
            .fold(f64::INFINITY, f64::min)
    }

    /// Sends numbered datagrams of `size` bytes from node 1 to node 0, `spacing` apart, and returns the numbers in
    /// order of arrival. It stops receiving after two seconds of silence.
    pub(crate) fn datagrams(&self, count: u32, size: usize, spacing: Duration) -> Vec<u32> {
        self.datagrams_then(count, size, spacing, || {})
    }

    /// Like `datagrams`, but calls `sent` after sending the last datagram.
    pub(crate) fn datagrams_then(
        &self,
        count: u32,
        size: usize,
        spacing: Duration,
        sent: impl FnOnce() + Send,
    ) -> Vec<u32> {
        let to = bound(&self.nodes[0], node_address(0).into());
        let from = bound(&self.nodes[1], node_address(1).into());
        setsockopt(&to, sockopt::RcvBufForce, &(32 << 20)).unwrap();
        // Packets in a qdisc count against their socket, which by default blocks after about a hundred packets.
        setsockopt(&from, sockopt::SndBufForce, &(32 << 20)).unwrap();
        to.set_read_timeout(Some(Duration::from_secs(2))).unwrap();
        from.connect(to.local_addr().unwrap()).unwrap();
        std::thread::scope(|scope| {
            let sender = scope.spawn(move || {
                let start = Instant::now();
                for number in 0..count {
                    from.send(&content(number, size)).unwrap();
                    let next = start + spacing * (number + 1);
                    std::thread::sleep(next.saturating_duration_since(Instant::now()));
                }
                sent();
            });
            let mut arrived = Vec::new();
            let mut buffer = vec![0; 10_000];
            loop {
                match to.recv(&mut buffer) {
                    Ok(length) => {
                        let number = u32::from_be_bytes(*buffer.first_chunk().unwrap());
                        assert_eq!(buffer[..length], content(number, size), "arrived damaged");
                        arrived.push(number);
                    }
                    Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                    Err(_) if sender.is_finished() => return arrived,
                    Err(_) => {}
                }
            }
        })
    }
}

/// Delivery statistics for numbered packets.
#[derive(Debug)]
pub(crate) struct Arrivals {
    pub(crate) distinct: usize,
    pub(crate) again: usize,
    pub(crate) overtaken: usize,
}

impl Arrivals {
    pub(crate) fn of(arrived: &[u32]) -> Arrivals {
        let distinct: BTreeSet<u32> = arrived.iter().copied().collect();
        Arrivals {
            distinct: distinct.len(),
            again: arrived.len() - distinct.len(),
            overtaken: arrived.windows(2).filter(|pair| pair[0] > pair[1]).count(),
        }
    }
}

fn content(number: u32, size: usize) -> Vec<u8> {
    let mut bytes = number.to_be_bytes().to_vec();
    bytes.resize(size, number as u8);
    bytes
}

fn bound(namespace: &NetNs, address: IpAddr) -> UdpSocket {
    let socket = namespace.run(|| UdpSocket::bind(SocketAddr::new(address, 0)).unwrap());
    let socket = socket.unwrap();
    let patience = Some(Duration::from_secs(60));
    socket.set_read_timeout(patience).unwrap();
    socket
}

/// Runs `work` inside a namespace.
pub(crate) fn within<T: Send>(namespace: &NetNs, work: impl FnOnce() -> T + Send) -> T {
    namespace.run(work).unwrap()
}

/// Injects a fault inside a namespace.
pub(crate) fn inject(namespace: &NetNs, text: &str, context: &FaultContext) -> (Fault, Injected) {
    within(namespace, || {
        let mut fault = Fault::prepare(&kind(text), context).unwrap();
        let injected = fault.inject().unwrap();
        println!("{}: {}", injected.backend, injected.detail);
        (fault, injected)
    })
}

pub(crate) fn probe(namespace: &NetNs, fault: &mut Fault) -> Vec<Reading> {
    within(namespace, || fault.probe().unwrap())
}

pub(crate) fn clear(namespace: &NetNs, fault: &mut Fault) {
    within(namespace, || fault.clear().unwrap());
}

/// Runs `tc` in a namespace and returns its output.
pub(crate) fn tc(namespace: &NetNs, words: &str) -> String {
    let call = ToolCall::new(Tool::Tc).args(words.split(' '));
    within(namespace, || call.run().unwrap())
}

/// Runs a packet filter tool in a namespace and returns its output.
pub(crate) fn filter(namespace: &NetNs, program: Tool, words: &str) -> String {
    let call = ToolCall::new(program)
        .args(["-w", "5"])
        .args(words.split(' '));
    within(namespace, || call.run().unwrap())
}

/// Fails if a chain of ours is left in a namespace.
pub(crate) fn assert_no_chains(namespace: &NetNs) {
    for program in [Tool::Iptables, Tool::Ip6tables] {
        for table in ["raw", "mangle"] {
            let left = filter(namespace, program, &format!("-t {table} -S"));
            assert!(!left.contains("DEPBENCH"), "{left}");
        }
    }
}

fn hub_link(number: usize) -> LinkName {
    format!("n{number}").parse().unwrap()
}

/// Returns the name of the link inside each node.
pub(crate) fn node_link() -> LinkName {
    "eth0".parse().unwrap()
}

/// The hub's address on a node's link.
pub(crate) fn hub_address(number: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 99, number as u8, 1)
}

/// The address of a node.
pub(crate) fn node_address(number: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 99, number as u8, 2)
}

fn hub_address_6(number: usize) -> Ipv6Addr {
    Ipv6Addr::new(0xfd99, 0, 0, number as u16, 0, 0, 0, 1)
}

/// The IPv6 address of a node.
pub(crate) fn node_address_6(number: usize) -> Ipv6Addr {
    Ipv6Addr::new(0xfd99, 0, 0, number as u16, 0, 0, 0, 2)
}
