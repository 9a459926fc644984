//! How much CPU the servers of a trial had.

use std::fmt;

use serde::{Deserialize, Serialize};
use vocab::numbers::MedianRange;

use crate::environment::{Machine, NodeEnvironment};

/// The CPUs of the servers. It is displayed as the words that follow "the servers had".
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServerCpus {
    /// The smallest and the largest server had this many CPUs.
    Each(f64, f64),
    /// The servers had this many CPUs together.
    Shared(f64),
}

impl ServerCpus {
    /// Returns the CPUs of these servers. One that is on none of the `machines` is on this one, which has `local` CPUs.
    pub fn of(servers: &[NodeEnvironment], machines: &[Machine], local: f64) -> Option<ServerCpus> {
        let each = servers
            .iter()
            .map(|server| server.cpus(machines).unwrap_or(local));
        let each = MedianRange::of(each)?;
        let competes = |server: &NodeEnvironment| {
            server.budget.is_none()
                && (&server.host, &server.pinned_to) == (&servers[0].host, &servers[0].pinned_to)
        };
        Some(if servers.len() == 1 || servers.iter().all(competes) {
            ServerCpus::Shared(each.max)
        } else {
            ServerCpus::Each(each.min, each.max)
        })
    }
}

impl fmt::Display for ServerCpus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rounded = |cpus: f64| (cpus * 100.0).round() / 100.0;
        let (least, most, scope) = match *self {
            ServerCpus::Each(least, most) => (rounded(least), rounded(most), "each"),
            ServerCpus::Shared(all) => (rounded(all), rounded(all), "in all"),
        };
        if least < most {
            write!(f, "{least} to ")?;
        }
        let plural = if most == 1.0 { "" } else { "s" };
        write!(f, "{most} CPU{plural} {scope}")
    }
}
