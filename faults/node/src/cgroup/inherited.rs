//! The CPU quota that a container or a service manager has put on this process.

use std::fs;
use std::path::Path;

use super::CgroupController;
use super::mount::{CgroupMount, CgroupVersion};

/// The smallest quota, in CPUs, of this process's cgroup and of the visible cgroups above it.
pub(crate) fn inherited_cpu_quota() -> Option<f64> {
    let membership = fs::read_to_string("/proc/self/cgroup").ok()?;
    CgroupMount::all()
        .iter()
        .filter_map(|mount| smallest_quota(mount, &membership))
        .reduce(f64::min)
}

fn smallest_quota(mount: &CgroupMount, membership: &str) -> Option<f64> {
    let controller = match &mount.version {
        CgroupVersion::V1(controllers) if controllers.contains(&CgroupController::Cpu) => "cpu",
        CgroupVersion::V1(_) => return None,
        CgroupVersion::V2 => "",
    };
    let own = membership.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        controllers
            .split(',')
            .any(|name| name == controller)
            .then_some(path)
    })?;
    let own = Path::new(own).strip_prefix(&mount.root).ok()?;
    own.ancestors()
        .filter_map(|group| quota(&mount.at.join(group)))
        .reduce(f64::min)
}

fn quota(group: &Path) -> Option<f64> {
    let read = |file| fs::read_to_string(group.join(file)).ok();
    let text = read("cpu.max")
        .or_else(|| Some(read("cpu.cfs_quota_us")? + &read("cpu.cfs_period_us")?))?;
    // A group without a quota has `max` or `-1` in the place of the first number.
    let mut numbers = text.split_whitespace().map(|word| word.parse::<u64>().ok());
    Some(numbers.next()?? as f64 / numbers.next()?? as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_smallest_quota_above_the_process() {
        let dir = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("v2/pod/cpu.max", "150000 100000\n"),
            ("v2/pod/app/cpu.max", "400000 100000\n"),
            ("v2/free/cpu.max", "max 100000\n"),
            ("v1/cpu.cfs_quota_us", "25000\n"),
            ("v1/cpu.cfs_period_us", "50000\n"),
            ("v1/app/cpu.cfs_quota_us", "-1\n"),
            ("v1/app/cpu.cfs_period_us", "100000\n"),
        ] {
            let path = dir.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let mount = |version, root: &str, at| CgroupMount {
            version,
            root: root.into(),
            at: dir.path().join(at),
        };
        let v2 = mount(CgroupVersion::V2, "/", "v2");
        assert_eq!(smallest_quota(&v2, "0::/pod/app\n"), Some(1.5));
        assert_eq!(smallest_quota(&v2, "0::/free\n"), None);
        let v1 = mount(
            CgroupVersion::V1(vec![CgroupController::Cpu]),
            "/docker/1",
            "v1",
        );
        assert_eq!(
            smallest_quota(&v1, "3:cpuset:/\n2:cpu,cpuacct:/docker/1/app\n"),
            Some(0.5)
        );
    }
}
