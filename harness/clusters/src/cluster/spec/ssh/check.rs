//! Validates the settings of an SSH cluster.

use std::collections::BTreeSet;
use std::path::{Component, Path};

use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::Span;

use super::{SshLogin, SshNode, SshRole, SshSpec};

/// ssh sends three keepalives per lease, and their interval is in whole seconds.
const MIN_LEASE: Span = Span::seconds(3);

/// The longest time for which a machine may keep a fault without its controller.
const MAX_LEASE: Span = Span::seconds(300);

impl Validate for SshSpec {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        for (role, word) in [(SshRole::Server, "server"), (SshRole::Client, "client")] {
            if self.names(role).is_empty() {
                let help = format!("give a node `roles: [{word}]`");
                problems.add_with_help(at.key("nodes"), format!("no node is a {word}"), help);
            }
        }
        self.login.validate(&at.key("login"), problems);
        if !(MIN_LEASE..=MAX_LEASE).contains(&self.lease) {
            let expected = format!("expected {MIN_LEASE} to {MAX_LEASE}");
            problems.add(at.key("lease"), expected);
        }
        self.machine.validate(&at.key("machine"), problems);
        if self.machine.link_latency.is_some() {
            problems.add_with_help(
                at.key("machine").key("link_latency"),
                "depbench does not control the network between real machines, so it cannot add latency to it",
                "leave the field out; the fault `net.delay` delays the packets of a node",
            );
        }
        if self.machine.congestion_control.is_some() {
            problems.add_with_help(
                at.key("machine").key("congestion_control"),
                "on a real machine this would change every program's connections",
                "leave the field out, and set net.ipv4.tcp_congestion_control there yourself",
            );
        }
        if let Some(cpu) = self.machine.cpu
            && !self.cores.is_empty()
            && cpu.get() > self.cores.len() as f64
        {
            let most = self.cores.len();
            problems.add(
                at.key("machine").key("cpu"),
                format!("{cpu} is more than `cores` can give, expected at most {most}cpu"),
            );
        }
        let mut names = BTreeSet::new();
        for (index, node) in self.nodes.iter().enumerate() {
            let at = at.key("nodes").index(index);
            if !names.insert(&node.name) {
                problems.add(at.key("name"), format!("{} is listed twice", node.name));
            }
            if node.roles.is_empty() {
                problems.add(
                    at.key("roles"),
                    "this node has no role, expected `server`, `client` or both",
                );
            }
            if !is_host(node.destination()) {
                problems.add_with_help(
                    at.key("host"),
                    "expected a host name or an address",
                    "an account and a port go into `login: {user: …, port: …}`",
                );
            }
            node.login.validate(&at.key("login"), problems);
            node.check_devices(&at, problems);
        }
    }
}

/// Returns whether `ssh` treats `word` as a host name. It must be neither an option nor a URL, which could hide an
/// option.
fn is_host(word: &str) -> bool {
    let (_, host) = word.rsplit_once('@').unwrap_or(("", word));
    let is_odd = |c: char| c.is_whitespace() || c.is_control() || c == '/';
    !host.is_empty()
        && ![word, host].iter().any(|part| part.starts_with('-'))
        && !word.contains(is_odd)
}

impl SshNode {
    /// Validates the names of the machine's interface and devices.
    fn check_devices(&self, at: &FieldPath, problems: &mut Problems) {
        let is_link = |name: &String| {
            (1..16).contains(&name.len())
                && !name.starts_with(['-', '.'])
                && name.chars().all(|c| c.is_ascii_graphic() && c != '/')
        };
        if self.interface.as_ref().is_some_and(|name| !is_link(name)) {
            let expected = "expected the name of a network interface, such as `eth1`";
            problems.add(at.key("interface"), expected);
        }
        let mkfs = at.key("prepare").key("mkfs");
        let devices = [
            (at.key("device"), self.device.as_deref()),
            (mkfs.key("device"), self.formatted()),
        ];
        for (at, device) in devices {
            let is_device = |device: &Path| {
                device.starts_with("/dev")
                    && device.components().all(|part| part != Component::ParentDir)
            };
            if device.is_some_and(|device| !is_device(device)) {
                problems.add(at, "expected a block device, such as `/dev/vdb`");
            }
        }
        if self.formatted().is_some() && !self.roles.contains(&SshRole::Server) {
            problems.add(mkfs, "only servers have data, expected the role `server`");
        }
    }
}

