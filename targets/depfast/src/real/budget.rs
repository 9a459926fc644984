//! Counts how often the CPU quotas of this process throttle it.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The control groups of this process and their ancestors. Any of them may have a CPU quota, now or later.
pub(super) struct Budgets(Vec<File>);

impl Budgets {
    /// Opens the control groups that are visible to this process. In a sandbox there may be none.
    pub(super) fn of_this_process() -> Self {
        let read = |path| fs::read_to_string(path).unwrap_or_default();
        let groups = groups(&read("/proc/self/cgroup"), &read("/proc/self/mountinfo"));
        let files = groups
            .iter()
            .filter_map(|group| File::open(group.join("cpu.stat")).ok());
        let mut budgets = Self(files.collect());
        budgets.0.retain(|file| throttled(file).is_some());
        budgets
    }

    /// Returns the total number of periods in which these control groups were throttled.
    pub(super) fn throttled(&self) -> u64 {
        self.0.iter().filter_map(throttled).sum()
    }
}

fn throttled(file: &File) -> Option<u64> {
    let mut text = [0; 1024];
    let length = file.read_at(&mut text, 0).ok()?;
    let text = std::str::from_utf8(&text[..length]).ok()?;
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix("nr_throttled "));
    line?.parse().ok()
}

/// Returns the directories of the control groups that may limit the CPU, innermost first, given the process's `cgroup`
/// and `mountinfo` files.
fn groups(own: &str, mounts: &str) -> Vec<PathBuf> {
    let paths = own.lines().filter_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        Some((controllers, Path::new(path)))
    });
    let mut groups = Vec::new();
    for (controllers, path) in paths {
        let is_v1 = controllers.split(',').any(|controller| controller == "cpu");
        if !is_v1 && !controllers.is_empty() {
            continue;
        }
        let mount = mounts
            .lines()
            .filter_map(Mount::parse)
            .find(|mount| match mount.kind {
                "cgroup" => is_v1 && mount.options.split(',').any(|option| option == "cpu"),
                "cgroup2" => !is_v1,
                _ => false,
            });
        // In a container, the mount may be rooted at the container's own control group.
        let inside =
            mount.and_then(|mount| Some((mount.point, path.strip_prefix(mount.root).ok()?)));
        if let Some((point, inside)) = inside {
            groups.extend(inside.ancestors().map(|group| Path::new(point).join(group)));
        }
    }
    groups
}

/// A line of `mountinfo`.
struct Mount<'a> {
    root: &'a str,
    point: &'a str,
    kind: &'a str,
    options: &'a str,
}

impl<'a> Mount<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (place, what) = line.split_once(" - ")?;
        let mut place = place.split(' ').skip(3);
        let mut what = what.split(' ');
        Some(Self {
            root: place.next()?,
            point: place.next()?,
            kind: what.next()?,
            options: what.nth(1)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(own: &str, mounts: &str) -> Vec<String> {
        let groups = groups(own, mounts);
        groups
            .iter()
            .map(|group| group.display().to_string())
            .collect()
    }

    #[test]
    fn groups_of_version_2_are_found() {
        let mounts = "25 1 0:22 / /proc rw - proc proc rw\n30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n";
        let expected = ["/sys/fs/cgroup/a/b", "/sys/fs/cgroup/a", "/sys/fs/cgroup/"];
        assert_eq!(found("0::/a/b\n", mounts), expected);
    }

    #[test]
    fn groups_of_version_1_are_found_and_other_controllers_left_out() {
        let own = "9:memory:/m\n4:cpu,cpuacct:/box/n1/server\n0::/\n";
        let mounts = "40 30 0:30 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n\
                      41 30 0:31 /box /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n";
        let point = "/sys/fs/cgroup/cpu,cpuacct";
        let expected = [
            format!("{point}/n1/server"),
            format!("{point}/n1"),
            format!("{point}/"),
        ];
        assert_eq!(found(own, mounts), expected);
    }

    #[test]
    fn skips_unreachable_control_groups() {
        assert!(found("0::/../elsewhere\n", "").is_empty());
        assert!(found("no line\n", "nor this").is_empty());
    }
}
