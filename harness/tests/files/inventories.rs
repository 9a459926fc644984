//! Ansible inventories as the cluster of an experiment.

use std::collections::BTreeSet;
use std::path::Path;

use clusters::spec::{Become, ClusterSpec, HostKeys, SshNode, SshRole, SshSpec};
use experiment::{Experiment, ExperimentError, LoadOptions, from_text, load, load_as};
use serde::Deserialize;
use tempfile::TempDir;

/// A folder with an inventory, and an experiment that names it with `cluster`.
fn folder(inventory: impl AsRef<[u8]>, cluster: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("inventory.yml"), inventory).unwrap();
    let text =
        format!("name: x\ncluster: {{inventory: {cluster}}}\ntargets: [{{depfast-raft: {{}}}}]\n");
    std::fs::write(folder.path().join("experiment.yaml"), text).unwrap();
    folder
}

fn try_experiment(
    inventory: impl AsRef<[u8]>,
    cluster: &str,
) -> Result<Experiment, ExperimentError> {
    let folder = folder(inventory, cluster);
    load_as(
        &folder.path().join("experiment.yaml"),
        &LoadOptions::default(),
    )
}

fn experiment(inventory: impl AsRef<[u8]>, cluster: &str) -> Experiment {
    try_experiment(inventory, cluster).unwrap_or_else(|error| panic!("{error}"))
}

fn ssh(experiment: &Experiment) -> &SshSpec {
    match &experiment.spec.cluster {
        ClusterSpec::Ssh(spec) => spec,
        ClusterSpec::Local(_) => panic!("an inventory has machines"),
    }
}

fn node<'a>(spec: &'a SshSpec, name: &str) -> &'a SshNode {
    let node = spec.nodes.iter().find(|node| node.name.as_str() == name);
    node.unwrap_or_else(|| panic!("no {name} in {spec:?}"))
}

#[test]
fn variables_become_fields() {
    let experiment = experiment(
        "all:
  hosts:
    s1: {ansible_host: 10.0.0.1, ansible_port: 2222}
  vars:
    ansible_user: ubuntu
    ansible_become_method: doas
    ansible_ssh_common_args: -F ../ssh_config
  children:
    elsewhere: {hosts: {db1: {}}}
    cluster:
      vars: {ansible_user: bench, ansible_ssh_private_key_file: ~/.ssh/bench}
      children:
        servers:
          hosts: {'s[1:3]': {}}
          vars: {depbench_program_source: ./depbench, depbench_disk_device: /dev/vdb, depbench_disk_mount: /data}
        clients: {hosts: {s3: {data_address: 192.168.0.3}, c1: {ansible_become: false, ansible_port: , depbench_program_source: }}}
",
        "inventory.yml",
    );
    let spec = ssh(&experiment);
    let names: Vec<&str> = spec.nodes.iter().map(|node| node.name.as_str()).collect();
    assert_eq!(names, ["c1", "s1", "s2", "s3"]);
    let config = spec.config.as_deref().unwrap();
    assert!(
        config.is_absolute() && config.ends_with("../ssh_config"),
        "{config:?}"
    );
    assert_eq!(spec.host_keys, None);

    let first = node(spec, "s1");
    assert_eq!(first.destination(), "10.0.0.1");
    assert_eq!(first.login.port.unwrap().get(), 2222);
    // The inner group's variable overrides the outer group's.
    assert_eq!(first.login.user.as_deref(), Some("bench"));
    let identity = std::env::home_dir().unwrap().join(".ssh/bench");
    assert_eq!(first.login.identity, Some(identity));
    assert_eq!(first.login.r#become, Some(Become::Doas));
    assert_eq!(
        first.login.program.as_deref(),
        Some(Path::new("/usr/local/bin/depbench"))
    );
    assert_eq!(first.login.state_dir.as_deref(), Some(Path::new("/data")));
    assert_eq!(first.login.require_mount, Some(true));

    let both = node(spec, "s3");
    assert_eq!(both.destination(), "s3");
    assert_eq!(
        both.roles,
        BTreeSet::from([SshRole::Server, SshRole::Client])
    );
    assert_eq!(both.data_address.unwrap().to_string(), "192.168.0.3");

    let client = node(spec, "c1");
    assert_eq!(client.login.r#become, Some(Become::None));
    assert_eq!(
        (&client.login.program, &client.login.state_dir),
        (&None, &None)
    );
}

#[test]
fn the_saved_experiment_lists_the_nodes_instead_of_the_inventory() {
    let inventory = "servers: {hosts: {s1: }}\nclients: {hosts: {c1: {ansible_host: 10.0.0.9}}}\n";
    let settings =
        "{file: inventory.yml, host_keys: accept-new, disk: {own: 256MiB}, login: {user: bench}}";
    let experiment = experiment(inventory, settings);
    let spec = ssh(&experiment);
    assert_eq!(spec.host_keys, Some(HostKeys::AcceptNew));
    assert_eq!(spec.login.user.as_deref(), Some("bench"));
    let resolved = experiment.resolved();
    assert!(
        !resolved.contains("inventory") && resolved.contains("10.0.0.9"),
        "{resolved}"
    );
    // The inventory is gone by now.
    let again = from_text("resolved", resolved).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(again.spec, experiment.spec);
}

/// Running an unedited example must not contact anyone's machines.
#[test]
fn the_example_for_the_playbook_can_be_shown_but_not_used() {
    let example = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../ansible/inventory.example.yml"
    );
    let folder = folder("", &format!("\"{example}\""));
    let file = folder.path().join("experiment.yaml");
    let experiment = load_as(&file, &LoadOptions::default()).unwrap();
    let spec = ssh(&experiment);
    assert_eq!(spec.nodes.len(), 6);
    assert_eq!(node(spec, "s2").destination(), "192.0.2.12");
    let refused = load(&file).unwrap_err().to_string();
    for part in [
        "inventory.example.yml:8:",
        "`192.0.2.11` is reserved for examples, expected one of your machines",
        "6 problems",
    ] {
        assert!(refused.contains(part), "{refused}");
    }
}

#[test]
fn machines_of_an_example_in_the_experiment_itself_are_refused_too() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("x.yaml");
    let text = "name: x
cluster: {ssh: {nodes: [{name: s1, host: s1.example, roles: [server]}, {name: c1, host: localhost, roles: [client]}]}}
targets: [{depfast-raft: {}}]
";
    std::fs::write(&file, text).unwrap();
    load_as(&file, &LoadOptions::default()).unwrap();
    let refused = load(&file).unwrap_err().to_string();
    assert!(
        refused.contains("x.yaml:2:42: error: `s1.example` is reserved for examples"),
        "{refused}"
    );
}

