//! Which packets from other machines are let in, as rules of the packet filter. The first rule that matches decides. No rule
//! accepts a packet, so the machine's own firewall still applies.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;

use node::procfs::Transport;
use node::tool::iptables::{FilterTool, IpVersion};

const DNS_PORT: u16 = 53;

/// Who may reach which ports of a machine.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Policy {
    nodes: BTreeSet<IpAddr>,
    /// The ports of our programs that a later rule might open.
    closed: BTreeSet<(Transport, u16)>,
    /// The sockets of the machine's other programs.
    open: BTreeSet<(Transport, SocketAddr)>,
    /// The ports at which the machine's programs await replies over UDP.
    ephemeral: RangeInclusive<u16>,
}

impl Policy {
    /// `sockets` are the machine's listeners, each with whether it is ours.
    pub(super) fn new(
        nodes: &BTreeSet<IpAddr>,
        ssh_port: Option<u16>,
        ephemeral: RangeInclusive<u16>,
        sockets: impl Iterator<Item = (Transport, SocketAddr, bool)>,
    ) -> Policy {
        let (mut closed, mut open) = (BTreeSet::new(), BTreeSet::new());
        for (transport, address, is_ours) in sockets {
            let awaits_reply = transport == Transport::Udp && ephemeral.contains(&address.port());
            if address.ip().is_loopback() {
                continue;
            }
            if is_ours {
                closed.insert((transport, address.port()));
            } else if !awaits_reply {
                open.insert((transport, address));
            }
        }
        let everywhere = |port| SocketAddr::new([0_u16; 8].into(), port);
        open.extend(ssh_port.map(|port| (Transport::Tcp, everywhere(port))));
        // The rules then stay the same while the members of trial after trial come and go.
        closed.retain(|&(transport, port)| {
            let is_shared = open.contains(&(transport, everywhere(port)));
            transport == Transport::Udp || is_shared && Some(port) != ssh_port
        });
        Policy {
            nodes: nodes.clone(),
            closed,
            open,
            ephemeral,
        }
    }

    pub(super) fn rules(&self, version: IpVersion, tool: FilterTool) -> Vec<String> {
        let is_v6 = version == IpVersion::V6;
        let ip = if is_v6 { "ip6" } else { "ip" };
        let mut rules = Vec::new();
        let mut add = |iptables: &str, nft: &str, verdict: &str| {
            rules.push(match tool {
                FilterTool::Iptables => format!("{iptables} -j {}", verdict.to_uppercase()),
                FilterTool::Nft => format!("{nft} {verdict}"),
            });
        };
        // The packets of the load meet only this rule.
        let is_later_packet = "tcp flags & (fin|syn|rst|ack) != syn";
        add("-p tcp ! --syn", is_later_packet, "return");
        add("-i lo", "iifname \"lo\"", "return");
        let nodes = self.nodes.iter().filter(|node| node.is_ipv6() == is_v6);
        let nodes = Vec::from_iter(nodes.map(IpAddr::to_string)).join(",");
        if !nodes.is_empty() {
            let nft = format!("{ip} saddr {{ {nodes} }}");
            add(&format!("-s {nodes}"), &nft, "return");
        }
        let to_port = |transport: Transport, port: u16| {
            let name = transport.name();
            (
                format!("-p {name} --dport {port}"),
                format!("{name} dport {port}"),
            )
        };
        for &(transport, port) in &self.closed {
            let (iptables, nft) = to_port(transport, port);
            add(&iptables, &nft, "drop");
        }
        for &(transport, socket) in &self.open {
            let ((iptables, nft), address) = (to_port(transport, socket.port()), socket.ip());
            // A socket for all addresses of IPv6 usually takes IPv4 too.
            if address.is_unspecified() && (address.is_ipv6() || !is_v6) {
                add(&iptables, &nft, "return");
            } else if address.is_ipv6() == is_v6 {
                let nft = format!("{ip} daddr {address} {nft}");
                add(&format!("-d {address} {iptables}"), &nft, "return");
            }
        }
        // Tracking connections would tell replies exactly, but it would slow down every packet of the system under test.
        let (first, last) = self.ephemeral.clone().into_inner();
        let nft = format!("udp dport {first}-{last}");
        add(&format!("-p udp --dport {first}:{last}"), &nft, "return");
        // Resolvers choose among all ports.
        let nft = format!("udp sport {DNS_PORT}");
        add(&format!("-p udp --sport {DNS_PORT}"), &nft, "return");
        add("-p tcp", "meta l4proto tcp", "drop");
        add("-p udp", "meta l4proto udp", "drop");
        rules
    }
}

#[cfg(test)]
mod tests {
    use Transport::{Tcp, Udp};

    use super::*;

    fn policy(sockets: &[(Transport, &str, bool)]) -> Policy {
        let nodes = ["10.0.0.1", "10.0.0.2"].map(|node| node.parse().unwrap());
        let sockets = sockets.iter();
        let sockets = sockets.map(|(transport, at, ours)| (*transport, at.parse().unwrap(), *ours));
        Policy::new(&nodes.into(), Some(22), 40000..=50000, sockets)
    }

    #[test]
    fn a_service_of_the_machine_does_not_open_the_port_of_a_member() {
        let policy = policy(&[
            (Tcp, "127.0.0.1:6379", false),
            (Tcp, "10.0.0.1:6379", true),
            (Tcp, "10.9.0.1:80", false),
            (Tcp, "10.0.0.1:80", true),
            (Tcp, "[::]:81", false),
            (Tcp, "10.0.0.1:81", true),
            (Udp, "0.0.0.0:45000", true),
        ]);
        let rules = policy.rules(IpVersion::V4, FilterTool::Iptables);
        assert_eq!(
            rules[2..8],
            [
                "-s 10.0.0.1,10.0.0.2 -j RETURN",
                "-p tcp --dport 81 -j DROP",
                "-p udp --dport 45000 -j DROP",
                "-d 10.9.0.1 -p tcp --dport 80 -j RETURN",
                "-p tcp --dport 22 -j RETURN",
                "-p tcp --dport 81 -j RETURN",
            ]
        );
        assert!(!rules.concat().contains("6379"), "{rules:?}");
    }

    #[test]
    fn members_and_awaited_replies_leave_the_rules_as_they_are() {
        let busy = [(Tcp, "0.0.0.0:7000", true), (Udp, "0.0.0.0:45000", false)];
        assert_eq!(policy(&busy), policy(&[]));
    }
}
