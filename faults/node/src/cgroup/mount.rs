use std::fs;
use std::path::PathBuf;

use super::CgroupController;
use crate::mount::unescape;

/// The version of a hierarchy and, for v1, its controllers.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum CgroupVersion {
    V1(Vec<CgroupController>),
    V2,
}

/// A hierarchy that is mounted.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct CgroupMount {
    pub(super) version: CgroupVersion,
    pub(super) root: PathBuf,
    pub(super) at: PathBuf,
}

impl CgroupMount {
    /// Returns the cgroup mounts that are visible to this process.
    pub(super) fn all() -> Vec<CgroupMount> {
        let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
        mounts.lines().filter_map(CgroupMount::parse).collect()
    }

    /// Parses a line of `/proc/self/mountinfo`. Returns `None` if it is not a cgroup mount, or has none of the
    /// controllers that we use.
    pub(super) fn parse(line: &str) -> Option<CgroupMount> {
        let (mount, source) = line.split_once(" - ")?;
        let mut mount = mount.split(' ').skip(3);
        let root = PathBuf::from(unescape(mount.next()?));
        let at = PathBuf::from(unescape(mount.next()?));
        let mut source = source.split(' ');
        let version = match source.next()? {
            "cgroup2" => CgroupVersion::V2,
            "cgroup" => {
                let options = source.nth(1)?;
                let named = |controller: &CgroupController| {
                    options
                        .split(',')
                        .any(|option| option == controller.name_v1())
                };
                let controllers: Vec<_> = CgroupController::ALL.into_iter().filter(named).collect();
                (!controllers.is_empty()).then_some(CgroupVersion::V1(controllers))?
            }
            _ => return None,
        };
        Some(CgroupMount { version, root, at })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn parses_mountinfo_lines() {
        let line = "33 31 0:30 / /sys/fs/cgroup/cpu,cpuacct rw,relatime shared:9 - cgroup cgroup rw,cpu,cpuacct";
        let mount = CgroupMount::parse(line).unwrap();
        assert_eq!(
            mount.version,
            CgroupVersion::V1(vec![CgroupController::Cpu, CgroupController::Cpuacct])
        );
        assert_eq!(mount.at, Path::new("/sys/fs/cgroup/cpu,cpuacct"));
        let line = "41 31 0:38 / /sys/fs/cgroup rw,nosuid - cgroup2 cgroup2 rw,nsdelegate";
        assert_eq!(CgroupMount::parse(line).unwrap().version, CgroupVersion::V2);
        let line = "40 31 0:37 / /sys/fs/cgroup/systemd rw - cgroup cgroup rw,name=systemd";
        assert_eq!(CgroupMount::parse(line), None);
        assert_eq!(
            CgroupMount::parse("22 1 8:1 / / rw - ext4 /dev/sda rw"),
            None
        );
        assert_eq!(CgroupMount::parse("nonsense"), None);
    }
}
