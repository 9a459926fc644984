//! Translates a flow into packet filter rules and traffic control filters. The first matching rule decides.

use std::fmt::Display;
use std::net::IpAddr;
use std::path::Path;

use node::tool::iptables::{ChainName, IpVersion};
use node::tool::tc::{Filter, FilterAction, Match, Preference};
use serde::{Deserialize, Serialize};

use super::{Flow, RemoteHosts, TcpFlow};

/// The action for the packets that match a rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RuleAction {
    /// The packets are exempt from the fault.
    Spared,
    /// The fault affects the packets.
    Hit,
}

/// The condition of a rule, which refers to the remote end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RuleMatch {
    Any,
    Host(IpAddr),
    /// All connections of a host to the same port as this one: a later `heal` opens a new one.
    Control(TcpFlow),
}

/// Whether packets leave the node or arrive there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum TrafficDirection {
    Out,
    In,
}

impl Flow {
    fn rules(&self, version: IpVersion) -> impl Iterator<Item = (RuleMatch, RuleAction)> {
        let is_of = move |address: &IpAddr| address.is_ipv6() == (version == IpVersion::V6);
        let hosts = move |hosts: &[IpAddr]| -> Vec<RuleMatch> {
            let hosts = hosts.iter().copied().filter(is_of);
            hosts.map(RuleMatch::Host).collect()
        };
        let control = self.control.iter().copied();
        let control = control.filter(|connection| is_of(&connection.local.ip()));
        let control: Vec<RuleMatch> = control.map(RuleMatch::Control).collect();
        let hit = match &self.peers {
            RemoteHosts::Everyone => vec![RuleMatch::Any],
            RemoteHosts::Only(peers) => hosts(peers),
        };
        let spared = control.into_iter().chain(hosts(&self.exempt));
        let spared = spared.map(|subject| (subject, RuleAction::Spared));
        spared.chain(hit.into_iter().map(|subject| (subject, RuleAction::Hit)))
    }

    /// Returns the traffic control filters that apply `hit` to the flow's outgoing packets. Each IP version has its own
    /// preference.
    pub(crate) fn filters(&self, places: [Preference; 2], hit: &FilterAction) -> Vec<Filter> {
        let versions = [IpVersion::V4, IpVersion::V6].into_iter().zip(places);
        let of_version = |(version, preference)| {
            self.rules(version).map(move |(subject, fate)| Filter {
                preference,
                matches: subject.filter(version),
                verdict: match fate {
                    RuleAction::Spared => FilterAction::Pass,
                    RuleAction::Hit => hit.clone(),
                },
            })
        };
        versions.flat_map(of_version).collect()
    }

    /// Returns the `iptables` rules that apply `hit` (such as `-j DROP`) to the flow's packets in one direction on
    /// `link` (such as `-i eth0`).
    pub(crate) fn iptables(
        &self,
        version: IpVersion,
        way: TrafficDirection,
        link: &str,
        hit: &str,
    ) -> Vec<String> {
        // IPv6 neighbour discovery is exempt, as ARP is for IPv4 because it works below IP.
        let neighbours: &[&str] = match version {
            IpVersion::V4 => &[],
            IpVersion::V6 => &["neighbour-solicitation", "neighbour-advertisement"],
        };
        let neighbours = neighbours
            .iter()
            .map(|kind| format!("-p icmpv6 --icmpv6-type {kind} -j RETURN"));
        let rules = self.rules(version).map(|(subject, fate)| {
            let target = match fate {
                RuleAction::Spared => "-j RETURN",
                RuleAction::Hit => hit,
            };
            format!("{link} {}{target}", subject.iptables(way))
        });
        neighbours.chain(rules).collect()
    }

    /// Returns the `nft` rules that drop the flow's packets in one direction on `link` (such as `iifname "eth0"`).
    pub(crate) fn nft(&self, version: IpVersion, way: TrafficDirection, link: &str) -> Vec<String> {
        let neighbours = "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } return";
        let neighbours = (version == IpVersion::V6).then(|| neighbours.to_owned());
        let rules = self.rules(version).map(|(subject, fate)| {
            let verdict = match fate {
                RuleAction::Spared => "return",
                RuleAction::Hit => "counter drop",
            };
            format!("{link} {}{verdict}", subject.nft(way))
        });
        neighbours.into_iter().chain(rules).collect()
    }
}

impl RuleMatch {
    fn iptables(self, way: TrafficDirection) -> String {
        let (to, from, port) = match way {
            TrafficDirection::Out => ("-d", "-s", "--sport"),
            TrafficDirection::In => ("-s", "-d", "--dport"),
        };
        match self {
            RuleMatch::Any => String::new(),
            RuleMatch::Host(address) => format!("{to} {address} "),
            RuleMatch::Control(TcpFlow { local, remote }) => {
                let (local, own, remote) = (local.ip(), local.port(), remote.ip());
                format!("-p tcp {to} {remote} {from} {local} {port} {own} ")
            }
        }
    }

