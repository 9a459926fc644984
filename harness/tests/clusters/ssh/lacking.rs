//! Tests machines that lack disk space, or the programs that network faults need.

use super::hosts::Hosts;

fn slow(kind: &str) -> String {
    format!(
        "targets: [{{depfast-raft: {{}}}}]\nworkload: {{clients: 2, connections: 1}}\n\
         phases: {{warmup: 0s, baseline: 1s, fault: 1s}}\n\
         faults: [{{name: slow, type: {{{kind}}}, on: {{node: h1, allow_majority: true}}}}]\n"
    )
}

#[test]
fn reports_a_missing_network_tool_on_one_machine() {
    let Some(hosts) = Hosts::up(2) else { return };
    for (programs, kind, remedy) in [
        (
            "iptables nft",
            "net.partition: {}",
            "neither `iptables` nor `nft` is installed: install the package iptables",
        ),
        (
            "tc ip",
            "net.delay: {delay: 40ms}",
            "program `tc` is not installed: install the package iproute2",
        ),
    ] {
        let file = hosts.experiment_with("lacking", "login: {admit: anyone}", &slow(kind));
        hosts.check(&file).expect(0);
        hosts.without(1, programs, || {
            let told = "not possible: fault slow (net.";
            let refused = hosts.check(&file);
            refused.expect(4).says(&[told, " on h1: ", remedy]);
        });
    }
}

/// The cases leave no space for the node's directories, for any further write, and for the server's data.
#[test]
fn reports_a_full_state_directory() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("full", &slow("process.pause: {}"));
    for (options, code, parts) in [
        (
            "nr_inodes=1",
            4,
            [
                "cannot start node h1: ",
                "free some space on the node's file system",
            ],
        ),
        (
            "size=4k",
            2,
            [
                "note: h1: no CPU budget, no memory limits",
                "in the undo journal",
            ],
        ),
        (
            "size=1m",
            2,
            [
                "depfast-raft on h1 ended by itself",
                "free some space in its data directory",
            ],
        ),
    ] {
        hosts.on(
            1,
            &format!("mount -t tmpfs -o {options} tmpfs /var/lib/depbench"),
        );
        let out = options.replace('=', "-");
        let ended = hosts.depbench(&["run", file.to_str().unwrap(), "--out", &out]);
        ended
            .expect(code)
            .says(&parts)
            .says(&["No space left on device"]);
        hosts.assert_gone("full", 1);
        let left = hosts.on(
            1,
            "find /var/lib/depbench -mindepth 2 ! -name gate; umount /var/lib/depbench",
        );
        assert_eq!(left, "", "{options}");
        hosts.assert_clean();
    }
}
