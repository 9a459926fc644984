//! Tests unknown, known and changed host keys.

use std::fs;

use super::QUIET;
use super::hosts::{Hosts, change};

#[test]
fn rejects_changed_keys_and_accepts_new_ones_only_if_configured() {
    let Some(hosts) = Hosts::up(2) else { return };
    let config = hosts.ssh_config();
    let known = hosts.file("known", "");
    let own = hosts.file("own_config", &fs::read_to_string(&config).unwrap());
    let of_all = hosts.dir().join("known_hosts");
    change(&own, of_all.to_str().unwrap(), known.to_str().unwrap());
    let [strict, accepting] = ["strict", "accepting"].map(|name| {
        let file = hosts.experiment(name, QUIET);
        change(&file, config.to_str().unwrap(), own.to_str().unwrap());
        file
    });
    change(
        &accepting,
        "    config:",
        "    host_keys: accept-new\n    config:",
    );

    hosts.check(&strict).expect(4).says(&[
        "cannot start node h1: cannot connect to h1: ",
        "cannot start node h2: cannot connect to h2: ",
        "write `host_keys: accept-new`",
    ]);
    assert_eq!(fs::read_to_string(&known).unwrap(), "");

    hosts.check(&accepting).expect(0);
    let accepted = fs::read_to_string(&known).unwrap();
    for address in ["10.78.0.11 ", "10.78.0.12 "] {
        assert!(accepted.contains(address), "{accepted}");
    }
    hosts.check(&strict).expect(0);

    // Another machine at the same address has another key.
    let of_other: Vec<&str> = accepted
        .lines()
        .filter_map(|line| line.strip_prefix("10.78.0.12 "))
        .collect();
    let changed = of_other
        .iter()
        .flat_map(|key| ["10.78.0.11", "10.78.0.12"].map(|address| format!("{address} {key}\n")));
    let changed: String = changed.collect();
    fs::write(&known, &changed).unwrap();
    for file in [&strict, &accepting] {
        hosts
            .check(file)
            .expect(4)
            .says(&["cannot start node h1: ", "`ssh-keygen -R HOST`"])
            .never_says(&["accept-new", "cannot start node h2: "]);
    }
    assert_eq!(fs::read_to_string(&known).unwrap(), changed);

    // The ssh configuration decides how unknown keys are handled, unless the experiment file overrides it.
    change(&own, known.to_str().unwrap(), "/dev/null");
    let sane = fs::read_to_string(&own).unwrap();
    fs::write(&own, sane + "Host *\n    StrictHostKeyChecking no\n").unwrap();
    hosts.check(&strict).expect(0);
    change(&strict, "    config:", "    host_keys: strict\n    config:");
    let refused = hosts.check(&strict);
    refused.expect(4).says(&["Host key verification failed"]);
}
