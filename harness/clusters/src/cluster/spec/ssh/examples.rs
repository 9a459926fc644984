//! Refuses names and addresses that are reserved for examples: an example that is run unchanged must not contact machines.

use std::net::{IpAddr, Ipv6Addr};

use vocab::problem::{FieldPath, Problems};

use super::SshSpec;

/// The domains that RFC 2606 reserves for examples.
const DOMAINS: [&str; 4] = ["example", "example.com", "example.net", "example.org"];

impl SshSpec {
    /// Reports machines whose name or address is reserved for examples.
    pub fn refuse_examples(&self, at: &FieldPath, problems: &mut Problems) {
        for (index, node) in self.nodes.iter().enumerate() {
            let at = at.key("nodes").index(index);
            let host = node.destination();
            let data = node.data_address.map(|address| address.to_string());
            let found = if is_example(host) {
                let field = if node.host.is_some() { "host" } else { "name" };
                Some((at.key(field), host))
            } else {
                let data = data.as_deref().filter(|data| is_example(data));
                data.map(|data| (at.key("data_address"), data))
            };
            if let Some((at, example)) = found {
                problems.add_with_help(
                    at,
                    format!("`{example}` is reserved for examples, expected one of your machines"),
                    "write the names or addresses of your machines into this file; no machine has been contacted",
                );
            }
        }
    }
}

fn is_example(host: &str) -> bool {
    let host = host.rsplit('@').next().unwrap_or(host);
    match host.parse() {
        Ok(IpAddr::V4(address)) => address.is_documentation(),
        Ok(IpAddr::V6(address)) => is_documentation(address),
        Err(_) => {
            let host = host.trim_end_matches('.').to_ascii_lowercase();
            let is_in = |domain: &&str| {
                let before = host.strip_suffix(*domain);
                // `example` alone is an alias in the user's ssh configuration.
                before.is_some_and(|prefix| {
                    prefix.ends_with('.') || prefix.is_empty() && domain.contains('.')
                })
            };
            DOMAINS.iter().any(is_in)
        }
    }
}

/// Returns whether RFC 3849 or RFC 9637 reserves the address for documentation.
fn is_documentation(address: Ipv6Addr) -> bool {
    let [first, second, ..] = address.segments();
    (first, second) == (0x2001, 0xdb8) || first == 0x3fff && second < 0x1000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_example_hosts() {
        for host in [
            "192.0.2.11",
            "root@198.51.100.1",
            "203.0.113.255",
            "2001:db8::1",
            "3fff:fff::1",
            "s1.example",
            "S1.Example.com.",
            "example.org",
        ] {
            assert!(is_example(host), "{host}");
        }
        for host in [
            "10.0.0.11",
            "192.0.3.1",
            "2001:db9::1",
            "s1",
            "example",
            "myexample.com",
            "example.cloud",
            "s1.invalid",
        ] {
            assert!(!is_example(host), "{host}");
        }
    }
}
