//! The main features on machines that have none of the user's files.

use serde_json::json;

use super::hosts::Hosts;
use crate::support::features::{self, Testbed};

fn on_machines(test: &str, servers: usize, check: fn(&Testbed<'_>)) {
    let Some(hosts) = Hosts::up(servers + 1) else {
        return;
    };
    let nodes = (1..=servers + 1).map(|number| {
        let (name, role) = if number <= servers {
            (format!("s{number}"), "server")
        } else {
            ("c1".to_owned(), "client")
        };
        json!({"name": name, "host": format!("h{number}"), "roles": [role]})
    });
    let cluster = json!({"ssh": {"config": hosts.ssh_config(), "nodes": Vec::from_iter(nodes)}});
    check(&Testbed {
        dir: hosts.dir().parent().unwrap(),
        name: &hosts.name(test),
        cluster: &cluster.to_string(),
        depbench: &|arguments| hosts.depbench(arguments),
    });
    (1..=servers + 1).for_each(|host| hosts.assert_gone(test, host));
}

#[test]
fn a_delay_is_measured_in_both_directions() {
    on_machines("bothways", 3, features::delay);
}

#[test]
fn explain_finds_the_follower_that_writes_wait_for() {
    on_machines("explain", 2, features::explain);
}

#[test]
fn an_audit_finds_and_reproduces_the_hanging_database_file_of_etcd() {
    on_machines("audit", 3, features::audit);
}

#[test]
fn a_comparison_runs_each_side_with_its_own_build() {
    on_machines("compare", 1, features::comparison);
}

#[test]
fn an_adapter_is_checked_and_generates_the_load() {
    on_machines("adapter", 1, features::adapter);
}
