//! A heal without any journal, in namespaces of the test's own. These tests need root.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::os::fd::AsRawFd;
use std::path::Path;
use std::process::{Command, Stdio};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use node::journal::{self, HealReport, Journal, NodeRef, Undo};
use node::netns::NetNs;
use node::tool::Tool;
use node::tool::iptables::{Chain, Hook, IpVersion, Table};
use node::tool::tc::{Parent, QdiscHandle};

/// What other programs have in the network, partly under names like ours.
const FOREIGN: &str = "
ip link add eth0 type veth peer name eth1
ip link add db-primary type veth peer name db-replica
tc qdisc add dev eth1 root handle 1: tbf rate 1mbit burst 10k latency 10ms
tc qdisc add dev eth1 clsact
tc filter add dev eth1 egress protocol ip pref 7 u32 match u32 0 0 flowid 1:1
tc qdisc add dev db-primary root handle db07: pfifo
iptables -t raw -N MY-DEPBENCH-x
iptables -t raw -A PREROUTING -j MY-DEPBENCH-x
ip6tables -A INPUT -p udp -j DROP
nft add table ip mine";

const QDISC: &str = "tc qdisc add dev eth0 root handle db01: tbf rate 1mbit burst 10k latency 10ms";

const CHAIN: &str = "
ip6tables -N DEPBENCH-ports
ip6tables -A DEPBENCH-ports -j DROP
ip6tables -I INPUT -j DEPBENCH-ports";

/// One object of each other kind that faults make. The second chain was never jumped to.
const OTHERS: &str = "
iptables -t raw -N DEPBENCH-cut
iptables -t raw -I PREROUTING -j DEPBENCH-cut
iptables -t raw -N DEPBENCH-half
nft add table ip6 DEPBENCH-cut
tc filter add dev eth1 egress protocol ip pref 56148 u32 match u32 0 0 flowid 1:1";

fn shell(script: &str) -> String {
    let script = format!("PATH=$PATH:/usr/sbin:/sbin\n{script}");
    let ran = Command::new("sh").args(["-ec", &script]).output().unwrap();
    assert!(ran.status.success(), "{script}: {ran:?}");
    String::from_utf8(ran.stdout).unwrap()
}

fn network_state() -> String {
    shell(
        "ip -o link | cut -d: -f2; tc qdisc show; tc filter show dev eth1 egress
         iptables -t raw -S; ip6tables -S; nft list tables",
    )
}

/// Runs `test` in a network that has only foreign objects, with a directory for journals.
fn in_a_network(test: impl FnOnce(&Path) + Send) {
    let tools = [Tool::Ip, Tool::Tc, Tool::Iptables, Tool::Nft];
    let has_tools = tools.iter().all(|tool| tool.find().is_some());
    let Some(network) = NetNs::create().ok().filter(|_| has_tools) else {
        return println!("skipped: no network namespace of our own, or not all of {tools:?}");
    };
    let dir = tempfile::tempdir().unwrap();
    let run = || {
        shell(FOREIGN);
        test(dir.path());
    };
    network.run(run).unwrap();
}

fn open(journal: &Path) -> Journal {
    let purpose = NodeRef {
        run: "marks".parse().unwrap(),
        node: "s1".parse().unwrap(),
    };
    Journal::open(journal, &purpose).unwrap()
}

fn heal_without_journal(dir: &Path) -> HealReport {
    journal::heal(&dir.join("missing/journal")).unwrap()
}

fn delete_qdisc() -> Undo {
    Undo::DeleteQdisc {
        device: "eth0".parse().unwrap(),
        parent: Parent::Root,
        handle: QdiscHandle::ours(1),
    }
}