    fn nft(self, way: TrafficDirection) -> String {
        let family = |address: IpAddr| if address.is_ipv6() { "ip6" } else { "ip" };
        let (to, from, port) = match way {
            TrafficDirection::Out => ("daddr", "saddr", "sport"),
            TrafficDirection::In => ("saddr", "daddr", "dport"),
        };
        match self {
            RuleMatch::Any => String::new(),
            RuleMatch::Host(address) => format!("{} {to} {address} ", family(address)),
            RuleMatch::Control(TcpFlow { local, remote }) => {
                let (local, own, remote) = (local.ip(), local.port(), remote.ip());
                let family = family(local);
                format!("{family} {to} {remote} {family} {from} {local} tcp {port} {own} ")
            }
        }
    }

    fn filter(self, version: IpVersion) -> Match {
        match (self, version) {
            (RuleMatch::Any, IpVersion::V4) => Match::Version4,
            (RuleMatch::Any, IpVersion::V6) => Match::Version6,
            (RuleMatch::Host(address), _) => Match::To(address),
            (RuleMatch::Control(TcpFlow { local, remote }), _) => {
                Match::Service(local, remote.ip())
            }
        }
    }
}

/// The versions of IP that this kernel speaks.
pub(crate) fn versions() -> Vec<IpVersion> {
    if Path::new("/proc/thread-self/net/if_inet6").exists() {
        vec![IpVersion::V4, IpVersion::V6]
    } else {
        vec![IpVersion::V4]
    }
}

/// Returns the name for one of our chains. `number` must be unique.
pub(crate) fn chain_name(number: &impl Display) -> ChainName {
    let name = format!("DEPBENCH-{number}");
    name.parse().expect("at most 19 letters, digits and dashes")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flow() -> Flow {
        Flow {
            peers: RemoteHosts::Only(vec![
                "10.0.0.3".parse().unwrap(),
                "fd00::3".parse().unwrap(),
            ]),
            exempt: vec!["10.0.0.9".parse().unwrap()],
            control: vec![TcpFlow {
                local: "10.0.0.2:22".parse().unwrap(),
                remote: "10.0.0.3:51000".parse().unwrap(),
            }],
            is_shared: false,
        }
    }

    #[test]
    fn exemptions_precede_the_fault_rule() {
        let rules = |version, way| flow().iptables(version, way, "-i n1", "-j DROP");
        assert_eq!(
            rules(IpVersion::V4, TrafficDirection::Out),
            [
                "-i n1 -p tcp -d 10.0.0.3 -s 10.0.0.2 --sport 22 -j RETURN",
                "-i n1 -d 10.0.0.9 -j RETURN",
                "-i n1 -d 10.0.0.3 -j DROP",
            ]
        );
        assert_eq!(
            rules(IpVersion::V4, TrafficDirection::In)[0],
            "-i n1 -p tcp -s 10.0.0.3 -d 10.0.0.2 --dport 22 -j RETURN"
        );
        assert_eq!(
            rules(IpVersion::V6, TrafficDirection::In),
            [
                "-p icmpv6 --icmpv6-type neighbour-solicitation -j RETURN",
                "-p icmpv6 --icmpv6-type neighbour-advertisement -j RETURN",
                "-i n1 -s fd00::3 -j DROP",
            ]
        );
        let rules = |version, way| flow().nft(version, way, "iifname \"n1\"");
        assert_eq!(
            rules(IpVersion::V4, TrafficDirection::Out),
            [
                "iifname \"n1\" ip daddr 10.0.0.3 ip saddr 10.0.0.2 tcp sport 22 return",
                "iifname \"n1\" ip daddr 10.0.0.9 return",
                "iifname \"n1\" ip daddr 10.0.0.3 counter drop",
            ]
        );
        assert_eq!(
            rules(IpVersion::V6, TrafficDirection::In)[1],
            "iifname \"n1\" ip6 saddr fd00::3 counter drop"
        );
    }

    #[test]
    fn filters_separate_ip_versions() {
        let both = [Preference::ours(4), Preference::ours(6)];
        let [first, second] = both;
        let filters = flow().filters(both, &FilterAction::Redirect("db-x".parse().unwrap()));
        let places: Vec<Preference> = filters.iter().map(|filter| filter.preference).collect();
        assert_eq!(places, [first, first, first, second]);
        assert_eq!(filters[1].verdict, FilterAction::Pass);
        let everyone = Flow::default().filters(both, &FilterAction::Pass);
        let all: Vec<Match> = everyone.iter().map(|filter| filter.matches).collect();
        assert_eq!(all, [Match::Version4, Match::Version6]);
    }
}
