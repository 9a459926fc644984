use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use node::{cgroup, tag};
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

/// Describes the state that a round may change, with one line per item: cgroups, links and their queues, packet filter
/// rules, mounts, loop devices, processes, files of the state directory, kernel settings, and a bystander.
pub(super) fn machine_state(context: &RoundContext<'_>) -> BTreeSet<String> {
    let RoundContext {
        run,
        home,
        bystander,
        ..
    } = context;
    let mut found: BTreeSet<String> = bystander.condition().into_iter().collect();
    let groups = cgroup::groups_named(&format!("{}{run}-", tag::PREFIX)).into_iter();
    found.extend(groups.map(|path| format!("cgroup {}", path.display())));
    processes(run, &mut found);
    mounts(home, &mut found);
    loops(home, &mut found);
    links(&mut found);
    rules(&mut found);
    files(home, &mut found);
    for setting in SETTINGS {
        if let Ok(value) = fs::read_to_string(format!("/proc/sys/{setting}")) {
            found.insert(format!("{setting} = {}", value.trim()));
        }
    }
    found
}

/// Waits with a timeout until the machine is restored, and returns the remaining differences. A spared controller does
/// not count, nor do the resources that it shares with the killed processes.
pub(super) fn wait_until_restored(
    before: &BTreeSet<String>,
    context: &RoundContext<'_>,
    spares_controller: bool,
) -> Vec<String> {
    let begun = Instant::now();
    loop {
        let now = machine_state(context);
        let mut different: Vec<String> = before.symmetric_difference(&now).cloned().collect();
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

/// Records the host's network links and their queue lengths.
fn links(found: &mut BTreeSet<String>) {
    for (name, path) in names(Path::new("/sys/class/net")) {
        let length = fs::read_to_string(path.join("tx_queue_len")).unwrap_or_default();
        found.insert(format!("link {name}, queue of {}", length.trim()));
    }
}

/// Records the host's packet filter tables and queues.
fn rules(found: &mut BTreeSet<String>) {
    for file in ["ip_tables_names", "netfilter/nfnetlink_queue"] {
        let text = fs::read_to_string(format!("/proc/self/net/{file}")).unwrap_or_default();
        found.extend(text.lines().map(|line| format!("{file}: {line:.20}")));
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
