//! Lets the services of a copy find each other by the names and fixed addresses of the Compose file.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::Project;
use crate::agent::Uplink;

pub(super) struct Addresses<'a> {
    project: &'a Project,
    of_services: BTreeMap<&'a str, IpAddr>,
    /// Faults and probes know a member by the address of its node, so that takes the place of a fixed one.
    replacements: BTreeMap<&'a str, String>,
}

impl<'a> Addresses<'a> {
    pub(super) fn new(
        project: &'a Project,
        of_services: BTreeMap<&'a str, IpAddr>,
    ) -> Addresses<'a> {
        let mut replacements = BTreeMap::new();
        for (name, address) in &of_services {
            let attachments = project.services[*name].networks.values().flatten();
            replacements.extend(attachments.filter_map(|network| {
                Some((network.ipv4_address.as_deref()?, address.to_string()))
            }));
        }
        Addresses {
            project,
            of_services,
            replacements,
        }
    }

    pub(super) fn has_fixed(&self) -> bool {
        !self.replacements.is_empty() || self.subnets().next().is_some()
    }

    fn subnets(&self) -> impl Iterator<Item = &str> {
        let pools = self
            .project
            .networks
            .values()
            .filter_map(|network| network["ipam"]["config"].as_array());
        pools.flatten().filter_map(|pool| pool["subnet"].as_str())
    }

    /// Replaces the fixed addresses and subnets in a text.
    pub(super) fn translate(&self, text: &str) -> String {
        let ours = format!("{}/{}", Uplink::NETWORK, Uplink::PREFIX);
        let text = replace_numbers(text, "./", |number| {
            self.subnets()
                .any(|subnet| subnet == number)
                .then_some(&ours)
        });
        replace_numbers(&text, ".", |number| self.replacements.get(number))
    }

    /// The content of a service's `/etc/hosts`.
    pub(super) fn hosts(&self, own: &str) -> String {
        let service = &self.project.services[own];
        let mut lines = vec![
            "127.0.0.1 localhost".to_owned(),
            "::1 localhost ip6-localhost".to_owned(),
        ];
        let extra = service
            .extra_hosts
            .iter()
            .filter_map(|entry| entry.split_once(['=', ':']));
        lines.extend(extra.map(|(name, address)| format!("{} {name}", self.translate(address))));
        for (name, address) in &self.of_services {
            let links = service.links.iter().filter_map(|link| link.split_once(':'));
            let mut names = self.names(name);
            names.extend(
                links
                    .filter(|(to, _)| to == name)
                    .map(|(_, alias)| alias.to_owned()),
            );
            lines.push(format!("{address} {}", names.join(" ")));
        }
        lines.join("\n") + "\n"
    }

    /// The names under which Docker would resolve a service. A reverse lookup gives the first.
    pub(super) fn names(&self, name: &str) -> Vec<String> {
        let service = &self.project.services[name];
        let host = service.hostname.as_deref().unwrap_or(name);
        let mut names = Vec::from_iter(
            service
                .domainname
                .iter()
                .map(|domain| format!("{host}.{domain}")),
        );
        names.extend([host, name].map(str::to_owned));
        names.push(
            service
                .container_name
                .clone()
                .unwrap_or_else(|| format!("{}-{name}-1", self.project.name)),
        );
        names.extend(
            service
                .networks
                .values()
                .flatten()
                .flat_map(|network| network.aliases.clone()),
        );
        names.dedup();
        let networks = service
            .networks
            .keys()
            .filter_map(|key| self.project.networks.get(key)?["name"].as_str());
        let qualified = Vec::from_iter(
            networks.flat_map(|network| names.iter().map(move |name| format!("{name}.{network}"))),
        );
        [names, qualified].concat()
    }
}

/// Replaces whole runs of digits and `signs`.
fn replace_numbers<'a>(
    text: &'a str,
    signs: &str,
    replacement: impl Fn(&str) -> Option<&'a String>,
) -> String {
    let is_other = |c: char| !c.is_ascii_digit() && !signs.contains(c);
    let pieces = text.split_inclusive(is_other).flat_map(|piece| {
        let (number, rest) = piece.split_at(piece.trim_end_matches(is_other).len());
        [replacement(number).map_or(number, String::as_str), rest]
    });
    pieces.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_fixed_addresses_lead_to_the_nodes() {
        let project = Project::parse(
            r#"{"name": "p", "networks": {"n": {"ipam": {"config": [{"subnet": "172.20.0.0/24"}]}}},
                "services": {"a": {"links": ["b:db"], "extra_hosts": ["old=172.20.0.1"]},
                "b": {"container_name": "second", "networks": {"n": {"ipv4_address": "172.20.0.1"}}}}}"#,
        ).unwrap();
        let addresses = Addresses::new(
            &project,
            [("a", [10, 0, 0, 1].into()), ("b", [10, 0, 0, 2].into())].into(),
        );
        assert_eq!(
            addresses.translate("é=172.20.0.1:80,172.20.0.11,172.20.0.1"),
            "é=10.0.0.2:80,172.20.0.11,10.0.0.2"
        );
        assert_eq!(
            addresses.translate("172.20.0.0/24 172.20.0.1/32"),
            "10.77.0.0/16 10.0.0.2/32"
        );
        assert!(
            addresses
                .hosts("a")
                .ends_with("\n10.0.0.2 old\n10.0.0.1 a p-a-1\n10.0.0.2 b second db\n")
        );
    }
}
