use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use node::cgroup;
use node::links::LinkName;
use node::tool::iptables::ChainName;
use node::tool::{Tool, ToolCall};
use vocab::ids::RunName;

use super::kill::{is_dead, pids};
use super::{RESTORE_TIMEOUT, RoundContext};

/// Kernel settings of this machine that a node or a fault could touch.
const SETTINGS: [&str; 6] = [
    "net/ipv4/ip_forward",
    "net/ipv4/conf/all/rp_filter",
    "net/ipv4/conf/default/rp_filter",
    "vm/swappiness",
    "vm/dirty_ratio",
    "kernel/sched_rt_runtime_us",
];

/// The state that a round may change.
pub(super) struct MachineState {
    /// One line for each of our cgroups, links, packet filter rules, mounts, loop devices, processes and files, for each kernel
    /// setting, and for the bystander.
    items: BTreeSet<String>,
    /// The queue length of every other link. Programs such as Docker add and remove these links at any time.
    foreign_links: BTreeMap<String, String>,
}

impl MachineState {
    fn new(
        mut items: BTreeSet<String>,
        links: impl Iterator<Item = (String, String)>,
    ) -> MachineState {
        let (ours, foreign_links): (BTreeMap<_, _>, _) =
            links.partition(|(name, _)| name.starts_with(LinkName::PREFIX));
        items.extend(ours.keys().map(|name| format!("link {name}")));
        MachineState {
            items,
            foreign_links,
        }
    }

    fn differences(&self, later: &MachineState) -> Vec<String> {
        let queues = self.foreign_links.iter().filter_map(|(link, before)| {
            let now = later.foreign_links.get(link).filter(|now| *now != before)?;
            Some(format!("link {link}, queue of {now} instead of {before}"))
        });
        let items = self.items.symmetric_difference(&later.items).cloned();
        items.chain(queues).collect()
    }
}

pub(super) fn machine_state(context: &RoundContext<'_>) -> MachineState {
    let RoundContext {
        run,
        home,
        bystander,
        ..
    } = context;
    let mut found: BTreeSet<String> = bystander.condition().into_iter().collect();
    let groups = cgroup::groups_named(&context.tag()).into_iter();
    found.extend(groups.map(|path| format!("cgroup {}", path.display())));
    processes(run, &mut found);
    mounts(home, &mut found);
    loops(home, &mut found);
    rules(&mut found);
    files(home, &mut found);
    let in_memory =
        names(Path::new("/dev/shm")).filter(|(name, _)| name.starts_with(&context.tag()));
    found.extend(in_memory.map(|(name, _)| format!("journal in memory {name}")));
    for setting in SETTINGS {
        if let Ok(value) = fs::read_to_string(format!("/proc/sys/{setting}")) {
            found.insert(format!("{setting} = {}", value.trim()));
        }
    }
    MachineState::new(found, links())
}

/// Waits with a timeout until the machine is restored, and returns the remaining differences. A spared controller does
/// not count, nor do the resources that it shares with the killed processes.
pub(super) fn wait_until_restored(
    before: &MachineState,
    context: &RoundContext<'_>,
    spares_controller: bool,
) -> Vec<String> {
    let begun = Instant::now();
    loop {
        let mut different = before.differences(&machine_state(context));
        if spares_controller {
            different.retain(|line| !line.contains("soak-hold"));
        }
        if different.is_empty() || begun.elapsed() > RESTORE_TIMEOUT {
            return different;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn names(dir: &Path) -> impl Iterator<Item = (String, PathBuf)> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        (name, entry.path())
    })
}

fn processes(run: &RunName, found: &mut BTreeSet<String>) {
    for pid in pids() {
        let text = |file: &str| {
            let bytes = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
            String::from_utf8_lossy(&bytes).replace('\0', " ")
        };
        let cmdline = text("cmdline");
        let ours = cmdline.contains(&format!("\"run\":\"{run}\""))
            || text("environ").contains(&format!("DEPBENCH_RUN={run} "));
        if ours && !is_dead(pid) {
            found.insert(format!("process {pid}: {cmdline:.160}"));
        }
    }
}

fn mounts(home: &Path, found: &mut BTreeSet<String>) {
    let home = home.to_string_lossy();
    let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    let ours = mounts.lines().filter(|line| line.contains(home.as_ref()));
    found.extend(ours.map(|line| format!("mount {line}")));
}

fn loops(home: &Path, found: &mut BTreeSet<String>) {
    for (name, path) in names(Path::new("/sys/block")) {
        let file = fs::read_to_string(path.join("loop/backing_file")).unwrap_or_default();
        if Path::new(file.trim()).starts_with(home) {
            found.insert(format!("loop device {name} on {}", file.trim()));
        }
    }
}

/// Returns the host's network links and their queue lengths, without those that vanish meanwhile.
fn links() -> impl Iterator<Item = (String, String)> {
    names(Path::new("/sys/class/net")).filter_map(|(name, path)| {
        let length = fs::read_to_string(path.join("tx_queue_len")).ok()?;
        Some((name, length.trim().to_owned()))
    })
}

/// Records the host's packet queues, and our rules in its packet filter tables. Any program may load another table.
fn rules(found: &mut BTreeSet<String>) {
    let read = |file| fs::read_to_string(format!("/proc/self/net/{file}")).unwrap_or_default();
    for queue in read("netfilter/nfnetlink_queue").lines() {
        found.insert(format!("packet queue {queue:.20}"));
    }
    for table in read("ip_tables_names").lines() {
        let list = ToolCall::new(Tool::Iptables).args(["-w", "5", "-t", table, "-S"]);
        let rules = list.run().unwrap_or_default();
        let ours = rules
            .lines()
            .filter(|rule| rule.contains(ChainName::PREFIX));
        found.extend(ours.map(|rule| format!("table {table}: {rule}")));
    }
}

/// Records the directories of nodes, and the entries of the journal.
fn files(home: &Path, found: &mut BTreeSet<String>) {
    found.extend(names(&home.join("nodes")).map(|(name, _)| format!("directory of node {name}")));
    for (owner, path) in names(&home.join("journal")) {
        let entries = names(&path).filter(|(name, _)| name.ends_with(".json"));
        found.extend(entries.map(|(name, _)| format!("journal {owner}/{name}")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_links_and_changed_queues_are_differences() {
        let state = |links: [(&str, &str); 3]| {
            let links = links.map(|(name, length)| (name.to_owned(), length.to_owned()));
            MachineState::new(BTreeSet::new(), links.into_iter())
        };
        let before = state([("eth0", "1000"), ("br-1", "0"), ("veth1", "0")]);
        let after = state([("eth0", "50"), ("br-2", "0"), ("db-s1", "0")]);
        let expected = ["link db-s1", "link eth0, queue of 50 instead of 1000"];
        assert_eq!(before.differences(&after), expected);
    }
}
