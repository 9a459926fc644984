//! What the images of rented machines do differently.

use std::collections::BTreeSet;

use super::QUIET;
use super::accounts::ACCOUNT;
use super::hosts::{Hosts, change};
use crate::support::needs_program;

#[test]
fn clones_with_one_host_name_stay_distinct() {
    let Some(hosts) = Hosts::up(2) else { return };
    for host in [1, 2] {
        hosts.on(host, "hostname localhost.localdomain");
    }
    let run = hosts.run_valid(&hosts.experiment("clones", QUIET));
    let environment = run.environment();
    let expected = ["localhost.localdomain (h1)", "localhost.localdomain (h2)"];
    let of_nodes = BTreeSet::from_iter(environment.nodes.iter().map(|node| node.host.as_str()));
    assert_eq!(of_nodes, expected.into());
    let machines = Vec::from_iter(
        environment
            .machines
            .iter()
            .map(|machine| machine.host.as_str()),
    );
    assert_eq!(machines[1..], expected);
    hosts.assert_clean();
}

#[test]
fn a_local_program_is_found_although_sudo_replaces_the_path() {
    if !needs_program("sudo's secure_path", "sudo") {
        return;
    }
    let Some(hosts) = Hosts::up(2) else { return };
    hosts.on(1, ACCOUNT);
    hosts.on(
        1,
        "printf '%s\\n' 'bench ALL=(root) NOPASSWD: ALL' 'Defaults secure_path = /sbin:/bin:/usr/sbin:/usr/bin' > /etc/sudoers.d/bench
printf '#!/bin/sh\\necho etcd Version: 3.5.99\\n' > /usr/local/bin/own-etcd && chmod +x /usr/local/bin/own-etcd",
    );
    let file = hosts.experiment("path", "targets: [{etcd: {path: own-etcd}}]\n");
    change(&file, "{name: h1, ", "{name: h1, login: {user: bench}, ");
    hosts
        .check(&file)
        .says(&["3.5.99"])
        .never_says(&["is installed"]);
    hosts.assert_clean();
}
