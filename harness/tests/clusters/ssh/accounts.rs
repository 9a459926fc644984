//! Tests machines that the playbook has prepared, and the minimal privileges that it grants.

use std::fs;
use std::path::Path;

use super::QUIET;
use super::hosts::{Hosts, change};
use crate::support::lab::LIGHT;
use crate::support::{PROGRAM, needs_program};

/// Creates an account whose home directory is empty after every boot.
pub(super) const ACCOUNT: &str = "echo 'bench:x:2345:2345::/run/bench:/bin/sh' >> /etc/passwd
echo 'bench:x:2345:' >> /etc/group
echo 'bench:*:20000:0:99999:7:::' >> /etc/shadow
mkdir -p /run/bench && chown 2345:2345 /run/bench";

/// Marks this machine's package lists as up to date, because the hosts cannot reach a mirror.
const LISTS_ARE_NEW: &str = "mkdir /run/periodic && touch /run/periodic/update-success-stamp &&
mount --bind /run/periodic /var/lib/apt/periodic";

/// Images for containers switch off apt's cache, and every task then reads all lists again.
const APT_HAS_A_CACHE: &str = r#"echo 'Dir::Cache { pkgcache "/run/pkgcache.bin"; srcpkgcache "/run/srcpkgcache.bin"; };' \
> /etc/apt/apt.conf.d/zz-cache"#;

/// A secret in the inventory that is meant for other tools and must not appear in the results.
const SECRET: &str = "hunter2-of-the-registry";

/// Asserts that no file below `dir` contains any of the secrets.
fn assert_contains_no_secret(dir: &Path, secrets: &[&str]) {
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            assert_contains_no_secret(&path, secrets);
            continue;
        }
        let bytes = fs::read(&path).unwrap();
        for secret in secrets {
            let mut windows = bytes.windows(secret.len());
            let told = windows.any(|window| window == secret.as_bytes());
            assert!(!told, "{} tells {secret}", path.display());
        }
    }
}

/// The playbook prepares the hosts, once; then an account that may run nothing else as root drives an experiment.
#[test]
fn prepared_with_ansible() {
    let programs = ["ansible-playbook", "sudo"];
    if !programs
        .iter()
        .all(|program| needs_program("the playbooks", program))
    {
        return;
    }
    let Some(hosts) = Hosts::bare(2) else { return };
    for host in [1, 2] {
        hosts.on(host, ACCOUNT);
        // Whatever the playbook does, it must not reach this machine's settings.
        hosts.on(
            host,
            "test ! -w /sys/kernel/mm && test ! -w /sys/devices/system/cpu",
        );
        // This machine may have been prepared itself.
        hosts.on(
            host,
            "rm -f /usr/local/bin/depbench /etc/sudoers.d/depbench /etc/tmpfiles.d/depbench.conf",
        );
        if Path::new("/var/lib/apt/periodic").exists() {
            hosts.on(host, LISTS_ARE_NEW);
            hosts.on(host, APT_HAS_A_CACHE);
        }
    }
    let config = hosts.ssh_config();
    let config = config.to_str().unwrap();
    let inventory = hosts.file(
        "inventory.yml",
        &format!(
            "all:
  vars:
    ansible_user: root
    ansible_ssh_common_args: -F {config}
    depbench_program_user: bench
    depbench_program_source: {PROGRAM}
    registry_token: {SECRET}
  children:
    servers: {{hosts: {{h1: {{}}}}}}
    clients: {{hosts: {{h2: {{}}}}}}
"
        ),
    );
    let play = |book: &str| {
        // Run the playbooks in their own folder, so that its `ansible.cfg` applies.
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../ansible");
        let inventory = inventory.to_str().unwrap();
        let uncompressed = "ANSIBLE_SSH_ARGS=-o ControlMaster=auto -o ControlPersist=60s";
        let playbook = ["ansible-playbook", "-i", inventory, book];
        let played = hosts.run(
            "env",
            &[&["-C", folder, uncompressed], &playbook[..]].concat(),
        );
        played.expect(0);
        played.out.matches(" changed=0 ").count()
    };
    assert_eq!(play("site.yml"), 0);
    assert_eq!(play("site.yml"), 2, "the second time nothing changes");
    hosts.on(
        1,
        "test -x /usr/local/bin/depbench && test -e /etc/sudoers.d/depbench",
    );
    hosts.on(1, "test ! -e /etc/tmpfiles.d/depbench.conf");

    // The account may run this program as root, and nothing else.
    let id = ["-F", config, "-l", "bench", "h1", "sudo -n id"];
    assert!(!hosts.run("ssh", &id).status.success());

    change(&inventory, "ansible_user: root", "ansible_user: bench");
    let experiment = format!(
        "name: {}
cluster: {{inventory: inventory.yml}}
targets: [{{depfast-raft: {{}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 1s, fault: 5s}}
faults: [{{name: slow, type: {{process.pause: {{for: 100ms, period: 300ms}}}}, on: {{node: h1}}}}]
",
        hosts.name("prepared")
    );
    let run = hosts.run_valid(&hosts.file("prepared.yaml", &experiment));
    assert_eq!(run.trials().unwrap().len(), 1);
    let key = fs::read_to_string(hosts.dir().join("key")).unwrap();
    let of_the_key = key.lines().nth(1).unwrap();
    assert_contains_no_secret(run.path(), &[SECRET, of_the_key]);
    hosts.on(1, "test ! -e /run/bench/.cache && test ! -e /root/.cache");
    hosts.heal("prepared");

    change(&inventory, "ansible_user: bench", "ansible_user: root");
    play("teardown.yml");
    hosts.on(
        1,
        "test ! -e /usr/local/bin/depbench && test ! -e /etc/sudoers.d/depbench",
    );
}

#[test]
fn an_account_becomes_root_with_doas() {
    if !needs_program("another way to become root", "doas") {
        return;
    }
    let Some(hosts) = Hosts::up(2) else { return };
    hosts.on(1, ACCOUNT);
    let file = hosts.experiment_with("doas", "login: {user: bench, become: doas}", QUIET);
    hosts.on(1, "rm -f /etc/doas.conf");
    for rule in ["", "permit bench as root", "permit nopass nobody as root"] {
        if !rule.is_empty() {
            hosts.on(1, &format!("echo '{rule}' > /etc/doas.conf"));
        }
        let refused = hosts.check(&file);
        refused
            .expect(4)
            .says(&["h1", "doas: ", "`permit nopass` for this account"]);
    }
    // Make the state directory accessible only to root.
    hosts.on(1, "echo 'permit nopass bench as root' > /etc/doas.conf");
    hosts.on(1, "chmod 700 /var/lib/depbench");
    hosts.check(&file).expect(0);
    hosts.heal("doas");
}
