//! Checks that the addresses at which nodes reach each other do not clash.

use std::net::IpAddr;

use vocab::ids::NodeName;

use super::host::Host;
use super::launch::address;
use crate::cluster::error::ClusterError;
use crate::cluster::spec::SshRole;

/// The data address of a server or a client.
struct NodeAddress<'a> {
    node: &'a NodeName,
    address: IpAddr,
    serves: bool,
    /// The boot ID, which identifies the machine.
    boot: &'a str,
}

/// Checks for clashing addresses. Machines behind forwarded ports often share one internal address, and each would then
/// connect to itself.
///
/// # Errors
/// Fails if other nodes cannot reach a server.
pub(super) fn check(hosts: &[Host]) -> Result<(), ClusterError> {
    let places = hosts.iter().filter_map(|host| {
        Some(NodeAddress {
            node: &host.node.name,
            address: address(host)?,
            serves: host.node.roles.contains(&SshRole::Server),
            boot: &host.survey.boot,
        })
    });
    let mut places: Vec<NodeAddress<'_>> = places.collect();
    // The hosts arrive in the order in which they connected.
    places.sort_by_key(|place| place.node);
    match clash(&places) {
        Some(problem) => Err(ClusterError::Impossible(problem)),
        None => Ok(()),
    }
}

/// Describes a clash of addresses, if there is one. A server and a client may share a machine, and so its address.
fn clash(places: &[NodeAddress<'_>]) -> Option<String> {
    let taken = |server: &NodeAddress<'_>, other: &NodeAddress<'_>| {
        server.address == other.address && (other.serves || other.boot != server.boot)
    };
    let servers = places.iter().filter(|place| place.serves);
    let clashes = servers.map(|server| {
        let alike = places.iter().filter(|other| taken(server, other));
        let names: Vec<String> = alike.map(|place| place.node.to_string()).collect();
        (server, names)
    });
    let (server, names) = clashes.into_iter().find(|(_, names)| names.len() > 1)?;
    Some(format!(
        "{} have the same address, {}, as seen on the machines themselves, so they cannot reach each other: give each a \
         distinct `data_address`",
        names.join(", "),
        server.address
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each node is given as its name, its address, whether it is a server, and its boot ID.
    fn told(nodes: &[(&str, &str, bool, &str)]) -> Option<String> {
        let names: Vec<NodeName> = nodes.iter().map(|node| node.0.parse().unwrap()).collect();
        let places = nodes.iter().zip(&names);
        let places = places.map(|((_, address, serves, boot), node)| NodeAddress {
            node,
            address: address.parse().unwrap(),
            serves: *serves,
            boot,
        });
        clash(&places.collect::<Vec<_>>())
    }

    #[test]
    fn reports_clashing_addresses() {
        let nat = "10.0.2.15";
        let alike = [("s1", nat, true, "a"), ("s2", nat, true, "b")];
        let said = told(&alike).unwrap();
        assert!(
            said.starts_with("s1, s2 have the same address, 10.0.2.15"),
            "{said}"
        );
        assert!(said.contains("`data_address`"), "{said}");
        assert!(told(&[("s1", nat, true, "a"), ("c1", nat, false, "b")]).is_some());
        // Two servers on one machine would want the same port.
        assert!(told(&[("s1", nat, true, "a"), ("s2", nat, true, "a")]).is_some());
    }

    #[test]
    fn accepts_addresses_that_do_not_clash() {
        let own = [("s1", "10.0.0.1", true, "a"), ("s2", "10.0.0.2", true, "b")];
        assert_eq!(told(&own), None);
        let one_machine = [
            ("s1", "127.0.0.1", true, "a"),
            ("c1", "127.0.0.1", false, "a"),
        ];
        assert_eq!(told(&one_machine), None);
        // Nobody connects to a client.
        let clients = [
            ("s1", "10.0.0.1", true, "a"),
            ("c1", "10.0.2.15", false, "b"),
            ("c2", "10.0.2.15", false, "c"),
        ];
        assert_eq!(told(&clients), None);
    }
}