impl Validate for SshLogin {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let absolute = [("program", &self.program), ("state_dir", &self.state_dir)];
        for (key, path) in absolute {
            if path.as_ref().is_some_and(|path| !path.is_absolute()) {
                problems.add(at.key(key), "expected an absolute path on the node");
            }
        }
        if self.user.as_ref().is_some_and(|user| {
            user.is_empty() || user.starts_with('-') || user.contains(['@', ' ', '\n'])
        }) {
            problems.add(at.key("user"), "expected the name of an account");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::spec::Become;

    const SIX: &str = "{login: {user: ubuntu, become: doas}, nodes: [\
        {name: s1, host: 10.0.0.1, roles: [server]}, \
        {name: c1, roles: [client], login: {user: bench, port: 2222}, data_address: 192.168.0.9}]}";

    fn problems(text: &str) -> Vec<String> {
        let spec: SshSpec = serde_yaml::from_str(text).unwrap();
        let mut problems = Problems::default();
        spec.validate(&FieldPath::root(), &mut problems);
        let list = problems.into_vec().into_iter();
        list.map(|problem| format!("{} {}", problem.at, problem.message))
            .collect()
    }

    #[test]
    fn nodes_inherit_cluster_settings() {
        let spec: SshSpec = serde_yaml::from_str(SIX).unwrap();
        assert!(problems(SIX).is_empty(), "{:?}", problems(SIX));
        assert_eq!(spec.nodes[1].destination(), "c1");
        let login = spec.nodes[1].login.or(&spec.login);
        assert_eq!(login.user.as_deref(), Some("bench"));
        assert_eq!(login.r#become, Some(Become::Doas));
        assert_eq!(spec.host_keys, None);
    }

    /// Each case has an unsafe value that would be passed to another program, and the field at which it is rejected.
    #[test]
    fn rejects_unsafe_arguments() {
        for (field, refused) in [
            ("name: '$(id)'", ""),
            ("name: '-oProxyCommand=id'", ""),
            ("name: 'a b'", ""),
            ("name: \"a'b\"", ""),
            ("data_address: '$(id)'", ""),
            ("data_address: -1", ""),
            ("name: b, host: -oProxyCommand=id", "host"),
            ("name: b, host: ''", "host"),
            ("name: b, host: 'ssh://x@-oProxyCommand=id'", "host"),
            ("name: b, host: 'ssh://10.0.0.1:2222'", "host"),
            ("name: b, host: 'x@-oProxyCommand=id'", "host"),
            ("name: b, host: 'x@'", "host"),
            ("name: b, host: 'a b'", "host"),
            ("name: b, login: {user: -oProxyCommand=id}", "login.user"),
            ("name: b, login: {user: 'a b'}", "login.user"),
            ("name: b, login: {user: ''}", "login.user"),
            ("name: b, login: {program: '-x'}", "login.program"),
            ("name: b, login: {program: '$(id)'}", "login.program"),
            ("name: b, login: {state_dir: '-x'}", "login.state_dir"),
            ("name: b, interface: '-x'", "interface"),
            ("name: b, interface: 'eth0; id'", "interface"),
            ("name: b, interface: ../eth0", "interface"),
            ("name: b, interface: averyverylongname", "interface"),
            ("name: b, device: -x", "device"),
            ("name: b, device: /etc/shadow", "device"),
            ("name: b, device: /dev/../etc/shadow", "device"),
            (
                "name: b, prepare: {mkfs: {device: vdb}}",
                "prepare.mkfs.device",
            ),
            (
                "name: b, prepare: {mkfs: {device: /dev/vdb, type: '-x'}}",
                "",
            ),
        ] {
            let text =
                format!("{{nodes: [{{name: c, roles: [client]}}, {{{field}, roles: [server]}}]}}");
            let at = format!("nodes[1].{refused} ");
            match serde_yaml::from_str::<SshSpec>(&text) {
                Err(_) => assert_eq!(refused, "", "{field}"),
                Ok(_) => {
                    let found = problems(&text);
                    assert!(
                        found.len() == 1 && found[0].starts_with(&at),
                        "{field}: {found:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn accepts_valid_host_forms() {
        for host in [
            "10.0.0.1",
            "fe80::1%eth0",
            "n1.example.org",
            "bench@n1",
            "my_alias",
        ] {
            assert!(is_host(host), "{host}");
        }
    }

    #[test]
    fn only_servers_may_format_a_disk() {
        let text = "{nodes: [{name: s, roles: [server]}, \
            {name: c, roles: [client], prepare: {mkfs: {device: /dev/vdb}}}]}";
        let found = problems(text).join("\n");
        assert!(found.contains("only servers have data"), "{found}");
    }

    #[test]
    fn rejects_leases_out_of_range() {
        for (lease, is_fine) in [
            ("2999ms", false),
            ("3s", true),
            ("5m", true),
            ("301s", false),
        ] {
            let found = problems(&SIX.replacen('{', &format!("{{lease: {lease}, "), 1));
            let refused = ["lease expected 3s to 5m".to_owned()];
            assert_eq!(
                found,
                if is_fine { &[][..] } else { &refused[..] },
                "{lease}"
            );
        }
    }

    #[test]
    fn rejects_invalid_settings() {
        let text = "{nodes: [{name: a, roles: []}, {name: a, host: -oProxyCommand=x, roles: [client]}], login: {program: x}}";
        let found = problems(text).join("\n");
        for part in [
            "no node is a server",
            "is listed twice",
            "has no role",
            "expected a host name",
            "absolute path",
        ] {
            assert!(found.contains(part), "{part}: {found}");
        }
        for text in [
            "{}",
            "{nodes: [{name: a}]}",
            "{nodes: [{name: a, roles: [leader]}]}",
            "{nodes: [{name: a, roles: [server], login: {port: 0}}]}",
        ] {
            assert!(serde_yaml::from_str::<SshSpec>(text).is_err(), "{text}");
        }
    }
}
