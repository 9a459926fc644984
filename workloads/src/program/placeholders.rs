//! Substitutes the placeholders in the arguments of a load program.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use vocab::ids::NodeName;
use vocab::placeholders::{Placeholder, fill};
use vocab::units::Span;

use crate::spec::{Mode, Workload};

/// The placeholders that describe the leader, or the first member if there is no leader.
const MEMBER_PLACEHOLDERS: [&str; 4] = ["name", "address", "port", "index"];

/// The placeholders of all members, and of the program itself.
const GLOBAL_PLACEHOLDERS: [&str; 5] = ["members", "addresses", "count", "data", "seconds"];

/// The placeholders for the workload's fields of the same names.
const WORKLOAD_PLACEHOLDERS: [&str; 6] =
    ["clients", "connections", "write", "value", "keys", "rate"];

/// Returns the names of all placeholders.
pub(super) fn all() -> impl Iterator<Item = &'static str> {
    let names = MEMBER_PLACEHOLDERS.into_iter().chain(GLOBAL_PLACEHOLDERS);
    names.chain(WORKLOAD_PLACEHOLDERS)
}

/// The placeholders in a text.
pub(super) fn of(text: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let Ok(_) = fill(text, |placeholder| {
        found.insert(placeholder.name.to_owned());
        Ok::<_, Infallible>(String::new())
    });
    found
}

/// The details of a trial that a load program needs.
#[derive(Debug, Clone)]
pub struct LoadProgramContext {
    /// The node and the client address of each member of the target.
    pub members: Vec<(NodeName, SocketAddr)>,
    /// The leader's node, if there is a leader.
    pub leader: Option<NodeName>,
    /// The working directory of the program.
    pub data: PathBuf,
    /// How long the program must be able to run.
    pub length: Span,
}

impl LoadProgramContext {
    /// Fills in the placeholders of `text`. Unknown ones are left unchanged, since validation has already rejected them.
    pub(super) fn fill(&self, workload: &Workload, text: &str) -> String {
        let Ok(filled) = fill(text, |found| {
            let value = self.value(found).or_else(|| setting(workload, found.name));
            Ok::<_, Infallible>(value.unwrap_or_else(|| format!("{{{}}}", found.name)))
        });
        filled
    }

    fn value(&self, found: Placeholder<'_>) -> Option<String> {
        let leads = |(node, _): &(NodeName, SocketAddr)| Some(node) == self.leader.as_ref();
        let index = self.members.iter().position(leads).unwrap_or(0);
        let (node, address) = self.members.get(index)?;
        let listed = |text: fn(&SocketAddr) -> String| {
            let all: Vec<_> = self
                .members
                .iter()
                .map(|(_, address)| text(address))
                .collect();
            all.join(",")
        };
        Some(match found.name {
            "name" => node.to_string(),
            "address" => match address.ip() {
                IpAddr::V6(ip) if found.rest.starts_with(':') => format!("[{ip}]"),
                ip => ip.to_string(),
            },
            "port" => address.port().to_string(),
            "index" => (index + 1).to_string(),
            "members" => listed(SocketAddr::to_string),
            "addresses" => listed(|address| address.ip().to_string()),
            "count" => self.members.len().to_string(),
            "data" => self.data.to_string_lossy().into_owned(),
            "seconds" => self.length.as_secs_f64().ceil().to_string(),
            _ => return None,
        })
    }
}

/// A field of the workload as a plain number: a size in bytes, a share from 0 to 1, a rate in requests a second.
fn setting(workload: &Workload, name: &str) -> Option<String> {
    Some(match name {
        "clients" => workload.clients.to_string(),
        "connections" => workload.connections.to_string(),
        "write" => workload.write.fraction().to_string(),
        "value" => workload.value.0.to_string(),
        "keys" => workload.keys.count().to_string(),
        "rate" => match &workload.mode {
            Mode::Open { rate, .. } => rate.per_second().to_string(),
            Mode::Closed {} => return None,
        },
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use vocab::units::Share;

    use super::*;

    fn filled(text: &str, leader: Option<&str>) -> String {
        let member = |name: &str, address: &str| (name.parse().unwrap(), address.parse().unwrap());
        let place = LoadProgramContext {
            members: vec![
                member("s1", "10.0.0.1:6379"),
                member("s2", "[fd00::2]:6379"),
            ],
            leader: leader.map(|name| name.parse().unwrap()),
            data: "/data".into(),
            length: Span::millis(30_500),
        };
        let workload = Workload {
            write: Share::from_fraction(0.25).unwrap(),
            mode: Mode::Open {
                rate: "2000/s".parse().unwrap(),
                arrivals: crate::Arrivals::Constant,
            },
            ..Workload::default()
        };
        place.fill(&workload, text)
    }

    #[test]
    fn fills_in_members_and_workload_settings() {
        for (text, expected) in [
            (
                "{name} {index}/{count} {address}:{port}",
                "s1 1/2 10.0.0.1:6379",
            ),
            ("{members}", "10.0.0.1:6379,[fd00::2]:6379"),
            ("{addresses}", "10.0.0.1,fd00::2"),
            ("{data}/x {seconds}", "/data/x 31"),
            (
                "{clients} {connections} {write} {value} {keys} {rate}",
                "64 16 0.25 16 100000 2000",
            ),
            (
                "{unknown} ${name} {{name}} {}",
                "{unknown} ${name} {name} {}",
            ),
        ] {
            assert_eq!(filled(text, None), expected);
        }
        let leader = filled("{name} {index} {address} {address}:{port}", Some("s2"));
        assert_eq!(leader, "s2 2 fd00::2 [fd00::2]:6379");
    }

    #[test]
    fn every_placeholder_has_a_value() {
        for name in all() {
            let text = format!("{{{name}}}");
            assert_ne!(filled(&text, None), text);
            assert_eq!(of(&text), [name.to_owned()].into());
        }
    }
}
