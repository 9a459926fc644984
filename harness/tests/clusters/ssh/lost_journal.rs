//! Machines whose `/dev/shm` is emptied during a fault, which removes the fault's entries from the journal.

use std::fs;
use std::path::PathBuf;

use testenv::MachineLock;

use super::hosts::Hosts;
use crate::support::lab::LIGHT;
use crate::support::live::{kill_at_once, parent};
use crate::support::program::Program;

const PARTITION: &str = "net.partition: {}";
const RATE: &str = "net.rate: {rate: 1MB/s}";

/// A run whose server `h1` has the fault, and has lost its entries.
struct Faulty {
    run: Program,
    file: PathBuf,
    guardian: i32,
    agent: i32,
}

impl Faulty {
    fn start(hosts: &Hosts, name: &str, kind: &str) -> Faulty {
        let rest = format!(
            "targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 1s, fault: 600s}}
faults: [{{name: slow, type: {{{kind}}}, on: {{node: h1, allow_majority: true}}}}]\n"
        );
        let file = hosts.experiment(name, &rest);
        let mut run = hosts.start_run(&file);
        run.until("fault-effective", 1);
        let owners = fs::read_dir(hosts.state(1).join("journal")).unwrap();
        let links = owners.map(|owner| owner.unwrap().path().join("memory"));
        let in_memory = links.flat_map(fs::read_link).next().unwrap();
        fs::remove_dir_all(in_memory).unwrap();

        let mut pair = hosts.programs(1);
        pair.retain(|(_, line)| line.contains(" agent {"));
        let pair: Vec<i32> = pair.into_iter().map(|(pid, _)| pid).collect();
        let agent = pair.iter().find(|pid| pair.contains(&parent(**pid)));
        let agent = *agent.unwrap();
        Faulty {
            run,
            file,
            guardian: parent(agent),
            agent,
        }
    }
}

fn assert_has(hosts: &Hosts, name: &str, trace: &str) {
    let traces = hosts.traces(name, 1);
    assert!(
        traces.iter().any(|line| line.contains(trace)),
        "{traces:#?}"
    );
}

/// Kills the agent together with the controller, so that no new agent can clean up in the guardian's place.
fn the_guardian_removes(name: &str, kind: &str, trace: &str) {
    let Some(hosts) = Hosts::up(2) else { return };
    let faulty = Faulty::start(&hosts, name, kind);
    assert_has(&hosts, name, trace);
    kill_at_once(&[faulty.agent, faulty.run.pid()]);
    hosts.assert_gone(name, 1);
}

#[test]
fn the_guardian_removes_a_partition() {
    the_guardian_removes("wiped-cut", PARTITION, "DEPBENCH-");
}

#[test]
fn the_guardian_removes_a_queue() {
    the_guardian_removes("wiped-rate", RATE, " db");
}

#[test]
fn the_guardian_removes_swap_space() {
    let _swap = MachineLock::swap();
    the_guardian_removes("wiped-swap", "memory.limit: {bytes: 256MiB}", "/dev/loop");
}

#[test]
fn a_live_run_keeps_its_fault_and_undoes_it_itself() {
    let Some(hosts) = Hosts::up(2) else { return };
    let faulty = Faulty::start(&hosts, "wiped-live", PARTITION);
    let before = hosts.traces("wiped-live", 1);
    let said = hosts.heal("wiped-live");
    assert!(said.contains("h1: left alone: wiped-live-"), "{said}");
    assert_eq!(hosts.traces("wiped-live", 1), before);
    let ended = faulty.run.interrupt();
    ended.expect(130).says(&["everything was undone"]);
    assert_eq!(hosts.traces("wiped-live", 1), Vec::<String>::new());
}

#[test]
fn heal_fails_until_it_has_seen_and_removed_the_rules() {
    let Some(hosts) = Hosts::up(2) else { return };
    let faulty = Faulty::start(&hosts, "wiped-all", PARTITION);
    kill_at_once(&[faulty.guardian, faulty.agent, faulty.run.pid()]);
    for (program, told) in [
        (
            "iptables-save",
            "h1: not healed: cannot inspect the firewall rules",
        ),
        (
            "iptables",
            "h1: not healed: cannot delete packet filter chain DEPBENCH-",
        ),
    ] {
        hosts.shadow_program(1, program, "echo broken >&2; exit 1");
        let healed = hosts.depbench(&["heal", faulty.file.to_str().unwrap()]);
        healed.expect(4).says(&[told, "broken"]);
        assert_has(&hosts, "wiped-all", "DEPBENCH-");
        hosts.on(1, &format!("rm /usr/local/bin/{program}"));
    }
    let said = hosts.heal("wiped-all");
    let told = "h1: healed: found by its mark: delete packet filter chain DEPBENCH-";
    assert!(said.contains(told), "{said}");
    hosts.assert_gone("wiped-all", 1);
}

#[test]
fn a_run_names_what_its_guardian_could_not_remove() {
    let Some(hosts) = Hosts::up(2) else { return };
    let faulty = Faulty::start(&hosts, "wiped-stuck", PARTITION);
    hosts.shadow_program(1, "iptables", "exit 1");
    kill_at_once(&[faulty.agent]);
    let ended = faulty.run.end();
    ended
        .expect(4)
        .says(&["not everything could be undone", "chain DEPBENCH-"])
        .never_says(&["everything was undone"]);
    hosts.on(1, "rm /usr/local/bin/iptables");
    hosts.heal("wiped-stuck");
    hosts.assert_gone("wiped-stuck", 1);
}
