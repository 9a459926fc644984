use std::fmt;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

use super::{Parent, QdiscHandle, tc};
use crate::links::LinkName;
use crate::tool::ToolCall;

/// The kernel's ID of the egress hook, which sees outgoing packets before the link's qdisc.
pub const EGRESS: u32 = 0xffff_fff3;

/// A filter matches only if it names a class. This one has no effect, because the hooks have no classes.
const NO_CLASS: &str = "1:1";

/// The priority of one of our filters. The range from `db00` to `dbff` is depbench's tag on filters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Preference(u8);

impl Preference {
    /// Returns one of our 256 preferences.
    pub const fn ours(number: u8) -> Preference {
        Preference(number)
    }

    /// Returns the numeric form that netlink messages use.
    pub fn raw(self) -> u16 {
        0xdb00 | u16::from(self.0)
    }
}

impl fmt::Display for Preference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.raw().fmt(f)
    }
}

/// Where a filter is attached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Attach {
    /// One of our qdiscs, for which the filter classifies packets.
    Qdisc(QdiscHandle),
    /// The egress hook, which precedes the link's qdisc. See [`add_clsact`].
    Egress,
}

/// The condition that selects the packets of a filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Match {
    /// Matches all IPv4 packets.
    Version4,
    /// Matches all IPv6 packets.
    Version6,
    /// Matches packets with this destination address.
    To(IpAddr),
    /// Matches TCP packets from this local address and port to this host. Both addresses must have the same IP version.
    Service(SocketAddr, IpAddr),
}

/// The action for a packet that matches a filter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FilterAction {
    /// The packet continues as if there were no filter.
    Pass,
    /// The packet is queued in this class.
    Class(Parent),
    /// The packet leaves through this link instead.
    Redirect(LinkName),
}

/// A filter on a link's outgoing packets. The first matching filter decides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Filter {
    /// The filter's priority. Filters with the same preference must have the same IP version.
    pub preference: Preference,
    /// The condition that selects the packets of a filter.
    pub matches: Match,
    /// The action that is applied to matching packets.
    pub verdict: FilterAction,
}

impl Match {
    fn is_version_6(self) -> bool {
        match self {
            Match::Version4 => false,
            Match::Version6 => true,
            Match::To(address) => address.is_ipv6(),
            Match::Service(local, _) => local.is_ipv6(),
        }
    }
}

/// Formats the value as arguments of `tc`.
impl fmt::Display for Match {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (ip, bits) = if self.is_version_6() {
            ("ip6", 128)
        } else {
            ("ip", 32)
        };
        match self {
            Match::Version4 | Match::Version6 => f.write_str("match u32 0 0"),
            Match::To(address) => write!(f, "match {ip} dst {address}/{bits}"),
            Match::Service(local, remote) => write!(
                f,
                "match {ip} protocol 6 0xff match {ip} src {}/{bits} match {ip} dst {remote}/{bits} match {ip} sport {} 0xffff",
                local.ip(),
                local.port()
            ),
        }
    }
}

/// Adds a filter for a link's outgoing packets.
pub fn add_filter(device: &LinkName, attach: Attach, filter: &Filter) -> ToolCall {
    let Filter {
        preference,
        matches,
        verdict,
    } = filter;
    let place = match attach {
        Attach::Qdisc(handle) => format!("parent {handle}"),
        Attach::Egress => "egress".to_owned(),
    };
    let version = if matches.is_version_6() { "ipv6" } else { "ip" };
    let verdict = match (verdict, attach) {
        (FilterAction::Pass, Attach::Egress) => NO_CLASS.to_owned(),
        (FilterAction::Pass, Attach::Qdisc(handle)) => format!("{handle}0"),
        (FilterAction::Class(class), _) => class.to_string(),
        (FilterAction::Redirect(link), _) => {
            format!("{NO_CLASS} action mirred egress redirect dev {link}")
        }
    };
    tc(&format!(
        "filter add dev {device} {place} protocol {version} pref {preference} u32 {matches} flowid {verdict}"
    ))
}

/// Sends every packet that arrives on `from` out through `to`. The link `from` needs [`add_clsact`].
pub fn forward_all(from: &LinkName, to: &LinkName) -> ToolCall {
    tc(&format!(
        "filter add dev {from} ingress protocol all u32 match u32 0 0 flowid {NO_CLASS} action mirred egress redirect dev {to}"
    ))
}

/// Hides the packets that [`forward_all`] has sent from the later egress filters of `to`.
pub fn pass_forwarded(from: &LinkName, to: &LinkName, preference: Preference) -> ToolCall {
    tc(&format!(
        "filter add dev {to} egress protocol all pref {preference} u32 match u32 0 0 indev {from} flowid {NO_CLASS}"
    ))
}

/// Lists the filters that choose among the classes of a link's root qdisc.
pub fn show_classifiers(device: &LinkName) -> ToolCall {
    tc(&format!("filter show dev {device}"))
}

/// Adds a `clsact` qdisc, to which egress filters can be attached. The call fails harmlessly if the link already has
/// one.
pub fn add_clsact(device: &LinkName) -> ToolCall {
    tc(&format!("qdisc add dev {device} clsact"))
}

/// Lists a link's egress and ingress filters. The output is empty if there are none.
pub fn show_filters(device: &LinkName) -> [ToolCall; 2] {
    ["egress", "ingress"].map(|hook| tc(&format!("filter show dev {device} {hook}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(attach: Attach, matches: Match, verdict: FilterAction) -> String {
        let filter = Filter {
            preference: Preference::ours(2),
            matches,
            verdict,
        };
        add_filter(&"eth0".parse().unwrap(), attach, &filter).to_string()
    }

    #[test]
    fn a_service_is_spared_for_a_host() {
        let service = Match::Service("10.0.0.2:22".parse().unwrap(), "10.0.0.9".parse().unwrap());
        assert_eq!(
            written(
                Attach::Qdisc(QdiscHandle::ours(16)),
                service,
                FilterAction::Pass
            ),
            "tc filter add dev eth0 parent db10: protocol ip pref 56066 u32 match ip protocol 6 0xff \
             match ip src 10.0.0.2/32 match ip dst 10.0.0.9/32 match ip sport 22 0xffff \
             flowid db10:0"
        );
    }

    #[test]
    fn classifies_packets_to_an_ipv6_host() {
        let class = Parent::Class {
            of: QdiscHandle::ours(16),
            minor: 1,
        };
        assert_eq!(
            written(
                Attach::Qdisc(QdiscHandle::ours(16)),
                Match::To("fd00::2".parse().unwrap()),
                FilterAction::Class(class)
            ),
            "tc filter add dev eth0 parent db10: protocol ipv6 pref 56066 u32 match ip6 dst fd00::2/128 flowid db10:1"
        );
    }

    #[test]
    fn redirects_packets_at_the_egress_hook() {
        let elsewhere = FilterAction::Redirect("db-7f-0".parse().unwrap());
        assert_eq!(
            written(Attach::Egress, Match::Version4, elsewhere),
            "tc filter add dev eth0 egress protocol ip pref 56066 u32 match u32 0 0 flowid 1:1 \
             action mirred egress redirect dev db-7f-0"
        );
        let spared = Match::To("10.0.0.9".parse().unwrap());
        assert_eq!(
            written(Attach::Egress, spared, FilterAction::Pass),
            "tc filter add dev eth0 egress protocol ip pref 56066 u32 match ip dst 10.0.0.9/32 flowid 1:1"
        );
    }
}