/// An inventory and Ansible's interpretation of it.
#[derive(Deserialize)]
struct Case {
    what: String,
    inventory: String,
    printed: Option<String>,
    ansible: BTreeSet<String>,
}

#[test]
fn machines_are_reached_as_ansible_reaches_them() {
    let cases: Vec<Case> = serde_yaml::from_str(include_str!("inventories/ansible.yaml")).unwrap();
    for case in cases {
        for inventory in [Some(case.inventory), case.printed].into_iter().flatten() {
            let experiment = experiment(inventory, "inventory.yml");
            let reached: BTreeSet<String> = ssh(&experiment).nodes.iter().map(reached).collect();
            assert_eq!(reached, case.ansible, "{}", case.what);
        }
    }
}

/// Formats a node's role, name, account, host, port and key.
fn reached(node: &SshNode) -> String {
    let role = match node.roles.first().unwrap() {
        SshRole::Server => "server",
        SshRole::Client => "client",
    };
    let (name, host, login) = (&node.name, node.destination(), &node.login);
    let user = login.user.as_deref().unwrap_or("-");
    let port = login.port.map_or("-".to_owned(), |port| port.to_string());
    let key = login.identity.as_deref().unwrap_or(Path::new(""));
    let line = format!("{role} {name} {user}@{host}:{port} {}", key.display());
    line.trim_end().to_owned()
}

#[test]
fn an_inventory_is_read_to_its_end() {
    let others: String = (0..20_000)
        .map(|number| {
            format!("    other{number}: {{ansible_host: 10.1.2.3, rack: {number}, note: spare}}\n")
        })
        .collect();
    assert!(others.len() > 1 << 20);
    let inventory = format!(
        "others:\n  hosts:\n{others}servers: {{hosts: {{'s[1:5]': }}}}\nclients: {{hosts: {{c1: }}}}\n"
    );
    assert_eq!(ssh(&experiment(inventory, "inventory.yml")).nodes.len(), 6);
}

#[test]
fn an_exported_inventory_includes_adjacent_variable_files() {
    let json = r#"{"_meta": {"hostvars": {"s1": {"ansible_user": "bench"}}}, "servers": {"hosts": ["s1"]}, "clients": {"hosts": ["c1"]}}"#;
    let folder = folder(json, "inventory.yml");
    std::fs::create_dir(folder.path().join("group_vars")).unwrap();
    std::fs::write(folder.path().join("group_vars/all.yml"), "ansible_user: me").unwrap();
    let experiment = load(&folder.path().join("experiment.yaml")).unwrap();
    assert_eq!(
        reached(node(ssh(&experiment), "s1")),
        "server s1 bench@s1:-"
    );
}