#[test]
fn only_what_is_tagged_and_has_no_live_owner_is_removed() {
    in_a_network(|dir| {
        let before = network_state();
        let live = open(&dir.join("live"));
        let chain = Chain::new(
            Table::Filter,
            Hook::Input,
            "DEPBENCH-ports".parse().unwrap(),
        );
        let chain = chain.of(IpVersion::V6);
        for undo in [delete_qdisc(), Undo::DeleteChain { chain }] {
            drop(live.record(undo).unwrap());
        }
        shell(&[QDISC, CHAIN].join("\n"));
        fs::remove_dir_all(dir.join("live")).unwrap();
        let with_live_run = network_state();

        // Not every kernel has such links.
        let detours = shell("ip link add db-1-0 type ifb && echo made || true");
        shell(OTHERS);
        let report = heal_without_journal(dir);
        assert!(report.is_complete(), "{report}");
        assert_eq!(report.swept.len(), 4 + detours.lines().count(), "{report}");
        assert_eq!(network_state(), with_live_run);

        drop(live);
        let report = heal_without_journal(dir);
        assert!(report.is_complete() && report.swept.len() == 2, "{report}");
        assert_eq!(network_state(), before);
    });
}

#[test]
fn an_owner_undoes_the_entries_whose_files_are_lost() {
    in_a_network(|dir| {
        let before = network_state();
        let owner = open(&dir.join("journal"));
        drop(owner.record(delete_qdisc()).unwrap());
        shell(QDISC);
        fs::remove_dir_all(dir.join("journal")).unwrap();
        assert_eq!(owner.heal_own().unwrap().healed.len(), 1);
        assert_eq!(network_state(), before);
    });
}

#[test]
fn an_old_entry_spares_the_object_of_a_live_run_that_has_the_same_name() {
    in_a_network(|dir| {
        drop(open(&dir.join("dead")).record(delete_qdisc()).unwrap());
        let live = open(&dir.join("live"));
        let entry = live.record(delete_qdisc()).unwrap();
        shell(QDISC);
        let before = network_state();
        let report = journal::heal(&dir.join("dead")).unwrap();
        assert!(report.unhealed[0].reason.contains("a live run"), "{report}");
        assert_eq!(network_state(), before);
        entry.undo().unwrap();
        assert!(journal::heal(&dir.join("dead")).unwrap().is_complete());
    });
}

#[test]
fn what_an_agent_of_an_earlier_release_may_own_is_only_reported() {
    in_a_network(|dir| {
        // Such an agent holds the lock of its journal, and claims nothing.
        fs::write(dir.join("agent"), "exec 3>lock; echo ready; read end").unwrap();
        let mut command = Command::new("sh");
        let command = command.arg("agent").current_dir(dir);
        let command = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut agent = command.spawn().unwrap();
        let mut said = BufReader::new(agent.stdout.take().unwrap()).lines();
        said.next().unwrap().unwrap();
        shell(QDISC);
        let before = network_state();
        let report = heal_without_journal(dir);
        let told = format!("qdisc db01: of link eth0, because process {}", agent.id());
        assert!(report.problems()[0].contains(&told), "{report}");
        assert_eq!(network_state(), before);

        drop(agent.stdin.take());
        agent.wait().unwrap();
        assert_eq!(heal_without_journal(dir).swept, [delete_qdisc()]);
    });
}

#[test]
fn a_file_system_of_ours_whose_server_is_dead_is_unmounted() {
    let fuse = || File::options().read(true).write(true).open("/dev/fuse");
    if fuse().is_err() || unshare(CloneFlags::CLONE_NEWNS).is_err() {
        return println!("skipped: FUSE and a mount namespace need root");
    }
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none).unwrap();
    let state = tempfile::tempdir().unwrap();
    let [ours, foreign] = ["depbench", "sshfs"].map(|source| {
        let at = state.path().join(format!("nodes/depbench-r-s1/{source} x"));
        fs::create_dir_all(&at).unwrap();
        let server = fuse().unwrap();
        let options = format!(
            "fd={},rootmode=40000,user_id=0,group_id=0",
            server.as_raw_fd()
        );
        mount(
            Some(source),
            &at,
            Some("fuse"),
            MsFlags::empty(),
            Some(options.as_str()),
        )
        .unwrap();
        at
    });
    let report = journal::heal(&state.path().join("journal")).unwrap();
    assert!(fs::read_dir(&ours).is_ok(), "{report}");
    assert_eq!(report.swept, [Undo::Unmount { path: ours }]);
    nix::mount::umount(&foreign).unwrap();
}
