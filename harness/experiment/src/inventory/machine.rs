//! Converts the variables of a host into the settings of its node.

use std::collections::BTreeMap;
use std::path::Path;

use vocab::problem::is_typo;

use super::groups::InventoryHost;
use super::template::{fill, is_template};
use crate::Diagnostic;
use crate::document::{MapEntry, Scalar, SourceSpan, YamlNode, YamlValue};
use crate::paths::absolute;

/// The fields of a node that are copied from variables. Of several names, the first that is set wins, as in Ansible.
const NODE_FIELDS: [(&str, &[&str]); 4] = [
    ("host", &["ansible_ssh_host", "ansible_host"]),
    ("data_address", &["data_address"]),
    ("interface", &["data_interface"]),
    ("device", &["data_device"]),
];

/// The fields of a node's `login` that are copied from variables.
const LOGIN_FIELDS: [(&str, &[&str]); 3] = [
    ("user", &["ansible_ssh_user", "ansible_user"]),
    ("port", &["ansible_ssh_port", "ansible_port"]),
    (
        "identity",
        &["ansible_ssh_private_key_file", "ansible_private_key_file"],
    ),
];

/// The variables with arguments for ssh, all of which Ansible passes on.
const ARGUMENTS: [&str; 3] = [
    "ansible_ssh_args",
    "ansible_ssh_common_args",
    "ansible_ssh_extra_args",
];

const BECOME: &str = "ansible_become";
const BECOME_METHOD: &str = "ansible_become_method";
const BECOME_USER: &str = "ansible_become_user";
const DISK_DEVICE: &str = "depbench_disk_device";
const CONNECTION: &str = "ansible_connection";

/// The optional steps of this project's playbook. Each entry has a field of `login`, the variable that enables the step,
/// the variable with the path, and the default path.
const INSTALLED: [[&str; 4]; 2] = [
    [
        "program",
        "depbench_program_source",
        "depbench_program_path",
        "/usr/local/bin/depbench",
    ],
    [
        "state_dir",
        DISK_DEVICE,
        "depbench_disk_mount",
        "/srv/depbench",
    ],
];

/// A variable with few valid values: its name, a description of those values, and a test for them.
type RestrictedVariable = (&'static str, &'static str, fn(&str) -> bool);
const CHOICES: [RestrictedVariable; 4] = [
    (BECOME, "`true` or `false`", |text| truth(text).is_some()),
    (BECOME_METHOD, "`sudo` or `doas`", |text| {
        ["sudo", "doas"].contains(&plugin(text))
    }),
    (BECOME_USER, "`root`", |text| text == "root"),
    (CONNECTION, "`ssh` or `smart`", |text| {
        ["ssh", "smart"].contains(&plugin(text))
    }),
];

/// Returns Ansible's own variables that affect a node.
fn of_ansible() -> impl Iterator<Item = &'static str> {
    let fields = NODE_FIELDS.iter().chain(&LOGIN_FIELDS);
    let fields = fields.flat_map(|(_, variables)| variables.iter().copied());
    let others = [BECOME, BECOME_METHOD, BECOME_USER, CONNECTION];
    fields.chain(ARGUMENTS).chain(others)
}

/// Returns all variables that affect a node.
pub(super) fn variables() -> impl Iterator<Item = &'static str> {
    let installed = INSTALLED.iter().flat_map(|[_, when, at, _]| [*when, *at]);
    of_ansible().chain(installed)
}

/// A host with its evaluated variables.
pub(super) struct InventoryMachine<'a> {
    host: &'a InventoryHost<'a>,
    /// The variables that are set, with their templates expanded.
    values: BTreeMap<&'static str, YamlNode>,
    /// The base directory of relative paths in the inventory.
    folder: &'a Path,
}