#[test]
fn an_inventory_that_is_too_large_is_refused() {
    let folder = folder("", "inventory.yml");
    let inventory = std::fs::File::create(folder.path().join("inventory.yml")).unwrap();
    inventory.set_len((32 << 20) + 1).unwrap();
    let refused = load(&folder.path().join("experiment.yaml"))
        .unwrap_err()
        .to_string();
    assert!(refused.contains("larger than 32 MiB"), "{refused}");
    assert!(refused.contains("into a file of their own"), "{refused}");
}

const HOSTS: &str = "servers: {hosts: {'s[1:3]': }}\nclients: {hosts: {c1: }}\n";

#[test]
fn ignores_unrelated_variables() {
    let others = "all:
  vars:
    ansible_become_password: !vault |
      $ANSIBLE_VAULT;1.1;AES256
      3632
    ansible_ssh_pass: secret
    ansible_pipelining: true
    dashboard: !from_elsewhere {url: '{{ lookup(\"env\", \"URL\") }}'}
    motd: '{% if x %}hello{% endif %}'
    ansible_ssh_args: -C -o ControlMaster=auto -oControlPersist=60s
    ansible_connection: ansible.builtin.ssh
  about: {owner: somebody}
";
    let experiment = experiment(format!("{others}{HOSTS}"), "inventory.yml");
    assert_eq!(ssh(&experiment).nodes.len(), 4);
    let resolved = experiment.resolved();
    assert!(
        !resolved.contains("secret") && !resolved.contains("3632"),
        "{resolved}"
    );
}

#[test]
fn suggests_a_workaround_for_values_that_only_ansible_can_read() {
    for (variable, problem) in [
        (
            "ansible_user: !vault 3632",
            "only Ansible can read what is tagged `!vault`",
        ),
        (
            "ansible_user: {__ansible_vault: 3632}",
            "only Ansible can read what is tagged `__ansible_vault`",
        ),
        (
            "ansible_user: '{{ lookup(\"env\", \"USER\") }}'",
            "only Ansible can evaluate this template",
        ),
        (
            "ansible_user: '{{ team }}'",
            "no variable `team` is set for c1",
        ),
    ] {
        let inventory = format!("all: {{vars: {{{variable}}}}}\n{HOSTS}");
        let refused = try_experiment(inventory, "inventory.yml")
            .unwrap_err()
            .to_string();
        assert!(refused.contains(problem), "{refused}");
        let help = "`ansible -i FILE c1 -m debug -a var=ansible_user` prints the value";
        assert!(refused.contains(help), "{refused}");
    }
}

#[test]
fn accepts_cloud_host_names_and_ip_addresses() {
    let inventory = "servers: {hosts: {ec2-18-185-7-11.eu-central-1.compute.amazonaws.com: , 'fd00::1': , 10.0.0.3: }}
clients: {hosts: {ip-172-31-5-21.eu-central-1.compute.internal: }}";
    let experiment = experiment(inventory, "inventory.yml");
    let spec = ssh(&experiment);
    let cloud = "ec2-18-185-7-11.eu-central-1.compute.amazonaws.com";
    assert_eq!(node(spec, cloud).destination(), cloud);
    assert_eq!(node(spec, "fd00--1").destination(), "fd00::1");
    assert_eq!(node(spec, "10.0.0.3").destination(), "10.0.0.3");
    // An empty variable is treated as unset.
    let empty = "servers: {hosts: {'fd00::1': {ansible_host: ''}}}\nclients: {hosts: {c1: }}";
    let experiment = self::experiment(empty, "inventory.yml");
    assert_eq!(node(ssh(&experiment), "fd00--1").destination(), "fd00::1");
}

#[test]
fn inventory_paths_resolve_from_any_directory() {
    let inventory = format!(
        "all: {{vars: {{ansible_ssh_common_args: -F ssh_config, ansible_private_key_file: keys/k}}}}\n{HOSTS}"
    );
    let folder = folder(
        inventory,
        "{file: ./inventory.yml, programs: {aarch64: other/depbench}}",
    );
    let experiment = load(&folder.path().join("experiment.yaml")).unwrap();
    // A resumed run reads its saved experiment from another folder.
    let kept = from_text("runs/x/experiment.yaml", experiment.resolved()).unwrap();
    for experiment in [experiment, kept] {
        let spec = ssh(&experiment);
        let file = |name: &str| Some(folder.path().join(name));
        assert_eq!(spec.config, file("ssh_config"));
        assert_eq!(spec.nodes[0].login.identity, file("keys/k"));
        assert_eq!(
            spec.programs.get("aarch64").cloned(),
            file("other/depbench")
        );
    }
}

#[test]
fn reads_inventories_in_windows_encodings() {
    let text = format!("\u{feff}{}", HOSTS.replace('\n', "\r\n"));
    let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
    let each: [Vec<u8>; 3] = [
        text.clone().into_bytes(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
    ];
    for bytes in each {
        assert_eq!(ssh(&experiment(bytes, "inventory.yml")).nodes.len(), 4);
    }
}
