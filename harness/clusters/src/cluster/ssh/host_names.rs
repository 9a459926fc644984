//! Tells machines apart that have the same host name, as the clones of one image do.

/// What identifies a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MachineId<'a> {
    pub(super) host: &'a str,
    /// The boot ID, which containers share with their host.
    pub(super) boot: &'a str,
    /// The address at which the machine was reached, or `None` for the controller's.
    pub(super) address: Option<std::net::IpAddr>,
}

impl MachineId<'_> {
    fn is_same(self, other: MachineId<'_>) -> bool {
        let addresses = self.address.zip(other.address);
        (self.host, self.boot) == (other.host, other.boot)
            && addresses.is_none_or(|(own, other)| own == other)
    }

    /// Returns the name of this machine in the results. If another machine has the same host name, the name of the first node
    /// on this one is added. The `controller` keeps its plain name.
    pub(super) fn name(self, controller: MachineId<'_>, nodes: &[(&str, MachineId<'_>)]) -> String {
        let mut all = nodes
            .iter()
            .map(|(_, machine)| *machine)
            .chain([controller]);
        let has_namesake = all.any(|other| other.host == self.host && !self.is_same(other));
        match nodes.iter().find(|(_, machine)| self.is_same(*machine)) {
            Some((node, _)) if has_namesake && !self.is_same(controller) => {
                format!("{} ({node})", self.host)
            }
            _ => self.host.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_namesakes_get_the_name_of_their_node() {
        let machine = |host, boot, last: Option<u8>| MachineId {
            host,
            boot,
            address: last.map(|last| [10, 0, 0, last].into()),
        };
        let controller = machine("desk", "0", None);
        let nodes = [
            ("a", machine("clone", "1", Some(1))),
            ("a-client", machine("clone", "1", Some(1))),
            ("b", machine("clone", "2", Some(2))),
            ("container", machine("clone", "2", Some(3))),
            ("c", machine("single", "3", Some(4))),
            ("d", machine("desk", "4", Some(5))),
            ("here", machine("desk", "0", Some(6))),
        ];
        assert_eq!(
            nodes.map(|(_, machine)| machine.name(controller, &nodes)),
            [
                "clone (a)",
                "clone (a)",
                "clone (b)",
                "clone (container)",
                "single",
                "desk (d)",
                "desk"
            ]
        );
    }
}