impl<'a> InventoryMachine<'a> {
    /// Reads the variables of a host, and adds any errors to `problems`.
    pub(super) fn of(
        host: &'a InventoryHost<'a>,
        folder: &'a Path,
        problems: &mut Vec<Diagnostic>,
    ) -> InventoryMachine<'a> {
        let mut values = BTreeMap::new();
        for name in variables() {
            let Some(entry) = host.variables.get(name) else {
                continue;
            };
            match value(&entry.node, host) {
                Ok(node) if node.is_null() => {}
                Ok(node) => drop(values.insert(name, node)),
                Err(reason) => {
                    problems.push(Diagnostic::new(entry.node.span, reason).help(format!(
                        "`ansible -i FILE {} -m debug -a var={name}` prints the value: write that",
                        host.key.text
                    )));
                }
            }
        }
        for (name, entry) in &host.variables {
            let near = of_ansible().find(|known| is_typo(name, known));
            if near.is_some() && !of_ansible().any(|known| known == *name) {
                let problem = format!("unknown variable `{name}`");
                problems.push(Diagnostic::new(entry.key.span, problem).did_you_mean(near));
            }
        }
        for (variable, expected, is_right) in CHOICES {
            let is_wrong = |value: &&YamlNode| !value.text().is_some_and(is_right);
            if let Some(wrong) = values.get(variable).filter(is_wrong) {
                let problem = format!("{variable}: expected {expected}");
                let problem = Diagnostic::new(wrong.span, problem);
                problems.push(match variable {
                    CONNECTION => {
                        problem.help("every node is reached with ssh, including this machine")
                    }
                    _ => problem,
                });
            }
        }
        InventoryMachine {
            host,
            values,
            folder,
        }
    }

    /// Builds the node entry for the host.
    pub(super) fn node(&self) -> YamlNode {
        let span = self.host.key.span;
        let mut login = self.fields(&LOGIN_FIELDS);
        login.extend(self.become_entry());
        for [field, when, at, otherwise] in INSTALLED {
            if self.text(when).is_some_and(|text| !text.is_empty()) {
                let at = self.values.get(at).cloned();
                let at = at.unwrap_or_else(|| quoted(span, otherwise));
                login.push(MapEntry::new(field, at));
                if when == DISK_DEVICE {
                    login.push(MapEntry::new(
                        "require_mount",
                        YamlNode::scalar(span, Scalar::plain("true")),
                    ));
                }
            }
        }
        let mut fields = self.fields(&NODE_FIELDS);
        // A host may be named by its IPv6 address, but node names cannot contain colons.
        let name = self.host.key.text.replace(':', "-");
        if name != self.host.key.text && !fields.iter().any(|field| field.key.text == "host") {
            fields.push(MapEntry::new("host", quoted(span, &self.host.key.text)));
        }
        let roles = self.host.roles.iter().map(|role| quoted(span, role));
        fields.extend([
            MapEntry::new("name", quoted(span, &name)),
            MapEntry::new("roles", YamlNode::list(span, roles.collect())),
            MapEntry::new("login", YamlNode::map(span, login)),
        ]);
        YamlNode::map(span, fields)
    }

    /// Returns the ssh configuration file that the arguments name. Unsupported arguments are added to `problems`.
    pub(super) fn configuration(&self, problems: &mut Vec<Diagnostic>) -> Option<YamlNode> {
        let mut configuration = None;
        for node in ARGUMENTS.iter().filter_map(|name| self.values.get(name)) {
            let mut words = node.text().unwrap_or_default().split_whitespace();
            while let Some(word) = words.next() {
                match word {
                    "-F" => configuration = words.next().map(|file| self.file(node.span, file)),
                    // depbench manages connection sharing and compression itself.
                    "-C" => {}
                    "-o" if words.clone().next().is_some_and(is_multiplexing_option) => {
                        words.next();
                    }
                    word if word.strip_prefix("-o").is_some_and(is_multiplexing_option) => {}
                    _ => {
                        let problem = "these ssh arguments are not supported, expected `-F FILE`";
                        problems.push(Diagnostic::new(node.span, problem).help(
                            "move these options into an ssh configuration file, and pass its path here with `-F`",
                        ));
                        break;
                    }
                }
            }
        }
        configuration
    }

    /// The value of the first of these variables that is set.
    fn first(&self, variables: &[&str]) -> Option<&YamlNode> {
        let mut set = variables.iter().filter_map(|name| self.values.get(*name));
        set.next()
    }

    fn text(&self, variable: &str) -> Option<&str> {
        self.first(&[variable]).and_then(YamlNode::text)
    }

    fn fields(&self, table: &[(&str, &[&str])]) -> Vec<MapEntry> {
        let field = |(field, variables): &(&str, &[&str])| {
            let value = self.first(variables)?;
            match (*field, value.text()) {
                (_, Some("")) => None,
                ("identity", Some(file)) => {
                    Some(MapEntry::new(*field, self.file(value.span, file)))
                }
                _ => Some(MapEntry::new(*field, value.clone())),
            }
        };
        table.iter().filter_map(field).collect()
    }

    fn become_entry(&self) -> Option<MapEntry> {
        let word = match (self.text(BECOME).map(truth), self.text(BECOME_METHOD)) {
            (Some(Some(false)), _) => "none",
            (_, Some(method)) => plugin(method),
            (Some(_), None) => "sudo",
            (None, None) => return None,
        };
        let span = self.first(&[BECOME_METHOD, BECOME])?.span;
        Some(MapEntry::new("become", quoted(span, word)))
    }

    fn file(&self, span: SourceSpan, path: &str) -> YamlNode {
        quoted(span, &absolute(path, self.folder))
    }
}

/// Evaluates a variable, expanding any template.
fn value(node: &YamlNode, host: &InventoryHost<'_>) -> Result<YamlNode, String> {
    // `ansible-inventory --list` prints `!vault` as the key `__ansible_vault`.
    let mut keys = node.entries().iter().map(|entry| &entry.key.text);
    let tag = match &node.value {
        YamlValue::Foreign(tag) => Some(tag),
        _ => keys.find(|key| key.starts_with("__ansible_")),
    };
    match (tag, node.text()) {
        (Some(tag), _) => Err(format!("only Ansible can read what is tagged `{tag}`")),
        (None, Some(text)) if is_template(text) => Ok(quoted(node.span, &fill(text, host)?)),
        _ => Ok(node.clone()),
    }
}

fn quoted(span: SourceSpan, text: &str) -> YamlNode {
    YamlNode::scalar(span, Scalar::quoted(text))
}

/// Returns the short name of a plugin, such as `ssh` for `ansible.builtin.ssh`.
fn plugin(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name)
}

/// Returns whether the ssh option configures connection sharing, as `ControlMaster=auto` and `ControlPersist=60s` do.
fn is_multiplexing_option(option: &str) -> bool {
    option.starts_with("Control")
}

/// Parses a Boolean as Ansible does.
fn truth(text: &str) -> Option<bool> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}
