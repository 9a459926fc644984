//! Tests that a node's existing nft rules stay unchanged, and do not let packets through a partition.

use std::process::Command;

use depbench_faults::{Fault, FaultContext, Topology};
use node::netns::NetNs;
use node::tool::{Tool, ToolCall};

use crate::common::network::{Network, within};
use crate::common::support::skip;
use crate::common::{Rig, is_root, kind, until_confirmed, until_gone};

/// Another program's rules, with priorities before and after those of depbench.
const RULESET: &str = "\
table inet somebody {
    chain early { type filter hook prerouting priority -450; policy accept; meta l4proto { icmp, tcp, udp } accept; }
    chain forward { type filter hook forward priority 0; policy accept; ip saddr 10.99.1.2 accept; }
}";

/// Runs `nft` in a namespace and returns its output or its error.
fn nft(namespace: &NetNs, words: &[&str]) -> Result<String, String> {
    let run = || Command::new("nft").args(words).output();
    let output = within(namespace, run).map_err(|error| error.to_string())?;
    if output.status.success() {
        Ok(String::from_utf8(output.stdout).unwrap())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

#[test]
fn rules_set_with_nft_stay_as_they_are() {
    let test = "foreign nft rules";
    if !is_root(test) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let hub = &network.hub;
    if let Err(reason) = nft(hub, &[RULESET]) {
        return skip(test, &reason);
    }
    let state = || nft(hub, &["list", "table", "inet", "somebody"]).unwrap();
    let alone = state();
    assert!(alone.contains("10.99.1.2"), "{alone}");
    let context: FaultContext = rig.context_of_link(network.link_at_hub(1));
    for text in ["{net.partition: {}}", "{net.delay: {delay: 40ms}}"] {
        within(hub, || {
            let mut fault = Fault::prepare(&kind(text), &context).unwrap();
            let before = fault.probe().unwrap();
            println!("{}", fault.inject().unwrap().detail);
            until_confirmed(&mut fault, &before, |_| true);
            assert_eq!(state(), alone, "{text}");
            fault.clear().unwrap();
            until_gone(&mut fault, &before);
        });
        assert_eq!(state(), alone, "{text}");
    }
    assert_eq!(rig.applied(), 0);
}

/// This matters on a real machine, which outlives the fault.
#[test]
fn removes_a_table_created_for_a_partition_unless_it_is_in_use() {
    let test = "tables of the packet filter";
    if !is_root(test) {
        return;
    }
    let (network, rig) = (Network::new(), Rig::bare());
    let machine = &network.nodes[1];
    if let Err(reason) = nft(machine, &["list", "tables"]) {
        return skip(test, &reason);
    }
    let tables = || nft(machine, &["list", "tables"]).unwrap();
    let mut context = rig.context_of_link(network.link_at_node(1));
    context.topology = Topology::Direct;
    let cut = |meanwhile: &dyn Fn()| {
        let mut fault = within(machine, || {
            let mut fault = Fault::prepare(&kind("{net.partition: {}}"), &context).unwrap();
            fault.inject().unwrap();
            fault
        });
        meanwhile();
        within(machine, || fault.clear().unwrap());
        assert_eq!(rig.applied(), 0);
    };
    assert_eq!(tables(), "");
    cut(&|| println!("tables during the cut: {:?}", tables()));
    assert_eq!(tables(), "");

    // Another program adds a rule during the fault.
    let rule = ["-t", "raw", "-A", "OUTPUT", "-d", "10.9.9.9", "-j", "DROP"];
    let call = ToolCall::new(Tool::Iptables).args(rule);
    cut(&|| within(machine, || call.run().map(drop).unwrap()));
    let shown = ToolCall::new(Tool::Iptables).args(["-t", "raw", "-S"]);
    let rules = || within(machine, || shown.run().unwrap());
    let alone = rules();
    assert!(
        alone.contains("10.9.9.9") && !alone.contains("DEPBENCH"),
        "{alone}"
    );

    // This time, an empty table exists before the fault.
    let call = ToolCall::new(Tool::Iptables).args(["-t", "raw", "-F"]);
    within(machine, || call.run().unwrap());
    let before = tables();
    cut(&|| {});
    assert_eq!(tables(), before);
}
