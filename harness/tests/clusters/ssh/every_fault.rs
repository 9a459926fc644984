//! Every fault that this kernel can do, on machines over SSH.

use faults::Topology;
use testenv::MachineLock;

use super::hosts::Hosts;
use crate::every_fault::{experiment, inject_all, possible};

#[test]
fn every_fault_is_injected_and_cleared() {
    let _swap = MachineLock::swap();
    let Some(hosts) = Hosts::up(4) else { return };
    let kinds = possible(Topology::Direct);
    let rest = format!("    disk: {{own: 128MiB}}\n{}", experiment(&kinds, "h1"));
    let file = hosts.experiment("every-fault", &rest);
    let mut run = hosts.start(&["run", "--keep", file.to_str().unwrap(), "--out", "out"]);
    run.until("stays up until Ctrl-C", 1);
    let nodes = ["h1", "h2", "h3"].map(str::to_owned);
    inject_all(&kinds, &nodes, |arguments| hosts.start(arguments));
    let ended = run.interrupt();
    // The validity of the trial does not matter here.
    assert!(matches!(ended.status.code(), Some(0 | 2)), "{ended}");
    for host in 1..=4 {
        hosts.assert_gone("every-fault", host);
    }
}
